//go:build !race || long

package sharing_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/files/audience"
	"redhen/appliance/files/rewind"
	"redhen/appliance/files/space"
	"redhen/appliance/files/trash"
	"redhen/provision/ident"
	"redhen/provision/testtier"
	"redhen/provision/testtier/testkit"
	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// setShareRight gives a user a right in one of Ada's folders or files.
func (e *sheetEnv) setShareRight(path, login string, right circlestate.Permission) error {
	members := []circlestate.SpaceMember{{Account: ident.AccountID(e.id(login)), Permission: right}}
	_, err := albumsOf(e.Box).ShareFolder(e.t.Context(), ident.AccountID(e.id("ada")), path, members)
	return err
}

func TestShared_PagesManyShares(t *testing.T) {
	testtier.LongOnly(t)
	runWithSheet(t, func(e *sheetEnv) {
		for i := 1; i <= 260; i++ { // more than the limit below level 6
			path := fmt.Sprintf("/Taxes/note %03d.txt", i)
			e.MustWrite("ada", path, []byte("text"))
			must(t, e.setShareRight(path, "bert", circlestate.PermissionView))
			time.Sleep(time.Second)
		}
		title := func(n int) string { return fmt.Sprintf("<bdi>note %03d.txt</bdi>", n) }
		bert := e.LoggedInBrowser("bert")
		e.ada.Get("/shared").WantHTML(title(20), `href="/shared/folders"`).WantNo(title(21))
		bert.Get("/shared/folders").WantHTML(title(1), title(200), `href="/shared/folders?page=2"`).WantNo(title(201))
		bert.Get("/shared/folders?page=2").WantHTML(title(201), title(260)).WantNo(title(200))
		bert.Get("/shared/folders?page=99").WantHTML(title(260))
		bert.Get("/files/bert").WantText("note 200.txt", "@files.shared.all").WantNo("note 201.txt")
		bert.Get("/files/bert?q=259").WantText("note 259.txt").WantNo("note 258.txt")
		e.LoggedInBrowser("carl").Get("/shared/folders").WantText("@sharedtab.none").WantNo("note 001")

		for range 2 { // the second list skips the shares whose files were too old for the first
			bert.Get("/files/bert?view=recent").WantText("note 161.txt", "note 260.txt").WantNo("note 160.txt")
		}
		e.MustWrite("ada", "/Taxes/note 007.txt", []byte("changed"))
		bert.Get("/files/bert?view=recent").WantText("note 007.txt", "note 162.txt").WantNo("note 161.txt")
		e.setShareRight("/Taxes/note 260.txt", "bert", circlestate.PermissionNone) // reports that the share has ended
		bert.Get("/files/bert?view=recent").WantText("note 161.txt").WantNo("note 260.txt")
	})
}

// changeSharesRandomly changes one of the paths in Ada's files, or its share.
func (e *sheetEnv) changeSharesRandomly(rng *rand.Rand, own *space.FS, paths []string) {
	ctx := e.t.Context()
	path := paths[rng.IntN(len(paths))]
	var err error
	switch step := rng.IntN(9); {
	case step == 8:
		sp := testkit.Value(e.Core().Spaces.NewRewindService().Open(own.Account(), "ada"))
		_, err = sp.Rewind(ctx, rewind.Request{To: time.Now().Add(-5 * time.Second)}, func(int, int) {})
	case step < 4:
		err = e.setShareRight(path, []string{"bert", "carl"}[rng.IntN(2)], circlestate.Permission(rng.IntN(3)))
	case step == 4:
		_, err = own.Remove(ctx, path, space.WriteOptions{})
	case !strings.HasSuffix(path, ".txt"):
		_, err = own.EnsureFolder(ctx, path)
	case step == 5: // as a program saves a document
		e.MustWrite("ada", "/~save.tmp", fmt.Append(nil, rng.Int()))
		_, err = own.Move(ctx, "/~save.tmp", path, space.MoveOptions{Overwrite: true})
	default:
		_, err = own.Put(ctx, path, strings.NewReader(fmt.Sprint(rng.Int())), space.PutOptions{})
	}
	if err != nil && !errors.Is(err, space.ErrNotFound) {
		e.t.Logf("%s: %v", path, err) // an earlier step has deleted its folder
	}
}

// checkShareShortcuts compares the answers that skip unchanged shares with those that read all.
func (e *sheetEnv) checkShareShortcuts(own *space.FS, paths []string) {
	ctx := e.t.Context()
	albums := albumsOf(e.Box)
	for _, a := range testkit.Value(albums.SharedOrSuspendedByUser(own.Account())) {
		want, err := albums.EventSource(a.ID).Digest(ctx)
		if err != nil {
			want = catalog.Digest{}
		}
		if got := albums.LocalEventDigests([]ident.ShardID{a.ID})[0]; got != want {
			e.t.Fatalf("the share of %s has the digest %v, want %v", a.Title, got, want)
		}
	}
	e.checkSearchShortcut(own.Account())
	e.checkMembersShortcut(ident.AccountID(e.id("bert")))
	quick := albums.Audience()
	thorough := audience.Service{CircleState: quick.CircleState, OpenSpace: quick.OpenSpace, Now: quick.Now}
	all := testkit.Value(thorough.Load(ctx, own))
	located := testkit.Value(quick.Load(ctx, own))
	for _, path := range paths {
		entry, err := own.Stat(ctx, path)
		if err != nil {
			continue
		}
		if d := cmp.Diff(all.Readers(entry), located.Readers(entry)); d != "" {
			e.t.Fatalf("readers of %s (-looked up +located):\n%s", path, d)
		}
		some := testkit.Value(quick.LoadFor(ctx, own, entry))
		if d := cmp.Diff(all.Readers(entry), some.Readers(entry)); d != "" {
			e.t.Fatalf("readers of %s (-all +some):\n%s", path, d)
		}
	}
}

