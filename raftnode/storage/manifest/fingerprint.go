package manifest

import "crypto/sha256"

// Fingerprint is a compact identifier of a Content that can be used as a map key. It consists of
// the file size and a truncated SHA-256 hash.
type Fingerprint struct {
	Size int64    `cbor:"1,keyasint"`
	Sum  [16]byte `cbor:"2,keyasint"`
}

// Fingerprint returns the fingerprint of c. Equal contents have the same fingerprint, and different
// contents have different ones.
func (c Content) Fingerprint() Fingerprint {
	sum := sha256.New()
	sum.Write(c.Inline)
	sum.Write(appendHashList(nil, c.Chunks))
	return Fingerprint{c.Size, [16]byte(sum.Sum(nil))}
}
