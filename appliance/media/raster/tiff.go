package raster

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/zlib"
	"fmt"
	"io"
	"slices"

	"golang.org/x/image/ccitt"
	"golang.org/x/image/tiff/lzw"

	"redhen/appliance/media/jfif"
	"redhen/appliance/media/srgb"
	"redhen/appliance/media/tiff"
)

// Values of the Compression tag.
const (
	compressionNone       = 1
	compressionGroup3     = 3
	compressionGroup4     = 4
	compressionLZW        = 5
	compressionOldJPEG    = 6
	compressionJPEG       = 7
	compressionDeflate    = 8
	compressionPackBits   = 32773
	compressionOldDeflate = 32946
)

// Values of the PhotometricInterpretation tag.
const (
	photometricWhiteIsZero = 0
	photometricBlackIsZero = 1
	photometricRGB         = 2
	photometricPalette     = 3
	photometricCMYK        = 5
	photometricYCbCr       = 6
	photometricLab         = 8
	photometricCFA         = 32803
	photometricLinearRaw   = 34892
)

const (
	maxSamplesPerPixel = 16
	maxTiles           = 1 << 19
	maxJPEGTableBytes  = 16 << 10
)

// openTIFF opens the first page of a TIFF file, or the previews of a raw file that is based on
// TIFF.
func openTIFF(file *io.SectionReader) ([]*Image, error) {
	dirs := readDirectories(file)
	if len(dirs) == 0 {
		return nil, errUnsupported
	}
	page := slices.IndexFunc(dirs, func(d directory) bool { return d.value(tiff.TagSubfileType, 0)&1 == 0 })
	if page < 0 || isRawTIFF(file, dirs) || !dirs[page].hasPixels() {
		return openRawTIFF(file, dirs)
	}
	img, err := dirs[page].openImage()
	if err != nil {
		return nil, err
	}
	img.Orientation = cmp.Or(dirs[page].orientation(), dirs[0].orientation())
	return []*Image{img}, nil
}

// hasPixels reports whether d describes an image in strips or tiles, other than old-style JPEG.
// That kind is stored like the preview of a raw file.
func (d directory) hasPixels() bool {
	compression := d.value(tiff.TagCompression, compressionNone)
	isVendorSpecific := 32767 <= compression && compression < compressionPackBits // Sony's and Samsung's sensor data
	return d.has(tiff.TagWidth) && (d.has(tiff.TagStripOffsets) || d.has(tiff.TagTileOffsets)) && compression != compressionOldJPEG && !isVendorSpecific
}

// tiffDecoder decodes the image of one directory. It treats a strip as a tile of the image's width.
type tiffDecoder struct {
	Image
	dir                   directory
	format                sampleFormat
	compression           int
	tileWidth, tileHeight int
	planes                int // the number of separately stored channels, or 1 if they are interleaved
	hasReversedBits       bool
	subsampling           []int64 // of Cb and Cr, horizontally and vertically; nil for none and for JPEG
	jpegTables            []byte
}

func (d directory) openImage() (*Image, error) {
	t := &tiffDecoder{dir: d, compression: d.value(tiff.TagCompression, compressionNone), planes: 1, hasReversedBits: d.value(tagFillOrder, 1) == 2}
	t.Image = Image{Width: d.value(tiff.TagWidth, 0), Height: d.value(tiff.TagHeight, 0), Decode: t.decode}
	t.tileWidth = d.value(tagTileWidth, t.Width)
	t.tileHeight = min(cmp.Or(d.value(tagTileHeight, d.value(tagRowsPerStrip, 0)), t.Height), t.Height)
	if err := cmp.Or(t.checkSize(), (&Image{Width: t.tileWidth, Height: t.Height}).checkSize(), t.readSampleFormat()); err != nil {
		return nil, err
	}
	t.Colors.ICCProfile = d.bytes(tagICCProfile, srgb.MaxProfileBytes)
	t.jpegTables = bytes.TrimSuffix(d.bytes(tagJPEGTables, maxJPEGTableBytes), []byte("\xff\xd9"))
	t.format.preserveShadows(&t.Colors)
	return &t.Image, nil
}

