package photometa

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/appliance/media/phototest"
)

// The files in these tests follow the specifications and the ExifTool tables that the parsers cite.
// Every header says 12:05, and every local time in a file says 14:05.
var videoHeaderTime = time.Date(2006, 8, 12, 12, 5, 0, 0, time.UTC)

type videoSample struct{ name, content, want string }

func zeroText(n int) string { return strings.Repeat("\x00", n) }

func bigEndianText(width int, n uint64) string {
	return string(bigEndian.AppendUint64(nil, n)[8-width:])
}

func littleEndianText(width int, numbers ...uint64) (s string) {
	for _, n := range numbers {
		s += string(littleEndian.AppendUint64(nil, n)[:width])
	}
	return s
}

func mp4Box(name string, body ...string) string {
	return string(phototest.ISOBox(name, []byte(strings.Join(body, ""))))
}

func mp4With(boxes ...string) string {
	header := mp4Box("mvhd", zeroText(4), bigEndianText(4, uint64(videoHeaderTime.Unix()+2082844800)), zeroText(92))
	return mp4Box("ftyp", "isom", zeroText(4)) + mp4Box("moov", header, strings.Join(boxes, ""))
}

func mp4Key(key, value string) string {
	return mp4Box("meta", mp4Box("keys", bigEndianText(8, 1), mp4Box("mdta", key)), mp4Box("ilst", mp4Box(bigEndianText(4, 1), mp4Box("data", zeroText(8), value))))
}

func mp4Track(handlerName, codec string) string {
	return mp4Box("trak", mp4Box("mdia", mp4Box("hdlr", zeroText(8), "vide", zeroText(12), handlerName),
		mp4Box("minf", mp4Box("stbl", mp4Box("stsd", zeroText(8), mp4Box(codec))))))
}

func mp4Samples() []videoSample {
	userData := func(name string, body ...string) string { return mp4Box("udta", mp4Box(name, body...)) }
	text := func(name, s string) string { return userData(name, bigEndianText(2, uint64(len(s))), "\x15\xc7", s) }
	thumbnail := "\xff\xd8" + string(phototest.Photo{TakenAt: videoHeaderTime.Add(2 * time.Hour), Model: "X1"}.ExifSegment())
	exifIFD := "II*\x00" + littleEndianText(2, 8, 0, 1, 0x9003, 2) + littleEndianText(4, 20, 26, 0) + "2006:08:12 14:05:00\x00"
	xmp := `<rdf:RDF xmlns:rdf="http://www.w3.org/1999/02/22-rdf-syntax-ns#"><rdf:Description xmlns:xmp="http://ns.adobe.com/xap/1.0/" xmp:CreateDate="2006-08-12T14:05:00"/></rdf:RDF>`
	return []videoSample{
		{"Android", mp4With(mp4Track("VideoHandle", "hvc1")), "12:05 UTC"},
		{"old phone", mp4With(mp4Track("", "s263")), "12:05 UTC unplayable"},
		{"Samsung", mp4With(mp4Key("com.samsung.android.utc_offset", "-0330")), "08:35 offset -3h30m0s"},
		{"iPhone export", mp4With(mp4Key("com.apple.quicktime.creationdate", "2005-01-02T14:05:00+0800")), "2005-01-02 14:05 offset 8h0m0s"},
		{"Live Photo", mp4With(mp4Key("com.apple.quicktime.content.identifier", "AB-12")), "12:05 UTC AB-12"},
		{"Canon", mp4With(userData("CNTH", mp4Box("CNDA", thumbnail))), "14:05 X1"},
		{"Canon brand", strings.Replace(mp4With(), "isom", "CAEP", 1), "12:05"},
		{"CR3", mp4With(mp4Box("uuid", canonUUID, mp4Box("CNCV", "CanonCR3_001"), mp4Box("CMT2", exifIFD)), mp4Track("", "CRAW")), "14:05"},
		{"Nikon", mp4With(userData("NCDT", mp4Box("NCTG", "\x00\x00\x00\x12\x00\x02\x00\x142006:08:12 14:05:00\x00"))), "14:05"},
		{"Panasonic", mp4With(userData("PANA", zeroText(0x4080), thumbnail)), "14:05 X1"},
		{"Fujifilm", mp4With(text("\xa9inf", "FUJIFILM DIGITAL CAMERA X-T2")), "12:05"},
		{"phone of a camera maker", mp4With(mp4Key("com.android.manufacturer", "Panasonic")), "12:05 UTC Panasonic"},
		{"old GoPro", mp4With(mp4Track("\x0bGoPro AVC", "avc1")), "12:05"},
		{"HERO12", mp4With(userData("FIRM", "H23.01.02.20.00")), "12:05 UTC"},
		{"GoPro with zone", mp4With(userData("GPMF", "TZONs\x02\x00\x01\xff\xc4\x00\x00")), "11:05 offset -1h0m0s"},
		{"Sony XAVC", mp4With() + mp4Box("meta", zeroText(4), mp4Box("xml ", zeroText(4), `<CreationDate value="2006-08-12T14:05:00+02:00"/>`)), "14:05 offset 2h0m0s"},
		{"Sony MP4", mp4With(mp4Box("uuid", sonyUUID, mp4Box("MTDT", "\x00\x01\x00\x0c\x00\x00\x00\x0b\x55\xc4\x00\x00\x00\x78"))), "14:05 offset 2h0m0s"},
		{"tag in UTC", mp4With(userData("date", "2006-08-12T12:04:00Z")), "12:04 UTC"},
		{"tag with the same day", mp4With(text("\xa9day", "2006-08-12")), "12:05 UTC"},
		{"tag with another day", mp4With(text("\xa9day", "1998-03-04")), "1998-03-04 12:00"},
		{"XMP", mp4With() + mp4Box("uuid", mp4XMPUUID, xmp), "14:05"},
		{"3GPP location", mp4With(userData("loci", zeroText(8), "\xff\xfe\x80\x00\x00\x30\x00\x00")), "12:05 UTC +48.000000-001.500000/"},
	}
}

