package charset

import (
	"crypto/sha256"
	"encoding/binary"
	"sync/atomic"
)

// guess is the result of [mostLikelyEncoding] for the sample with the given hash.
type guess struct {
	sampleHash [sha256.Size]byte
	encoding   Encoding
}

// recentGuesses is a direct-mapped cache: a guess replaces the one whose hash selects the same slot.
// Scoring all encodings takes milliseconds, and every download of a text file needs the result.
var recentGuesses [1024]atomic.Pointer[guess]

// cachedMostLikelyEncoding returns the same result as [mostLikelyEncoding].
func cachedMostLikelyEncoding(sample []byte) Encoding {
	hash := sha256.Sum256(sample)
	slot := &recentGuesses[int(binary.BigEndian.Uint16(hash[:]))%len(recentGuesses)]
	g := slot.Load()
	if g == nil || g.sampleHash != hash {
		g = &guess{hash, mostLikelyEncoding(sample)}
		slot.Store(g)
	}
	return g.encoding
}
