package catalog

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"slices"
)

// Digest stands for all that is in a directory and below it: where two are equal, so are the
// lists. The zero value is none.
type Digest [16]byte

// String returns 32 hex digits.
func (d Digest) String() string { return hex.EncodeToString(d[:]) }

// And returns a digest of this one and more.
func (d Digest) And(more []byte) Digest {
	sum := sha256.Sum256(append(d[:], more...))
	return Digest(sum[:len(d)])
}

// seedOf stands for the state that a write switches: two branches of level 1 differ by it.
func seedOf(id WriteID, index uint64) Digest {
	return Digest(NodeOf(id)).And(binary.BigEndian.AppendUint64(nil, index))
}

// digest returns that of a directory, none at level 1. One that has not changed since the switch needs no row.
func (v View) digest(dir NodeID) Digest {
	if b := v.Reader.Get(digestKey(dir)); len(b) == len(Digest{}) {
		return Digest(b)
	}
	if m := v.meta(); m.Level >= 2 {
		return m.Seed.And(dir[:])
	}
	return Digest{}
}

// touch notes that the write changes a directory, and by what. The write's ID alone would
// not do: a box shows its own writes before the log has put others in front of them, and then
// the same move may bring another content.
func (t *txn) touch(dir NodeID, by []byte) {
	if t.old() {
		return
	}
	t.change = t.change.And(by)
	if !slices.Contains(t.touched, dir) {
		t.touched = append(t.touched, dir)
	}
}

// chain gives the directories that were touched, and those above them, their next digests.
func (t *txn) chain() {
	for i := 0; i < len(t.touched); i++ {
		dir := t.touched[i]
		at, ok := t.node(dir)
		if !ok {
			continue
		}
		next := t.digest(dir).And(t.change[:])
		t.tx.Put(digestKey(dir), next[:])
		if at.Removed == 0 && !slices.Contains(t.touched, at.Dir) {
			t.touched = append(t.touched, at.Dir)
		}
	}
}
