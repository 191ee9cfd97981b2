package hevc

import "math/bits"

// bitReader reads the fields of a header (9.2). Behind the end, and for a value that is out of
// its range, it gives a harmless one and notes that the header is bad.
type bitReader struct {
	data    []byte
	bitPos  int // in bits
	invalid bool
}

func (r *bitReader) readBits(n int) (v int) {
	if r.skipBits(n); r.invalid {
		return 0
	}
	for i := r.bitPos - n; i < r.bitPos; i++ {
		v = v<<1 | int(r.data[i>>3]>>(7-i&7)&1)
	}
	return v
}

func (r *bitReader) skipBits(n int) {
	r.bitPos += n
	r.require(r.bitPos <= 8*len(r.data))
}

func (r *bitReader) require(ok bool) { r.invalid = r.invalid || !ok }

func (r *bitReader) readFlag() bool { return r.readBits(1) == 1 }

// readIndex reads a number below n, in as few bits as that takes.
func (r *bitReader) readIndex(n int) int { return r.readBits(bits.Len(uint(max(n, 1) - 1))) }

// readLeadingZeros reads the first half of a number of Golomb.
func (r *bitReader) readLeadingZeros() (n int) {
	for !r.readFlag() && !r.invalid {
		n++
		r.require(n <= 32)
	}
	return n
}

// readUE reads ue(v).
func (r *bitReader) readUE(limit int) int {
	n := r.readLeadingZeros()
	v := 1<<n - 1 + r.readBits(n)
	if r.require(n < 30 && v <= limit); r.invalid {
		return 0
	}
	return v
}

// readSE reads se(v), from -limit to limit.
func (r *bitReader) readSE(limit int) int {
	v := r.readUE(2 * limit)
	if v&1 == 0 {
		return -v / 2
	}
	return (v + 1) / 2
}

// skipExpGolomb skips n of ue(v) or se(v).
func (r *bitReader) skipExpGolomb(n int) {
	for range n {
		r.skipBits(r.readLeadingZeros())
	}
}
