package photometa

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func readStill(content string) Metadata {
	return ReadMetadata("", strings.NewReader(content), int64(len(content)))
}

// datedStills returns files by their expected date and a description.
func datedStills() map[Date]map[string]string {
	const text, later = "1987:06:20 14:05:09", "2021:04:01 08:00:00"
	const iptc = "\x1c\x02\x37\x00\x0819870620\x1c\x02\x3c\x00\x06140509"
	taken := dateAt(DateFromCapture, "1987-06-20 14:05:09")
	original, edited := exifTags(testTag{0x9003, text}), testTag{0x132, later}
	exif, preview := buildTIFF(original), jpegWith(jpegExif(original))
	xmp := buildXMP(`ps:DateCreated="1987-06-20T14:05:09"`, "")
	gps := func(clock ...int) testTag { return testTag{0x8825, []testTag{{7, clock}, {29, "1987:06:20"}}} }
	return map[Date]map[string]string{
		taken: {
			"XMP over scan and edit dates": jpegWith(jpegExif(edited, exifTags(testTag{0x9004, later})) + jpegXMP(xmp)),
			"XMP over placeholder":         jpegWith(jpegExif(exifTags(testTag{0x9003, "2002:12:08 12:00:00"})) + jpegXMP(xmp)),
			"XMP over reset clock":         jpegWith(jpegExif(exifTags(testTag{0x9003, "2000:01:01 00:03:00"})) + jpegXMP(xmp)),
			"Exif over XMP":                jpegWith(jpegXMP(buildXMP(`ps:DateCreated="2020"`, "")) + jpegExif(original)),
			"XMP element after bad text":   jpegWith(jpegXMP(buildXMP("", "<ps:City>K\xf6ln & \x01</ps:City><exif:DateTimeOriginal>\n"+text+"</exif:DateTimeOriginal>"))),
			"XMP day with time":            jpegWith(jpegXMP(buildXMP(`ps:DateCreated="1987-06-20" xmp:CreateDate="1987-06-20T14:05:09"`, ""))),
			"stale GPS fix":                jpegWith(jpegExif(original, gps(11, 58, 0))),
			"JPEG with padding":            jpegWith(zeroBytes(3) + jpegExif(original)),
			"JPEG with IPTC":               jpegWith(jpegSegment("\xed", "Photoshop 3.0\x00"+imageResource(1, "odd")+imageResource(0x404, iptc))),
			"TIFF with IPTC":               buildTIFF(edited, testTag{33723, iptc}),
			"TIFF with XMP":                buildTIFF(edited, testTag{700, xmp}),
			"PNG with late Exif":           pngWith(pngChunk("eXIf", exif)),
			"PNG with many chunks":         pngWith(strings.Repeat(pngChunk("IDAT", ""), 3000) + pngChunk("eXIf", exif)),
			"PNG with XMP":                 pngWith(pngChunk("iTXt", "XML:com.adobe.xmp"+zeroBytes(5)+xmp)),
			"PNG with compressed XMP":      pngWith(pngChunk("iTXt", "XML:com.adobe.xmp\x00\x01\x00en\x00\x00"+zlibCompressed(xmp))),
			"PNG with Exif profile":        pngWith(pngRawProfile("exif", "Exif\x00\x00"+exif)),
			"PNG with IPTC profile":        pngWith(pngRawProfile("iptc", imageResource(0x404, iptc))),
			"PNG with creation time":       pngWith(pngChunk("tEXt", "Creation Time\x00Sat 20 Jun 1987 02:05:09 PM CEST")),
			"WebP":                         "RIFF" + zeroBytes(4) + "WEBPXMP " + little32(len(xmp)) + xmp,
			"GIF":                          "GIF89a\x03\x00\x02\x00\x80" + zeroBytes(8) + "!\xfe\x02hi\x00!\xff\x0bXMP DataXMP" + xmp + "\x01\xff\xfe",
			"HEIC":                         heicWith(xmp),
			"JPEG XL":                      imageBox("JXL ", "\r\n\x87\n") + imageBox("Exif", zeroBytes(4)+exif),
			"PSD":                          "8BPS" + zeroBytes(26) + big32(len(imageResource(0x424, xmp))) + imageResource(0x424, xmp),
			"ORF":                          "IIRO" + exif[4:],
			"RW2":                          "IIU\x00" + buildTIFF(testTag{0x2e, preview})[4:],
			"RAF":                          "FUJIFILMCCD-RAW " + zeroBytes(68) + big32(100) + big32(len(preview)) + zeroBytes(8) + preview,
			"MRW":                          "\x00MRM" + big32(16+len(exif)) + "\x00PRD" + big32(0) + "\x00TTW" + big32(len(exif)) + exif,
			"CRW":                          "II" + little32(14) + "HEAPCCDR" + ciffHeap(0x300a, ciffHeap(0x180e, little32(int(taken.Unix)))),
			"X3F with preview":             x3fWith("SECi" + zeroBytes(24) + preview),
			"X3F with properties":          x3fWith("SECp" + asUTF16(fmt.Sprintf("EXPTIME\x008\x00TIME\x00%d\x00", taken.Unix))),
		},
		withOffset(taken, 345*time.Minute): {
			"offset in Exif":  buildTIFF(exifTags(testTag{0x9003, text}, testTag{0x9011, "+05:45"})),
			"offset in XMP":   buildTIFF(original, testTag{700, buildXMP(`ps:DateCreated="1987-06-20T14:05:09+05:45"`, "")}),
			"offset from GPS": buildTIFF(original, gps(8, 19, 50)),
		},
		markedUTC(taken): {
			"GPS over edit date": buildTIFF(edited, gps(14, 5, 9)),
			"GPS in XMP":         heicWith(buildXMP(`exif:GPSTimeStamp="1987-06-20T14:05:09Z"`, "")),
		},
		dateAt(DateFromLastEdit, "2021-04-01 08:00:00"):   {"edit date": buildTIFF(edited, exifTags(testTag{0x9004, "2002:12:08 12:00:00"}))},
		dateAt(DateFromResetClock, "2015-01-01 00:00:00"): {"reset clock": buildTIFF(exifTags(testTag{0x9003, "2015:01:01 00:00:00"}))},
		{}: {"date of a collage's part": heicWith(buildXMP("", `<Pantry><rdf:Description xmp:CreateDate="2020-02-02"/></Pantry>`))},
	}
}

