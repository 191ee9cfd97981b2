// Package shrink makes a small JPEG of the bytes of a picture, whatever its format.
package shrink

import (
	"io"

	"redhen/appliance/preview/frame"
	"redhen/provision/picture"
)

// Picture returns the small picture of a file. It may take 200 MB of memory and seconds:
// callers run one at a time.
func Picture(file *io.SectionReader, size frame.Size) ([]byte, error) {
	b, err := io.ReadAll(io.LimitReader(file, picture.MaxBytes+1))
	if err != nil {
		return nil, err
	}
	turn, within := exif(b)
	img, err := picture.Decode(within)
	if err != nil || min(img.Bounds().Dx(), img.Bounds().Dy()) < max(size.Width, size.Height)*3/4 {
		if img, err = picture.Decode(b); err != nil {
			return nil, err
		}
	}
	f := frame.New(img.Bounds().Dx(), img.Bounds().Dy(), frame.Exif(turn), size)
	f.Draw(img)
	return f.JPEG(), nil
}
