package mkext4

import (
	"encoding/binary"
	"errors"
)

// SuperblockSize is the size of a superblock in bytes.
const SuperblockSize = 1024

// ErrNeedsRecovery means that a file system is mounted or was not unmounted cleanly. Its journal
// may hold a copy of the superblock, and replaying that copy would undo any change.
var ErrNeedsRecovery = errors.New("the journal has not been replayed")

// AddEncryptFeature sets the feature "encrypt" in the superblock b of an unmounted file system, and
// reports whether that changed b. It returns an error for a corrupt superblock, so that the
// corruption does not get a valid checksum.
func AddEncryptFeature(b *[SuperblockSize]byte) (changed bool, err error) {
	const featureIncompatOffset, checksumOffset = 0x60, SuperblockSize - 4
	s, err := decodeSuperblock(b)
	switch {
	case err != nil:
		return false, err
	case s.FeatureIncompat&incompatEncrypt != 0:
		return false, nil
	case s.FeatureIncompat&incompatRecover != 0:
		return false, ErrNeedsRecovery
	}
	binary.LittleEndian.PutUint32(b[featureIncompatOffset:], s.FeatureIncompat|incompatEncrypt)
	if s.FeatureROCompat&roCompatMetadataCsum != 0 {
		binary.LittleEndian.PutUint32(b[checksumOffset:], crc32c(initialCRC, b[:checksumOffset]))
	}
	return true, nil
}

// decodeSuperblock returns an error if b is not an intact superblock.
func decodeSuperblock(b *[SuperblockSize]byte) (s superblock, err error) {
	binary.Decode(b[:], binary.LittleEndian, &s) // the size is right
	hasChecksum := s.FeatureROCompat&roCompatMetadataCsum != 0
	if s.Magic != superblockMagic || hasChecksum && s.Checksum != crc32c(initialCRC, b[:SuperblockSize-4]) {
		return s, errors.New("the superblock is corrupt")
	}
	return s, nil
}
