package hevc

import "math/bits"

// contextModels holds the probability model of each context of CABAC, the arithmetic coder of
// H.265. An entry is twice the state index plus the value of the most probable symbol.
type contextModels [contextCount]uint8

// reset initializes all probability models for a slice with the quantization parameter qp (H.265,
// 9.3.2.2).
func (c *contextModels) reset(qp int) {
	for i, v := range contextInitValues {
		slope, offset := int(v>>4)*5-45, int(v&15)<<3-16
		if s := clamp(slope*clamp(qp, 0, 51)>>4+offset, 1, 126); s <= 63 {
			c[i] = uint8(63-s) << 1
		} else {
			c[i] = uint8(s-64)<<1 | 1
		}
	}
}

// nextModel holds the successors of each probability model: after the least probable symbol (LPS),
// and after the most probable symbol (MPS).
var nextModel = func() (next [128][2]uint8) {
	for s := range uint8(128) {
		next[s] = [2]uint8{nextStateAfterLPS[s>>1]<<1 | s&1 ^ uint8(boolToInt(s < 2)), s + 2*uint8(boolToInt(s < 124))}
	}
	return next
}()

// renormShift maps a quarter of an interval's width to the shift that makes the width 9 bits long.
var renormShift = func() (shift [128]uint8) {
	for i := range shift {
		shift[i] = uint8(7 - bits.Len(uint(i)))
	}
	return shift
}()

// cabacDecoder is the CABAC arithmetic decoder (H.265, 9.3.4.3). It reads zeros past the end of its
// input.
type cabacDecoder struct {
	data         []byte
	pos          int    // index of the next byte
	currRange    uint64 // the width of the current interval; ivlCurrRange in H.265
	scaledOffset uint64 // ivlOffset in H.265, with the bits that were read ahead appended below it
	bufferedBits uint   // the number of bits read ahead; at least 8 between calls
	models       contextModels
}

func (c *cabacDecoder) startCABAC(b []byte) {
	c.data, c.pos, c.currRange, c.scaledOffset, c.bufferedBits = b, 0, 510, 0, 0
	c.refill()
	c.bufferedBits -= 9
	c.scaledOffset = min(c.scaledOffset, c.currRange<<c.bufferedBits-1) // only a corrupt stream starts with a higher value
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

// bytesConsumed returns the number of bytes consumed, including a partly consumed last byte.
func (c *cabacDecoder) bytesConsumed() int { return c.pos - int(c.bufferedBits/8) }

// remainingBytes returns the input that follows the end of the arithmetic-coded data. It is meant
// to be called after decodeTerminate has returned true.
func (c *cabacDecoder) remainingBytes() []byte { return c.data[min(c.bytesConsumed(), len(c.data)):] }

// decodeBin decodes one bin (a binary symbol) with the probability model that context selects, and
// updates that model.
func (c *cabacDecoder) decodeBin(context int) int {
	s := c.models[context] & 127
	lpsRange := uint64(lpsRangeTable[s>>1][c.currRange>>6&3])
	mpsRange := c.currRange - lpsRange
	threshold := mpsRange << (c.bufferedBits & 63)
	isMPS := uint64(int64(c.scaledOffset-threshold) >> 63) // a mask, because a branch would often be mispredicted
	c.scaledOffset -= threshold &^ isMPS
	newRange, bin := lpsRange^(lpsRange^mpsRange)&isMPS, ^(uint64(s)^isMPS)&1
	c.models[context] = nextModel[s][isMPS&1]
	n := uint(renormShift[newRange>>2&127])
	c.currRange = newRange << (n & 63)
	if c.bufferedBits -= n; c.bufferedBits < 8 {
		c.refill()
	}
	return int(bin)
}

func (c *cabacDecoder) decodeFlag(context int) bool { return c.decodeBin(context) == 1 }

// decodeBypass decodes n bypass bins, which are binary symbols coded without a probability model,
// and returns them as the bits of a number.
func (c *cabacDecoder) decodeBypass(n int) (v int) {
	for range n {
		c.bufferedBits--
		threshold := c.currRange << (c.bufferedBits & 63)
		less := uint64(int64(c.scaledOffset-threshold) >> 63) // a mask, because a branch would be mispredicted half the time
		c.scaledOffset -= threshold &^ less
		v = v<<1 | int(^less&1)
		if c.bufferedBits < 8 {
			c.refill()
		}
	}
	return v
}

// decodeBypassUnary decodes bypass bins (binary symbols coded without a probability model) and
// returns the number of ones before the first zero, up to limit.
func (c *cabacDecoder) decodeBypassUnary(limit int) (n int) {
	for n < limit && c.decodeBypass(1) == 1 {
		n++
	}
	return n
}

// decodeTerminate decodes the special binary symbol that signals the end of the arithmetic-coded
// data, and reports whether the data ends here.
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
