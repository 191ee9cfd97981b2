package photometa_test

import (
	"bytes"
	"encoding/binary"
	"slices"
	"testing"
	"time"

	"redhen/appliance/media/photometa"
	"redhen/appliance/media/phototest"
)

type sampleFile struct {
	name    string
	content []byte
	want    photometa.Metadata
}

// buildHEIC builds a HEIC file with a thumbnail as item 1, the primary image as item 2 and Exif as
// item 3. The Exif data follows pixels bytes of image data.
func buildHEIC(exif []byte, pixels int) []byte {
	box, be := phototest.ISOBox, binary.BigEndian
	item := slices.Concat([]byte("\x00\x00\x00\x06Exif\x00\x00"), exif)
	ispe := func(w, h uint32) []byte { return box("ispe", be.AppendUint32(be.AppendUint32(make([]byte, 4), w), h)) }
	head := func(at int) []byte {
		return slices.Concat(box("ftyp", []byte("heic\x00\x00\x00\x00")), box("meta", make([]byte, 4),
			box("pitm", []byte{0, 0, 0, 0, 0, 2}),
			box("iinf", []byte{0, 0, 0, 0, 0, 2}, box("infe", []byte("\x02\x00\x00\x00\x00\x02\x00\x00hvc1\x00")), box("infe", []byte("\x02\x00\x00\x00\x00\x03\x00\x00Exif\x00"))),
			box("iprp", box("ipco", ispe(4032, 3024), ispe(320, 240), box("irot", []byte{3})), box("ipma", []byte{0, 0, 0, 0, 0, 0, 0, 2, 0, 1, 1, 2, 0, 2, 2, 1, 0x83})),
			box("iloc", []byte{1, 0, 0, 0, 0x44, 0, 0, 2, 0, 2, 0, 0, 0, 0, 0, 1, 0, 0, 0, 9, 0, 0, 0, 9, 0, 3, 0, 0, 0, 0, 0, 1},
				be.AppendUint32(be.AppendUint32(nil, uint32(at)), uint32(len(item))))))
	}
	return append(head(len(head(0))+8+pixels), box("mdat", make([]byte, pixels), item)...)
}

func buildSamples(pixels int) []sampleFile {
	when := time.Date(2024, 7, 13, 15, 30, 12, 0, time.UTC)
	tokyo := time.Date(2024, 7, 13, 15, 30, 12, 0, time.FixedZone("", 9*3600))
	exif := phototest.Photo{TakenAt: when, Orientation: 6}.Exif()
	png := func(name string, b []byte) []byte {
		return slices.Concat(binary.BigEndian.AppendUint32(nil, uint32(len(b))), []byte(name), b, make([]byte, 4))
	}
	riff := func(name string, b []byte) []byte {
		return slices.Concat([]byte(name), binary.LittleEndian.AppendUint32(nil, uint32(len(b))), b, make([]byte, len(b)%2))
	}
	dng := "II*\x00\x08\x00\x00\x00\x03\x00" + "\x00\x01\x03\x00\x01\x00\x00\x00\x00\x01\x00\x00" + "\x32\x01\x02\x00\x14\x00\x00\x00\x50\x00\x00\x00" +
		"\x4a\x01\x04\x00\x01\x00\x00\x00\x32\x00\x00\x00" + "\x00\x00\x00\x00\x02\x00" + "\x00\x01\x04\x00\x01\x00\x00\x00\xa0\x0f\x00\x00" +
		"\x01\x01\x03\x00\x01\x00\x00\x00\xb8\x0b\x00\x00" + "\x00\x00\x00\x00" + "2024:07:13 15:30:12\x00"
	video := photometa.Metadata{TakenAt: when, Width: 1920, Height: 1080, Duration: 90 * time.Second}
	inUTC, fromApple := video, video
	fromApple.Camera = "Apple"
	inUTC.TakenAt, inUTC.TakenAtIsUTC = tokyo.UTC(), true
	return []sampleFile{
		{"IMG_20200101_000000.jpg", phototest.Photo{TakenAt: when, Orientation: 6}.JPEG(), photometa.Metadata{TakenAt: when, Width: 48, Height: 64, Orientation: 6}},
		{"IMG_20240713_153012.jpg", phototest.Photo{}.JPEG(), photometa.Metadata{TakenAt: when, Width: 64, Height: 48}},
		{"unset clock.jpg", phototest.Photo{TakenAt: time.Unix(60, 0).UTC()}.JPEG(), photometa.Metadata{Width: 64, Height: 48}},
		{"a.heic", buildHEIC(exif, pixels), photometa.Metadata{TakenAt: when, Width: 3024, Height: 4032, Orientation: 6}},
		{"a.png", slices.Concat([]byte("\x89PNG\r\n\x1a\n"), png("IHDR", []byte{0, 0, 1, 0, 0, 0, 0, 9, 8, 2, 0, 0, 0}), png("eXIf", exif), png("IDAT", make([]byte, 9))),
			photometa.Metadata{TakenAt: when, Width: 9, Height: 256, Orientation: 6}},
		{"a.webp", slices.Concat([]byte("RIFF\x00\x00\x00\x00WEBP"), riff("VP8X", []byte{8, 0, 0, 0, 255, 0, 0, 8, 0, 0}), riff("VP8 ", make([]byte, pixels+1)), riff("EXIF", exif)),
			photometa.Metadata{TakenAt: when, Width: 9, Height: 256, Orientation: 6}},
		{"a.gif", []byte("GIF89a\x05\x00\x07\x00\x00\x00\x00"), photometa.Metadata{Width: 5, Height: 7}},
		{"a.dng", []byte(dng), photometa.Metadata{TakenAt: when, Width: 4000, Height: 3000}},
		{"IMG_1.MOV", phototest.Video{TakenAt: tokyo, Duration: video.Duration, WithAppleDate: true}.MP4(), fromApple},
		{"a.mp4", phototest.Video{TakenAt: tokyo, Duration: video.Duration}.MP4(), inUTC},
		{"VID_20240713_153012.mp4", phototest.Video{TakenAt: tokyo.Add(video.Duration), Duration: video.Duration}.MP4(), video},
		{"VID-20240801-WA0001.mp4", phototest.Video{TakenAt: tokyo, Duration: video.Duration}.MP4(), inUTC},
		{"undated.mp4", phototest.Video{IsPortrait: true}.MP4(), photometa.Metadata{Width: 1080, Height: 1920}},
		{"2024-07-13 15.30.12.avi", []byte("of no known kind"), photometa.Metadata{TakenAt: when}},
	}
}

