// Package hevc decodes intra-coded HEVC pictures, which do not depend on other pictures. That
// covers every picture in a HEIC file and the first frame of a video.
//
// The decoder follows ITU-T H.265, and section numbers in the comments refer to that standard. It
// supports 8 to 12 bits per sample and every chroma format, but none of the coding tools of the
// range extensions.
//
// HEVC is covered by patents. The build tag nohevc keeps this package out of the program.
package hevc

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
)

// Errors that [Decode] returns.
var (
	ErrMalformed   = errors.New("hevc: malformed data")
	ErrUnsupported = errors.New("hevc: not supported")
	ErrTooLarge    = errors.New("hevc: too large")
)

// NAL unit types (H.265, table 7-1).
const (
	nalFirstIRAP      = 16 // types from here to nalLastIRAP are random access points
	nalIDRWithLeading = 19
	nalIDRNoLeading   = 20
	nalLastIRAP       = 21
	nalSPS            = 33
	nalPPS            = 34
)

// Plane holds the samples of one colour component.
type Plane struct {
	Pix                   []uint16
	Stride, Width, Height int
	// BitDepth is the number of bits per sample.
	BitDepth int
	// SubsampleShiftX and SubsampleShiftY are 1 if the plane is subsampled by two in that direction, and 0 otherwise.
	SubsampleShiftX, SubsampleShiftY int
}

// ColourInfo says how to interpret the samples, using the code points of ITU-T H.273. The value 2
// means unspecified.
type ColourInfo struct {
	Primaries, Transfer, Matrix int
	FullRange                   bool
}

// Picture is a decoded picture. Its planes are Y and, unless it is monochrome, Cb and Cr.
type Picture struct {
	Planes     []Plane
	ColourInfo ColourInfo
}

// Decode decodes the first picture in a list of NAL units. The parameter sets must precede the
// picture. Decode returns [ErrTooLarge] instead of using more than about maxBytes of memory.
func Decode(units [][]byte, maxBytes int) (*Picture, error) {
	d, err := decodeSlices(units, maxBytes)
	if err != nil {
		return nil, err
	}
	d.applyLoopFilters()
	return d.croppedPicture(), nil
}

// DecodeForDownscaling is like [Decode] for a picture that is shown at half its size or less. It
// skips the in-loop filters unless the picture is quantized so coarsely that block edges would
// show. Intra prediction uses unfiltered samples, so the difference does not accumulate.
func DecodeForDownscaling(units [][]byte, maxBytes int) (*Picture, error) {
	const maxUnfilteredQP = 30 // up to here, the deblocking threshold tc is at most 3 of 255 levels
	d, err := decodeSlices(units, maxBytes)
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(d.blockInfos, func(b blockInfo) bool { return b.qp > maxUnfilteredQP }) {
		d.applyLoopFilters()
	}
	return d.croppedPicture(), nil
}

// decodeSlices returns a decoder that holds the first picture, before the in-loop filters.
func decodeSlices(units [][]byte, maxBytes int) (*decoder, error) {
	s := streamState{maxBytes: maxBytes, rawSPS: map[int][]byte{}, rawPPS: map[int][]byte{}}
	for _, u := range units {
		if len(u) < 3 || u[0]&1 != 0 || u[1]>>3 != 0 { // too short, or not in the base layer
			continue
		}
		if err := s.handleNALUnit(int(u[0]>>1&63), u[2:]); err != nil {
			return nil, err
		}
		if d := s.pictureDecoder; d != nil && d.nextCTB == len(d.ctbOrder) {
			return d, nil
		}
	}
	return nil, fmt.Errorf("%w: the picture is incomplete", ErrMalformed)
}

// streamState holds the state that the NAL units so far have established. Parameter sets are stored
// by ID and parsed when they are used.
type streamState struct {
	maxBytes       int
	rawSPS, rawPPS map[int][]byte
	pictureDecoder *decoder
}

func (s *streamState) handleNALUnit(nalType int, payload []byte) error {
	switch {
	case nalType == nalSPS:
		b := removeEmulationPrevention(payload)
		r := &bitReader{data: b}
		skipProfileTierLevel(r)
		s.rawSPS[r.readUnsignedExpGolomb(15)] = b
	case nalType == nalPPS:
		b := removeEmulationPrevention(payload)
		s.rawPPS[(&bitReader{data: b}).readUnsignedExpGolomb(63)] = b
	case nalType <= nalLastIRAP:
		return s.handleSliceSegment(nalType, &bitReader{data: removeEmulationPrevention(payload)})
	}
	return nil
}

// handleSliceSegment decodes a slice segment NAL unit, and starts the picture if the segment is the
// first.
func (s *streamState) handleSliceSegment(nalType int, r *bitReader) (err error) {
	first := r.readFlag()
	if nalType >= nalFirstIRAP {
		r.skipBits(1)
	}
	id := r.readUnsignedExpGolomb(63)
	if first != (s.pictureDecoder == nil) {
		return fmt.Errorf("%w: slices are missing", ErrMalformed)
	}
	if first {
		if s.pictureDecoder, err = s.startPicture(id); err != nil {
			return err
		}
	}
	if id != s.pictureDecoder.pps.id {
		return fmt.Errorf("%w: slices with different picture parameter sets", ErrUnsupported)
	}
	return s.pictureDecoder.decodeSliceSegment(r, nalType, first)
}

// startPicture parses the picture parameter set with the given ID and its sequence parameter set,
// and returns a decoder for the picture.
func (s *streamState) startPicture(id int) (*decoder, error) {
	p, err := parsePPS(&bitReader{data: s.rawPPS[id]})
	if err != nil {
		return nil, err
	}
	q, err := parseSPS(&bitReader{data: s.rawSPS[p.spsID]})
	if err != nil {
		return nil, err
	}
	halfBytes := [4]int64{5, 7, 9, 13}[q.chromaFormat] // memory per pixel in half bytes: its samples plus its share of a blockInfo
	if int64(q.width)*int64(q.height)*halfBytes/2 > int64(s.maxBytes) {
		return nil, fmt.Errorf("%w: %d by %d pixels", ErrTooLarge, q.width, q.height)
	}
	return newDecoder(q, p)
}

// removeEmulationPrevention removes the emulation prevention bytes, which keep start codes out of a
// NAL unit (H.265, 7.4.2).
func removeEmulationPrevention(b []byte) []byte {
	return bytes.ReplaceAll(b, []byte{0, 0, 3}, []byte{0, 0})
}

func clamp(v, low, high int) int { return min(max(v, low), high) }

func abs(v int) int { return max(v, -v) }

func boolToInt(b bool) int {
	if b {
		return 1
	}
	return 0
}
