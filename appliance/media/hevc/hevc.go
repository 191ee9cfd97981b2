// Package hevc decodes a picture of HEVC that stands by itself (intra): all that a HEIC
// holds, and the first frame of a film. It follows ITU-T H.265, whose sections the comments
// name: 8 to 12 bits, any format of chroma, none of the tools of the range extensions.
//
// HEVC has patents. The build tag nohevc keeps this package out of the program.
package hevc

import (
	"bytes"
	"errors"
	"fmt"
)

// What Decode refuses.
var (
	ErrMalformed   = errors.New("hevc: broken")
	ErrUnsupported = errors.New("hevc: not supported")
	ErrTooLarge    = errors.New("hevc: too large")
)

// Types of units (table 7-1).
const (
	nalFirstIRAP      = 16 // from here to nalLastIRAP a film may begin
	nalIDRWithLeading = 19
	nalIDRNoLeading   = 20
	nalLastIRAP       = 21
	nalSPS            = 33
	nalPPS            = 34
)

// Plane is the samples of one component.
type Plane struct {
	Pix                   []uint16
	Stride, Width, Height int
	// BitDepth is the bits of a sample.
	BitDepth int
	// ShiftX and ShiftY are 1 where it has a sample for every second pixel, else 0.
	ShiftX, ShiftY int
}

// ColourInfo is what the samples mean, in the numbers of ITU-T H.273; 2 is unknown.
type ColourInfo struct {
	Primaries, Transfer, Matrix int
	FullRange                   bool
}

// Picture is a decoded picture: Y, and unless it is grey Cb and Cr.
type Picture struct {
	Planes     []Plane
	ColourInfo ColourInfo
}

// Decode decodes the first picture in a list of NAL units, its parameter sets before it.
// It takes no more than about memory bytes.
func Decode(units [][]byte, maxBytes int) (*Picture, error) {
	s := streamState{maxBytes: maxBytes, rawSPS: map[int][]byte{}, rawPPS: map[int][]byte{}}
	for _, u := range units {
		if len(u) < 3 || u[0]&1 != 0 || u[1]>>3 != 0 { // of another layer
			continue
		}
		if err := s.handleNALUnit(int(u[0]>>1&63), u[2:]); err != nil {
			return nil, err
		}
		if d := s.pictureDecoder; d != nil && d.nextCTB == len(d.ctbOrder) {
			return d.finishPicture(), nil
		}
	}
	return nil, fmt.Errorf("%w: the picture is not whole", ErrMalformed)
}

// streamState is what the units so far have said. Parameter sets are parsed when they are used.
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
		s.rawSPS[r.readUE(15)] = b
	case nalType == nalPPS:
		b := removeEmulationPrevention(payload)
		s.rawPPS[(&bitReader{data: b}).readUE(63)] = b
	case nalType <= nalLastIRAP:
		return s.handleSliceSegment(nalType, &bitReader{data: removeEmulationPrevention(payload)})
	}
	return nil
}

func (s *streamState) handleSliceSegment(nalType int, r *bitReader) (err error) {
	first := r.readFlag()
	if nalType >= nalFirstIRAP {
		r.skipBits(1)
	}
	id := r.readUE(63)
	if first != (s.pictureDecoder == nil) {
		return fmt.Errorf("%w: slices are missing", ErrMalformed)
	}
	if first {
		if s.pictureDecoder, err = s.startPicture(id); err != nil {
			return err
		}
	}
	if id != s.pictureDecoder.pps.id {
		return fmt.Errorf("%w: slices with parameters of their own", ErrUnsupported)
	}
	return s.pictureDecoder.decodeSliceSegment(r, nalType, first)
}

func (s *streamState) startPicture(id int) (*decoder, error) {
	p, err := parsePPS(&bitReader{data: s.rawPPS[id]})
	if err != nil {
		return nil, err
	}
	q, err := parseSPS(&bitReader{data: s.rawSPS[p.spsID]})
	if err != nil {
		return nil, err
	}
	halfBytes := [4]int64{5, 7, 9, 13}[q.chromaFormat] // of a pixel: its samples, and its share of a cell
	if int64(q.width)*int64(q.height)*halfBytes/2 > int64(s.maxBytes) {
		return nil, fmt.Errorf("%w: %d by %d pixels", ErrTooLarge, q.width, q.height)
	}
	return newDecoder(q, p)
}

// removeEmulationPrevention takes out the bytes that keep start codes out of a unit (7.4.2).
func removeEmulationPrevention(b []byte) []byte {
	return bytes.ReplaceAll(b, []byte{0, 0, 3}, []byte{0, 0})
}

func clip(v, low, high int) int { return min(max(v, low), high) }

func abs(v int) int { return max(v, -v) }

func boolToInt(b bool) int {
	if b {
		return 1
	}
	return 0
}