func (t *tiffDecoder) readSampleFormat() error {
	const signed, float, planar = 2, 3, 2
	d, f := t.dir, &t.format
	*f = sampleFormat{order: d.order, bits: d.value(tagBitsPerSample, 1), perPixel: d.value(tagSamplesPerPixel, 1), isFloat: d.value(tagSampleFormat, 1) == float}
	if f.bits != 16 && f.bits != 32 && (f.bits < 1 || f.bits > 16 || f.isFloat) || f.perPixel < 1 || f.perPixel > maxSamplesPerPixel {
		return fmt.Errorf("%w: %d samples of %d bits", errUnsupported, f.perPixel, f.bits)
	}
	if t.compression != compressionNone && t.compression != compressionPackBits {
		f.predictor = d.value(tagPredictor, 1)
	}
	if d.value(tagSampleFormat, 1) == signed {
		f.flipBits = [4]byte{0x80, 0x80, 0x80, 0x80}
	}
	if err := t.readColorModel(); err != nil {
		return err
	}
	switch f.channels = t.Colors.Model.Channels(); {
	case f.palette != nil:
	case f.perPixel < f.channels:
		return fmt.Errorf("%w: too few samples per pixel", errCorrupt)
	case d.value(tagPlanarConfig, 1) == planar:
		t.planes, f.perPixel, f.channels = f.channels, 1, 1
	case f.perPixel > f.channels && f.flipBits[0] == 0 && (t.Colors.Model == srgb.RGB || t.Colors.Model == srgb.Gray):
		f.alpha = d.value(tagExtraSamples, 0)
	}
	return nil
}

func (t *tiffDecoder) readColorModel() error {
	switch p := t.dir.value(tagPhotometric, photometricWhiteIsZero); {
	case p == photometricWhiteIsZero:
		t.Colors.Model, t.format.flipBits[0] = srgb.Gray, 0xff
	case p == photometricBlackIsZero:
		t.Colors.Model = srgb.Gray
	case p == photometricRGB:
		t.Colors.Model = srgb.RGB
	case p == photometricCMYK:
		t.Colors.Model = srgb.CMYK
	case p == photometricLab:
		t.Colors.Model, t.format.flipBits = srgb.Lab, [4]byte{0, 0x80, 0x80}
	case p == photometricYCbCr:
		t.Colors.Model = srgb.YCbCr
		return t.readYCbCrLayout()
	case p == photometricPalette && t.format.bits <= 8:
		t.Colors.Model, t.format.palette = srgb.RGB, new([256][3]byte)
		n := 1 << t.format.bits
		for i, v := range t.dir.values(tagColorMap, 3*n) {
			t.format.palette[i%n][i/n] = byte(v >> 8)
		}
	default:
		return fmt.Errorf("%w: photometric interpretation %d", errUnsupported, p)
	}
	return nil
}

func (t *tiffDecoder) readYCbCrLayout() error {
	if t.compression == compressionJPEG {
		return nil
	}
	if black := t.dir.bytes(tagReferenceLevels, 4); t.dir.parseInt(black) != 0 {
		t.Colors.LimitedRange = true
	}
	s := append(t.dir.values(tagSubsampling, 2), 2, 2)[:2]
	if slices.Max(s) == 1 {
		return nil
	}
	if slices.Min(s) < 1 || slices.Max(s) > 4 || t.format.bits != 8 || t.format.predictor > 1 || t.dir.value(tagPlanarConfig, 1) != 1 {
		return fmt.Errorf("%w: this layout of subsampled YCbCr", errUnsupported)
	}
	t.subsampling = s
	return nil
}