func aviSamples() []videoSample {
	chunk := func(name, body string) string {
		return name + littleEndianText(4, uint64(len(body))) + body + zeroText(len(body)%2)
	}
	avi := func(header, rest string) string {
		return chunk("RIFF", "AVI "+chunk("LIST", "hdrl"+chunk("avih", littleEndianText(4, 40000, 0, 0, 0, 1000, 0, 1, 0, 640, 480))+chunk("JUNK", "odd")+header)+rest)
	}
	dvStream := chunk("LIST", "strl"+chunk("strh", "vidsdvsd"+littleEndianText(4, 0, 0, 0, 1, 25, 0, 90000)))
	dvFrame := "\x1f\x07\x00" + zeroText(240) + "\x62\xff\xd2\xe8\x06\x63\xff\x80\x85\xd4" + zeroText(240)
	const rest = " 640x480 40s unplayable"
	return []videoSample{
		{"AVI", avi(chunk("IDIT", "SAT AUG 12 14:05:00 2006\n\x00"), ""), "14:05" + rest},
		{"early Casio AVI", avi(chunk("IDIT", "2006/ 8/12  2:05PM"), ""), "14:05" + rest},
		{"later Casio AVI", avi(chunk("IDIT", "2006/08/12/ 14:05"), ""), "14:05" + rest},
		{"Kodak AVI", avi("", chunk("LIST", "INFO"+chunk("ICRD", "2006-08-12"))), "12:00" + rest},
		{"raw DV", dvFrame, "14:05 unplayable"},
		{"MiniDV", avi(dvStream, chunk("LIST", "movi"+chunk("00dc", dvFrame))), "14:05 640x480 1h0m0s unplayable"},
	}
}

func mpegSamples() []videoSample {
	// x264 wrote this parameter set for an interlaced and cropped video of 128x92 pixels.
	const sps = "\x67\x64\x00\x15\xac\xd9\x42\x1b\xf5\xff\x80\x17\x00\x16\x88\x00\x00\x03\x00\x08\x00\x00\x03\x01\x90\xf8\xa1\x4c\xb0"
	const sequenceHeader = "\x00\x00\x01\xb3\x2d\x02\x40"
	frame := func(number uint64, data string) string {
		ticks := 1<<30 - 9000 + 3600*number
		timestamp := bigEndianText(5, 0x21_0001_0001|ticks>>30<<33|ticks>>15&0x7fff<<17|ticks&0x7fff<<1)
		return "\x00\x00\x01\xe0" + bigEndianText(2, uint64(8+len(data))) + "\x80\x80\x05" + timestamp + data
	}
	transport := func(prefix, data string) (s string) {
		for _, f := range []string{frame(0, data), frame(1, ""), frame(249, ""), frame(248, "")} {
			stuffing := 183 - len(f)
			s += prefix + "\x47\x50\x11\x30" + bigEndianText(1, uint64(stuffing)) + zeroText(stuffing) + f
		}
		return s
	}
	mdpm := "\x00\x00\x01\x06\x05\x29" + mdpmSignature + "\x04\x13\x00\x00\x03\x00\x01\x18\x02\x20\x06\x08\x19\x12\x14\x05\x00\xe0\x01\x03\x01\x01\x80"
	return []videoSample{
		{"AVCHD", transport("\x47\x00\x00\x00", "\x00\x00\x01"+sps+mdpm), "14:05 128x92 10s unplayable Panasonic"},
		{"M2T", transport("", sequenceHeader), "720x576 10s unplayable"},
		{"MOD", "\x00\x00\x01\xba\x44\x00\x04\x00\x04\x01\x01\x89\xc3\xf8" + frame(0, sequenceHeader) + frame(248, "") + frame(249, ""), "720x576 10s unplayable"},
	}
}

