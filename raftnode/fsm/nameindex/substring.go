package nameindex

import (
	"bytes"
	"encoding/binary"
	"math/bits"
)

// These words have the same value in each of their eight bytes.
const (
	lowBits  = 0x0101010101010101
	highBits = 0x8080808080808080
)

// indexSubstring returns the same result as [bytes.Index], which stops at each occurrence of the
// first byte of substr. File names have few distinct bytes, such as the digits of dates, so that
// happens very often. This function instead tests eight positions at once for both the first and the
// last byte.
func indexSubstring(text, substr []byte) int {
	if len(substr) < 2 {
		return bytes.Index(text, substr)
	}
	lastOffset := len(substr) - 1
	first, last := lowBits*uint64(substr[0]), lowBits*uint64(substr[lastOffset])
	at := 0
	for at+lastOffset+8 <= len(text) {
		skipped, candidates := findCandidates(text[at:], text[at+lastOffset:], first, last)
		at += skipped
		if candidates == 0 {
			break
		}
		for ; candidates != 0; candidates &= candidates - 1 {
			start := at + bits.TrailingZeros64(candidates)/8
			if bytes.HasPrefix(text[start:], substr) {
				return start
			}
		}
		at += 8
	}
	if i := bytes.Index(text[at:], substr); i >= 0 {
		return at + i
	}
	return -1
}

// findCandidates skips words of eight bytes until a byte of starts equals those in first, and the
// byte of ends at the same index equals those in last. In candidates, the high bit of each such
// byte is set, and possibly that of later bytes. It is zero if there is no such word.
func findCandidates(starts, ends []byte, first, last uint64) (skipped int, candidates uint64) {
	starts = starts[:len(ends)]
	for ; skipped <= len(ends)-8; skipped += 8 {
		firstDiff := binary.LittleEndian.Uint64(starts[skipped:skipped+8]) ^ first
		lastDiff := binary.LittleEndian.Uint64(ends[skipped:skipped+8]) ^ last
		diff := firstDiff | lastDiff
		if zeroBytes := (diff - lowBits) &^ diff & highBits; zeroBytes != 0 {
			return skipped, zeroBytes
		}
	}
	return skipped, 0
}