func (t *tiffDecoder) decode(scale float64, memory int, rows jfif.RowSink) error {
	columns, bands := ceilDiv(t.Width, t.tileWidth), ceilDiv(t.Height, t.tileHeight)
	if columns*bands > maxTiles/t.planes || columns > 1 && columns*t.tileWidth*t.format.channels > memory/2/t.tileHeight {
		return fmt.Errorf("%w: tiles of %d by %d pixels", errUnsupported, t.tileWidth, t.tileHeight)
	}
	offsets, lengths := t.dir.tileRanges(t.planes * columns * bands)
	if len(offsets) < t.planes*columns*bands {
		return fmt.Errorf("%w: missing strips or tiles", errCorrupt)
	}
	s, r := &stitcher{rows: rows, tileWidth: t.tileWidth}, bufio.NewReaderSize(nil, readBufferBytes)
	for i, offset := range offsets {
		var tile io.Reader = tail(t.dir.file, offset)
		if i < len(lengths) && lengths[i] > 0 {
			tile = io.LimitReader(tile, lengths[i])
		}
		if t.hasReversedBits && t.compression != compressionJPEG {
			tile = bitReverser{tile}
		}
		r.Reset(tile)
		s.tileHeight, s.isLastColumn = min(t.tileHeight, t.Height-i/columns%bands*t.tileHeight), i%columns == columns-1
		if err := cmp.Or(t.decodeTile(r, s, i/(columns*bands), scale, memory/2), s.err); err != nil {
			return fmt.Errorf("decode TIFF strip or tile %d: %w", i, err)
		}
	}
	return nil
}

func (t *tiffDecoder) decodeTile(r io.Reader, s *stitcher, plane int, scale float64, memory int) (err error) {
	switch t.compression {
	case compressionNone:
	case compressionGroup3:
		const hasFillBits = 4
		if t.dir.value(tagGroup3Options, 0) == hasFillBits {
			r = newPaddedFaxReader(r, t.tileWidth)
			break
		}
		r = ccitt.NewReader(r, ccitt.MSB, ccitt.Group3, t.tileWidth, s.tileHeight, &ccitt.Options{Invert: true})
	case compressionGroup4:
		r = ccitt.NewReader(r, ccitt.MSB, ccitt.Group4, t.tileWidth, s.tileHeight, &ccitt.Options{Invert: true})
	case compressionLZW:
		r = lzw.NewReader(r, lzw.MSB, 8)
	case compressionPackBits:
		r = newPackBitsReader(r)
	case compressionDeflate, compressionOldDeflate:
		if r, err = zlib.NewReader(r); err != nil {
			return err
		}
	case compressionJPEG:
		return t.decodeJPEGTile(r, s, plane, scale, memory)
	default:
		return fmt.Errorf("%w: compression %d", errUnsupported, t.compression)
	}
	if t.subsampling != nil {
		r = newUpsamplingReader(r, t.tileWidth, int(t.subsampling[0]), int(t.subsampling[1]))
	}
	return t.format.decode(r, t.tileWidth, s.tileHeight, plane, s.startChannel)
}

// decodeJPEGTile decodes a tile that is a JPEG image with shared tables (TIFF Technical Note 2).
func (t *tiffDecoder) decodeJPEGTile(r io.Reader, s *stitcher, plane int, scale float64, memory int) error {
	d, err := jfif.Open(io.MultiReader(bytes.NewReader(t.jpegTables), r))
	if err != nil {
		return err
	}
	if d.Width < t.tileWidth || d.Height < s.tileHeight || d.Model().Channels() < t.format.channels {
		return fmt.Errorf("%w: JPEG data does not fill the tile", errCorrupt)
	}
	return d.Decode(scale, memory, func(c int, stepX, stepY float64) func([]byte) {
		if c >= t.format.channels {
			return func([]byte) {}
		}
		write := s.startChannel(plane+c, stepX, stepY)
		return func(row []byte) {
			for x := range row {
				row[x] ^= t.format.flipBits[plane+c]
			}
			write(row)
		}
	})
}
