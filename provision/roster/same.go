package roster

import (
	"bytes"

	"redhen/provision/wire"
)

// SameRequest reports whether two changes ask for the same thing, and differ at most in their time
// and signatures. It is for the kinds that wait for several keepers; other kinds never match.
func (c Change) SameRequest(other Change) bool {
	a, b := c.untimedBody(), other.untimedBody()
	return c.Kind == other.Kind && a != nil && bytes.Equal(a, b)
}

func (c Change) untimedBody() []byte {
	if b, err := c.GoneBody(); err == nil {
		b.Time = 0
		return wire.MustMarshal(b)
	}
	if b, err := c.PartBody(); err == nil {
		b.Time = 0
		return wire.MustMarshal(b)
	}
	if b, err := c.KeeperBody(); err == nil {
		b.Time = 0
		return wire.MustMarshal(b)
	}
	return nil
}
