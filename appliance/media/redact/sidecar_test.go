package redact

import (
	"strings"
	"testing"
)

func TestIsSidecarName(t *testing.T) {
	for names, want := range map[string]bool{
		"a.xmp a.THM a.LRV a.LRF a.AAE a.jpg.json a.JPG(1).json a.mp4.supplemental-metadata.json a.heic.suppl(2).json": true,
		"a.jpg package.json a.ts.json a.summary.json a.mp4.srt a.xml a.csv":                                            false,
	} {
		for name := range strings.FieldsSeq(names) {
			if IsSidecarName(name) != want {
				t.Errorf("IsSidecarName(%q) = %t", name, !want)
			}
		}
	}
}

const cue = "1\n00:00:01,000 --> 00:00:02,000\n"

var textSamples = []struct {
	name, text string
	want       TextClass
}{
	{"long name cut sh.json", `{"geoData": {"latitude": 48.1}}`, SidecarText},
	{"renamed.txt", "\ufeff" + `{"photoTakenTime": {}}`, SidecarText},
	{"renamed", `<?xml version="1.0"?><a exif:GPSLatitude="48,7N"/>`, SidecarText},
	{"C0001M01.XML", `<?xml version="1.0"?><NonRealTimeMeta/>`, SidecarText},
	{"a.yml", "TakenAt: 2020-01-01\nLat: 48.1234\n", SidecarText},
	{"Photo Details.csv", "imgName,latitude,longitude\nIMG_1.HEIC,48.12,11.5\n", SidecarText},
	{"labelled.SRT", cue + "[iso : 100] [latitude: -48.1234] [longtitude: 11.5678]", SidecarText},
	{"tuple.txt", cue + "F/2.8, GPS (11.56, 48.12, 19)", SidecarText},
	{"unlabelled.srt", cue + "50 km/h N48.12345 E11.56789", SidecarText},
	{"utf16.srt", "\xff\xfe" + strings.Join(strings.Split(cue+"GPS(11.56,48.12)", ""), "\x00"), SidecarText},
	{"hike.gpx", `<gpx><trkpt lat="48.1" lon="11.5"/></gpx>`, TextWithCoordinates},
	{"shops.json", `[{"name": "Bakery", "latitude": 48.1234, "longitude": 11.5678}]`, TextWithCoordinates},
	{"package.json", `{"version": "1.2.3", "keywords": ["gps"], "icon": "icon.png"}`, TextWithCoordinates},
	{"Photo Details.csv", "imgName,favorite\nIMG_1.HEIC,no\n", OrdinaryText},
	{"movie.srt", strings.Repeat(cue+"The GPS shows our latitude.\n", 20) + cue + "41°43'57 north!", OrdinaryText},
	{"notes.txt", "Meet at latitude 48.1234, 11.5678, see map.jpg", OrdinaryText},
	{"empty.srt", "", OrdinaryText},
}

func TestClassifyText(t *testing.T) {
	for _, tc := range textSamples {
		if got := ClassifyText(tc.name, []byte(tc.text)); got != tc.want {
			t.Errorf("%s: class %d, want %d", tc.name, got, tc.want)
		}
	}
}

func TestIsMedia(t *testing.T) {
	padding := strings.Repeat("\x00", 187)
	for _, tc := range []struct {
		name, content string
		want          bool
	}{
		{"damaged.RWL", "text", true},
		{"damaged.MOD", padding, true},
		{"camcorder.dat", strings.Repeat("\x00\x01\x00\x00G"+padding, 5), true},
		{"mxf.pdf", "\x06\x0e\x2b\x34" + padding, true},
		{"sigma", "FOVb" + padding, true},
		{"photo.eps", "%!PS-Adobe-3.0\n%BeginPhotoshop: 10", true},
		{"letter.ps", "%!PS-Adobe-3.0\n", false},
		{"go.mod", "module a\n", false},
		{"index.mts", "export {}\n", false},
		{"notes.txt", "The free text", false},
		{"sound.raw", padding, false},
	} {
		if got := IsMedia(tc.name, []byte(tc.content)); got != tc.want {
			t.Errorf("IsMedia(%q) = %t", tc.name, got)
		}
	}
}

// FuzzClassifyText checks that the classifiers accept any input, and that a sidecar's extension never
// makes a file look safer.
func FuzzClassifyText(f *testing.F) {
	for _, tc := range textSamples {
		f.Add([]byte(tc.text))
	}
	f.Fuzz(func(t *testing.T, head []byte) {
		IsMedia("a", head)
		frameHasGPS(append([]byte(mdpmSignature), head...))
		if plain, named := ClassifyText("a", head), ClassifyText("a.json", head); named < plain {
			t.Errorf("class %d with an extension, %d without", named, plain)
		}
	})
}
