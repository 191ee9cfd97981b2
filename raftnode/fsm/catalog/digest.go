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

// digestSeed returns the value from which the initial directory digests are derived when a space is
// upgraded to format level 2. id and index identify the write that does the upgrade, so two
// replicas that diverged before it get different seeds.
func digestSeed(id WriteID, index uint64) Digest {
	return Digest(NodeIDFor(id)).Extend(binary.BigEndian.AppendUint64(nil, index))
}

// dirDigest returns the digest of a directory, or zero at format level 1. A directory that has not
// changed since the upgrade to level 2 needs no stored digest, because its digest is derived from
// catalogMeta.DigestSeed.
func (v View) dirDigest(dir NodeID) Digest {
	if b := v.Reader.Get(digestKey(dir)); len(b) == len(Digest{}) {
		return Digest(b)
	}
	if m := v.readMeta(); m.FormatLevel >= 2 {
		return m.DigestSeed.Extend(dir[:])
	}
	return Digest{}
}

// HasDigest reports whether the directory dir has the digest d.
func (v View) HasDigest(dir NodeID, d Digest) bool { return v.dirDigest(dir) == d }

// markDirChanged records that the write changes the directory dir, and mixes the changed data into
// t.changeDigest, from which the directory's new digest (a hash that identifies its contents) is
// derived.
//
// Hashing only the write's ID would give different contents the same digest, because one write can
// have different effects. A box applies its own writes provisionally before they are committed. If
// the log then orders other writes ahead of a move, the moved file can have different content than
// it had in the provisional state.
func (t *writeTxn) markDirChanged(dir NodeID, change []byte) {
	if t.isLevel1() {
		return
	}
	t.changeDigest = t.changeDigest.Extend(change)
	if !slices.Contains(t.dirtyDirs, dir) {
		t.dirtyDirs = append(t.dirtyDirs, dir)
	}
}

// updateDigests stores new digests for the dirty directories and their ancestors.
func (t *writeTxn) updateDigests() {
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
