// Package phototest makes photos and films for tests, with what cameras write into them.
package phototest

import (
	"bytes"
	"encoding/binary"
	"image"
	"image/color"
	"image/jpeg"
	"math/rand/v2"
	"slices"
	"time"
)

var bigEndian = binary.BigEndian

// Photo says what a JPEG is to be.
type Photo struct {
	// Width and Height are those of the picture as it is stored; 64 and 48 when zero.
	Width, Height int
	// Seed gives it its colours: photos with different ones have different bytes.
	Seed int
	// TakenAt is its date in Exif; zero for none.
	TakenAt time.Time
	// Orientation is its orientation in Exif; zero for none.
	Orientation int
	// WithThumbnail puts a picture of 160 by 120 pixels into it.
	WithThumbnail bool
	// WithNoise makes it as hard to compress as a photograph.
	WithNoise bool
}

// JPEG returns the photo. As it is stored, its first quarter, at the top and left, is white.
func (p Photo) JPEG() []byte {
	if p.Width == 0 {
		p.Width, p.Height = 64, 48
	}
	picture := p.encodeImage(p.Width, p.Height)
	exif := append([]byte("Exif\x00\x00"), p.Exif()...)
	return slices.Concat(picture[:2], []byte{0xff, 0xe1}, bigEndian.AppendUint16(nil, uint16(len(exif)+2)), exif, picture[2:])
}

func (p Photo) encodeImage(width, height int) []byte {
	img, noise := image.NewRGBA(image.Rect(0, 0, width, height)), rand.New(rand.NewPCG(1, 1))
	for y := range height {
		for x := range width {
			c := color.RGBA{uint8(p.Seed * 37 % 128), uint8(128 * x / width), uint8(128 * y / height), 255}
			if x < width/2 && y < height/2 {
				c = color.RGBA{255, 255, 255, 255}
			}
			if p.WithNoise {
				c.G ^= uint8(noise.IntN(96))
			}
			img.SetRGBA(x, y, c)
		}
	}
	var b bytes.Buffer
	jpeg.Encode(&b, img, nil) // into memory it never fails
	return b.Bytes()
}

// Exif returns what the photo says of itself, as a TIFF: three directories, the date, the tiny picture.
func (p Photo) Exif() []byte {
	const main, inner, second, date, thumbnailOffset = 8, 50, 68, 98, 118
	tag := func(tag, kind uint16, count, value int) []byte {
		return bigEndian.AppendUint32(bigEndian.AppendUint32(bigEndian.AppendUint16(bigEndian.AppendUint16(nil, tag), kind), uint32(count)), uint32(value))
	}
	var thumbnail []byte
	if p.WithThumbnail {
		thumbnail = p.encodeImage(160, 120)
	}
	return slices.Concat(
		[]byte("MM\x00*"), bigEndian.AppendUint32(nil, main),
		[]byte{0, 3}, tag(0x0112, 3, 1, p.Orientation<<16), tag(0x8769, 4, 1, inner), tag(0xc000, 4, 1, p.Seed), bigEndian.AppendUint32(nil, second),
		[]byte{0, 1}, tag(0x9003, 2, 20, date), make([]byte, 4),
		[]byte{0, 2}, tag(0x0201, 4, 1, thumbnailOffset), tag(0x0202, 4, 1, len(thumbnail)), make([]byte, 4),
		[]byte(p.TakenAt.Format("2006:01:02 15:04:05\x00")), thumbnail,
	)
}

// ISOBox returns a box of an MP4 or a HEIC.
func ISOBox(name string, body ...[]byte) []byte {
	all := slices.Concat(body...)
	return slices.Concat(bigEndian.AppendUint32(nil, uint32(8+len(all))), []byte(name), all)
}

// Video says what a film of 1920 by 1080 pixels is to be. It has no frames.
type Video struct {
	// TakenAt is its date, which it has in UTC.
	TakenAt  time.Time
	Duration time.Duration
	// Portrait turns it by a quarter.
	Portrait bool
	// WithAppleDate writes the date once more, with its zone.
	WithAppleDate bool
}

// MP4 returns the film, with its description at the end.
func (f Video) MP4() []byte {
	numbers := func(all ...uint32) (b []byte) {
		for _, n := range all {
			b = bigEndian.AppendUint32(b, n)
		}
		return b
	}
	matrix := numbers(1<<16, 0, 0, 0, 1<<16, 0, 0, 0, 1<<30)
	if f.Portrait {
		matrix = numbers(0, 1<<16, 0, 0xffff<<16, 0, 0, 0, 0, 1<<30)
	}
	created := uint32(max(0, f.TakenAt.Unix()+2082844800))
	moov := [][]byte{
		ISOBox("mvhd", numbers(0, created, created, 1000, uint32(f.Duration/time.Millisecond)), make([]byte, 80)),
		ISOBox("trak", ISOBox("tkhd", make([]byte, 84))), // sound
		ISOBox("trak", ISOBox("tkhd", make([]byte, 40), matrix, numbers(1920<<16, 1080<<16))),
	}
	if f.WithAppleDate {
		moov = append(moov, ISOBox("meta", ISOBox("hdlr", make([]byte, 26)),
			ISOBox("keys", numbers(0, 2), ISOBox("mdta", []byte("com.apple.quicktime.make")), ISOBox("mdta", []byte("com.apple.quicktime.creationdate"))),
			ISOBox("ilst", ISOBox("\x00\x00\x00\x01", ISOBox("data", numbers(1, 0), []byte("Apple"))),
				ISOBox("\x00\x00\x00\x02", ISOBox("data", numbers(1, 0), []byte(f.TakenAt.Format("2006-01-02T15:04:05-0700")))))))
	}
	return slices.Concat(ISOBox("ftyp", []byte("isom\x00\x00\x00\x00isom")), ISOBox("mdat", make([]byte, 8000)), ISOBox("moov", moov...))
}
