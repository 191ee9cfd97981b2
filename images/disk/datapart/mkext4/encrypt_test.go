package mkext4

import (
	"encoding/binary"
	"testing"
)

func encodeSuperblock(incompat, roCompat uint32) [SuperblockSize]byte {
	s := superblock{Magic: superblockMagic, FeatureIncompat: incompat, FeatureROCompat: roCompat}
	if roCompat&roCompatMetadataCsum != 0 {
		s.Checksum = crc32c(initialCRC, encodeLE(s)[:SuperblockSize-4])
	}
	return [SuperblockSize]byte(encodeLE(s))
}

func TestAddEncryptFeature_LeavesOtherSuperblocksAlone(t *testing.T) {
	corrupt := encodeSuperblock(0, featureROCompat)
	corrupt[5] ^= 1
	for name, c := range map[string]struct {
		before  [SuperblockSize]byte
		wantErr bool
	}{
		"new file system after a power cut": {encodeSuperblock(featureIncompat|incompatRecover, featureROCompat), false},
		"old file system after a power cut": {encodeSuperblock(incompatRecover, featureROCompat), true},
		"wrong checksum":                    {corrupt, true},
		"no file system":                    {wantErr: true},
	} {
		b := c.before
		if changed, err := AddEncryptFeature(&b); changed || b != c.before || (err != nil) != c.wantErr {
			t.Errorf("%s: changed %t, error %v", name, changed, err)
		}
	}
}

// Only the feature bit and the checksum may change, and the result must be valid.
func FuzzAddEncryptFeature(f *testing.F) {
	for _, roCompat := range []uint32{0, featureROCompat} {
		b := encodeSuperblock(featureIncompat&^incompatEncrypt, roCompat)
		f.Add(b[:])
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		var b [SuperblockSize]byte
		copy(b[:], data)
		want := b
		if _, err := AddEncryptFeature(&b); err == nil {
			binary.LittleEndian.PutUint32(want[0x60:], binary.LittleEndian.Uint32(want[0x60:])|incompatEncrypt)
			copy(want[SuperblockSize-4:], b[SuperblockSize-4:])
			if changed, err := AddEncryptFeature(&b); changed || err != nil {
				t.Errorf("second call: changed %t, error %v", changed, err)
			}
		}
		if b != want {
			t.Errorf("got %x, want %x", b, want)
		}
	})
}
