// Package raster decodes JPEG, TIFF, BMP and Photoshop images row by row, and finds the previews
// that are embedded in camera raw files.
//
// The TIFF and BMP decoders of golang.org/x/image hold the whole image in memory, which is 280 MB
// for an A4 page scanned at 600 dpi and 16 bits. They also reject common variants, such as TIFF
// with JPEG compression or CMYK. This package uses only that module's LZW and CCITT decompressors.
package raster

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"

	"redhen/appliance/media/jfif"
	"redhen/appliance/media/srgb"
)

var (
	errUnsupported = errors.New("raster: not supported")
	errCorrupt     = errors.New("raster: corrupt data")
)

const (
	maxSide         = 1 << 17
	maxPixels       = 600_000_000
	readBufferBytes = 256 << 10
)

// Image is an image whose headers have been read.
type Image struct {
	// Width and Height are the positive dimensions of the image as it is stored.
	Width, Height int
	// Orientation is the Exif orientation, or zero if the file has none.
	Orientation int
	Colors      srgb.ColorSpace
	// Decode passes the 8-bit rows of each channel of Colors.Model to rows. It may be called only
	// once. The arguments are those of [jfif.Decoder.Decode].
	Decode func(scale float64, memory int, rows jfif.RowSink) error
}

func (img *Image) longSide() int { return max(img.Width, img.Height) }

func (img *Image) checkSize() error {
	if img.Width <= 0 || img.Height <= 0 || img.longSide() > maxSide || img.Width > maxPixels/img.Height {
		return fmt.Errorf("%w: %d by %d pixels", errUnsupported, img.Width, img.Height)
	}
	return nil
}

// Open returns the versions of the picture in a file, largest first. There is at least one. Only a
// raw file has several, which are its previews.
func Open(file *io.SectionReader) ([]*Image, error) {
	open := OpenJPEG
	switch head := readAt(file, 0, 16); {
	case hasPrefix(head, "\xff\xd8"):
	case hasPrefix(head, "BM", "BA"):
		open = openBMP
	case hasPrefix(head, "8BPS"):
		open = openPSD
	case isRawContainer(head):
		return openRawContainer(file)
	default:
		return openTIFF(file)
	}
	img, err := open(file)
	if err != nil {
		return nil, err
	}
	return []*Image{img}, nil
}

// OpenJPEG reads the headers of a JPEG image. It never uses the thumbnail in the Exif data, because
// photo editors often leave that unchanged, so it may show the unedited image.
func OpenJPEG(file *io.SectionReader) (*Image, error) {
	d, err := jfif.Open(tail(file, 0))
	if err != nil {
		return nil, err
	}
	return newJPEGImage(d), nil
}

func newJPEGImage(d *jfif.Decoder) *Image {
	return &Image{d.Width, d.Height, ExifOrientation(d.Exif), srgb.ColorSpace{Model: d.Model(), ICCProfile: d.ICCProfile}, d.Decode}
}

func hasPrefix(b []byte, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return bytes.HasPrefix(b, []byte(prefix)) })
}

// readAt returns n bytes of file, or nil if they cannot all be read.
func readAt(file *io.SectionReader, offset, n int64) []byte {
	if offset < 0 || n <= 0 || offset > file.Size()-n {
		return nil
	}
	b := make([]byte, n)
	if got, _ := file.ReadAt(b, offset); got < len(b) {
		return nil
	}
	return b
}

// tail returns the part of file from offset on, which is empty if offset is out of range.
func tail(file *io.SectionReader, offset int64) *io.SectionReader {
	if offset < 0 || offset > file.Size() {
		offset = file.Size()
	}
	return io.NewSectionReader(file, offset, file.Size()-offset)
}

func ceilDiv(a, b int) int { return (a + b - 1) / b }
