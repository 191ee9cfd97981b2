package downscale

import (
	"bytes"
	"compress/lzw"
	"compress/zlib"
	"encoding/binary"
	"image"
	"image/color"
	"io"
	"maps"
	"math"
	"runtime"
	"slices"
	"testing"

	xtiff "golang.org/x/image/tiff"

	"redhen/appliance/media/resample"
)

// formatCase is a file and the result that describeCorners must return for it.
type formatCase struct {
	file []byte
	want string
}

// The results of describeCorners for the image of quarters.
const upright, turnedRight = "64x32 rgbw", "32x64 brwg"

func checkFormats(t *testing.T, cases map[string]formatCase) {
	t.Helper()
	for name, c := range cases {
		if got := describeCorners(t, c.file, 64); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

// quarters returns an image, half as high as wide, whose quarters are red, green, blue and white.
func quarters(width int) *image.Paletted {
	img := image.NewPaletted(image.Rect(0, 0, width, width/2), color.Palette{
		color.RGBA{220, 30, 30, 255}, color.RGBA{30, 220, 30, 255}, color.RGBA{30, 30, 220, 255}, color.RGBA{220, 220, 220, 255},
	})
	for i := range img.Pix {
		img.Pix[i] = byte(2*i/len(img.Pix)*2 + i%width*2/width)
	}
	return img
}

// pixelsIn encodes an area of quarters(64) pixel by pixel.
func pixelsIn(area image.Rectangle, encode func(r, g, b byte) []byte) (out []byte) {
	img := quarters(64)
	for i := range area.Dx() * area.Dy() {
		c := img.At(area.Min.X+i%area.Dx(), area.Min.Y+i/area.Dx()).(color.RGBA)
		out = append(out, encode(c.R, c.G, c.B)...)
	}
	return out
}

func pixels(encode func(r, g, b byte) []byte) []byte {
	return pixelsIn(image.Rect(0, 0, 64, 32), encode)
}

func asRGB(r, g, b byte) []byte { return []byte{r, g, b} }

func rgbPlanes() (planes [][]byte) {
	for c := range 3 {
		planes = append(planes, pixels(func(r, g, b byte) []byte { return asRGB(r, g, b)[c : c+1] }))
	}
	return planes
}

// pack concatenates strings and values of fixed size. An int takes four bytes.
func pack(order binary.ByteOrder, values ...any) (b []byte) {
	for _, v := range values {
		switch typed := v.(type) {
		case string:
			v = []byte(typed)
		case int:
			v = int32(typed)
		}
		var err error
		if b, err = binary.Append(b, order, v); err != nil {
			panic(err)
		}
	}
	return b
}

func le(values ...any) []byte { return pack(binary.LittleEndian, values...) }
func be(values ...any) []byte { return pack(binary.BigEndian, values...) }

func deflate(b []byte) []byte {
	var out bytes.Buffer
	w := zlib.NewWriter(&out)
	w.Write(b)
	w.Close()
	return out.Bytes()
}

// tags is a TIFF directory. A value is an int, a []byte, a nested directory, or a [][]byte whose
// offsets are stored.
type tags map[uint16]any

func buildTIFF(header string, main tags) []byte {
	b, offset := appendDirectory(append([]byte(header), 0, 0, 0, 0), main)
	copy(b[4:], le(offset))
	return b
}

func appendDirectory(b []byte, dir tags) (_ []byte, offset int) {
	const long, undefined uint16 = 4, 7
	entries := le(uint16(len(dir)))
	for _, tag := range slices.Sorted(maps.Keys(dir)) {
		valueType, count, data := long, 1, []byte(nil)
		switch v := dir[tag].(type) {
		case int:
			data = le(v)
		case []byte:
			valueType, count, data = undefined, len(v), v
		case tags:
			b, offset = appendDirectory(b, v)
			data = le(offset)
		case [][]byte:
			for _, part := range v {
				count, data, b = len(v), le(data, len(b)), append(b, part...)
			}
		}
		if len(data) > 4 {
			data, b = le(len(b)), append(b, data...)
		}
		entries = le(entries, tag, valueType, count, data)
	}
	return le(b, entries, 0), len(b)
}

// The header of a little-endian TIFF, and the tags of TIFF 6.0 that the tests use.
const (
	tiffMagic = "II*\x00"

	tagSubfile, tagWidth, tagHeight, tagBits, tagCompression, tagPhotometric = 254, 256, 257, 258, 259, 262
	tagStrips, tagSamples, tagStripRows, tagPlanar, tagPredictor             = 273, 277, 278, 284, 317
	tagTileWidth, tagTileHeight, tagTiles, tagSubIFD, tagExtraSamples        = 322, 323, 324, 330, 338
	tagSampleFormat, tagProfile, tagMakerNote, tagDNGVersion                 = 339, 34675, 37500, 50706
)

func exifWithOrientation(o int) []byte { return buildTIFF(tiffMagic, tags{tagOrientation: o}) }

// tiffWith returns quarters(64) as an uncompressed RGB TIFF with some tags changed.
func tiffWith(changes tags) []byte {
	dir := tags{tagWidth: 64, tagHeight: 32, tagBits: 8, tagSamples: 3, tagPhotometric: 2, tagStrips: [][]byte{pixels(asRGB)}}
	maps.Copy(dir, changes)
	return buildTIFF(tiffMagic, dir)
}

func tiffCases(t testing.TB) map[string]formatCase {
	var palette bytes.Buffer
	if err := xtiff.Encode(&palette, quarters(64), &xtiff.Options{Compression: xtiff.Deflate}); err != nil {
		t.Fatal(err)
	}
	var tiles, jpegTiles, lzwRows [][]byte
	for i := range 4 {
		tiles = append(tiles, pixelsIn(image.Rect(0, 0, 48, 16).Add(image.Pt(i%2*48, i/2*16)), asRGB))
		jpegTiles = append(jpegTiles, encodeJPEG(t, quarters(256).SubImage(image.Rect(0, 0, 128, 64).Add(image.Pt(i%2*128, i/2*64)))))
	}
	for row := range slices.Chunk(pixels(asRGB), 3*64) {
		for i := len(row) - 1; i >= 3; i-- {
			row[i] -= row[i-3]
		}
		var b bytes.Buffer
		w := lzw.NewWriter(&b, lzw.MSB, 8) // the same as TIFF's LZW for input this short
		w.Write(row)
		w.Close()
		lzwRows = append(lzwRows, b.Bytes())
	}
	var subsampled []byte
	for i := range 32 * 16 {
		c := color.YCbCrModel.Convert(quarters(32).At(i%32, i/32)).(color.YCbCr)
		subsampled = append(subsampled, c.Y, c.Y, c.Y, c.Y, c.Cb, c.Cr)
	}
	big := be("MM\x00+\x00\x08\x00\x00", uint64(16+3*64*32), pixels(asRGB), uint64(6))
	for _, e := range [][2]uint16{{tagWidth, 64}, {tagHeight, 32}, {tagBits, 8}, {tagPhotometric, 2}, {tagStrips, 16}, {tagSamples, 3}} {
		big = be(big, e[0], uint16(16), uint64(1), uint64(e[1]))
	}
	strip := func(encode func(r, g, b byte) []byte) [][]byte { return [][]byte{pixels(encode)} }
	linear := func(v byte) float32 { return float32(math.Pow((float64(v)/255+0.055)/1.055, 2.4)) }
	return map[string]formatCase{
		"rotated":    {tiffWith(tags{tagOrientation: 6}), turnedRight},
		"palette":    {palette.Bytes(), upright},
		"BigTIFF":    {big, upright},
		"LZW":        {tiffWith(tags{tagCompression: 5, tagPredictor: 2, tagStripRows: 1, tagStrips: lzwRows}), upright},
		"planar":     {tiffWith(tags{tagPlanar: 2, tagStrips: rgbPlanes()}), upright},
		"tiles":      {tiffWith(tags{tagTileWidth: 48, tagTileHeight: 16, tagTiles: tiles}), upright},
		"JPEG tiles": {tiffWith(tags{tagWidth: 256, tagHeight: 128, tagCompression: 7, tagPhotometric: 6, tagTileWidth: 128, tagTileHeight: 64, tagTiles: jpegTiles}), upright},
		"old JPEG":   {tiffWith(tags{tagCompression: 6, tagStrips: [][]byte{encodeJPEG(t, quarters(64))}}), upright},
		"16 bits":    {tiffWith(tags{tagBits: 16, tagStrips: strip(func(r, g, b byte) []byte { return []byte{99, r, 99, g, 99, b} })}), upright},
		"float":      {tiffWith(tags{tagBits: 32, tagSampleFormat: 3, tagStrips: strip(func(r, g, b byte) []byte { return le(linear(r), linear(g), linear(b)) })}), upright},
		"CMYK":       {tiffWith(tags{tagSamples: 4, tagPhotometric: 5, tagStrips: strip(func(r, g, b byte) []byte { return []byte{^r, ^g, ^b, 0} })}), upright},
		"infrared":   {tiffWith(tags{tagSamples: 4, tagExtraSamples: 0, tagStrips: strip(func(r, g, b byte) []byte { return []byte{r, g, b, 9} })}), upright},
		"alpha":      {tiffWith(tags{tagSamples: 4, tagExtraSamples: 2, tagStrips: strip(func(_, _, _ byte) []byte { return []byte{0, 0, 0, 35} })}), "64x32 wwww"},
		"YCbCr":      {tiffWith(tags{tagPhotometric: 6, tagStrips: [][]byte{subsampled}}), upright},
		// Each row is an end-of-line code, 32 white pixels and 32 black ones (ITU-T T.4, table 2).
		"padded fax": {tiffWith(tags{tagSamples: 1, tagBits: 1, tagPhotometric: 0, tagCompression: 3, 292: 4, tagStrips: [][]byte{bytes.Repeat([]byte{0, 1, 0x1b, 0x06, 0xa0}, 32)}}), "64x32 [255 255 255][0 0 0][255 255 255][0 0 0]"},
		// In Group 4, a single 1 repeats a white row.
		"blank fax": {tiffWith(tags{tagSamples: 1, tagBits: 1, tagPhotometric: 0, tagCompression: 4, tagStrips: [][]byte{{255, 255, 255, 255, 0, 16, 1}}}), "64x32 [255 255 255][255 255 255][255 255 255][255 255 255]"},
		"too large": {tiffWith(tags{tagWidth: 30000, tagHeight: 30000}), "raster: not supported: 30000 by 30000 pixels"},
		"truncated": {tiffWith(tags{tagHeight: 64}), "decode TIFF strip or tile 0: unexpected EOF"},
	}
}

func TestThumbnail_TIFF(t *testing.T) { checkFormats(t, tiffCases(t)) }

func TestThumbnail_DoesNotHoldTIFFInMemory(t *testing.T) {
	const side = 1600
	file := tiffWith(tags{tagWidth: side, tagHeight: side, tagSamples: 1, tagPhotometric: 1, tagStrips: [][]byte{make([]byte, side*side)}})
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := squareThumbnail(file)
	runtime.ReadMemStats(&after)
	if allocated := after.TotalAlloc - before.TotalAlloc; err != nil || allocated > side*side/2 {
		t.Errorf("allocated %d bytes for %d pixels: %v", allocated, side*side, err)
	}
}

// rawCases imitates where each raw format keeps its previews, as ExifTool documents it
// (exiftool.org/TagNames: EXIF, Canon, FujiFilm, Olympus and PanasonicRaw).
func rawCases(t testing.TB) map[string]formatCase {
	const canonUUID = "\x85\xc0\xb6\x87\x82\x0f\x11\xe0\x81\x11\xf4\xce\x46\x2b\x6a\x48"
	preview, tiny := encodeJPEG(t, quarters(128)), encodeJPEG(t, redBlueImage(16, 8))
	rotated := withExif(preview, binary.BigEndian, 6, tiny)
	sensor := tags{tagWidth: 4000, tagHeight: 2000, tagPhotometric: 32803, tagStrips: [][]byte{encodeJPEG(t, redBlueImage(256, 128))}}
	return map[string]formatCase{
		"NEF": {buildTIFF(tiffMagic, tags{tagSubfile: 1, tagOrientation: 6, tagThumbnailOffset: [][]byte{tiny}, tagSubIFD: tags{tagSubfile: 1, tagThumbnailOffset: [][]byte{preview}}}), turnedRight},
		"CR2": {buildTIFF(tiffMagic+"....CR\x02\x00", tags{tagOrientation: 6, tagCompression: 6, tagStrips: [][]byte{preview}}), turnedRight},
		"ORF": {buildTIFF("IIRO", tags{tagOrientation: 6, tagMakerNote: le("OLYMPUS\x00", tiny, preview)}), turnedRight},
		"RW2": {buildTIFF("IIU\x00", tags{tagOrientation: 6, 0x2e: rotated}), turnedRight},
		"RAF": {be("FUJIFILMCCD-RAW ", make([]byte, 68), 92, len(rotated), rotated), turnedRight},
		"CR3": {be(16, "ftypcrx ", 1, 82, "moov", 74, "uuid", canonUUID, 16, "CNCVCanonCR3", 34, "CMT1", exifWithOrientation(6), 8+len(tiny), "THMB", tiny, 8+len(preview), "PRVW", preview), turnedRight},
		"DNG": {tiffWith(tags{tagSubfile: 1, tagDNGVersion: 1, tagOrientation: 6, tagCompression: 7, tagStrips: [][]byte{preview}, tagSubIFD: sensor}), turnedRight},

		"uncompressed preview": {tiffWith(tags{tagSubfile: 1, tagDNGVersion: 1, tagSubIFD: sensor}), upright},
		"corrupt preview":      {buildTIFF("IIRO", tags{tagMakerNote: le(encodeJPEG(t, quarters(64))[:630], preview)}), upright},
		"no preview":           {buildTIFF(tiffMagic, tags{tagDNGVersion: 1, tagSubIFD: sensor}), "raster: not supported: raw file without a preview"},
	}
}

func TestThumbnail_RawPreview(t *testing.T) { checkFormats(t, rawCases(t)) }

// paddedFile continues with zeros after its head, and counts the bytes that are read.
type paddedFile struct {
	head      []byte
	bytesRead int
}

func (f *paddedFile) ReadAt(b []byte, at int64) (int, error) {
	clear(b)
	copy(b, f.head[min(int(at), len(f.head)):])
	f.bytesRead += len(b)
	return len(b), nil
}

func TestThumbnail_DoesNotReadSensorData(t *testing.T) {
	file := &paddedFile{head: buildTIFF("IIRO", tags{tagMakerNote: encodeJPEG(t, redBlueImage(1600, 16))})}
	if _, err := Thumbnail(io.NewSectionReader(file, 0, 80<<20), resample.Size{Width: 64, Height: 64}); err != nil || file.bytesRead > 1<<20 {
		t.Errorf("read %d bytes: %v", file.bytesRead, err)
	}
}
