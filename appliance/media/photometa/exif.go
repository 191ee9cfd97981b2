package photometa

import (
	"encoding/binary"
	"strings"
	"time"
)

// Tags of TIFF 6.0 and Exif 2.32.
const (
	tagWidth     = 0x0100
	tagHeight    = 0x0101
	tagTurn      = 0x0112
	tagChanged   = 0x0132
	tagOthers    = 0x014a // more directories: a raw file has its large picture in one
	tagSmallAt   = 0x0201
	tagSmallSize = 0x0202
	tagExif      = 0x8769
	tagOriginal  = 0x9003
	tagDigitized = 0x9004

	typeShort = 3
	maxTags   = 1024
)

// directory is a list of tags.
type directory struct {
	tiff    part
	order   binary.ByteOrder
	entries []byte // 12 bytes each
	next    int64
}

// firstDirectory returns the one with which a TIFF begins, an empty one if it is none.
func firstDirectory(p part) directory {
	head := p.bytes(0, 8)
	if head == nil {
		return directory{}
	}
	d := directory{tiff: p, order: be}
	if head[0] == 'I' {
		d.order = le
	}
	return d.other(int64(d.order.Uint32(head[4:])))
}

// other returns another directory of the same TIFF.
func (d directory) other(at int64) directory {
	o := directory{tiff: d.tiff, order: d.order}
	if at < 8 {
		return o
	}
	count := d.tiff.bytes(at, 2)
	if count == nil {
		return o
	}
	n := 12 * min(int64(d.order.Uint16(count)), maxTags)
	o.entries = d.tiff.bytes(at+2, n)
	if next := d.tiff.bytes(at+2+n, 4); next != nil {
		o.next = int64(d.order.Uint32(next))
	}
	return o
}

// entry returns the number that a tag has, or where its values are, and how many; zeros for none.
func (d directory) entry(tag uint16) (value, count int64) {
	for e := d.entries; len(e) >= 12; e = e[12:] {
		if d.order.Uint16(e) != tag {
			continue
		}
		if count = int64(d.order.Uint32(e[4:])); d.order.Uint16(e[2:]) == typeShort {
			return int64(d.order.Uint16(e[8:])), count
		}
		return int64(d.order.Uint32(e[8:])), count
	}
	return 0, 0
}

func (d directory) number(tag uint16) int64 {
	v, _ := d.entry(tag)
	return v
}

func (d directory) date(tag uint16) time.Time {
	at, n := d.entry(tag)
	if n < 19 {
		return time.Time{}
	}
	return clock(string(d.tiff.bytes(at, 19)))
}

// clock reads a date and time of 19 letters, whatever stands between its numbers.
func clock(text string) time.Time {
	if len(text) < 19 {
		return time.Time{}
	}
	digits := strings.Join([]string{text[:4], text[5:7], text[8:10], text[11:13], text[14:16], text[17:19]}, "")
	if t, err := time.Parse("20060102150405", digits); err == nil && likely(t) {
		return t
	}
	return time.Time{}
}

// exif takes date, turn and small picture, and returns the first directory.
func (f *Facts) exif(p part) directory {
	if string(p.bytes(0, 6)) == "Exif\x00\x00" {
		p = p.from(6)
	}
	main := firstDirectory(p)
	inner := main.other(main.number(tagExif))
	for _, t := range []time.Time{main.date(tagChanged), inner.date(tagDigitized), main.date(tagOriginal), inner.date(tagOriginal)} {
		if !t.IsZero() {
			f.When = t
		}
	}
	if turn := main.number(tagTurn); 1 <= turn && turn <= 8 {
		f.Turn = int(turn)
	}
	second := main.other(main.next)
	if small := p.sub(second.number(tagSmallAt), second.number(tagSmallSize)); small.size > 0 {
		f.Small = Span{small.at, small.size}
	}
	return main
}

// tiff takes the size of the largest picture in the file.
func (f *Facts) tiff(p part) {
	main := f.exif(p)
	all := []directory{main}
	if at, n := main.entry(tagOthers); n == 1 {
		all = append(all, main.other(at))
	} else if n > 1 {
		for list := p.bytes(at, 4*min(n, 8)); len(list) > 0; list = list[4:] {
			all = append(all, main.other(int64(main.order.Uint32(list))))
		}
	}
	for _, d := range all {
		if w, h := d.number(tagWidth), d.number(tagHeight); w > int64(f.Width) && max(w, h) <= maxSide {
			f.Width, f.Height = int(w), int(h)
		}
	}
	f.stand()
}
