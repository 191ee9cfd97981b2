package circle

import (
	"slices"
	"testing"

	"redhen/provision/ident"
)

// A box that was declared lost may connect in order to rejoin, but a stolen box may not. The host
// admits only the former members that formerMembers returns.
func TestFormerMembers_ExcludesStolenBoxes(t *testing.T) {
	w, ctx := newEnvWithCircle(t), t.Context()
	oak := w.admitBox("Oak Street", "oak", "ben")
	w.admitBox("Ash Way", "ash", "cleo")
	w.admitBox("Elm Road", "elm", "dora")
	for _, keeper := range []string{"anna", "dora"} {
		if _, err := w.DeclareLost(ctx, "oak", keeper, passwordFor(keeper)); err != nil {
			t.Fatal(err)
		}
		if _, err := w.DeclareStolen(ctx, "ash", "", keeper, passwordFor(keeper)); err != nil {
			t.Fatal(err)
		}
	}
	if got, want := formerMembers(w.Roster()), []ident.BoxID{oak}; !slices.Equal(got, want) {
		t.Errorf("%v may come home, want %v", got, want)
	}
}
