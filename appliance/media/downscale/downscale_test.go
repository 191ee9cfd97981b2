package downscale

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"image"
	"image/color"
	"image/jpeg"
	"image/png"
	"io"
	"os"
	"testing"

	"redhen/appliance/media/raster"
	"redhen/appliance/media/resample"
)

var (
	red  = color.RGBA{200, 20, 20, 255}
	blue = color.RGBA{20, 20, 200, 255}
)

const testSide = 128

func squareThumbnail(b []byte) ([]byte, error) {
	return Thumbnail(newSectionReader(b), resample.Size{Width: testSide, Height: testSide, CropToFill: true})
}

func newSectionReader(b []byte) *io.SectionReader {
	return io.NewSectionReader(bytes.NewReader(b), 0, int64(len(b)))
}

// describeCorners returns the size of a file's thumbnail and one letter for the colour of each
// corner, top row first. The test images use red, green, blue and white.
func describeCorners(t *testing.T, file []byte, side int) string {
	t.Helper()
	b, err := Thumbnail(newSectionReader(file), resample.Size{Width: side, Height: side})
	if err != nil {
		return err.Error()
	}
	img, err := jpeg.Decode(bytes.NewReader(b))
	if err != nil {
		t.Fatal(err)
	}
	w, h := img.Bounds().Dx(), img.Bounds().Dy()
	got := fmt.Sprintf("%dx%d ", w, h)
	colourLetters := map[[3]uint32]string{{22, 3, 3}: "r", {3, 22, 3}: "g", {3, 3, 22}: "b", {22, 22, 22}: "w"} // the keys are RGB values divided by 10, as quantizeChannel returns them
	for i := range 4 {
		var sum [3]uint32
		for j := range 16 {
			r, g, b, _ := img.At(i%2*(w-4)+j%4, i/2*(h-4)+j/4).RGBA()
			sum = [3]uint32{sum[0] + r>>8, sum[1] + g>>8, sum[2] + b>>8}
		}
		seen := [3]uint32{sum[0] / 16, sum[1] / 16, sum[2] / 16}
		got += cmp.Or(colourLetters[[3]uint32{quantizeChannel(seen[0]), quantizeChannel(seen[1]), quantizeChannel(seen[2])}], fmt.Sprint(seen))
	}
	return got
}

// quantizeChannel matches the colour channel value v against the two values that the test images
// use, with a tolerance of 8. It returns 3 for a value near 30, 22 for a value near 220, and 0
// otherwise.
func quantizeChannel(v uint32) uint32 {
	for _, level := range []uint32{30, 220} {
		if level-8 <= v && v <= level+8 {
			return level / 10
		}
	}
	return 0
}

