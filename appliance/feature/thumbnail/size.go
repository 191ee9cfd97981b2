package thumbnail

// MaxSidePixels is the longest side of a small picture, in pixels.
const MaxSidePixels = 4096

// Size is the frame of a small picture, in pixels. Sides are rounded up to a few steps, so
// that the picture may be larger than was asked for; it is never larger than its original.
// A side of zero or less is left open: it does not bound a picture that is fitted, and is as
// long as the other for one that is cropped.
type Size struct {
	Width, Height int
	// Crop fills the frame with the middle of the picture, and the frame keeps its shape.
	// Without, all of the picture fits into it.
	Crop bool
}

// roundedUp is the size that is made for s.
func (s Size) roundedUp() Size {
	if !s.Crop {
		return Size{Width: roundUpSide(s.Width), Height: roundUpSide(s.Height)}
	}
	long := max(s.Width, s.Height)
	side := func(n int) int {
		if n <= 0 {
			return roundUpSide(long)
		}
		return max(1, int(float64(n)/float64(long)*float64(roundUpSide(long))+0.5))
	}
	return Size{side(s.Width), side(s.Height), true}
}

func roundUpSide(side int) int {
	for _, s := range [...]int{64, 128, 256, 320, 384, 512, 768, 1024, 1280, 1600, 2048, 2560, 3072} {
		if 0 < side && side <= s {
			return s
		}
	}
	return MaxSidePixels
}
