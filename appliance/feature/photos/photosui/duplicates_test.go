package photosui

import (
	"context"
	"slices"
	"strings"
	"testing"

	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/provision/ident"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/catalog"
)

func TestPlanRemoval_KeepsACopyThatTheUserControls(t *testing.T) {
	// A copy is private (p), shared (s) or somebody else's (o).
	for _, c := range []struct{ copies, picked, marked, removed, kept string }{
		{"p1 p2 p3", "p2 p3", "p1", "p2 p3", "p1"},
		{"p1 p2 p3", "p1 p3", "p1", "p1 p3", "p2"},
		{"p1 p2", "p1 p2", "p1", "p2", "p1"},
		{"p1 o2", "p1 o2", "p1", "", "p1"},
		{"p1 s2", "s2", "p1", "", ""},        // shared since the page was shown
		{"p1 s2", "s2", "p1 s2", "s2", "p1"}, // ticked on purpose
		{"p2 s3", "p2", "s3", "", "p2"},      // the original has gone since
		{"p1 s2", "p1", "p1 s2", "p1", "s2"},
		{"s1 p2", "s1 p2", "s1 p2", "s1", "p2"},
		{"s1 s2", "s1 s2", "s1 s2", "s2", "s1"},
	} {
		var list copyList
		for name := range strings.FieldsSeq(c.copies) {
			list = append(list, photoCopy{Info: space.Info{Path: name}, IsShared: name[0] == 's', IsOthers: name[0] == 'o'})
		}
		among := func(names string) func(photoCopy) bool {
			return func(c photoCopy) bool { return slices.Contains(strings.Fields(names), c.Path) }
		}
		removed, kept := list.planRemoval(among(c.picked), among(c.marked))
		var names []string
		for _, r := range removed {
			names = append(names, r.Path)
		}
		if got := strings.Join(names, " "); got != c.removed || kept.Path != c.kept {
			t.Errorf("%+v: removes %q and keeps %q", c, got, kept.Path)
		}
	}
}

func TestDuplicates_ChosenCopyKeepsCaptionAndDate(t *testing.T) {
	w, b := newTestEnv(t)
	const dated = "/IMG_20010203_040506.jpg"
	w.writeFile(dated, testJPEG(1, ""))
	w.writeFile("/Trip/beach.jpg", testJPEG(1, ""))
	testkit.Must(t, w.pages.Library.SetCaption(t.Context(), w.adaFS(), dated, "Low tide"))
	b.Get("/photos/duplicates").Submit("@duplicates.remove", "pick", dated).WantText("@duplicates.removed.one")
	b.Get("/photo/ada/Trip/beach.jpg").WantText("Low tide", "3 February 2001")
}

func TestDuplicates_RestoresACopyIfTheKeptOneHasGone(t *testing.T) {
	w, b := newTestEnv(t)
	w.writeFile("/a.jpg", testJPEG(1, "2024-07-14"))
	w.writeFile("/b.jpg", testJPEG(1, "2024-07-14"))
	w.pages.SpaceOpener = racingOpener{w.SpaceStore("ada"), func() { w.adaFS().Remove(t.Context(), "/a.jpg", space.WriteOptions{}) }}
	b.PostForm("/photos/several", "what", "extra", "pick", "/b.jpg", "back", "/photos/duplicates").WantText("@duplicates.spared")
	if w.hasFile("/a.jpg") || !w.hasFile("/b.jpg") {
		t.Errorf("a.jpg exists: %v, b.jpg exists: %v", w.hasFile("/a.jpg"), w.hasFile("/b.jpg"))
	}
}

// racingOpener is a space in which another request acts just before each removal.
type racingOpener struct {
	*spacetest.Store
	beforeRemoval func()
}

func (r racingOpener) Space(_ context.Context, user ident.AccountID, _ string) (*space.FS, error) {
	return space.New(space.Config{Store: &r, Account: user}), nil
}

func (r *racingOpener) Write(ctx context.Context, author ident.AccountID, op catalog.Op, minCopies int) (catalog.Outcome, int, error) {
	if op.Kind == catalog.Remove {
		r.beforeRemoval()
	}
	return r.Store.Write(ctx, author, op, minCopies)
}
