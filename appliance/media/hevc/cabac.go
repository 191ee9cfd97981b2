package hevc

import "math/bits"

// contexts are what is expected of each kind of bit: twice its state, plus the likely value.
type contexts [contextCount]uint8

// reset is 9.3.2.2.
func (c *contexts) reset(qp int) {
	for i, v := range firstContexts {
		slope, offset := int(v>>4)*5-45, int(v&15)<<3-16
		if s := clip(slope*clip(qp, 0, 51)>>4+offset, 1, 126); s <= 63 {
			c[i] = uint8(63-s) << 1
		} else {
			c[i] = uint8(s-64)<<1 | 1
		}
	}
}

// cabac is the arithmetic decoder (9.3.4.3). Behind the end of its bytes it reads zeros.
type cabac struct {
	b     []byte
	at    int    // the next byte
	span  uint64 // ivlCurrRange
	value uint64 // ivlOffset, and behind it spare bits that were read ahead
	spare uint   // Invariant: 8 or more between two calls
	ctx   contexts
}

func (c *cabac) start(b []byte) {
	c.b, c.at, c.span, c.value, c.spare = b, 0, 510, 0, 0
	c.fill()
	c.spare -= 9
	c.value = min(c.value, c.span<<c.spare-1) // only a broken stream begins higher
}

func (c *cabac) fill() {
	for range 4 {
		if c.value <<= 8; c.at < len(c.b) {
			c.value |= uint64(c.b[c.at])
		}
		c.at++
	}
	c.spare += 32
}

// used is how many bytes were read, the last perhaps in part.
func (c *cabac) used() int { return c.at - int(c.spare/8) }

// rest is what follows a bit that ends.
func (c *cabac) rest() []byte { return c.b[min(c.used(), len(c.b)):] }

func (c *cabac) bit(context int) int {
	s := c.ctx[context]
	rare := uint64(rareRange[s>>1&63][c.span>>6&3])
	span, bit := c.span-rare, s&1
	if border := span << (c.spare & 63); c.value >= border {
		c.value -= border
		span, bit = rare, bit^1
		c.ctx[context] = afterRare[s>>1&63]<<1 | s&1 ^ uint8(one(s < 2))
	} else if s < 124 {
		c.ctx[context] = s + 2
	}
	n := uint(9 - bits.Len64(span))
	c.span = span << (n & 63)
	if c.spare -= n; c.spare < 8 {
		c.fill()
	}
	return int(bit)
}

func (c *cabac) flag(context int) bool { return c.bit(context) == 1 }

// plain reads n bits of which nothing is expected (bypass).
func (c *cabac) plain(n int) (v int) {
	for range n {
		c.spare--
		border := c.span << (c.spare & 63)
		less := uint64(int64(c.value-border) >> 63) // all ones or none: a branch would be guessed wrong half the time
		c.value -= border &^ less
		v = v<<1 | int(^less&1)
		if c.spare < 8 {
			c.fill()
		}
	}
	return v
}

// ones counts plain bits up to the first zero, or up to limit.
func (c *cabac) ones(limit int) (n int) {
	for n < limit && c.plain(1) == 1 {
		n++
	}
	return n
}

// ends reads a bit after which, if it is set, the arithmetic code is over.
func (c *cabac) ends() bool {
	if c.span -= 2; c.value >= c.span<<c.spare {
		return true
	}
	if c.span < 256 {
		c.span <<= 1
		if c.spare--; c.spare < 8 {
			c.fill()
		}
	}
	return false
}
