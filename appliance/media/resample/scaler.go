// Package resample scales, crops and rotates an image to produce a thumbnail. It accepts the image
// row by row, so a decoder does not have to hold the whole image in memory.
package resample

import (
	"image"
	"math"

	"redhen/appliance/media/jfif"
	"redhen/appliance/media/srgb"
)

const jpegQuality = 80

// Size is the target size in pixels. Width and Height must be positive.
type Size struct {
	Width, Height int
	// CropToFill fills the target size with the centre of the image. If it is false, the whole image is
	// fitted into the target size.
	CropToFill bool
}

// Scaler builds a thumbnail as the three planes of a JPEG image: Y, Cb and Cr. Areas for which no
// rows were written are grey.
type Scaler struct {
	orientation           Orientation
	srcWidth, srcHeight   float64 // size of the source image as stored
	cropWidth, cropHeight float64 // size of the centred source area that is used
	output                *image.YCbCr
	channels              [4][]byte // the scaled channels of an image that is neither YCbCr nor grey
}

// New returns a Scaler for a source image with the given stored width and height, which must be
// positive. An image that is smaller than the target size is not enlarged. Instead, the target
// shrinks and keeps its aspect ratio.
func New(width, height int, orientation Orientation, size Size) *Scaler {
	if orientation.Transpose {
		size.Width, size.Height = size.Height, size.Width
	}
	w, h := float64(width), float64(height)
	f := &Scaler{orientation: orientation, srcWidth: w, srcHeight: h, cropWidth: w, cropHeight: h}
	scaleX, scaleY := float64(size.Width)/w, float64(size.Height)/h
	scale := min(scaleX, scaleY)
	if size.CropToFill {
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

// ScaleFactor returns the ratio of the thumbnail's size to the source size. It is at most 1.
func (s *Scaler) ScaleFactor() float64 {
	return min(1, max(float64(s.output.Rect.Dx())/s.cropWidth, float64(s.output.Rect.Dy())/s.cropHeight))
}

// NewPlaneScaler returns the scaler that accepts the rows of one plane: Y (0), Cb (1) or Cr (2).
// The samples of that plane are stepX and stepY source pixels apart.
func (s *Scaler) NewPlaneScaler(i int, stepX, stepY float64) *PlaneScaler {
	pix, w := planePixels(s.output, i)
	return s.scaleInto(pix, w, stepX, stepY)
}

// scaleInto returns a scaler whose output is pix, in rows of w samples.
func (s *Scaler) scaleInto(pix []byte, w int, stepX, stepY float64) *PlaneScaler {
	xTaps := computeTaps(s.srcWidth/stepX, s.cropWidth/stepX, w)
	yTaps := computeTaps(s.srcHeight/stepY, s.cropHeight/stepY, len(pix)/w)
	return newPlaneScaler(pix, xTaps, yTaps)
}

// planePixels returns plane i of img and its width. The rows of the plane have no padding.
func planePixels(img *image.YCbCr, i int) (pix []byte, width int) {
	if i == 0 {
		return img.Y, img.YStride
	}
	return [][]byte{img.Cb, img.Cr}[i-1], img.CStride
}

// EncodeJPEG returns the thumbnail as an upright sRGB JPEG without metadata. The parameter from is
// the colour space of the source image. The method may be called only once, because it converts the
// pixels in place.
func (s *Scaler) EncodeJPEG(from srgb.ColorSpace) []byte {
	if s.channels[0] != nil {
		s.mergeChannels(from.ToRGB())
	}
	from.ConvertToSRGB(s.output)
	return jfif.Encode(s.orientation.apply(s.output), jpegQuality)
}