// countingReader counts the bytes that are read from it.
type countingReader struct {
	*bytes.Reader
	bytesRead int
}

func (c *countingReader) ReadAt(b []byte, at int64) (int, error) {
	c.bytesRead += len(b)
	return c.Reader.ReadAt(b, at)
}

func TestReadMetadata_ReadsFewBytes(t *testing.T) {
	for _, s := range buildSamples(1 << 20) {
		r := &countingReader{Reader: bytes.NewReader(s.content)}
		got := photometa.ReadMetadata(s.name, r, r.Size())
		got.DateSource, got.UTCOffset = 0, 0 // the tests of dates check these
		if got != s.want || r.bytesRead > 1024 {
			t.Errorf("%s, from %d bytes:\n got %+v\nwant %+v", s.name, r.bytesRead, got, s.want)
		}
	}
}

func TestReadMetadata_LimitsTotalBytes(t *testing.T) {
	meta := phototest.ISOBox("meta", make([]byte, 4), phototest.ISOBox("pitm", make([]byte, 256<<10)))
	r := &countingReader{Reader: bytes.NewReader(bytes.Repeat(meta, 80))}
	if photometa.ReadMetadata("", r, r.Size()); r.bytesRead > 17<<20 {
		t.Errorf("read %d bytes", r.bytesRead)
	}
}

func FuzzOf(f *testing.F) {
	for _, s := range buildSamples(3) {
		f.Add(s.name, s.content[:len(s.content)/2])
		f.Add(s.name, bytes.Replace(s.content, phototest.ISOBox("mdat", make([]byte, 8000)), nil, 1))
	}
	f.Add("a.jpg", phototest.Photo{WithThumbnail: true}.JPEG())
	f.Fuzz(func(t *testing.T, name string, b []byte) {
		got := photometa.ReadMetadata(name, bytes.NewReader(b), int64(len(b)))
		if got.Width < 0 || (got.Width == 0) != (got.Height == 0) || got.Duration < 0 || got.ThumbnailRange.Offset < 0 || got.ThumbnailRange.Offset+got.ThumbnailRange.Size > int64(len(b)) ||
			!got.TakenAt.IsZero() && (got.TakenAt.Year() < 1826 || got.TakenAt.Year() > 2099) {
			t.Errorf("%+v", got)
		}
	})
}
