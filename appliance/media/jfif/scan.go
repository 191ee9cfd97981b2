package jfif

import (
	"fmt"
	"slices"
)

// scanHeader is the header of a scan, which is one pass over the image (JPEG standard T.81, B.2.3).
type scanHeader struct {
	components                 []*component
	spectralStart, spectralEnd int // inclusive range of coefficients, in zigzag order
	bitShift                   int
	isRefinement               bool
}

func (d *Decoder) parseScanHeader() (s scanHeader, err error) {
	b := d.nextScanHeader
	if len(b) < 6 || len(b) != 4+2*int(b[0]) || int(b[0]) > len(d.components) {
		return s, fmt.Errorf("%w: header of a scan", ErrCorrupt)
	}
	for b = b[1:]; len(b) > 3; b = b[2:] {
		i := slices.IndexFunc(d.components, func(c component) bool { return c.id == b[0] })
		if i < 0 || b[1]&0xcc != 0 {
			return s, fmt.Errorf("%w: component of a scan", ErrCorrupt)
		}
		c := &d.components[i]
		c.dcTable, c.acTable, c.prevDC = &d.huffmanTables[0][b[1]>>4], &d.huffmanTables[1][b[1]&15], 0
		s.components = append(s.components, c)
	}
	if s.spectralEnd = 63; d.progressive {
		s.spectralStart, s.spectralEnd, s.bitShift, s.isRefinement = int(b[0]), int(b[1]), int(b[2]&15), b[2]>>4 != 0
		if s.spectralStart > s.spectralEnd || s.spectralEnd > 63 || s.spectralStart == 0 && s.spectralEnd != 0 {
			return s, fmt.Errorf("%w: band of a scan", ErrCorrupt)
		}
	}
	return s, nil
}

// readScan reads the data of one scan (JPEG standard T.81, A.2). It calls rowDone after each row of
// minimum coded units (MCUs).
func (d *Decoder) readScan(s scanHeader, rowDone func()) error {
	columns, rows := d.mcuColumns, d.mcuRows
	if c := s.components[0]; len(s.components) == 1 {
		columns, rows = ceilDiv(d.Width*c.hSampling, 8*d.maxHSampling), ceilDiv(d.Height*c.vSampling, 8*d.maxVSampling)
	}
	d.endOfBandRun = 0
	for y := range rows {
		for x := range columns {
			if n := y*columns + x; d.restartInterval > 0 && n > 0 && n%d.restartInterval == 0 {
				d.handleRestartMarker(&s)
			}
			d.readMCU(&s, x, y)
		}
		if d.bitReader.isCorrupt() {
			return fmt.Errorf("%w: in row %d of %d", ErrCorrupt, y, rows)
		}
		rowDone()
	}
	return nil
}

// handleRestartMarker consumes a restart marker and resets the DC predictors and the end-of-band
// run.
func (d *Decoder) handleRestartMarker(s *scanHeader) {
	d.bitReader.invalidCode = d.bitReader.isCorrupt() || d.bitReader.nextMarker()&^7 != markerRestart
	d.endOfBandRun = 0
	for _, c := range s.components {
		c.prevDC = 0
	}
}

func (d *Decoder) readMCU(s *scanHeader, x, y int) {
	if len(s.components) == 1 {
		d.readBlock(s, s.components[0], x, y)
		return
	}
	for _, c := range s.components {
		for j := range c.vSampling {
			for i := range c.hSampling {
				d.readBlock(s, c, x*c.hSampling+i, y*c.vSampling+j)
			}
		}
	}
}

func (d *Decoder) readBlock(s *scanHeader, c *component, x, y int) {
	n := y*d.mcuColumns*c.hSampling + x
	if len(c.coeffs) == c.vSampling*d.mcuColumns*c.hSampling*d.decodedBlockSize*d.decodedBlockSize { // the buffer holds only one row of minimum coded units, not the whole image
		n = y%c.vSampling*d.mcuColumns*c.hSampling + x
	}
	b := coeffBlock{coeffs: c.coeffs[n*d.decodedBlockSize*d.decodedBlockSize:][:d.decodedBlockSize*d.decodedBlockSize]}
	if s.spectralStart == 0 {
		d.readDC(s, c, b.coeffs)
	}
	if s.spectralEnd == 0 {
		return
	}
	if d.progressive {
		b.nonzeroMask = c.nonzeroMasks[n]
	}
	if s.isRefinement {
		d.refineAC(s, c.acTable, &b)
	} else {
		d.readAC(s, c.acTable, &b)
	}
	if d.progressive {
		c.nonzeroMasks[n] = b.nonzeroMask
	}
}

