package circle

import (
	"errors"
	"testing"

	"redhen/appliance/i18n/usererror"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// houseAndBoxNames returns the names of this box's house and of the box.
func (e *testEnv) houseAndBoxNames() [2]string {
	e.t.Helper()
	me, _ := e.Roster().Box(e.key.BoxID())
	house, _ := e.Roster().House(me.House)
	return [2]string{house.Name, me.Name}
}

// accountID returns the ID of the account that has the given login.
func (e *testEnv) accountID(login string) ident.AccountID {
	e.t.Helper()
	acc, err := e.Account(login)
	if err != nil {
		e.t.Fatal(err)
	}
	return acc.ID
}

// TestRename_RenamesBoxAndHouse checks that only the keeper can rename a box and its house, and
// that the event log records each rename.
func TestRename_RenamesBoxAndHouse(t *testing.T) {
	w := newEnvWithCircle(t)
	ctx := t.Context()
	w.admitBox("Oak Street", "oak", "ben")
	anna, ben := w.accountID("anna"), w.accountID("ben")
	w.wantErrorCode("by another keeper", w.RenameBoxAndHouse(ctx, ben, "Ben's", ""), "not-keeper")
	w.wantErrorCode("by nobody", w.RenameBoxAndHouse(ctx, "", "Nobody's", ""), "not-keeper")
	for _, c := range []struct{ house, box, wantHouse, wantBox string }{
		{"Mill Road", "", "Mill Road", "hen"},
		{"", "Mabel", "Mill Road", "Mabel"},
		{"", "", "Mill Road", "Mabel"},
		{"mill road", "mabel", "mill road", "mabel"}, // its own current names do not count as taken
		{"Mill Lane", "Mill Lane", "Mill Lane", "Mill Lane"},
	} {
		if err := w.RenameBoxAndHouse(ctx, anna, c.house, c.box); err != nil {
			t.Errorf("%+v: %v", c, err)
		}
		if got, want := w.houseAndBoxNames(), [2]string{c.wantHouse, c.wantBox}; got != want {
			t.Errorf("%+v: got %q, want %q", c, got, want)
		}
	}
	eventCounts := map[string]int{}
	if err := w.readState(func(v circlestate.View) error {
		for _, e := range v.Events(100) {
			eventCounts[e.Type]++
		}
		return nil
	}); err != nil || eventCounts["house-renamed"] != 3 || eventCounts["box-renamed"] != 3 {
		t.Errorf("the diary has %v, %v", eventCounts, err)
	}
}

// TestRename_InvalidNameChangesNothing checks that neither name changes if one of them is invalid
// or taken.
func TestRename_InvalidNameChangesNothing(t *testing.T) {
	w := newEnvWithCircle(t)
	w.admitBox("Oak Street", "oak", "ben")
	for _, c := range []struct {
		house, box string
		ofHouse    bool
		want       error
	}{
		{"OAK Street", "new", true, roster.ErrNameTaken},
		{"new", "Oak", false, roster.ErrNameTaken},
		{" new", "new", true, roster.ErrInvalidName},
		{"new", "a\nb", false, roster.ErrInvalidName},
	} {
		err := w.RenameBoxAndHouse(t.Context(), w.accountID("anna"), c.house, c.box)
		if e := usererror.From(err); e == nil || (e.Field == "house") != c.ofHouse || !errors.Is(err, c.want) {
			t.Errorf("%+v: %v", c, err)
		}
		if got := w.houseAndBoxNames(); got != [2]string{"Mill Lane", "hen"} {
			t.Errorf("%+v changed it: %q", c, got)
		}
	}
}
