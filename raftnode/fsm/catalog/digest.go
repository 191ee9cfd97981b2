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

// Extend returns a digest of this one and more.
func (d Digest) Extend(more []byte) Digest {
	sum := sha256.Sum256(append(d[:], more...))
	return Digest(sum[:len(d)])
}

// digestSeed stands for the state that a write switches: two branches of level 1 differ by it.
func digestSeed(id WriteID, index uint64) Digest {
	return Digest(NodeIDFor(id)).Extend(binary.BigEndian.AppendUint64(nil, index))
}

// dirDigest returns that of a directory, none at level 1. One that has not changed since the switch needs no row.
func (v View) dirDigest(dir NodeID) Digest {
	if b := v.Reader.Get(digestKey(dir)); len(b) == len(Digest{}) {
		return Digest(b)
	}
	if m := v.readMeta(); m.Level >= 2 {
		return m.DigestSeed.Extend(dir[:])
	}
	return Digest{}
}

// markDirty notes that the write changes a directory, and by what. The write's ID alone would
// not do: a box shows its own writes before the log has put others in front of them, and then
// the same move may bring another content.
func (t *txn) markDirty(dir NodeID, change []byte) {
	if t.isLevel1() {
		return
	}
	t.changeDigest = t.changeDigest.Extend(change)
	if !slices.Contains(t.dirtyDirs, dir) {
		t.dirtyDirs = append(t.dirtyDirs, dir)
	}
}

// updateDigests gives the directories that were touched, and those above them, their next digests.
func (t *txn) updateDigests() {
	for i := 0; i < len(t.dirtyDirs); i++ {
		dir := t.dirtyDirs[i]
		at, ok := t.locationOf(dir)
		if !ok {
			continue
		}
		next := t.dirDigest(dir).Extend(t.changeDigest[:])
		t.tx.Put(digestKey(dir), next[:])
		if at.RemovedAt == 0 && !slices.Contains(t.dirtyDirs, at.Dir) {
			t.dirtyDirs = append(t.dirtyDirs, at.Dir)
		}
	}
}
