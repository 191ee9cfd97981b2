// Package downscale makes a small JPEG of the bytes of a picture, whatever its format: JPEG,
// HEIC, PNG, GIF, WebP, or a film in HEVC. It does as little work as the size allows.
package downscale

import (
	"bytes"
	"errors"
	"io"

	"redhen/appliance/media/jfif"
	"redhen/appliance/media/resample"
	"redhen/appliance/media/srgb"
	"redhen/provision/safeimage"
)

const (
	// maxDecoderBytes is how many bytes the decoders of JPEG and HEVC may hold.
	maxDecoderBytes = 128 << 20
	// minResolutionFraction is the part of the pixels that are asked for, along a side, which will do. Nobody sees
	// the difference, and phones just miss what apps ask for: 240 for 256, 2016 for 2048.
	minResolutionFraction = 0.9
)

// Thumbnail returns the small picture of a file. It may take 220 MB of memory and many
// seconds: callers run one at a time.
func Thumbnail(file *io.SectionReader, size resample.Size) ([]byte, error) {
	var head [8]byte
	file.ReadAt(head[:], 0) // what cannot be read is of no format
	switch string(head[4:]) {
	case "ftyp", "moov", "mdat", "wide":
		return thumbnailFromHEVC(file, size)
	}
	if string(head[:2]) == "\xff\xd8" {
		if b, err := thumbnailFromJPEG(file, size); !errors.Is(err, jfif.ErrUnsupported) {
			return b, err
		}
	}
	return thumbnailFromFullDecode(file, size)
}

func thumbnailFromJPEG(file *io.SectionReader, size resample.Size) ([]byte, error) {
	p, err := jfif.Open(io.NewSectionReader(file, 0, file.Size()))
	if err != nil {
		return nil, err
	}
	// The preview in its Exif is never used: editors often leave that of the unedited picture.
	f := resample.New(p.Width, p.Height, resample.ExifOrientation(exifOrientation(p.Exif)), size)
	if err := p.Decode(minResolutionFraction*f.ScaleFactor(), maxDecoderBytes, func(plane int, stepX, stepY float64) func([]byte) {
		return f.NewPlaneScaler(plane, stepX, stepY).WriteRow
	}); err != nil {
		return nil, err
	}
	return f.EncodeJPEG(srgb.ColorSpace{ICCProfile: p.ICCProfile}), nil
}

// thumbnailFromFullDecode is for formats that are decoded whole.
func thumbnailFromFullDecode(file *io.SectionReader, size resample.Size) ([]byte, error) {
	if file.Size() > safeimage.MaxBytes {
		return nil, safeimage.ErrTooLarge
	}
	b := make([]byte, file.Size())
	if n, err := file.ReadAt(b, 0); n < len(b) {
		return nil, err
	}
	img, err := safeimage.Decode(b)
	if err != nil {
		return nil, err
	}
	tiff, colours := extractJPEGExif(b), srgb.ColorSpace{}
	if bytes.HasPrefix(b, []byte("RIFF")) {
		tiff, colours.ICCProfile = findWebPChunk(b, "EXIF"), findWebPChunk(b, "ICCP")
		expandToFullRange(img)
	}
	f := resample.New(img.Bounds().Dx(), img.Bounds().Dy(), resample.ExifOrientation(exifOrientation(tiff)), size)
	f.DrawImage(img)
	return f.EncodeJPEG(colours), nil
}