func TestReadMetadata_FindsDateOfStill(t *testing.T) {
	for want, files := range datedStills() {
		for name, content := range files {
			if got := readStill(content).Date(); got != want {
				t.Errorf("%s: got %v %+v, want %+v", name, got.Time(), got, want)
			}
		}
	}
}

func TestReadMetadata_ReadsBMPSize(t *testing.T) {
	for _, header := range []string{little32(40) + little32(3) + little32(-2), little32(12) + little16(3) + little16(2)} {
		if m := readStill("BM" + zeroBytes(12) + header); m.Width != 3 || m.Height != 2 {
			t.Errorf("%q: got %dx%d", header, m.Width, m.Height)
		}
	}
}

func TestReadMetadata_ReadsContentIDOfStill(t *testing.T) {
	const id = "01234567-89AB-CDEF-0123-456789ABCDEF"
	note := "Apple iOS\x00\x00\x01MM" + big16(1) + big16(0x11) + big16(2) + big32(len(id)) + big32(32) + big32(0) + id
	if got := readStill(jpegWith(jpegExif(exifTags(testTag{0x927c, note})))).ContentID; got != id {
		t.Errorf("got %q", got)
	}
}

var motionVideo = imageBox("ftyp", "isom") + imageBox("mdat", "frames")

// motionPhotos returns files that contain motionVideo after the given amount of image data.
func motionPhotos(imageBytes int) map[string]string {
	items := buildXMP(`Camera:MotionPhoto="1"`, fmt.Sprintf(`<Directory><li Item:Length="0"/><li><Item:Length>%d</Item:Length></li><li Item:Length="5"/></Directory>`, len(motionVideo)))
	image := zeroBytes(imageBytes)
	return map[string]string{
		"MicroVideo":   jpegWith(jpegXMP(buildXMP(fmt.Sprintf(`Camera:MicroVideoOffset="%d"`, len(motionVideo)), ""))) + image + motionVideo,
		"container":    jpegWith(jpegXMP(items)) + image + motionVideo + "depth",
		"Samsung JPEG": jpegWith(jpegExif(testTag{0x10f, "samsung"})) + image + samsungTrailer(motionVideo),
		"HEIC":         heicWith(items) + imageBox("mdat", image) + imageBox("mpvd", motionVideo),
		"Samsung HEIC": heicWith(items) + imageBox("mdat", image) + imageBox("sefd", samsungTrailer(motionVideo)),
	}
}

