package timeline

import "math/bits"

// keyFilter is a Bloom filter of the relation keys of the files in a whole build. A new photo is rarely
// related to any of them, and an update then need not compare it with each. It is immutable.
type keyFilter struct {
	fileCount int32 // the filter covers the global indexes below this one
	words     []uint32
}

// newKeyFilter uses one word for each file, so that about one absent key in fifty passes the filter.
func newKeyFilter(facts []fileFacts) *keyFilter {
	f := &keyFilter{int32(len(facts)), make([]uint32, len(facts)+1)}
	for i := range facts {
		for _, key := range facts[i].keys {
			if key != 0 {
				word, mask := f.locate(key)
				*word |= mask
			}
		}
	}
	return f
}

// locate selects a word by the high bits of a key, and three bits in it by the low ones.
func (f *keyFilter) locate(key relationKey) (word *uint32, mask uint32) {
	index, _ := bits.Mul32(uint32(key), uint32(len(f.words)))
	return &f.words[index], 1<<(key%32) | 1<<(key>>5%32) | 1<<(key>>10%32)
}

// firstCandidate returns a global index below which no file has any of the keys.
func (f *keyFilter) firstCandidate(keys map[relationKey]bool) int32 {
	for key := range keys {
		if word, mask := f.locate(key); *word&mask == mask {
			return 0
		}
	}
	return f.fileCount
}
