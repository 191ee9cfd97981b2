package circlestate

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"redhen/provision/ident"
)

// maxTrail is how many changes of one matter are remembered.
const maxTrail = 32

// Trail holds marks of the last changes of one matter, such as what one person may do in
// one space, the oldest first. By it two sides of a circle that parted know, without a
// clock, which has seen what the other did.
type Trail []uint64

// Brought is in a command that Branch made, and in no other.
type Brought struct {
	// If is the last mark that the circle had; after any other the outcome is Changed.
	If uint64 `cbor:"1,keyasint,omitempty"`
	// Trail is that of the branch. The circle has seen those changes from then on.
	Trail Trail `cbor:"2,keyasint,omitempty"`
}

func (b *Brought) check() error {
	if b != nil && len(b.Trail) > maxTrail {
		return errSize
	}
	return nil
}

// The matters of a space that have a trail. It stays when the member or the link is gone.
const (
	matterEnd    = 'e'
	matterLink   = 'l' // and the hash
	matterMember = 'm' // and the account
	matterOwner  = 'o'
	matterSite   = 's'
)

func trailKey(space ident.ShardID, matter byte, of string) []byte {
	return append(append(numberKey(tableTrails, uint64(space)), matter), of...)
}

func (v View) trail(key []byte) (t Trail) {
	v.get(key, &t)
	return t
}

// last is zero where nothing was ever changed.
func (t Trail) last() uint64 {
	if len(t) == 0 {
		return 0
	}
	return t[len(t)-1]
}

// mark adds this command to a trail. Only what was brought can be refused.
func (t *txn) mark(key []byte, b *Brought) Code {
	trail := t.trail(key)
	if b != nil {
		if b.If != trail.last() {
			return Changed
		}
		trail = slices.DeleteFunc(trail, func(m uint64) bool { return slices.Contains(b.Trail, m) })
		trail = append(trail, b.Trail...)
	}
	sum := sha256.Sum256(t.cmd.ID[:])
	trail = append(trail, binary.BigEndian.Uint64(sum[:]))
	t.put(key, trail[max(0, len(trail)-maxTrail):])
	return Done
}

// saw reports whether the last change of another trail is known to this one.
func (t Trail) saw(o Trail) bool { return len(o) == 0 || slices.Contains(t, o.last()) }

// trailed returns the members or the links that a space has or had.
func (v View) trailed(space ident.ShardID, matter byte) (list []string) {
	prefix := trailKey(space, matter, "")
	for key := range v.r.Scan(prefix, nil) {
		list = append(list, string(key[len(prefix):]))
	}
	return list
}