// checkMembersShortcut checks that the loads of one request can share their lookups.
func (e *sheetEnv) checkMembersShortcut(member ident.AccountID) {
	ctx, albums := e.t.Context(), albumsOf(e.Box)
	quick := albums.Audience().ForOneRequest()
	for _, a := range testkit.Value(albums.ListForUser(member)) {
		view := albums.FS(a, member)
		for entry, err := range view.Find(ctx, "/", catalog.FileQuery{}) {
			if err != nil {
				break // the share is in the trash
			}
			want := testkit.Value(albums.Audience().Load(ctx, view)).Readers(entry)
			if d := cmp.Diff(want, testkit.Value(quick.LoadFor(ctx, view, entry)).Readers(entry)); d != "" {
				e.t.Fatalf("readers of %s in %s (-all +shared lookups):\n%s", entry.Path, a.Title, d)
			}
		}
	}
}

// checkSearchShortcut checks that a search skips exactly the shares in which it would find nothing.
func (e *sheetEnv) checkSearchShortcut(owner ident.AccountID) {
	albums := albumsOf(e.Box)
	for _, a := range testkit.Value(albums.SharedByUser(owner)) {
		for _, text := range []string{"a.txt", "secret", "old", "ostrich"} {
			found, _, err := albums.FS(a, owner).Search(e.t.Context(), text, 1)
			if err != nil {
				continue // the share is in the trash
			}
			if got := albums.NewShareFinder().MayMatch(a.Summary(), collation.ParseQuery(text)); got != (len(found) > 0) {
				e.t.Fatalf("MayMatch(%s, %q) = %v, but the search finds %v", a.Title, text, got, found)
			}
		}
	}
}

func TestShares_ShortcutsMatchFullReadsAfterRandomChanges(t *testing.T) {
	testtier.LongOnly(t)
	runWithSheet(t, func(e *sheetEnv) {
		paths := []string{"/Taxes", "/Taxes/Old", "/Taxes/Old/a.txt", "/Taxes/secret.txt", "/b.txt", "/c.txt"}
		own := testkit.Value(e.Space(t.Context(), ident.AccountID(e.id("ada")), "ada"))
		rng := rand.New(rand.NewPCG(1, 1))
		for range 300 {
			e.changeSharesRandomly(rng, own, paths)
			e.checkShareShortcuts(own, paths)
			if rng.IntN(4) == 0 {
				time.Sleep(3*time.Second + time.Millisecond) // the box records saves and deletions
				synctest.Wait()
			}
		}
	})
}

func TestShared_DotAndRecentFollowAChangeInOneShare(t *testing.T) {
	runWithSheet(t, func(e *sheetEnv) {
		bert := e.LoggedInBrowser("bert")
		must(t, e.setShareRight("/Taxes", "bert", circlestate.PermissionView))
		time.Sleep(time.Minute)
		hasDot := func() bool { return strings.Contains(bert.Get("/files/bert").Body, ` class="unread"`) }
		bert.Get("/shared/activity")
		bert.Get("/files/bert?view=recent").WantText("bill.pdf")

		e.MustWrite("ada", "/private.txt", []byte("private"))
		time.Sleep(time.Minute)
		if hasDot() {
			t.Error("a change outside the share is news")
		}
		e.MustWrite("ada", "/Taxes/later.txt", []byte("later"))
		time.Sleep(time.Second)
		if !hasDot() {
			t.Error("a new file in the share is no news")
		}
		bert.Get("/files/bert?view=recent").WantText("later.txt").WantNo("private.txt")

		e.setShareRight("/Taxes", "bert", circlestate.PermissionNone) // reports that the share has ended
		bert.Get("/files/bert?view=recent").WantNo("later.txt", "bill.pdf")
	})
}

// The owner's uploads cause no new count of what members store, but these changes of the owner's do.
func TestShares_MemberUsageFollowsTheOwnersChanges(t *testing.T) {
	runWithSheet(t, func(e *sheetEnv) {
		ctx, own, bert := e.t.Context(), e.ownFiles("ada"), ident.AccountID(e.id("bert"))
		must(e.t, e.setShareRight("/Taxes", "bert", circlestate.PermissionAdd))
		testkit.Value(e.albumView("bert", e.wantAlbums("bert", 1)[0]).Put(ctx, "/his.txt", strings.NewReader("12345"), space.PutOptions{}))
		wantBytes := func(after string, want int64) {
			time.Sleep(10 * time.Second)
			if got := e.RaftNode().UserQuotas()[bert].BytesAsMember; got != want {
				e.t.Errorf("after %s, Bert stores %d bytes, want %d", after, got, want)
			}
		}
		wantBytes("his upload", 5)
		testkit.Value(own.Move(ctx, "/Taxes/his.txt", "/his.txt", space.MoveOptions{}))
		wantBytes("a move out of the share", 0)
		testkit.Value(own.Move(ctx, "/his.txt", "/Taxes/his.txt", space.MoveOptions{}))
		testkit.Value(own.Remove(ctx, "/Taxes/his.txt", space.WriteOptions{}))
		wantBytes("a deletion", 5)
		purger := e.Core().Spaces.TrashPurger(time.Now)
		if usage, _ := purger.ListUsage(ctx, own.Account()); len(usage) != 1 {
			e.t.Errorf("the spaces with a trash are %+v, want Ada's", usage)
		}
		preview := testkit.Value(purger.Preview(ctx, own.Account(), "ada", []catalog.NodeID{catalog.RootNodeID}))
		must(e.t, purger.Purge(ctx, preview, nil, trash.EraseNow))
		wantBytes("a permanent deletion", 0)
	})
}