// coeffBlock holds those coefficients of an 8x8 block that are needed at the decoded size.
// nonzeroMask has a bit for each of the 64 coefficients, needed or not, which is set if the
// coefficient is nonzero.
type coeffBlock struct {
	coeffs      []int16
	nonzeroMask uint64
}

// readDC reads or refines the DC coefficient of a block (JPEG standard T.81, F.2.2.1 and G.1.2.1).
func (d *Decoder) readDC(s *scanHeader, c *component, coeffs []int16) {
	if !s.isRefinement {
		_, size := d.bitReader.readSymbol(c.dcTable)
		c.prevDC += d.bitReader.readSigned(size)
		coeffs[0] = int16(c.prevDC << s.bitShift)
	} else if d.bitReader.readBit() {
		coeffs[0] |= 1 << s.bitShift
	}
}

// readAC reads the AC coefficients of a block (JPEG standard T.81, F.2.2.2 and G.1.2.2).
func (d *Decoder) readAC(s *scanHeader, h *huffmanTable, b *coeffBlock) {
	if d.endOfBandRun > 0 {
		d.endOfBandRun--
		return
	}
	for k := max(s.spectralStart, 1); k <= s.spectralEnd; k++ {
		if k = d.readShortCoeffs(s, h, b, k); k > s.spectralEnd {
			return
		}
		run, size := d.bitReader.readSymbol(h)
		if size == 0 && run < 15 {
			d.endOfBandRun = 1<<run - 1 + d.bitReader.readBits(run)
			return
		}
		if k += run; size > 0 {
			d.setCoefficient(b, k&63, d.bitReader.readSigned(size)<<(s.bitShift&15))
		}
	}
}

// readShortCoeffs is the fast path of readAC. It reads coefficients from index k on for as long as
// they are buffered and take a single table lookup, and returns the next index.
func (d *Decoder) readShortCoeffs(s *scanHeader, h *huffmanTable, b *coeffBlock, k int) int {
	buffer, buffered := d.bitReader.bitBuffer, d.bitReader.bufferedBits
	for ; k <= s.spectralEnd && buffered >= huffmanLookupBits; k++ {
		c := h.shortCoeffs[buffer>>(64-huffmanLookupBits)]
		if c.bitCount == 0 {
			break
		}
		buffer, buffered, k = buffer<<(c.bitCount&63), buffered-int(c.bitCount), k+int(c.zeroRun)
		d.setCoefficient(b, k&63, int(c.value)<<(s.bitShift&15))
	}
	d.bitReader.bitBuffer, d.bitReader.bufferedBits = buffer, buffered
	return k
}

func (d *Decoder) setCoefficient(b *coeffBlock, k, v int) {
	b.nonzeroMask |= 1 << k
	if slot := d.coeffIndex[k]; slot >= 0 {
		b.coeffs[slot] = int16(v)
	}
}

// refineAC reads one more bit of precision for the AC coefficients of a block (JPEG standard T.81,
// G.1.2.3).
func (d *Decoder) refineAC(s *scanHeader, h *huffmanTable, b *coeffBlock) {
	k := s.spectralStart
	for ; d.endOfBandRun == 0 && k <= s.spectralEnd; k++ {
		run, size := d.bitReader.readSymbol(h)
		if size == 0 && run < 15 {
			d.endOfBandRun = 1<<run + d.bitReader.readBits(run)
			break
		}
		v := d.bitReader.readSigned(min(size, 1)) << s.bitShift
		if k = d.skipZerosAndRefine(s, b, k, run); v != 0 && k <= s.spectralEnd {
			d.setCoefficient(b, k, v)
		}
	}
	if d.endOfBandRun > 0 {
		d.endOfBandRun--
		if b.nonzeroMask>>k != 0 {
			d.skipZerosAndRefine(s, b, k, 64)
		}
	}
}

// skipZerosAndRefine advances from index k past the given number of zero coefficients and returns
// the index of the next zero coefficient. It reads one refinement bit for each nonzero coefficient
// that it passes.
func (d *Decoder) skipZerosAndRefine(s *scanHeader, b *coeffBlock, k, zeros int) int {
	for ; k <= s.spectralEnd; k++ {
		if b.nonzeroMask>>(k&63)&1 == 0 {
			if zeros--; zeros < 0 {
				break
			}
		} else if slot := d.coeffIndex[k&63]; d.bitReader.readBit() && slot >= 0 {
			b.coeffs[slot] += (b.coeffs[slot]>>15 | 1) << s.bitShift
		}
	}
	return k
}
