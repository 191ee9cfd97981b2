package photometa

import "time"

const (
	from1904  = 2082844800 // seconds up to 1970
	appleDate = "com.apple.quicktime.creationdate"
	maxLength = 1000 * time.Hour
)

// film reads a moov box.
func (f *Facts) film(moov part) {
	var local time.Time
	for name, body := range moov.boxes() {
		switch name {
		case "mvhd":
			f.movieHeader(body.all())
		case "trak":
			f.trackHeader(body.box("tkhd").all())
		case "meta":
			local = creationDate(body)
		case "udta":
			if local.IsZero() {
				local = creationDate(body.box("meta"))
			}
		}
	}
	if !local.IsZero() {
		f.When, f.Universal = local, false
	}
}

// movieHeader takes date and length (ISO/IEC 14496-12, 8.2.2).
func (f *Facts) movieHeader(c cursor) {
	long := c.take(4)>>24 == 1
	made := c.either(4, long)
	c.either(4, long)
	scale, length := c.take(4), c.either(4, long)
	if t := time.Unix(int64(made%(1<<40))-from1904, 0).UTC(); made > from1904 && likely(t) {
		f.When, f.Universal = t, true
	}
	if seconds := float64(length) / float64(scale); seconds < maxLength.Seconds() {
		f.Length = time.Duration(seconds*1000) * time.Millisecond
	}
}

// trackHeader takes the size of the first track that has one. The header ends with a matrix, and the size.
func (f *Facts) trackHeader(b []byte) {
	if len(b) < 84 || f.Width != 0 {
		return
	}
	matrix, size := b[len(b)-44:], b[len(b)-8:]
	f.Width, f.Height = int(be.Uint16(size)), int(be.Uint16(size[4:]))
	if be.Uint32(matrix) == 0 && be.Uint32(matrix[4:]) != 0 {
		f.Width, f.Height = f.Height, f.Width
	}
}

// creationDate finds the clock on the wall that an iPhone writes, "2024-07-13T15:30:12+0200"
// (QuickTime File Format, Metadata).
func creationDate(meta part) time.Time {
	if string(meta.bytes(0, 4)) == "\x00\x00\x00\x00" { // in MP4 the box has a version
		meta = meta.from(4)
	}
	n := uint32(0)
	for _, key := range meta.box("keys").from(8).boxes() {
		if n++; key.size == int64(len(appleDate)) && string(key.all()) == appleDate {
			item := meta.box("ilst").box(string(be.AppendUint32(nil, n)))
			return clock(string(item.box("data").bytes(8, 19)))
		}
	}
	return time.Time{}
}