func videoSamples() []videoSample {
	float := func(f float64) string { return bigEndianText(8, math.Float64bits(f)) }
	element := func(id, body string) string { return id + bigEndianText(2, 0x4000|uint64(len(body))) + body }
	mkv := element("\x1a\x45\xdf\xa3", "") + "\x18\x53\x80\x67\xff" +
		element("\x15\x49\xa9\x66", element("\x44\x89", float(9000))+element("\x44\x61", bigEndianText(8, uint64(videoHeaderTime.Unix()-978307200)*1e9))) +
		element("\x16\x54\xae\x6b", element("\xae", element("\x86", "A_OPUS"))+element("\xae", element("\x86", "V_VP9")+element("\xe0", "\xb0\x81\x40\xba\x81\x30")))
	tags := element("\x12\x54\xc3\x67", element("\x73\x73", element("\x67\xc8", element("\x45\xa3", "DATE_RECORDED")+element("\x44\x87", "2006-08-12 14:05:00"))))
	object := func(guid, body string) string { return guid + littleEndianText(8, uint64(24+len(body))) + body }
	wmv := object(asfHeader, zeroText(6)+
		object(asfFileProperties, zeroText(24)+littleEndianText(8, uint64(videoHeaderTime.Unix()+11644473600)*1e7, 0, 12e7, 0, 3000, 0))+
		object(asfStreamProperties, asfVideoMedia+zeroText(38)+littleEndianText(4, 64, 48)))
	return slices.Concat(mp4Samples(), aviSamples(), mpegSamples(), []videoSample{
		{"MKV", mkv, "12:05 UTC 64x48 9s"},
		{"MKV with tags", mkv + tags, "14:05 64x48 9s"},
		{"WMV", wmv, "12:05 UTC 64x48 9s unplayable"},
		{"FLV", "FLV\x01" + zeroText(38) + "\x00\x08duration\x00" + float(9), "9s unplayable"},
		{"text", strings.Repeat("Good morning. ", 100), ""},
	})
}

// describeVideo lists the fields of m that are set. It omits the day of videoHeaderTime.
func describeVideo(m Metadata) string {
	var parts []string
	add := func(isSet bool, text string) {
		if isSet && text != "" {
			parts = append(parts, text)
		}
	}
	offset, hasOffset := m.UTCOffset.Duration()
	add(!m.TakenAt.IsZero(), strings.TrimPrefix(m.TakenAt.Format("2006-01-02 15:04"), "2006-08-12 "))
	add(m.TakenAtIsUTC, "UTC")
	add(hasOffset, "offset "+offset.String())
	add(m.Width != 0, fmt.Sprintf("%dx%d", m.Width, m.Height))
	add(m.Duration != 0, m.Duration.String())
	add(m.Codec.IsUnplayable(), "unplayable")
	add(true, m.Camera+m.ContentID+m.Location.ISO6709())
	return strings.Join(parts, " ")
}

func TestReadMetadata_VideoContainers(t *testing.T) {
	for _, s := range videoSamples() {
		if got := describeVideo(ReadMetadata("", strings.NewReader(s.content), int64(len(s.content)))); got != s.want {
			t.Errorf("%s: got %q, want %q", s.name, got, s.want)
		}
	}
}

func FuzzVideoContainers(f *testing.F) {
	for _, s := range videoSamples() {
		f.Add([]byte(s.content[:min(len(s.content), 1024)]))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		m := ReadMetadata("", bytes.NewReader(b), int64(len(b)))
		if m.Duration < 0 || m.Duration > maxVideoDuration || !m.TakenAt.IsZero() && !isPlausibleYear(m.TakenAt.Year()) {
			t.Errorf("%+v", m)
		}
	})
}
