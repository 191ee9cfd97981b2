package nameindex

// A page's Bloom filter has 2^filterBitsLog2 bits, which is a sixteenth of the size of the page. A
// typical mix of names sets about half of the bits.
const (
	filterBitsLog2 = 13
	filterSize     = 1 << filterBitsLog2 / 8
)

// trigramFilter is a Bloom filter with one hash function. It has a bit set for every trigram (three
// consecutive bytes) in a page.
type trigramFilter [filterSize]byte

// trigramBit returns the byte offset and bit mask of a trigram in a filter. It uses Knuth's
// multiplicative hash.
func trigramBit(a, b, c byte) (at uint32, mask byte) {
	h := (uint32(a)<<16 | uint32(b)<<8 | uint32(c)) * 2654435761 >> (32 - filterBitsLog2)
	return h / 8, 1 << (h % 8)
}

func (f *trigramFilter) add(text []byte) {
	for i := 2; i < len(text); i++ {
		at, mask := trigramBit(text[i-2], text[i-1], text[i])
		f[at] |= mask
	}
}

// mayContain reports whether word may occur in a text that was added. It can return false positives
// but no false negatives.
func (f *trigramFilter) mayContain(word string) bool {
	for i := 2; i < len(word); i++ {
		if at, mask := trigramBit(word[i-2], word[i-1], word[i]); f[at]&mask == 0 {
			return false
		}
	}
	return true
}
