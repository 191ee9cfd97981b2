package photometa

import (
	"time"

	"redhen/appliance/media/isobmff"
)

const (
	mp4EpochOffset       = 2082844800 // seconds from 1904 to 1970
	appleCreationDateKey = "com.apple.quicktime.creationdate"
	maxVideoDuration     = 1000 * time.Hour
)

// parseVideo reads the metadata of a video from its moov box.
func (f *Metadata) parseVideo(moov fileSection) {
	var local time.Time
	for name, body := range moov.isoBoxes() {
		switch name {
		case "mvhd":
			f.parseMovieHeader(body.readFields(body.size))
		case "trak":
			f.parseTrackHeader(body.findBox("tkhd").readAll())
		case "meta":
			local = appleCreationDate(body)
		case "udta":
			if local.IsZero() {
				local = appleCreationDate(body.findBox("meta"))
			}
		}
	}
	if !local.IsZero() {
		f.TakenAt, f.TakenAtIsUTC = local, false
	}
}

// parseMovieHeader reads the creation time and the duration from an mvhd box (ISO/IEC 14496-12,
// 8.2.2).
func (f *Metadata) parseMovieHeader(c *isobmff.Fields) {
	version, _ := c.FullBoxHeader()
	width := isobmff.FieldWidth(4, version == 1)
	created := uint64(c.Int64(width))
	c.Bytes(width)
	scale, length := c.Int64(4), uint64(c.Int64(width))
	if t := time.Unix(int64(created%(1<<40))-mp4EpochOffset, 0).UTC(); created > mp4EpochOffset && isPlausibleDate(t) {
		f.TakenAt, f.TakenAtIsUTC = t, true
	}
	if seconds := float64(length) / float64(scale); seconds < maxVideoDuration.Seconds() {
		f.Duration = time.Duration(seconds*1000) * time.Millisecond
	}
}

// parseTrackHeader reads the video size from a tkhd box, unless an earlier track has supplied a
// size. The box ends with the transformation matrix, followed by the width and height.
func (f *Metadata) parseTrackHeader(b []byte) {
	if len(b) < 84 || f.Width != 0 {
		return
	}
	matrix, size := b[len(b)-44:], b[len(b)-8:]
	f.Width, f.Height = int(bigEndian.Uint16(size)), int(bigEndian.Uint16(size[4:]))
	if bigEndian.Uint32(matrix) == 0 && bigEndian.Uint32(matrix[4:]) != 0 {
		f.Width, f.Height = f.Height, f.Width
	}
}

// appleCreationDate returns the local wall-clock time that an iPhone records in the form
// "2024-07-13T15:30:12+0200" (QuickTime File Format, Metadata). It returns the zero time if there
// is none.
func appleCreationDate(meta fileSection) time.Time {
	if string(meta.readBytes(0, 4)) == "\x00\x00\x00\x00" { // in MP4 the meta box starts with a version field
		meta = meta.sliceFrom(4)
	}
	n := uint32(0)
	for _, key := range meta.findBox("keys").sliceFrom(8).isoBoxes() {
		if n++; key.size == int64(len(appleCreationDateKey)) && string(key.readAll()) == appleCreationDateKey {
			item := meta.findBox("ilst").findBox(string(bigEndian.AppendUint32(nil, n)))
			return parseDateTime(string(item.findBox("data").readBytes(8, 19)))
		}
	}
	return time.Time{}
}
