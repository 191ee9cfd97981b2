package roster

import (
	"bytes"

	"redhen/provision/wire"
)

// IsSameRequest reports whether two changes ask for the same thing, and differ at most in their time
// and signatures. It is for the kinds that wait for several keepers; other kinds never match.
func (c Change) IsSameRequest(other Change) bool {
	a, b := c.bodyWithoutTime(), other.bodyWithoutTime()
	return c.Kind == other.Kind && a != nil && bytes.Equal(a, b)
}

func (c Change) bodyWithoutTime() []byte {
	if b, err := c.RemoveBody(); err == nil {
		b.Time = 0
		return wire.MustMarshal(b)
	}
	if b, err := c.SplitBody(); err == nil {
		b.Time = 0
		return wire.MustMarshal(b)
	}
	if b, err := c.KeeperChangeBody(); err == nil {
		b.Time = 0
		return wire.MustMarshal(b)
	}
	return nil
}
