package spacetest

import (
	"maps"
	"math/rand/v2"
	"reflect"
	"testing"

	"redhen/appliance/files/space"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/catalog"
)

func newRandomChanges(t *testing.T, seed uint64) *RandomChanges {
	return &RandomChanges{
		T:       t,
		Store:   New(t),
		Rand:    rand.New(rand.NewPCG(seed, 0)),
		Folders: []string{"/", "/a", "/A", "/a/b", "/c"},
		Names:   []string{"1.jpg", "1.JPG", "2.jpg", "3.jpg", "4.mov", "5.txt", "straße", "STRASSE", "b"},
		Props:   []Prop{{"star", "1"}, {"star", "0"}, {"stars", "5"}},
	}
}

func TestFindCache_EqualsScanAfterRandomChanges(t *testing.T) {
	answered, refused := 0, 0
	for seed := range uint64(6) {
		r := newRandomChanges(t, seed)
		filter := []catalog.FileQuery{{IncludeDirs: true}, {Extensions: []string{".jpg", ".mov"}}, {RequiredProp: "star", IncludeDirs: true}}[seed%3]
		cache := catalog.NewFindCache(&r.Store.changeLog, catalog.RootNodeID, filter, []int{6, 100}[seed%2])
		for step := range 300 {
			r.Next()
			if r.Rand.IntN(3) == 0 {
				continue
			}
			v, q := catalog.View{Reader: r.Store.catalogState}, filter
			q.ModifiedFrom = pick(r.Rand, []int64{0, 1002e9})
			for limit := 1 + r.Rand.IntN(6); ; {
				got, ok := cache.FindFiles(v, q, limit)
				want := v.FindFiles(catalog.RootNodeID, q, limit)
				if !ok {
					refused++
					break
				}
				answered++
				if !reflect.DeepEqual(got, want) {
					t.Fatalf("seed %d, step %d: %+v finds\n%+v, want\n%+v", seed, step, q, got, want)
				}
				if len(want) < limit {
					break
				}
				q = q.NextPage(want[limit-1].Entry)
			}
		}
	}
	if refused == 0 || answered < 5*refused {
		t.Errorf("the cache answered %d queries and refused %d", answered, refused)
	}
}

func TestSizeChange_EqualsDifferenceAfterRandomChanges(t *testing.T) {
	type measurement struct {
		digest catalog.Digest
		bytes  int64
	}
	known, unknown := 0, 0
	for seed := range uint64(4) {
		r := newRandomChanges(t, seed)
		last := map[catalog.NodeID]measurement{}
		for step := range 300 {
			r.Next()
			for _, path := range r.Folders {
				dir, err := r.Store.Stat(t.Context(), path)
				if err != nil || !dir.IsDir || dir.SubtreeDigest == last[dir.Node].digest || r.Rand.IntN(3) == 0 {
					continue
				}
				before, now := last[dir.Node], measurement{dir.SubtreeDigest, testkit.Value(r.Store.Size(t.Context(), path))}
				last[dir.Node] = now
				growth, ok := r.Store.changeLog.SizeChange(dir.Node, before.digest, now.digest)
				if !ok {
					unknown++
					continue
				}
				known++
				if before.bytes+growth != now.bytes {
					t.Fatalf("seed %d, step %d: %s grew from %d to %d bytes, not by %d", seed, step, path, before.bytes, now.bytes, growth)
				}
			}
		}
	}
	if known < 2*unknown {
		t.Errorf("the log knew %d changes of size, and did not know %d", known, unknown)
	}
}

// The listing is updated only now and then, and sometimes from entries that are newer than its cursor.
func TestReadChanges_EqualsListAfterRandomChanges(t *testing.T) {
	followed, listed := 0, 0
	for seed := range uint64(4) {
		r := newRandomChanges(t, seed)
		fs := space.New(space.Config{Store: r.Store, Account: "ada"})
		list := func() map[string]space.Info {
			all := map[string]space.Info{}
			for info, err := range fs.Entries(t.Context(), "/") {
				testkit.Must(t, err)
				all[info.Name] = info
			}
			return all
		}
		var cursor space.Cursor
		var listing map[string]space.Info
		for step := range 400 {
			r.Next()
			if r.Rand.IntN(2) == 0 {
				continue
			}
			root := testkit.Value(fs.Stat(t.Context(), "/"))
			changes, ok := fs.ReadChanges(t.Context(), root, cursor)
			cursor = fs.CursorAt(root)
			if !ok {
				listed++
				r.DuringRejectedWrite(func() {
					testkit.Value(fs.Stat(t.Context(), "/"))
					listing = list()
				})
				continue
			}
			followed++
			maps.DeleteFunc(listing, func(name string, _ space.Info) bool { return changes.Names[name] })
			for _, info := range changes.Entries {
				listing[info.Name] = info
			}
			if want := list(); !reflect.DeepEqual(listing, want) {
				t.Fatalf("seed %d, step %d: the listing is\n%+v, want\n%+v", seed, step, listing, want)
			}
		}
	}
	if followed < 5*listed {
		t.Errorf("%d updates followed the changes, and %d listed the folder", followed, listed)
	}
}

func TestReadChanges_IsUnavailableBehindAFilter(t *testing.T) {
	store := New(t)
	whole := space.New(space.Config{Store: store, Account: "ada"})
	filtered := space.New(space.Config{Store: struct{ space.Store }{store}, Account: "ben"})
	testkit.Value(whole.EnsureFolder(t.Context(), "/a"))
	root := testkit.Value(whole.Stat(t.Context(), "/"))
	if _, ok := filtered.ReadChanges(t.Context(), root, whole.CursorAt(root)); ok {
		t.Error("a filtered view may reuse the listing of a whole view")
	}
	if _, ok := whole.ReadChanges(t.Context(), root, filtered.CursorAt(root)); ok {
		t.Error("a whole view may reuse the listing of a filtered view")
	}
}

func TestDirRead_ConfirmsOnlyAnUndisturbedRead(t *testing.T) {
	r := newRandomChanges(t, 0)
	ctx, fs := t.Context(), space.New(space.Config{Store: struct{ space.Store }{r.Store}, Account: "ada"})
	testkit.Value(fs.EnsureFolder(ctx, "/a"))
	root := testkit.Value(fs.Stat(ctx, "/"))
	read := fs.BeginRead(root)
	if got := read.ConfirmedDigest(ctx); got != root.DirDigest {
		t.Errorf("an unchanged folder has the digest %v, want %v", got, root.DirDigest)
	}
	before := r.copyStore()
	testkit.Value(fs.EnsureFolder(ctx, "/pending"))
	if fs.BeginRead(root).ConfirmedDigest(ctx) != (catalog.Digest{}) {
		t.Error("a read is confirmed although a write has appeared since the digest was looked up")
	}
	r.replaceState(before)
	if read.ConfirmedDigest(ctx) != (catalog.Digest{}) {
		t.Error("a read is confirmed although a write has appeared and was rejected")
	}
}
