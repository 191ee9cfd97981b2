package manifest

import "crypto/sha256"

// Print stands for a content, in little memory and as the key of a map.
type Print struct {
	Size int64    `cbor:"1,keyasint"`
	Sum  [16]byte `cbor:"2,keyasint"`
}

// Print returns what equal contents have in common, and no others.
func (c Content) Print() Print {
	sum := sha256.New()
	sum.Write(c.Inline)
	sum.Write(appendList(nil, c.Chunks))
	return Print{c.Size, [16]byte(sum.Sum(nil))}
}
