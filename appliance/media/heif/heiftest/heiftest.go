// Package heiftest makes HEICs and films for tests, laid out as phones do.
package heiftest

import (
	"bytes"
	_ "embed" // the coded pictures; ../../hevc/testdata/make.sh makes them
	"encoding/binary"
	"slices"
)

// TileSide is that of a tile, in pixels. It is red and green above, blue and white below.
const TileSide = 128

var (
	//go:embed tile.265
	tile string
	//go:embed small.265
	small string

	// Film is a tile's colours on 64 by 32 pixels in 10 bits, to be turned a quarter with the clock.
	//
	//go:embed film.mov
	Film string
)

// Still is a HEIC: a grid of equal tiles, cut to its size.
type Still struct {
	Width, Height int
	// Small adds a blue picture of 128 by 96 that claims to be a copy.
	Small bool
	// Properties are more of them, made by Atom, for the grid and the copy.
	Properties [][]byte
}

// Atom joins strings, bytes and numbers of a fixed size to a box of ISO 14496-12.
func Atom(name string, parts ...any) []byte {
	b := join(parts...)
	return join(uint32(8+len(b)), name, b)
}

func join(parts ...any) (b []byte) {
	for _, p := range parts {
		if s, ok := p.(string); ok {
			p = []byte(s)
		}
		b, _ = binary.Append(b, binary.BigEndian, p)
	}
	return b
}

// coded splits a stream into its hvcC and its sample.
func coded(stream string) (config, sample []byte) {
	config = join("\x01\x01", make([]byte, 19), "\x03\x03")
	for _, u := range bytes.Split([]byte(stream), []byte{0, 0, 1})[1:] {
		if u = bytes.TrimRight(u, "\x00"); u[0]>>1 >= 32 {
			config = join(config, u[0]>>1, uint16(1), uint16(len(u)), u)
		} else {
			sample = join(sample, uint32(len(u)), u)
		}
	}
	return Atom("hvcC", config), sample
}

const plain = "\x00\x00\x00\x00" // version and flags

// lists are what a file says of each item.
type lists struct {
	count                     uint16
	kinds, places, properties []byte
}

func (l *lists) add(kind string, inline uint16, at, length int, properties ...byte) uint16 {
	l.count++
	l.kinds = append(l.kinds, Atom("infe", "\x02\x00\x00\x00", l.count, uint16(0), kind, "\x00")...)
	l.places = append(l.places, join(l.count, inline, uint16(0), uint16(1), uint32(at), uint32(length))...)
	l.properties = append(l.properties, join(l.count, uint8(len(properties)), properties)...)
	return l.count
}

// Bytes returns the file.
func (s Still) Bytes() []byte {
	head := Atom("ftyp", "heic", plain, "mif1heic")
	tileConfig, tileSample := coded(tile)
	smallConfig, smallSample := coded(small)
	size := func(w, h int) []byte { return Atom("ispe", plain, uint32(w), uint32(h)) }
	properties := slices.Concat(tileConfig, size(TileSide, TileSide), smallConfig, size(128, 96), size(s.Width, s.Height), slices.Concat(s.Properties...))
	var more []byte
	for i := range s.Properties {
		more = append(more, byte(6+i))
	}
	var l lists
	columns, rows := (s.Width-1)/TileSide+1, (s.Height-1)/TileSide+1
	main := l.add("grid", 1, 0, 8, join("\x05", more)...)
	var tiles []uint16
	for range columns * rows {
		tiles = append(tiles, l.add("hvc1", 0, len(head)+8, len(tileSample), 0x81, 2))
	}
	references := Atom("dimg", main, uint16(len(tiles)), tiles)
	if s.Small {
		id := l.add("hvc1", 0, len(head)+8+len(tileSample), len(smallSample), join("\x83\x04", more)...)
		references = join(references, Atom("thmb", id, uint16(1), main))
	}
	return join(head, Atom("mdat", tileSample, smallSample), Atom("meta", plain,
		Atom("hdlr", plain, plain, "pict", make([]byte, 13)), Atom("pitm", plain, main),
		Atom("iinf", plain, l.count, l.kinds), Atom("iref", plain, references),
		Atom("iprp", Atom("ipco", properties), Atom("ipma", plain, uint32(l.count), l.properties)),
		Atom("idat", "\x00\x00", uint8(rows-1), uint8(columns-1), uint16(s.Width), uint16(s.Height)),
		Atom("iloc", "\x01\x00\x00\x00\x44\x00", l.count, l.places)))
}
