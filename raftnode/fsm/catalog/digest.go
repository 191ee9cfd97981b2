package catalog

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"slices"
)

// Digest is a hash that identifies the state of a directory and its subtree. If two digests are
// equal, the directory listings are equal too. The zero value means no digest.
type Digest [16]byte

// String returns 32 hex digits.
func (d Digest) String() string { return hex.EncodeToString(d[:]) }

// Extend returns the hash of d followed by more.
func (d Digest) Extend(more []byte) Digest {
	sum := sha256.Sum256(append(d[:], more...))
	return Digest(sum[:len(d)])
}

// digestSeed returns the initial digest of the state that a write upgrades to level 2. Two branches
// that diverged at level 1 get different seeds.
func digestSeed(id WriteID, index uint64) Digest {
	return Digest(NodeIDFor(id)).Extend(binary.BigEndian.AppendUint64(nil, index))
}

// dirDigest returns the digest of a directory, or zero at level 1. A directory that has not changed
// since the upgrade needs no stored digest, because its digest is derived from the seed.
func (v View) dirDigest(dir NodeID) Digest {
	if b := v.Reader.Get(digestKey(dir)); len(b) == len(Digest{}) {
		return Digest(b)
	}
	if m := v.readMeta(); m.Level >= 2 {
		return m.DigestSeed.Extend(dir[:])
	}
	return Digest{}
}

// markDirty records that the write changes a directory, and mixes the change into t.changeDigest.
// The write's ID alone would not be enough. A box shows its own writes before the log has ordered
// other writes ahead of them, and the same move can then carry different content.
func (t *txn) markDirty(dir NodeID, change []byte) {
	if t.isLevel1() {
		return
	}
	t.changeDigest = t.changeDigest.Extend(change)
	if !slices.Contains(t.dirtyDirs, dir) {
		t.dirtyDirs = append(t.dirtyDirs, dir)
	}
}

// updateDigests stores new digests for the dirty directories and their ancestors.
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
