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
	ErrBroken      = errors.New("hevc: broken")
	ErrUnsupported = errors.New("hevc: not supported")
	ErrTooLarge    = errors.New("hevc: too large")
)

// Types of units (table 7-1).
const (
	unitFirstRandom = 16 // from here to unitLastRandom a film may begin
	unitIDR         = 19
	unitIDRAlone    = 20
	unitLastRandom  = 21
	unitSequence    = 33
	unitParameters  = 34
)

// Plane is the samples of one component.
type Plane struct {
	Pix                   []uint16
	Stride, Width, Height int
	// Depth is the bits of a sample.
	Depth int
	// ShiftX and ShiftY are 1 where it has a sample for every second pixel, else 0.
	ShiftX, ShiftY int
}

// Signal is what the samples mean, in the numbers of ITU-T H.273; 2 is unknown.
type Signal struct {
	Primaries, Transfer, Matrix int
	FullRange                   bool
}

// Picture is a decoded picture: Y, and unless it is grey Cb and Cr.
type Picture struct {
	Planes []Plane
	Signal Signal
}

// Decode decodes the first picture in a list of NAL units, its parameter sets before it.
// It takes no more than about memory bytes.
func Decode(units [][]byte, memory int) (*Picture, error) {
	s := stream{memory: memory, sequences: map[int][]byte{}, parameters: map[int][]byte{}}
	for _, u := range units {
		if len(u) < 3 || u[0]&1 != 0 || u[1]>>3 != 0 { // of another layer
			continue
		}
		if err := s.take(int(u[0]>>1&63), u[2:]); err != nil {
			return nil, err
		}
		if d := s.picture; d != nil && d.next == len(d.order) {
			return d.finish(), nil
		}
	}
	return nil, fmt.Errorf("%w: the picture is not whole", ErrBroken)
}

// stream is what the units so far have said. Parameter sets are parsed when they are used.
type stream struct {
	memory                int
	sequences, parameters map[int][]byte
	picture               *decoder
}

func (s *stream) take(kind int, payload []byte) error {
	switch {
	case kind == unitSequence:
		b := unescape(payload)
		r := &reader{b: b}
		skipProfile(r)
		s.sequences[r.upTo(15)] = b
	case kind == unitParameters:
		b := unescape(payload)
		s.parameters[(&reader{b: b}).upTo(63)] = b
	case kind <= unitLastRandom:
		return s.segment(kind, &reader{b: unescape(payload)})
	}
	return nil
}

func (s *stream) segment(kind int, r *reader) (err error) {
	first := r.flag()
	if kind >= unitFirstRandom {
		r.skip(1)
	}
	id := r.upTo(63)
	if first != (s.picture == nil) {
		return fmt.Errorf("%w: slices are missing", ErrBroken)
	}
	if first {
		if s.picture, err = s.begin(id); err != nil {
			return err
		}
	}
	if id != s.picture.pps.id {
		return fmt.Errorf("%w: slices with parameters of their own", ErrUnsupported)
	}
	return s.picture.segment(r, kind, first)
}

func (s *stream) begin(id int) (*decoder, error) {
	p, err := parseParameters(&reader{b: s.parameters[id]})
	if err != nil {
		return nil, err
	}
	q, err := parseSequence(&reader{b: s.sequences[p.sequence]})
	if err != nil {
		return nil, err
	}
	halfBytes := [4]int64{5, 7, 9, 13}[q.chroma] // of a pixel: its samples, and its share of a cell
	if int64(q.width)*int64(q.height)*halfBytes/2 > int64(s.memory) {
		return nil, fmt.Errorf("%w: %d by %d pixels", ErrTooLarge, q.width, q.height)
	}
	return newDecoder(q, p)
}

// unescape takes out the bytes that keep start codes out of a unit (7.4.2).
func unescape(b []byte) []byte { return bytes.ReplaceAll(b, []byte{0, 0, 3}, []byte{0, 0}) }

func clip(v, low, high int) int { return min(max(v, low), high) }

func abs(v int) int { return max(v, -v) }

func one(b bool) int {
	if b {
		return 1
	}
	return 0
}
