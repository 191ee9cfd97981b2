package resample

import "image"

// Turn is what makes a stored picture upright, in the order of its fields. Zero is nothing.
type Turn struct {
	Across bool // rows become columns
	FlipX  bool // left becomes right
	FlipY  bool // above becomes below
}

// Exif is the turn for an orientation of Exif, 1 to 8; none for other numbers.
func Exif(orientation int) Turn {
	o := orientation
	return Turn{Across: 5 <= o && o <= 8, FlipX: o == 2 || o == 3 || o == 6 || o == 7, FlipY: o == 3 || o == 4 || o == 7 || o == 8}
}

// Then is t, and after it u.
func (t Turn) Then(u Turn) Turn {
	if u.Across {
		t = Turn{!t.Across, t.FlipY, t.FlipX}
	}
	return Turn{t.Across, t.FlipX != u.FlipX, t.FlipY != u.FlipY}
}

func (t Turn) upright(img *image.YCbCr) *image.YCbCr {
	if t == (Turn{}) {
		return img
	}
	r := img.Rect
	if t.Across {
		r = image.Rect(0, 0, r.Dy(), r.Dx())
	}
	out := image.NewYCbCr(r, img.SubsampleRatio)
	for i := range 3 {
		from, stride := planeOf(img, i)
		to, width := planeOf(out, i)
		t.move(to, width, from, stride)
	}
	return out
}

func (t Turn) move(to []byte, width int, from []byte, stride int) {
	height := len(to) / width
	at, right, down := 0, 1, stride
	if t.Across {
		right, down = stride, 1
	}
	if t.FlipX {
		at, right = at+(width-1)*right, -right
	}
	if t.FlipY {
		at, down = at+(height-1)*down, -down
	}
	for y := range height {
		for x := range width {
			to[y*width+x] = from[at+y*down+x*right]
		}
	}
}
