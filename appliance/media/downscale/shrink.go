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
	// memory is how many bytes the decoders of JPEG and HEVC may hold.
	memory = 128 << 20
	// enough is the part of the pixels that are asked for, along a side, which will do. Nobody sees
	// the difference, and phones just miss what apps ask for: 240 for 256, 2016 for 2048.
	enough = 0.9
)

// Picture returns the small picture of a file. It may take 220 MB of memory and many
// seconds: callers run one at a time.
func Picture(file *io.SectionReader, size resample.Size) ([]byte, error) {
	var head [8]byte
	file.ReadAt(head[:], 0) // what cannot be read is of no format
	switch string(head[4:]) {
	case "ftyp", "moov", "mdat", "wide":
		return ofHEVC(file, size)
	}
	if string(head[:2]) == "\xff\xd8" {
		if b, err := ofJPEG(file, size); !errors.Is(err, jfif.ErrUnsupported) {
			return b, err
		}
	}
	return ofOthers(file, size)
}

func ofJPEG(file *io.SectionReader, size resample.Size) ([]byte, error) {
	p, err := jfif.Open(io.NewSectionReader(file, 0, file.Size()))
	if err != nil {
		return nil, err
	}
	// The preview in its Exif is never used: editors often leave that of the unedited picture.
	f := resample.New(p.Width, p.Height, resample.Exif(orientationOf(p.Exif)), size)
	if err := p.Decode(enough*f.Scale(), memory, func(plane int, stepX, stepY float64) func([]byte) {
		return f.Plane(plane, stepX, stepY).Row
	}); err != nil {
		return nil, err
	}
	return f.JPEG(srgb.Space{Profile: p.Profile}), nil
}

// ofOthers is for formats that are decoded whole.
func ofOthers(file *io.SectionReader, size resample.Size) ([]byte, error) {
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
	tiff, colours := exifOf(b), srgb.Space{}
	if bytes.HasPrefix(b, []byte("RIFF")) {
		tiff, colours.Profile = chunk(b, "EXIF"), chunk(b, "ICCP")
		stretch(img)
	}
	f := resample.New(img.Bounds().Dx(), img.Bounds().Dy(), resample.Exif(orientationOf(tiff)), size)
	f.Draw(img)
	return f.JPEG(colours), nil
}
