package hevc

import "math/bits"

// reader reads the fields of a header (9.2). Behind the end, and for a value that is out of
// its range, it gives a harmless one and notes that the header is bad.
type reader struct {
	b   []byte
	at  int // in bits
	bad bool
}

func (r *reader) bits(n int) (v int) {
	if r.skip(n); r.bad {
		return 0
	}
	for i := r.at - n; i < r.at; i++ {
		v = v<<1 | int(r.b[i>>3]>>(7-i&7)&1)
	}
	return v
}

func (r *reader) skip(n int) {
	r.at += n
	r.need(r.at <= 8*len(r.b))
}

func (r *reader) need(ok bool) { r.bad = r.bad || !ok }

func (r *reader) flag() bool { return r.bits(1) == 1 }

// index reads a number below n, in as few bits as that takes.
func (r *reader) index(n int) int { return r.bits(bits.Len(uint(max(n, 1) - 1))) }

// zeros reads the first half of a number of Golomb.
func (r *reader) zeros() (n int) {
	for !r.flag() && !r.bad {
		n++
		r.need(n <= 32)
	}
	return n
}

// upTo reads ue(v).
func (r *reader) upTo(limit int) int {
	n := r.zeros()
	v := 1<<n - 1 + r.bits(n)
	if r.need(n < 30 && v <= limit); r.bad {
		return 0
	}
	return v
}

// within reads se(v), from -limit to limit.
func (r *reader) within(limit int) int {
	v := r.upTo(2 * limit)
	if v&1 == 0 {
		return -v / 2
	}
	return (v + 1) / 2
}

// skipNumbers skips n of ue(v) or se(v).
func (r *reader) skipNumbers(n int) {
	for range n {
		r.skip(r.zeros())
	}
}
