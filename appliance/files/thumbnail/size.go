package thumbnail

// MaxSidePixels is the maximum width or height of a thumbnail in pixels.
const MaxSidePixels = 4096

// Size is the bounding box of a thumbnail in pixels. The sides are rounded up to one of a few
// standard lengths, so the thumbnail may be larger than requested. It is never larger than the
// original.
//
// A side of zero or less is unspecified. Without CropToFill, such a side does not constrain the image.
// With CropToFill, it is as long as the other side.
type Size struct {
	Width, Height int
	// CropToFill makes the thumbnail fill the bounding box, by cutting the image down to its centre so
	// that it has the aspect ratio of the bounding box. Without CropToFill, the entire image is scaled to
	// fit inside.
	CropToFill bool
}

// roundedUp returns the size that is actually generated for s.
func (s Size) roundedUp() Size {
	if !s.CropToFill {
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
