package downscale

import (
	"bytes"
	"hash/crc32"
	"image"
	"image/color"
	"image/draw"
	"image/jpeg"
	"image/png"
	"os"
	"slices"
	"strings"
	"testing"

	"golang.org/x/image/bmp"
)

func bitmapCases(t testing.TB) map[string]formatCase {
	var paletted bytes.Buffer
	if err := bmp.Encode(&paletted, quarters(64)); err != nil {
		t.Fatal(err)
	}
	bitmap := func(height int, bits uint16, compression int, table []byte, data any) []byte {
		return le("BM", 0, 0, 54+len(table), 40, 64, height, uint16(1), bits, compression, make([]byte, 20), table, data)
	}
	psd := func(resources []byte, data ...any) []byte {
		return be("8BPS\x00\x01", 0, 3, 32, 64, uint16(8), uint16(3), 0, len(resources), resources, 0, be(data...))
	}
	bgr := pixels(func(r, g, b byte) []byte { return []byte{b, g, r} })
	rgb565 := pixels(func(r, g, b byte) []byte { return le(uint16(r)>>3<<11 | uint16(g)>>2<<5 | uint16(b)>>3) })
	runs := strings.Repeat("\x00\x03\x22\x20\x1d\x22\x20\x33\x00\x00", 16) + strings.Repeat("\x20\x00\x20\x11\x00\x00", 16)
	planes, preview := slices.Concat(rgbPlanes()...), encodeJPEG(t, quarters(64))
	var packed []byte
	for run := range slices.Chunk(planes, 32) {
		packed = be(packed, int8(1), run[:2], int8(-29), run[0])
	}
	withoutComposite := be("8BIM", uint16(1057), uint16(0), 5, 1, "\x00\x00", "8BIM", uint16(1036), uint16(0), 28+len(preview), make([]byte, 28), preview)
	return map[string]formatCase{
		"BMP with palette": {paletted.Bytes(), upright},
		"BMP, top down":    {bitmap(-32, 24, 0, nil, bgr), upright},
		"BMP, 16 bits":     {bitmap(-32, 16, 3, le(0xf800, 0x7e0, 0x1f), rgb565), upright},
		"BMP, RLE4":        {bitmap(32, 4, 2, le(0xdc1e1e, 0x1edc1e, 0x1e1edc, 0xdcdcdc), runs), upright},
		"BMP of OS/2":      {le("BM", 0, 0, 26, 12, []uint16{64, 32, 1, 24}, bgr), "64x32 bwrg"},
		"PSD":              {psd(nil, uint16(0), planes), upright},
		"PSD, PackBits":    {psd(nil, uint16(1), make([]byte, 2*3*32), packed), upright},
		"PSD, layers only": {psd(withoutComposite, uint16(0), make([]byte, len(planes))), upright},
	}
}

func TestThumbnail_BMPAndPSD(t *testing.T) { checkFormats(t, bitmapCases(t)) }

// pngWith encodes img with additional chunks, each given as its name followed by its payload.
func pngWith(t testing.TB, img image.Image, chunks ...[]byte) []byte {
	var b bytes.Buffer
	if err := png.Encode(&b, img); err != nil {
		t.Fatal(err)
	}
	const headerEnd = 33
	file := b.Bytes()
	for _, c := range chunks {
		file = slices.Insert(file, headerEnd, be(len(c)-4, c, crc32.ChecksumIEEE(c))...)
	}
	return file
}

func pngAndWebPCases(t testing.TB) map[string]formatCase {
	still, err := os.ReadFile("testdata/quarters.webp")
	config, _, err2 := image.DecodeConfig(bytes.NewReader(still))
	if err != nil || err2 != nil {
		t.Fatal(err, err2)
	}
	w, h := config.Width, config.Height
	animation := func(frameTop int) []byte {
		frame := le(le(0)[:3], le(frameTop / 2)[:3], le(w - 1)[:3], le(h - 1)[:3], 0, still[12:])
		body := le("WEBPVP8X", 10, 2, le(w - 1)[:3], le(frameTop + h - 1)[:3], "ANIM", 6, make([]byte, 6), "ANMF", len(frame), frame)
		return le("RIFF", len(body), body)
	}
	return map[string]formatCase{
		"rotated PNG":        {pngWith(t, quarters(64), be("eXIf", exifWithOrientation(6))), turnedRight},
		"PNG with profile":   {pngWith(t, quarters(64), be("iCCPp\x00\x00", deflate(grayProfile()))), upright},
		"animated WebP":      {animation(0), upright},
		"partial WebP frame": {animation(h), "64x64 [255 255 255][255 255 255]bw"},
	}
}

func TestThumbnail_RotatedPNGAndAnimatedWebP(t *testing.T) { checkFormats(t, pngAndWebPCases(t)) }

func TestThumbnail_UnusualJPEG(t *testing.T) {
	b := encodeJPEG(t, quarters(64))
	tables, scan := bytes.Index(b, []byte("\xff\xc4")), bytes.Index(b, []byte("\xff\xda"))
	checkFormats(t, map[string]formatCase{
		"without Huffman tables": {slices.Concat(b[:tables], b[scan:]), upright},
		"MPO":                    {slices.Concat(b, encodeJPEG(t, redBlueImage(64, 32))), upright},
	})
	tall := encodeJPEG(t, redBlueImage(64, 320))
	if _, err := squareThumbnail(tall[:len(tall)-10]); err != nil {
		t.Errorf("a JPEG without its last bytes has no thumbnail: %v", err)
	}
}

