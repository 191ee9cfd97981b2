package photos

import (
	"bytes"
	"context"
	"image"
	"image/jpeg"

	"golang.org/x/image/draw"
	"golang.org/x/image/math/f64"

	"redhen/appliance/feature/photos/thumbstore"
	"redhen/appliance/media/photometa"
	"redhen/appliance/media/resample"
)

const (
	quality = 80

	// Pictures that are decoded in this process are small.
	maxDrawn = 2048 * 2048 // pixels, from a browser
	maxTiny  = 640 * 480   // pixels, inside a photo
)

// sizeOf returns the size of a JPEG, zeros if it is none.
func sizeOf(b []byte) (width, height int) {
	c, _ := jpeg.DecodeConfig(bytes.NewReader(b))
	return c.Width, c.Height
}

// decodeSmall returns nil for what is no JPEG, or has more than so many pixels.
func decodeSmall(b []byte, most int64) image.Image {
	if w, h := sizeOf(b); w == 0 || h == 0 || int64(w)*int64(h) > most {
		return nil
	}
	img, err := jpeg.Decode(bytes.NewReader(b))
	if err != nil {
		return nil
	}
	return img
}

func encode(img image.Image) []byte {
	var b bytes.Buffer
	jpeg.Encode(&b, img, &jpeg.Options{Quality: quality}) // into memory it never fails
	return b.Bytes()
}

// fit makes a print of a small picture, which has one of the sizes of package preview.
func fit(b []byte) ([]byte, error) {
	if w, h := sizeOf(b); w <= PrintWidth && h <= PrintHeight {
		return b, nil
	}
	return redraw(b)
}

// redraw returns the pixels of a JPEG as a print, and nothing else of it.
func redraw(b []byte) ([]byte, error) {
	img := decodeSmall(b, maxDrawn)
	if img == nil || len(b) > maxOffer {
		return nil, ErrOffer
	}
	w, h := float64(img.Bounds().Dx()), float64(img.Bounds().Dy())
	by := min(1, PrintWidth/w, PrintHeight/h)
	out := image.NewRGBA(image.Rect(0, 0, max(1, int(w*by+0.5)), max(1, int(h*by+0.5))))
	draw.CatmullRom.Scale(out, out.Rect, img, img.Bounds(), draw.Src, nil)
	return encode(out), nil
}

// tiny returns the picture that a photo at this box has inside: upright, and without the
// black bars that give it another shape. It is nil where there is none, or no print will follow.
func (j job) tiny(ctx context.Context) []byte {
	if e, _ := j.shelf().Get(j.Key); e.State == thumbstore.None {
		return nil
	}
	file, err := j.open(ctx)
	if err != nil {
		return nil
	}
	defer file.Close()
	if !file.Near() {
		return nil
	}
	facts := photometa.Of("", file, file.Info().Size)
	b := make([]byte, min(facts.Small.Size, 64<<10))
	if _, err := file.ReadAt(b, facts.Small.At); err != nil || facts.Width == 0 {
		return nil
	}
	img := decodeSmall(b, maxTiny)
	if img == nil {
		return nil
	}
	return encode(upright(img, resample.Exif(facts.Turn), float64(facts.Width)/float64(facts.Height)))
}

// upright turns a picture, and returns the middle of it that has a shape.
func upright(img image.Image, turn resample.Turn, shape float64) image.Image {
	w, h := float64(img.Bounds().Dx()), float64(img.Bounds().Dy())
	m := f64.Aff3{1, 0, -w / 2, 0, 1, -h / 2} // about the middle
	if turn.Across {
		m, w, h = f64.Aff3{0, 1, -h / 2, 1, 0, -w / 2}, h, w
	}
	for row, flip := range []bool{turn.FlipX, turn.FlipY} {
		if flip {
			m[3*row], m[3*row+1], m[3*row+2] = -m[3*row], -m[3*row+1], -m[3*row+2]
		}
	}
	out := image.NewRGBA(image.Rect(0, 0, max(1, int(min(w, h*shape))), max(1, int(min(h, w/shape)))))
	m[2], m[5] = m[2]+float64(out.Rect.Dx())/2, m[5]+float64(out.Rect.Dy())/2
	draw.NearestNeighbor.Transform(out, m, img, img.Bounds(), draw.Src, nil)
	return out
}
