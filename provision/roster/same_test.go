package roster

import "testing"

func TestSameRequest(t *testing.T) {
	s := circle(t, 4)
	body := someone(2).gone(s)
	later := with(body, func(b *GoneBody) { b.Time++ })
	first := NewGone(body, someone(1).keeper)
	for name, tc := range map[string]struct {
		a, b Change
		want bool
	}{
		"another time and signer":  {first, NewGone(later, someone(3).keeper), true},
		"another box":              {first, NewGone(someone(3).gone(s), someone(1).keeper), false},
		"stolen instead of gone":   {first, NewStolen(body, someone(1).keeper), false},
		"the same split":           {parting(s, false, []byte{2}, 1), parting(s, false, []byte{2}, 3), true},
		"another split":            {parting(s, false, []byte{2}, 1), parting(s, false, []byte{2, 3}, 1), false},
		"a kind without petitions": {NewRetire(someone(2).retire(s)), NewRetire(someone(2).retire(s)), false},
	} {
		if got := tc.a.SameRequest(tc.b); got != tc.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
