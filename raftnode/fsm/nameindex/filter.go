package nameindex

// A filter has 2^filterBitsLog2 bits, a sixteenth of its page. Names of all kinds set about half of them.
const (
	filterBitsLog2 = 13
	filterSize     = 1 << filterBitsLog2 / 8
)

// trigramFilter has a bit set for every three bytes that follow each other in a page: a Bloom filter with one hash.
type trigramFilter [filterSize]byte

// trigramBit returns the place of three bytes in a filter (Knuth's multiplicative hash).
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

// mayContain is false only for a word that is in no text which was added.
func (f *trigramFilter) mayContain(word string) bool {
	for i := 2; i < len(word); i++ {
		if at, mask := trigramBit(word[i-2], word[i-1], word[i]); f[at]&mask == 0 {
			return false
		}
	}
	return true
}
