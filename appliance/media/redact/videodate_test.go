package redact

import (
	"bytes"
	"errors"
	"image"
	"image/png"
	"slices"
	"testing"
	"time"

	"redhen/appliance/media/photometa"
	"redhen/appliance/media/phototest"
)

func textBox(boxType, text string) []byte { return phototest.ISOBox(boxType, []byte(text)) }

// buildVideo returns an MP4 file with one frame, whose header says 2024-02-02 08:09 UTC. The metadata
// boxes go into the moov box.
func buildVideo(frame string, metadata ...[]byte) []byte {
	box := phototest.ISOBox
	table := func(boxType string, values ...uint32) []byte {
		body := make([]byte, 4)
		for _, v := range values {
			body = bigEndian.AppendUint32(body, v)
		}
		return box(boxType, body)
	}
	created := uint32(time.Date(2024, 2, 2, 8, 9, 0, 0, time.UTC).Unix() + 2082844800)
	samples := box("stbl", box("stsd", make([]byte, 8), box("avc1")), table("stsz", uint32(len(frame)), 1), table("stsc", 1, 1, 1, 1), table("stco", 1, 20))
	track := box("trak", box("mdia", box("hdlr", make([]byte, 8), []byte("vide")), box("minf", samples)))
	return slices.Concat(textBox("ftyp", "isom"), textBox("mdat", frame), box("moov", table("mvhd", created, created, 1, 9), track, slices.Concat(metadata...)))
}

func TestRedact_KeepsVideoDate(t *testing.T) {
	box, position := phototest.ISOBox, textBox("\xa9xyz", "+48.85+002.29/")
	keys := func(key, value string) []byte {
		return box("meta", box("keys", make([]byte, 8), textBox("mdta", key), textBox("mdta", "com.apple.quicktime.location.ISO6709")), box("ilst",
			box("\x00\x00\x00\x01", box("data", make([]byte, 8), []byte(value))), box("\x00\x00\x00\x02", box("data", make([]byte, 8), []byte("+48.85+002.29/")))))
	}
	sonyXML := box("meta", make([]byte, 4), textBox("xml ", `<NonRealTimeMeta><CreationDate value="2024-02-02T17:09:00+09:00"/><Item name="Latitude" value="48.85"/></NonRealTimeMeta>`))
	for name, tc := range map[string]struct {
		file []byte
		want string
	}{
		"iPhone":                {buildVideo("frame", keys("com.apple.quicktime.creationdate", "2019-02-12T15:27:00+0800")), "2019-02-12 15:27:00"},
		"Samsung":               {buildVideo("frame", keys("com.samsung.android.utc_offset", "-0330")), "2024-02-02 04:39:00"},
		"Sony":                  {append(buildVideo("frame"), sonyXML...), "2024-02-02 17:09:00"},
		"local time in header":  {buildVideo("frame", box("udta", textBox("\xa9mak", "FUJIFILM"), position)), "2024-02-02 08:09:00"},
		"no space for free box": {buildVideo("frame", box("udta", textBox("date", "2019-02-12T15:27:00+08:00")), box("udta", position)), "2019-02-12 15:27:00"},
	} {
		out, err := RedactBytes(tc.file)
		if err != nil || findPrivateData(out) != "" {
			t.Fatalf("%s: error %v, private data %q", name, err, findPrivateData(out))
		}
		if got, original := readDate(out), readDate(tc.file); got != original || got.IsUTC || got.Time().Format(time.DateTime) != tc.want {
			t.Errorf("%s: date %v %+v, want %s %+v", name, got.Time(), got, tc.want, original)
		}
		if _, err := RedactBytes(out); err != nil {
			t.Errorf("%s: the result is malformed: %v", name, err)
		}
	}
}

func readDate(file []byte) photometa.Date {
	return photometa.ReadMetadata("", bytes.NewReader(file), int64(len(file))).Date()
}

func TestRedact_KeepsXMPDateInPNG(t *testing.T) {
	const chunk = "iTXtXML:com.adobe.xmp\x00\x00\x00\x00\x00" + `<rdf:RDF xmlns:rdf="http://www.w3.org/1999/02/22-rdf-syntax-ns#">
<rdf:Description xmlns:exif="http://ns.adobe.com/exif/1.0/" exif:GPSLatitude="48,51N" exif:DateTimeOriginal="2019-02-12T15:27:00"/></rdf:RDF>`
	out, err := RedactBytes(append(bigEndian.AppendUint32([]byte(pngSignature), uint32(len(chunk)-4)), chunk+"CRC.\x00\x00\x00\x00IENDCRC."...))
	if got := readDate(out).Time(); err != nil || findPrivateData(out) != "" || got.Year() != 2019 {
		t.Errorf("date %v, private data %q, error %v", got, findPrivateData(out), err)
	}
}

func TestRedact_KeepsTextDateInPNG(t *testing.T) {
	const headerEnd = 33
	var plain bytes.Buffer
	if err := png.Encode(&plain, image.NewGray(image.Rect(0, 0, 1, 1))); err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]string{
		"Creation Time\x002019:02:12 15:27:00":              "2019-02-12 15:27:00",
		"Creation Time\x00Tue, 12 Feb 2019 15:27:00 SECRET": "2019-02-12 15:27:00",
		"photoshop:DateCreated\x002019-02-12":               "2019-02-12 12:00:00",
	} {
		var chunks []byte
		for _, body := range []string{"Title\x00SECRET", text, "Comment\x00a SECRET that is longer than a date"} {
			chunks = append(bigEndian.AppendUint32(chunks, uint32(len(body))), "tEXt"+body+"CRC."...)
		}
		out, err := RedactBytes(slices.Concat(plain.Bytes()[:headerEnd], chunks, plain.Bytes()[headerEnd:]))
		if got := readDate(out).Time().Format(time.DateTime); err != nil || got != want || findPrivateData(out) != "" {
			t.Errorf("%q: date %s, private data %q, error %v", text, got, findPrivateData(out), err)
		}
		if _, err := png.Decode(bytes.NewReader(out)); err != nil {
			t.Errorf("%q: the result is malformed: %v", text, err)
		}
	}
}

func TestRedact_RejectsPositionInFrames(t *testing.T) {
	for entries, want := range map[string]error{
		"\x02\x19\x12\x00\x00\x03\x00\xb1N...": ErrUnsupportedFormat,
		"\x01\x19\x12\x00\x00\x03\x00\xb1N...": nil, // only the time; the other bytes are image data
	} {
		if _, err := RedactBytes(buildVideo(mdpmSignature + entries)); !errors.Is(err, want) {
			t.Errorf("%q: error %v, want %v", entries, err, want)
		}
	}
}
