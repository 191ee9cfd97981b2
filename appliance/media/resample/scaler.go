// Package resample puts a picture into a frame: scaled, cut and upright. It takes the picture
// row by row, so that a decoder need not hold all of it.
package resample

import (
	"bytes"
	"image"
	"image/jpeg"
	"math"

	"redhen/appliance/media/srgb"
)

const jpegQuality = 80

// Size is a frame, in pixels; both sides are above zero.
type Size struct {
	Width, Height int
	// Crop fills the frame with the middle of the picture. Without, all of the picture fits into it.
	Crop bool
}

// Scaler is a small picture in the making: three planes as a JPEG has them, Y, Cb and Cr.
// It is grey where no rows were given.
type Scaler struct {
	orientation           Orientation
	srcWidth, srcHeight   float64 // of the picture, as it is stored
	cropWidth, cropHeight float64 // how much of them is shown, around the middle
	output                *image.YCbCr
}

// New returns the frame for a picture that is stored with a width and a height above zero.
// One that is smaller than the frame is not enlarged: the frame shrinks, and keeps its shape.
func New(width, height int, orientation Orientation, size Size) *Scaler {
	if orientation.Transpose {
		size.Width, size.Height = size.Height, size.Width
	}
	w, h := float64(width), float64(height)
	f := &Scaler{orientation: orientation, srcWidth: w, srcHeight: h, cropWidth: w, cropHeight: h}
	scaleX, scaleY := float64(size.Width)/w, float64(size.Height)/h
	scale := min(scaleX, scaleY)
	if size.Crop {
		scale = max(scaleX, scaleY)
		f.cropWidth, f.cropHeight = float64(size.Width)/scale, float64(size.Height)/scale
	}
	side := func(cut float64) int { return max(1, int(math.Round(cut*min(scale, 1)))) }
	f.output = image.NewYCbCr(image.Rect(0, 0, side(f.cropWidth), side(f.cropHeight)), image.YCbCrSubsampleRatio420)
	for _, plane := range [][]byte{f.output.Y, f.output.Cb, f.output.Cr} {
		for i := range plane {
			plane[i] = 128
		}
	}
	return f
}

// ScaleFactor is the size of the small picture as a part of the large one's: 1 at most.
func (f *Scaler) ScaleFactor() float64 {
	return min(1, max(float64(f.output.Rect.Dx())/f.cropWidth, float64(f.output.Rect.Dy())/f.cropHeight))
}

// NewPlaneScaler returns what takes the rows of Y (0), Cb (1) or Cr (2). The samples of that plane
// are stepX and stepY pixels of the picture apart.
func (f *Scaler) NewPlaneScaler(i int, stepX, stepY float64) *PlaneScaler {
	pix, w := planePixels(f.output, i)
	xTaps := computeTaps(f.srcWidth/stepX, f.cropWidth/stepX, w)
	yTaps := computeTaps(f.srcHeight/stepY, f.cropHeight/stepY, len(pix)/w)
	return newPlaneScaler(pix, xTaps, yTaps)
}

// planePixels returns a plane without gaps between its rows, and its width.
func planePixels(img *image.YCbCr, i int) (pix []byte, width int) {
	if i == 0 {
		return img.Y, img.YStride
	}
	return [][]byte{img.Cb, img.Cr}[i-1], img.CStride
}

// EncodeJPEG returns the small picture, once: upright, in sRGB and without any metadata.
func (f *Scaler) EncodeJPEG(from srgb.ColorSpace) []byte {
	from.ConvertToSRGB(f.output)
	var b bytes.Buffer
	jpeg.Encode(&b, f.orientation.apply(f.output), &jpeg.Options{Quality: jpegQuality}) // into memory it never fails
	return b.Bytes()
}
