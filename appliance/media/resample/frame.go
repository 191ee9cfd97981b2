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

const quality = 80

// Size is a frame, in pixels; both sides are above zero.
type Size struct {
	Width, Height int
	// Crop fills the frame with the middle of the picture. Without, all of the picture fits into it.
	Crop bool
}

// Frame is a small picture in the making: three planes as a JPEG has them, Y, Cb and Cr.
// It is grey where no rows were given.
type Frame struct {
	turn          Turn
	width, height float64 // of the picture, as it is stored
	cutX, cutY    float64 // how much of them is shown, around the middle
	out           *image.YCbCr
}

// New returns the frame for a picture that is stored with a width and a height above zero.
// One that is smaller than the frame is not enlarged: the frame shrinks, and keeps its shape.
func New(width, height int, turn Turn, size Size) *Frame {
	if turn.Across {
		size.Width, size.Height = size.Height, size.Width
	}
	w, h := float64(width), float64(height)
	f := &Frame{turn: turn, width: w, height: h, cutX: w, cutY: h}
	byX, byY := float64(size.Width)/w, float64(size.Height)/h
	scale := min(byX, byY)
	if size.Crop {
		scale = max(byX, byY)
		f.cutX, f.cutY = float64(size.Width)/scale, float64(size.Height)/scale
	}
	side := func(cut float64) int { return max(1, int(math.Round(cut*min(scale, 1)))) }
	f.out = image.NewYCbCr(image.Rect(0, 0, side(f.cutX), side(f.cutY)), image.YCbCrSubsampleRatio420)
	for _, plane := range [][]byte{f.out.Y, f.out.Cb, f.out.Cr} {
		for i := range plane {
			plane[i] = 128
		}
	}
	return f
}

// Scale is the size of the small picture as a part of the large one's: 1 at most.
func (f *Frame) Scale() float64 {
	return min(1, max(float64(f.out.Rect.Dx())/f.cutX, float64(f.out.Rect.Dy())/f.cutY))
}

// Plane returns what takes the rows of Y (0), Cb (1) or Cr (2). The samples of that plane
// are stepX and stepY pixels of the picture apart.
func (f *Frame) Plane(i int, stepX, stepY float64) *Plane {
	pix, w := planeOf(f.out, i)
	across := weigh(f.width/stepX, f.cutX/stepX, w)
	down := weigh(f.height/stepY, f.cutY/stepY, len(pix)/w)
	return newPlane(pix, across, down)
}

// planeOf returns a plane without gaps between its rows, and its width.
func planeOf(img *image.YCbCr, i int) (pix []byte, width int) {
	if i == 0 {
		return img.Y, img.YStride
	}
	return [][]byte{img.Cb, img.Cr}[i-1], img.CStride
}

// JPEG returns the small picture, once: upright, in sRGB and without any metadata.
func (f *Frame) JPEG(from srgb.Space) []byte {
	from.Convert(f.out)
	var b bytes.Buffer
	jpeg.Encode(&b, f.turn.upright(f.out), &jpeg.Options{Quality: quality}) // into memory it never fails
	return b.Bytes()
}
