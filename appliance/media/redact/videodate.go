package redact

import (
	"cmp"
	"io"
	"slices"
	"time"

	"redhen/appliance/media/photometa"
)

const boxHeaderSize = 8

// writeVideoDate writes the capture time of a video over the first of the unneeded boxes that is
// large enough, and returns the others. Cameras store the local time next to the location, often in
// a proprietary format. The time is therefore parsed and encoded again, so that no byte of the
// original metadata is copied.
func (s *analyzer) writeVideoDate(video byteSpan, boxes []isoBox) []isoBox {
	for _, encoded := range encodeVideoDate(s.captureDate(video)) {
		if i := slices.IndexFunc(boxes, func(b isoBox) bool { return b.extent.size() >= int64(len(encoded)) && b.extent.size() < 1<<32 }); i >= 0 {
			s.overwriteBox(boxes[i], encoded)
			return slices.Delete(boxes, i, i+1)
		}
	}
	return boxes
}

// overwriteBox replaces b with an encoded container box that is not larger. The remaining space
// becomes a "free" box or, if it is too small for that, padding at the end of the container.
func (s *analyzer) overwriteBox(b isoBox, encoded []byte) {
	if rest := b.extent.size() - int64(len(encoded)); rest >= boxHeaderSize {
		encoded = append(bigEndian.AppendUint32(encoded, uint32(rest)), "free"...)
	} else {
		bigEndian.PutUint32(encoded, uint32(b.extent.size()))
	}
	s.addPatch(b.extent.start, encoded)
}

// encodeVideoDate returns alternative boxes that hold the date, the most widely understood first.
func encodeVideoDate(d photometa.Date) [][]byte {
	const clock = "2006-01-02T15:04:05"
	userData := func(text string) []byte { return encodeBox("udta", encodeBox("date", []byte(text))) }
	switch east, hasZone := d.UTCOffset.Duration(); {
	case d.Source == photometa.DateFromCaptureDay:
		return [][]byte{userData(d.Time().Format(time.DateOnly))}
	case d.Source != photometa.DateFromCapture:
		return nil
	case d.IsUTC:
		return [][]byte{userData(d.Time().Format(time.RFC3339))}
	case hasZone:
		text := d.Time().Add(-east).In(time.FixedZone("", int(east.Seconds()))).Format(clock + "-0700")
		return [][]byte{encodeAppleDate(text), userData(text)}
	}
	return [][]byte{userData(d.Time().Format(clock))}
}

// encodeAppleDate returns a meta box with the creation date as an iPhone writes it (QuickTime File
// Format, Metadata).
func encodeAppleDate(text string) []byte {
	const zero, one = "\x00\x00\x00\x00", "\x00\x00\x00\x01"
	const keyCount, keyIndex, typeUTF8 = one, one, one
	return encodeBox("meta",
		encodeBox("hdlr", []byte(zero+zero+"mdta"), make([]byte, 12)),
		encodeBox("keys", []byte(zero+keyCount), encodeBox("mdta", []byte("com.apple.quicktime.creationdate"))),
		encodeBox("ilst", encodeBox(keyIndex, encodeBox("data", []byte(typeUTF8+zero+text)))))
}

func encodeBox(boxType string, parts ...[]byte) []byte {
	body := slices.Concat(parts...)
	return slices.Concat(bigEndian.AppendUint32(nil, uint32(boxHeaderSize+len(body))), []byte(boxType), body)
}

// captureDate returns the date in the metadata of the photo or video that occupies p.
func (s *analyzer) captureDate(p byteSpan) photometa.Date {
	return photometa.ReadMetadata("", io.NewSectionReader(s, p.start, p.size()), p.size()).Date()
}

// ReadAt lets another parser read the file within the analyzer's work budget. A read error fails the
// analysis, even if that parser ignores it.
func (s *analyzer) ReadAt(b []byte, at int64) (int, error) {
	n := copy(b, s.peek(byteSpan{at, s.size}, int64(len(b))))
	if n < len(b) {
		return n, cmp.Or(s.err, io.EOF)
	}
	return n, nil
}
