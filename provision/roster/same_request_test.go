package roster

import "testing"

func TestIsSameRequest_IgnoresTimeAndSignatures(t *testing.T) {
	s := newTestCircle(t, 4)
	body := newTestMember(2).removeBody(s)
	later := withEdits(body, func(b *RemoveBody) { b.Time++ })
	first := NewDeclareLostChange(body, newTestMember(1).keeperKey)
	replace := func(by byte) Change {
		return NewDeclareLostChange(withEdits(later, func(b *RemoveBody) { b.ReplacementBox = newTestMember(by).removeBody(s).RemovedBox }), newTestMember(3).keeperKey)
	}
	for name, tc := range map[string]struct {
		a, b Change
		want bool
	}{
		"another time and signer":  {first, NewDeclareLostChange(later, newTestMember(3).keeperKey), true},
		"replace after gone":       {first, replace(4), true},
		"gone after replace":       {replace(4), first, true},
		"another replacement":      {replace(4), replace(1), false},
		"another box":              {first, NewDeclareLostChange(newTestMember(3).removeBody(s), newTestMember(1).keeperKey), false},
		"stolen instead of gone":   {first, NewDeclareStolenChange(body, newTestMember(1).keeperKey), false},
		"the same split":           {newSignedSplit(s, false, []byte{2}, 1), newSignedSplit(s, false, []byte{2}, 3), true},
		"another split":            {newSignedSplit(s, false, []byte{2}, 1), newSignedSplit(s, false, []byte{2, 3}, 1), false},
		"a kind without petitions": {NewRetireChange(newTestMember(2).retireBody(s)), NewRetireChange(newTestMember(2).retireBody(s)), false},
	} {
		if got := tc.a.IsSameRequest(tc.b); got != tc.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
