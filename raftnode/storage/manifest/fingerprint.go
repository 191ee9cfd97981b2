package manifest

import "crypto/sha256"

// Fingerprint stands for a content, in little memory and as the key of a map.
type Fingerprint struct {
	Size int64    `cbor:"1,keyasint"`
	Sum  [16]byte `cbor:"2,keyasint"`
}

// Fingerprint returns what equal contents have in common, and no others.
func (c Content) Fingerprint() Fingerprint {
	sum := sha256.New()
	sum.Write(c.Inline)
	sum.Write(appendHashList(nil, c.Chunks))
	return Fingerprint{c.Size, [16]byte(sum.Sum(nil))}
}
