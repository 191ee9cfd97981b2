package qr

import (
	"image"
	"image/color"
	"image/draw"

	"github.com/makiuchi-d/gozxing"
)

// grayImage is an 8-bit grayscale image in row-major order, in which 0 is black and 255 is white.
type grayImage struct {
	width, height int
	pix           []byte
}

func newGrayImage(width, height int) grayImage {
	return grayImage{width, height, make([]byte, width*height)}
}

// toGrayImage converts img to grayscale. Transparent pixels become white, as they appear on a web
// page.
func toGrayImage(img image.Image) grayImage {
	size := img.Bounds().Size()
	if y, ok := img.(*image.YCbCr); ok {
		return copyPlane(y.Y[y.YOffset(y.Rect.Min.X, y.Rect.Min.Y):], y.YStride, size)
	}
	g := image.NewGray(image.Rectangle{Max: size})
	draw.Draw(g, g.Rect, image.NewUniform(color.White), image.Point{}, draw.Src)
	draw.Draw(g, g.Rect, img, img.Bounds().Min, draw.Over)
	return grayImage{size.X, size.Y, g.Pix}
}

// copyPlane copies an area of the given size out of a pixel plane whose rows are stride bytes
// apart.
func copyPlane(pix []byte, stride int, size image.Point) grayImage {
	g := newGrayImage(size.X, size.Y)
	for y := range size.Y {
		copy(g.pix[y*size.X:(y+1)*size.X], pix[y*stride:])
	}
	return g
}

// stretchContrast returns the image with the middle 98% of its histogram stretched over the full
// range. A photo that was taken in the dark then contains both black and white.
func (g grayImage) stretchContrast() grayImage {
	var histogram [256]int
	for _, p := range g.pix {
		histogram[p]++
	}
	low, high := levelAtRank(histogram, len(g.pix)/100), levelAtRank(histogram, len(g.pix)*99/100)
	if high-low < 2 {
		return g
	}
	var lookup [256]byte
	for i := range lookup {
		lookup[i] = byte(min(255, max(0, (i-low)*255/(high-low))))
	}
	out := newGrayImage(g.width, g.height)
	for i, p := range g.pix {
		out.pix[i] = lookup[p]
	}
	return out
}

// levelAtRank returns the gray level of the n-th darkest pixel, given the image's histogram.
func levelAtRank(histogram [256]int, n int) int {
	for i, c := range histogram {
		if n < c {
			return i
		}
		n -= c
	}
	return 255
}

// downscale returns the image reduced by averaging blocks of factor×factor pixels. Incomplete
// blocks at the edges are dropped.
func (g grayImage) downscale(factor int) grayImage {
	if factor == 1 {
		return g
	}
	out := newGrayImage(g.width/factor, g.height/factor)
	sums := make([]int, out.width)
	for y := range out.height {
		clear(sums)
		for dy := range factor {
			row := g.pix[(y*factor+dy)*g.width:]
			for x := range sums {
				for _, p := range row[x*factor : (x+1)*factor] {
					sums[x] += int(p)
				}
			}
		}
		for x, s := range sums {
			out.pix[y*out.width+x] = byte(s / (factor * factor))
		}
	}
	return out
}

// upscale returns the image enlarged by repeating every pixel factor times in both directions.
func (g grayImage) upscale(factor int) grayImage {
	out := newGrayImage(g.width*factor, g.height*factor)
	for i := range out.pix {
		x, y := i%out.width, i/out.width
		out.pix[i] = g.pix[y/factor*g.width+x/factor]
	}
	return out
}

// rotate90 returns the image rotated by 90 degrees clockwise.
func (g grayImage) rotate90() grayImage {
	out := newGrayImage(g.height, g.width)
	for i, p := range g.pix {
		x, y := i%g.width, i/g.width
		out.pix[x*out.width+out.width-1-y] = p
	}
	return out
}

// invert returns the negative of the image, which turns a light code on a dark background into a
// dark code on a light background.
func (g grayImage) invert() grayImage {
	out := newGrayImage(g.width, g.height)
	for i, p := range g.pix {
		out.pix[i] = 255 - p
	}
	return out
}

// luminanceSource adapts the image to the interface that gozxing reads.
func (g grayImage) luminanceSource() (gozxing.LuminanceSource, error) {
	return gozxing.NewPlanarYUVLuminanceSource(g.pix, g.width, g.height, 0, 0, g.width, g.height, false)
}