func TestReadMetadata_FindsVideoOfMotionPhoto(t *testing.T) {
	for name, content := range motionPhotos(smallPhotoBytes) {
		want := ByteRange{int64(strings.Index(content, motionVideo)), int64(len(motionVideo))}
		if got := readStill(content).EmbeddedVideo; got != want {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
		if got := readStill(content[:want.Offset]).EmbeddedVideo; got != (ByteRange{}) {
			t.Errorf("%s: got %v after the video was removed", name, got)
		}
	}
}

func TestReadMetadata_SearchesForVideoWithoutRecordedPosition(t *testing.T) {
	header := imageBox("ftyp", "mp42")
	video := header + imageBox("moov", zeroBytes(8)) + imageBox("mdat", "frames")
	for name, image := range map[string]string{
		"no directory": jpegWith(jpegXMP(buildXMP(`Camera:MotionPhoto="1"`, ""))) + zeroBytes(maxVideoSearchBytes),
		"wrong offset": jpegWith(jpegXMP(buildXMP(`Camera:MicroVideoOffset="7"`, ""))),
		"marker only":  jpegWith("") + "MotionPhoto_Data",
	} {
		want := ByteRange{int64(len(image)), int64(len(video))}
		if got := readStill(image + video).EmbeddedVideo; got != want {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
		if got := readStill(image + header).EmbeddedVideo; got != (ByteRange{}) {
			t.Errorf("%s: got %v for a video without a moov box", name, got)
		}
	}
}

func TestReadXMPSidecar_ReadsDateAndLocation(t *testing.T) {
	taken, position := dateAt(DateFromSidecar, "1987-06-20 14:05:00"), Location{-33.5, 70.25}
	for _, c := range []struct {
		attributes string
		date       Date
		location   Location
	}{
		{`exif:DateTimeOriginal="1987-06-20T14:05" xmp:CreateDate="2020" exif:GPSLatitude="33,30.0S" exif:GPSLongitude="70,15,0E"`, taken, position},
		{`xmp:CreateDate="1987-06-20T14:05" exif:GPSLatitude="33.5" exif:GPSLatitudeRef="S" exif:GPSLongitude="70.25"`, taken, position},
		{`ps:DateCreated="1987"`, dateAt(DateFromSidecarDay, "1987-01-01 12:00:00"), Location{}},
		{`xmp:ModifyDate="2020-02-02T10:00:00" exif:GPSLatitude="33.5"`, Date{}, Location{}},
	} {
		packet := buildXMP(c.attributes, "")
		for _, content := range []string{packet, "\xff\xfe" + asUTF16(packet)} {
			if m := ReadXMPSidecar(strings.NewReader(content), int64(len(content))); m.Date() != c.date || m.Location != c.location {
				t.Errorf("%s: got %+v", c.attributes, m)
			}
		}
	}
}

func FuzzReadStill(f *testing.F) {
	for _, files := range datedStills() {
		for _, content := range files {
			f.Add(content[:min(len(content), 4096)])
		}
	}
	for _, content := range motionPhotos(0) {
		f.Add(content)
	}
	f.Fuzz(func(t *testing.T, content string) {
		size := int64(len(content))
		for _, m := range []Metadata{readStill(content), ReadXMPSidecar(strings.NewReader(content), size)} {
			for _, r := range []ByteRange{m.EmbeddedVideo, m.ThumbnailRange} {
				if r.Offset < 0 || r.Size < 0 || r.Offset+r.Size > size {
					t.Errorf("range %v is outside the file", r)
				}
			}
			if m.TakenAt.IsZero() != (m.DateSource == NoDate) {
				t.Errorf("date %v has source %d", m.TakenAt, m.DateSource)
			}
		}
	})
}
