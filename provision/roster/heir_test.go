package roster

import (
	"errors"
	"testing"
)

func TestTakeover_HeirNeedsOnlyTheLoneSurvivor(t *testing.T) {
	a, b, c := newTestMember(1), newTestMember(2), newTestMember(3)
	s := newTestCircle(t, 3)
	inherit := func(heir testMember, lost ...testMember) TakeoverBody {
		body := a.takeoverBody(s, lost...)
		body.Heir = &Heir{heir.boxIn(s).KeeperID, heir.keeperKey.Public()}
		return body
	}
	change := NewTakeoverChange(inherit(b, b, c), a.boxKey)
	next := mustApply(t, s, change)
	if got := a.boxIn(next); got.KeeperID != b.boxIn(s).KeeperID || !got.KeeperKey.Equal(b.keeperKey.Public()) || len(next.ActiveBoxes()) != 1 {
		t.Errorf("after the takeover: %+v", next.ActiveBoxes())
	}
	if !next.HasHeirSince(s) || next.HasHeirSince(next) || s.HasHeirSince(nil) || change.RequiredFormatLevel() != 4 {
		t.Error("the takeover is not recognized as one with an heir")
	}
	mustApply(t, next, newSignedAdmit(next, b, a)) // the heir's own box can rejoin

	stolenKey := inherit(b, b, c)
	stolenKey.Heir.KeeperKey = c.keeperKey.Public()
	for name, tt := range map[string]struct {
		change Change
		want   error
	}{
		"another box survives": {NewTakeoverChange(inherit(b, b), a.boxKey), ErrMalformed},
		"only the heir signs":  {NewTakeoverChange(inherit(b, b, c), b.keeperKey), ErrBadSignature},
		"a lost box signs":     {NewTakeoverChange(inherit(b, b, c), b.boxKey), ErrBadSignature},
		"another keeper's key": {NewTakeoverChange(stolenKey, a.boxKey), ErrKeeperKeyMismatch},
	} {
		if _, err := s.Apply(tt.change); !errors.Is(err, tt.want) {
			t.Errorf("%s: got %v, want %v", name, err, tt.want)
		}
	}
}