// buildProfile returns an ICC profile. Each element is a tag name followed by the tag's data.
func buildProfile(space string, elements ...[]byte) []byte {
	var table, data []byte
	for _, e := range elements {
		table, data = be(table, e[:4], 132+12*len(elements)+len(data), len(e)-4), be(data, e[4:])
	}
	return be(132+len(table)+len(data), 0, 0x02100000, "mntr", space, "XYZ ", make([]byte, 12), "acsp", make([]byte, 88), len(elements), table, data)
}

func gamma18Curve() []byte { return be("curv", 0, 1, 461<<16) }

func grayProfile() []byte { return buildProfile("GRAY", be("kTRC", gamma18Curve())) }

func proPhotoProfile(curve []byte) []byte {
	return buildProfile("RGB ", be("rXYZXYZ ", 0, 52278, 18874, 0), be("gXYZXYZ ", 0, 8860, 46655, 0), be("bXYZXYZ ", 0, 2051, 7, 54061),
		be("rTRC", curve), be("gTRC", curve), be("bTRC", curve))
}

// jpegWithProfile encodes img with a profile that is split over two segments.
func jpegWithProfile(t testing.TB, img image.Image, profile []byte) []byte {
	segment := func(i byte, part []byte) []byte {
		return be("\xff\xe2", uint16(16+len(part)), "ICC_PROFILE\x00", i, byte(2), part)
	}
	return be("\xff\xd8", segment(1, profile[:140]), segment(2, profile[140:]), encodeJPEG(t, img)[2:])
}

// The expected colours for ICC profiles are those of Little CMS 2.
func TestThumbnail_ManagesColorsAndRecognizesOutdatedThumbnails(t *testing.T) {
	brown, gray := image.NewRGBA(image.Rect(0, 0, 64, 32)), image.NewGray(image.Rect(0, 0, 64, 32))
	draw.Draw(brown, brown.Rect, image.NewUniform(color.RGBA{110, 90, 70, 255}), image.Point{}, draw.Src)
	draw.Draw(gray, gray.Rect, image.NewUniform(color.Gray{100}), image.Point{}, draw.Src)
	proPhoto, sRGBCurve := proPhotoProfile(gamma18Curve()), be("para", 0, 3<<16, 157286, 62119, 3417, 5072, 2651)
	unchanged, converted := [3]int{110, 90, 70}, [3]int{150, 104, 83}
	for name, c := range map[string]struct {
		file       []byte
		want       [3]int
		isOutdated bool
	}{
		"JPEG":                {encodeJPEG(t, brown), unchanged, false},
		"JPEG, gamma":         {jpegWithProfile(t, brown, proPhoto), converted, true},
		"JPEG, parametric":    {jpegWithProfile(t, brown, proPhotoProfile(be("para", 0, 0, 117965))), converted, true},
		"JPEG, table":         {jpegWithProfile(t, gray, buildProfile("GRAY", be("kTRCcurv", 0, 2, 65535))), [3]int{168, 168, 168}, true},
		"JPEG, sRGB curve":    {jpegWithProfile(t, brown, proPhotoProfile(sRGBCurve)), [3]int{130, 85, 65}, false},
		"JPEG, grey":          {jpegWithProfile(t, gray, grayProfile()), [3]int{119, 119, 119}, true},
		"JPEG, wrong model":   {jpegWithProfile(t, brown, grayProfile()), unchanged, false},
		"TIFF":                {tiffWith(tags{tagProfile: proPhoto, tagSamples: 4, tagStrips: [][]byte{brown.Pix}}), converted, false},
		"PNG, profile":        {pngWith(t, brown, be("iCCPp\x00\x00", deflate(proPhoto)), be("gAMA", 100000)), converted, true},
		"PNG, gAMA and cHRM":  {pngWith(t, brown, be("gAMA", 55556), be("cHRM", 34570, 35850, 73470, 26530, 15960, 84040, 3660, 10)), converted, true},
		"PNG, values of sRGB": {pngWith(t, brown, be("gAMA", 45455), be("cHRM", 31270, 32900, 64000, 33000, 30000, 60000, 15000, 6000)), unchanged, false},
		"PNG, sRGB over gAMA": {pngWith(t, brown, be("gAMA", 100000), be("sRGB\x00")), unchanged, false},
		"PNG, rotated":        {pngWith(t, brown, be("eXIf", exifWithOrientation(3))), unchanged, true},
	} {
		b, _ := squareThumbnail(c.file)
		img, err := jpeg.Decode(bytes.NewReader(b))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		got := color.RGBAModel.Convert(img.At(8, 8)).(color.RGBA)
		for i, v := range []int{int(got.R), int(got.G), int(got.B)} {
			if max(v-c.want[i], c.want[i]-v) > 4 {
				t.Errorf("%s: got %v, want %v", name, got, c.want)
			}
		}
		if got := IsOutdated(newSectionReader(c.file)); got != c.isOutdated {
			t.Errorf("%s: IsOutdated = %v, want %v", name, got, c.isOutdated)
		}
	}
}
