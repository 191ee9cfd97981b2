package circle

import (
	"errors"
	"testing"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// names are those of this box and its house.
func (w *world) names() [2]string {
	w.t.Helper()
	me, _ := w.Roster().Box(w.key.BoxID())
	house, _ := w.Roster().House(me.House)
	return [2]string{house.Name, me.Name}
}

// account is the ID of somebody's account.
func (w *world) account(login string) ident.AccountID {
	w.t.Helper()
	acc, err := w.Account(login)
	if err != nil {
		w.t.Fatal(err)
	}
	return acc.ID
}

// TestABoxAndItsHouseAreRenamed: by their keeper alone, and the diary tells.
func TestABoxAndItsHouseAreRenamed(t *testing.T) {
	w := founded(t)
	ctx := t.Context()
	w.admitBox("Oak Street", "oak", "ben")
	anna, ben := w.account("anna"), w.account("ben")
	w.wants("by another keeper", w.Rename(ctx, ben, "Ben's", ""), "not-keeper")
	w.wants("by nobody", w.Rename(ctx, "", "Nobody's", ""), "not-keeper")
	for _, c := range []struct{ house, box, wantHouse, wantBox string }{
		{"Mill Road", "", "Mill Road", "hen"},
		{"", "Mabel", "Mill Road", "Mabel"},
		{"", "", "Mill Road", "Mabel"},
		{"mill road", "mabel", "mill road", "mabel"}, // its own names are not taken
		{"Mill Lane", "Mill Lane", "Mill Lane", "Mill Lane"},
	} {
		if err := w.Rename(ctx, anna, c.house, c.box); err != nil {
			t.Errorf("%+v: %v", c, err)
		}
		if got, want := w.names(), [2]string{c.wantHouse, c.wantBox}; got != want {
			t.Errorf("%+v: got %q, want %q", c, got, want)
		}
	}
	told := map[string]int{}
	if err := w.look(func(v circlestate.View) error {
		for _, e := range v.Diary(100) {
			told[e.What]++
		}
		return nil
	}); err != nil || told["house-renamed"] != 3 || told["box-renamed"] != 3 {
		t.Errorf("the diary has %v, %v", told, err)
	}
}

// TestANameThatCannotBeChangesNothing: not the other name, either.
func TestANameThatCannotBeChangesNothing(t *testing.T) {
	w := founded(t)
	w.admitBox("Oak Street", "oak", "ben")
	for _, c := range []struct {
		house, box string
		ofHouse    bool
		want       error
	}{
		{"OAK Street", "new", true, roster.ErrNameTaken},
		{"new", "Oak", false, roster.ErrNameTaken},
		{" new", "new", true, roster.ErrName},
		{"new", "a\nb", false, roster.ErrName},
	} {
		err := w.Rename(t.Context(), w.account("anna"), c.house, c.box)
		if e, ok := errors.AsType[*NameError](err); !ok || e.House != c.ofHouse || !errors.Is(err, c.want) {
			t.Errorf("%+v: %v", c, err)
		}
		if got := w.names(); got != [2]string{"Mill Lane", "hen"} {
			t.Errorf("%+v changed it: %q", c, got)
		}
	}
}
