package hevc

import "math/bits"

// contextModels are what is expected of each kind of bit: twice its state, plus the likely value.
type contextModels [contextCount]uint8

// reset is 9.3.2.2.
func (c *contextModels) reset(qp int) {
	for i, v := range contextInitValues {
		slope, offset := int(v>>4)*5-45, int(v&15)<<3-16
		if s := clip(slope*clip(qp, 0, 51)>>4+offset, 1, 126); s <= 63 {
			c[i] = uint8(63-s) << 1
		} else {
			c[i] = uint8(s-64)<<1 | 1
		}
	}
}

// cabacDecoder is the arithmetic decoder (9.3.4.3). Behind the end of its bytes it reads zeros.
type cabacDecoder struct {
	data         []byte
	pos          int    // the next byte
	currRange    uint64 // ivlCurrRange
	scaledOffset uint64 // ivlOffset, and behind it spare bits that were read ahead
	bufferedBits uint   // Invariant: 8 or more between two calls
	models       contextModels
}

func (c *cabacDecoder) startCABAC(b []byte) {
	c.data, c.pos, c.currRange, c.scaledOffset, c.bufferedBits = b, 0, 510, 0, 0
	c.refill()
	c.bufferedBits -= 9
	c.scaledOffset = min(c.scaledOffset, c.currRange<<c.bufferedBits-1) // only a broken stream begins higher
}

func (c *cabacDecoder) refill() {
	for range 4 {
		if c.scaledOffset <<= 8; c.pos < len(c.data) {
			c.scaledOffset |= uint64(c.data[c.pos])
		}
		c.pos++
	}
	c.bufferedBits += 32
}

// bytesConsumed is how many bytes were read, the last perhaps in part.
func (c *cabacDecoder) bytesConsumed() int { return c.pos - int(c.bufferedBits/8) }

// remainingBytes is what follows a bit that ends.
func (c *cabacDecoder) remainingBytes() []byte { return c.data[min(c.bytesConsumed(), len(c.data)):] }

func (c *cabacDecoder) decodeBin(context int) int {
	s := c.models[context]
	lpsRange := uint64(lpsRangeTable[s>>1&63][c.currRange>>6&3])
	newRange, bin := c.currRange-lpsRange, s&1
	if threshold := newRange << (c.bufferedBits & 63); c.scaledOffset >= threshold {
		c.scaledOffset -= threshold
		newRange, bin = lpsRange, bin^1
		c.models[context] = nextStateAfterLPS[s>>1&63]<<1 | s&1 ^ uint8(boolToInt(s < 2))
	} else if s < 124 {
		c.models[context] = s + 2
	}
	n := uint(9 - bits.Len64(newRange))
	c.currRange = newRange << (n & 63)
	if c.bufferedBits -= n; c.bufferedBits < 8 {
		c.refill()
	}
	return int(bin)
}

func (c *cabacDecoder) decodeFlag(context int) bool { return c.decodeBin(context) == 1 }

// decodeBypass reads n bits of which nothing is expected (bypass).
func (c *cabacDecoder) decodeBypass(n int) (v int) {
	for range n {
		c.bufferedBits--
		threshold := c.currRange << (c.bufferedBits & 63)
		less := uint64(int64(c.scaledOffset-threshold) >> 63) // all ones or none: a branch would be guessed wrong half the time
		c.scaledOffset -= threshold &^ less
		v = v<<1 | int(^less&1)
		if c.bufferedBits < 8 {
			c.refill()
		}
	}
	return v
}

// decodeBypassUnary counts plain bits up to the first zero, or up to limit.
func (c *cabacDecoder) decodeBypassUnary(limit int) (n int) {
	for n < limit && c.decodeBypass(1) == 1 {
		n++
	}
	return n
}

// decodeTerminate reads a bit after which, if it is set, the arithmetic code is over.
func (c *cabacDecoder) decodeTerminate() bool {
	if c.currRange -= 2; c.scaledOffset >= c.currRange<<c.bufferedBits {
		return true
	}
	if c.currRange < 256 {
		c.currRange <<= 1
		if c.bufferedBits--; c.bufferedBits < 8 {
			c.refill()
		}
	}
	return false
}
