// Package downscale creates JPEG thumbnails from JPEG, HEIC, PNG, GIF, WebP, TIFF, BMP and
// Photoshop images, from camera raw files and from HEVC videos. It does as little work as the
// requested size allows.
package downscale

import (
	"image"
	"io"
	"math"
	"slices"
	"strings"

	"redhen/appliance/media/raster"
	"redhen/appliance/media/resample"
	"redhen/appliance/media/srgb"
	"redhen/provision/safeimage"
)

const (
	// maxDecoderBytes is the amount of memory that a row-by-row decoder may use.
	maxDecoderBytes = 128 << 20
	// minResolutionFraction is the fraction of the requested width or height that an embedded
	// thumbnail or a reduced-size decode must reach to be used. The shortfall is not visible. It is
	// allowed because the sizes that phone photos offer cheaply fall just short of what apps
	// request: 240 pixels for 256, or 2016 for 2048.
	minResolutionFraction = 0.9
)

type fileFormat int

const (
	formatOther fileFormat = iota // left to package raster
	formatJPEG
	formatPNG
	formatGIF
	formatWebP
	formatISOBMFF // HEIC, MP4 and QuickTime
)

func detectFormat(file *io.SectionReader) fileFormat {
	var b [12]byte
	file.ReadAt(b[:], 0) // an unreadable header matches no format
	switch head := string(b[:]); {
	case strings.HasPrefix(head, "\xff\xd8"):
		return formatJPEG
	case strings.HasPrefix(head, pngSignature):
		return formatPNG
	case strings.HasPrefix(head, "GIF8"):
		return formatGIF
	case head[:4] == "RIFF" && head[8:] == "WEBP":
		return formatWebP
	case slices.Contains([]string{"ftyp", "moov", "mdat", "wide"}, head[4:8]) && !raster.IsCR3(b[:]):
		return formatISOBMFF
	}
	return formatOther
}

// Thumbnail returns a JPEG thumbnail of an image or video file. It may use 220 MB of memory and
// take many seconds, so callers should make one call at a time.
func Thumbnail(file *io.SectionReader, size resample.Size) ([]byte, error) {
	switch format := detectFormat(file); format {
	case formatISOBMFF:
		return thumbnailFromHEVC(file, size)
	case formatPNG, formatGIF, formatWebP:
		return thumbnailFromFullDecode(file, format, size)
	}
	return thumbnailFromRaster(file, size)
}

// thumbnailFromRaster decodes the smallest version of the picture that is large enough. If that
// version is corrupt, it tries the others, largest first.
func thumbnailFromRaster(file *io.SectionReader, size resample.Size) ([]byte, error) {
	versions, err := raster.Open(file)
	if err != nil {
		return nil, err
	}
	newScaler := func(img *raster.Image) *resample.Scaler {
		return resample.New(img.Width, img.Height, resample.ExifOrientation(img.Orientation), size)
	}
	for i := len(versions) - 1; i > 0; i-- {
		if img, largest := versions[i], versions[0]; isUsableThumbnail(image.Pt(img.Width, img.Height), image.Pt(largest.Width, largest.Height), newScaler(largest)) {
			versions = slices.Concat(versions[i:i+1], versions[:i], versions[i+1:])
			break
		}
	}
	for _, img := range versions {
		f := newScaler(img)
		err = img.Decode(minResolutionFraction*f.ScaleFactor(), maxDecoderBytes, func(channel int, stepX, stepY float64) func([]byte) {
			return f.NewChannelScaler(img.Colors.Model, channel, stepX, stepY).WriteRow
		})
		if err == nil {
			return f.EncodeJPEG(img.Colors), nil
		}
	}
	return nil, err
}

// isUsableThumbnail reports whether an embedded thumbnail of size thumb is large enough for the
// output of f and has the same aspect ratio as the full image, of size full. The aspect ratio is
// checked because many cameras pad their thumbnails with black bars.
func isUsableThumbnail(thumb, full image.Point, f *resample.Scaler) bool {
	x, y := float64(thumb.X)/float64(full.X), float64(thumb.Y)/float64(full.Y)
	return x >= minResolutionFraction*f.ScaleFactor() && math.Abs(x/y-1) < 0.02
}

// thumbnailFromFullDecode returns a thumbnail for the formats that must be decoded at full size.
func thumbnailFromFullDecode(file *io.SectionReader, format fileFormat, size resample.Size) ([]byte, error) {
	if file.Size() > safeimage.MaxFileBytes {
		return nil, safeimage.ErrTooLarge
	}
	b := readRange(file, 0, file.Size())
	decode, orientation, colors := safeimage.Decode, 0, srgb.ColorSpace{}
	switch format {
	case formatPNG:
		orientation, colors = pngOrientation(file), pngColorSpace(file)
	case formatWebP:
		decode, orientation, colors = decodeWebP, raster.ExifOrientation(findWebPChunk(b, "EXIF")), webPColorSpace(b)
	}
	img, err := decode(b)
	if err != nil {
		return nil, err
	}
	f := resample.New(img.Bounds().Dx(), img.Bounds().Dy(), resample.ExifOrientation(orientation), size)
	f.DrawImage(img)
	return f.EncodeJPEG(colors), nil
}

// readRange returns as many of the n bytes at offset as can be read.
func readRange(file *io.SectionReader, offset, n int64) []byte {
	b := make([]byte, max(0, min(n, file.Size()-offset)))
	got, _ := file.ReadAt(b, offset)
	return b[:got]
}