func TestThumbnail_FullyDecodedFormats(t *testing.T) {
	webp, err := os.ReadFile("testdata/quarters.webp")
	rgb, err2 := os.ReadFile("testdata/rgb.jpg")
	if err != nil || err2 != nil {
		t.Fatal(err, err2)
	}
	tiff := exifWithOrientation(6)
	turned := append(binary.LittleEndian.AppendUint32(append(bytes.Clone(webp), "EXIF"...), uint32(len(tiff))), tiff...)
	for name, c := range map[string]struct {
		file []byte
		want string
	}{
		"WebP":                  {webp, "64x32 rgbw"},
		"WebP, turned":          {turned, "32x64 brwg"},
		"a JPEG in RGB, turned": {withExif(rgb, binary.BigEndian, 3, nil), "64x32 wbgr"},
	} {
		if got := describeCorners(t, c.file, 64); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

// redBlueImage returns an image whose left half is red and whose right half is blue.
func redBlueImage(width, height int) image.Image {
	img := image.NewRGBA(image.Rect(0, 0, width, height))
	for y := range height {
		for x := range width {
			img.SetRGBA(x, y, map[bool]color.RGBA{true: red, false: blue}[x < width/2])
		}
	}
	return img
}

func encodeJPEG(t testing.TB, img image.Image) []byte {
	t.Helper()
	var b bytes.Buffer
	if err := jpeg.Encode(&b, img, nil); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// The Exif tags that give the orientation, and the offset and length of the thumbnail.
const tagOrientation, tagThumbnailOffset, tagThumbnailLength = 0x0112, 0x0201, 0x0202

// withExif inserts an Exif segment with an orientation and a thumbnail into a JPEG.
func withExif(jpegData []byte, order binary.ByteOrder, orientation uint16, thumb []byte) []byte {
	tiff := []byte("MM\x00*\x00\x00\x00\x08")
	put16, put32 := binary.BigEndian.AppendUint16, binary.BigEndian.AppendUint32
	if order == binary.LittleEndian {
		tiff = []byte("II*\x00\x08\x00\x00\x00")
		put16, put32 = binary.LittleEndian.AppendUint16, binary.LittleEndian.AppendUint32
	}
	tiff = put16(tiff, 1)
	tiff = put16(put16(put32(put16(put16(tiff, tagOrientation), 3), 1), orientation), 0)
	tiff = put32(tiff, 26)
	tiff = put16(tiff, 2)
	tiff = put32(put32(put16(put16(tiff, tagThumbnailOffset), 4), 1), 56)
	tiff = put32(put32(put16(put16(tiff, tagThumbnailLength), 4), 1), uint32(len(thumb)))
	tiff = append(put32(tiff, 0), thumb...)
	body := append([]byte("Exif\x00\x00"), tiff...)
	part := binary.BigEndian.AppendUint16([]byte{0xff, 0xe1}, uint16(len(body)+2))
	return append(append(bytes.Clone(jpegData[:2]), append(part, body...)...), jpegData[2:]...)
}

// edgeColours returns "r" for red or "b" for blue for each of the left, right, top and bottom edges
// of a thumbnail.
func edgeColours(t *testing.T, b []byte) (got string) {
	t.Helper()
	img, err := jpeg.Decode(bytes.NewReader(b))
	if err != nil || img.Bounds().Dx() != img.Bounds().Dy() || img.Bounds().Dx() < 120 {
		t.Fatalf("%v, %v", img, err)
	}
	for _, at := range [][2]int{{10, testSide / 2}, {testSide - 10, testSide / 2}, {testSide / 2, 10}, {testSide / 2, testSide - 10}} {
		r, _, b, _ := img.At(at[0], at[1]).RGBA()
		got += map[bool]string{true: "r", false: "b"}[r > b]
	}
	return got
}

func TestThumbnail_JPEGAndPNG(t *testing.T) {
	b, err := squareThumbnail(encodeJPEG(t, redBlueImage(1000, 300)))
	if err != nil {
		t.Fatal(err)
	}
	if got := edgeColours(t, b); got[:2] != "rb" {
		t.Errorf("sees %s", got)
	}
	var transparent bytes.Buffer
	if err := png.Encode(&transparent, image.NewRGBA(image.Rect(0, 0, 3, 2))); err != nil {
		t.Fatal(err)
	}
	if b, err = squareThumbnail(transparent.Bytes()); err != nil {
		t.Fatal(err)
	}
	img, err := jpeg.Decode(bytes.NewReader(b))
	if err != nil {
		t.Fatal(err)
	}
	if r, _, _, _ := img.At(1, 1).RGBA(); r < 0xf000 {
		t.Error("nothing is not white")
	}
	for _, bad := range [][]byte{nil, []byte("<svg/>"), encodeJPEG(t, redBlueImage(200, 200))[:60]} {
		if _, err := squareThumbnail(bad); err == nil {
			t.Errorf("%.20q: %v", bad, err)
		}
	}
}

// TestThumbnail_UsesExifOrientationButNotExifThumbnail checks that a photo is shown upright. It
// also checks that the Exif thumbnail, which may show the unedited image, is never used.
func TestThumbnail_UsesExifOrientationButNotExifThumbnail(t *testing.T) {
	tall := encodeJPEG(t, redBlueImage(300, 300))
	for orientation, want := range map[uint16]string{1: "rb", 2: "br", 3: "br", 4: "rb"} {
		for _, order := range []binary.ByteOrder{binary.BigEndian, binary.LittleEndian} {
			b, err := squareThumbnail(withExif(tall, order, orientation, nil))
			if err != nil || edgeColours(t, b)[:2] != want {
				t.Errorf("%d %v: %s, %v", orientation, order, edgeColours(t, b), err)
			}
		}
	}
	for orientation, want := range map[uint16]string{5: "rb", 6: "rb", 7: "br", 8: "br"} {
		b, err := squareThumbnail(withExif(tall, binary.BigEndian, orientation, nil))
		if err != nil || edgeColours(t, b)[2:] != want {
			t.Errorf("%d: %s, %v", orientation, edgeColours(t, b), err)
		}
	}
	blue := image.NewRGBA(image.Rect(0, 0, 120, 120))
	for i := range blue.Pix {
		blue.Pix[i] = []byte{20, 20, 200, 255}[i%4]
	}
	for name, c := range map[string]struct {
		thumb []byte
		want  string
	}{
		"a small picture": {encodeJPEG(t, blue), "rb"},
		"another shape":   {encodeJPEG(t, blue.SubImage(image.Rect(0, 0, 120, 90))), "rb"},
		"a tiny one":      {encodeJPEG(t, blue.SubImage(image.Rect(0, 0, 20, 20))), "rb"},
		"a broken one":    {encodeJPEG(t, blue)[:50], "rb"},
	} {
		b, err := squareThumbnail(withExif(tall, binary.LittleEndian, 1, c.thumb))
		if err != nil || edgeColours(t, b)[:2] != c.want {
			t.Errorf("%s: %s, %v", name, edgeColours(t, b), err)
		}
	}
}

func FuzzOf(f *testing.F) {
	img := encodeJPEG(f, redBlueImage(60, 40))
	f.Add(withExif(img, binary.BigEndian, 6, encodeJPEG(f, redBlueImage(100, 100))))
	f.Add(withExif(img, binary.LittleEndian, 3, nil))
	f.Add([]byte("RIFF\x00\x00\x00\x00WEBPEXIF\x01\x00\x00\x00M"))
	for _, cases := range []map[string]formatCase{tiffCases(f), rawCases(f), bitmapCases(f), pngAndWebPCases(f)} {
		for _, c := range cases {
			f.Add(c.file)
		}
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		IsOutdated(newSectionReader(b))
		findWebPChunk(b, "ICCP") // must not panic or hang
		if c, _, err := image.DecodeConfig(bytes.NewReader(b)); err == nil && c.Width*c.Height > 1<<18 {
			return // valid, but too slow for fuzzing
		}
		if versions, err := raster.Open(newSectionReader(b)); err == nil && versions[0].Width*versions[0].Height > 1<<18 {
			return
		}
		squareThumbnail(b) // must not panic or hang
	})
}

// TestThumbnail_RejectsZeroFilledJPEG checks that a photo that ends in zeros, as after pulling out
// an SD card, gets no thumbnail.
func TestThumbnail_RejectsZeroFilledJPEG(t *testing.T) {
	for _, head := range []string{"\xff\xd8\xff\xe1", "\xff\xd8\xff\xe0\x00\x01"} {
		if _, err := squareThumbnail(append([]byte(head), make([]byte, 100)...)); err == nil {
			t.Errorf("%q has a small picture", head)
		}
	}
}
