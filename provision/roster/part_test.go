package roster

import (
	"cmp"
	"slices"
	"testing"
)

// parting has the boxes of some people go, by the word of some.
func parting(s *State, own bool, going []byte, by ...byte) Change {
	body := PartBody{Circle: s.Circle(), Own: own, Time: 7_000}
	for _, n := range going {
		body.Boxes = append(body.Boxes, Lost{someone(n).id(), someone(n).current(s).Rev})
	}
	slices.SortFunc(body.Boxes, func(a, b Lost) int { return cmp.Compare(a.Box, b.Box) })
	c := NewPart(body)
	for _, n := range by {
		c = AddSignature(c, someone(n).keeper)
	}
	return c
}

func TestWhoSaysThatHousesPart(t *testing.T) {
	two, four := circle(t, 2), circle(t, 4)
	gone := apply(t, two, NewGone(someone(2).gone(two), someone(1).keeper))
	stolen := apply(t, two, NewStolen(someone(2).gone(two), someone(1).keeper))
	for _, tt := range []struct {
		name      string
		s         *State
		own       bool
		going, by []byte
		want      error
	}{
		{"those who go", four, true, []byte{3, 4}, []byte{3, 4}, nil},
		{"one takes another along", four, true, []byte{3, 4}, []byte{3}, ErrSignature},
		{"others in their name", four, true, []byte{3, 4}, []byte{1, 2}, ErrSignature},
		{"two others", four, false, []byte{3, 4}, []byte{1, 2}, nil},
		{"one of each side", four, false, []byte{3, 4}, []byte{1, 3}, ErrSignature},
		{"one against all", four, false, []byte{2, 3, 4}, []byte{1}, ErrSignature},
		{"the other of two", two, false, []byte{2}, []byte{1}, nil},
		{"everybody", two, true, []byte{1, 2}, []byte{1, 2}, ErrLast},
		{"nobody", two, true, nil, []byte{1}, ErrMalformed},
		{"one box twice", four, true, []byte{2, 2}, []byte{2}, ErrMalformed},
		{"a stranger", two, false, []byte{3}, []byte{1}, ErrUnknown},
		{"one that was called gone", gone, false, []byte{2}, []byte{1}, nil},
		{"by a word that counts no more", gone, true, []byte{2}, []byte{2}, ErrNotActive},
		{"one that was stolen", stolen, false, []byte{2}, []byte{1}, ErrStolen},
	} {
		t.Run(tt.name, func(t *testing.T) {
			change := parting(tt.s, tt.own, tt.going, tt.by...)
			if tt.want != nil {
				refused(t, tt.s, change, tt.want)
				return
			}
			s := apply(t, tt.s, change)
			for _, n := range tt.going {
				if got := someone(n).current(s); got.Status != StatusParted || !got.Status.ShutOut() || got.Until != 7_000 {
					t.Errorf("got %+v", got)
				}
				s = apply(t, s, admission(s, someone(n), someone(1))) // friends may be invited again
			}
			refused(t, s, change, ErrOutdated)
		})
	}
}
