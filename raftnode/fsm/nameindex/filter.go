package nameindex

// A filter has 2^filterLog bits, a sixteenth of its page. Names of all kinds set about half of them.
const (
	filterLog  = 13
	filterSize = 1 << filterLog / 8
)

// filter has a bit set for every three bytes that follow each other in a page: a Bloom filter with one hash.
type filter [filterSize]byte

// bit returns the place of three bytes in a filter (Knuth's multiplicative hash).
func bit(a, b, c byte) (at uint32, mask byte) {
	h := (uint32(a)<<16 | uint32(b)<<8 | uint32(c)) * 2654435761 >> (32 - filterLog)
	return h / 8, 1 << (h % 8)
}

func (f *filter) add(text []byte) {
	for i := 2; i < len(text); i++ {
		at, mask := bit(text[i-2], text[i-1], text[i])
		f[at] |= mask
	}
}

// mayHave is false only for a word that is in no text which was added.
func (f *filter) mayHave(word string) bool {
	for i := 2; i < len(word); i++ {
		if at, mask := bit(word[i-2], word[i-1], word[i]); f[at]&mask == 0 {
			return false
		}
	}
	return true
}
