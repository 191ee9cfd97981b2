package filesui

import (
	"context"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"testing"

	"redhen/appliance/files/photolib"
	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/appliance/media/photometa"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/catalog"
)

// withoutVideos is a filtered view of a space. Its directories have the digests of the whole space.
type withoutVideos struct{ space.Store }

func (s withoutVideos) List(ctx context.Context, path, from string, limit int) ([]catalog.Entry, error) {
	list, err := s.Store.List(ctx, path, from, limit)
	return slices.DeleteFunc(list, func(e catalog.Entry) bool { return e.Name == "2.mp4" }), err
}

func TestDerivedViews_EqualTheirRebuildsAfterRandomChanges(t *testing.T) {
	newPages := func() *Pages {
		return &Pages{cfg: Config{PhotoLibrary: photolib.New(photolib.Config{})}, fileTables: newFileTables()}
	}
	sortedPaths := func(l listing) (paths []string) {
		for _, info := range l.entries {
			paths = append(paths, info.Path+" "+info.ModTime.String())
		}
		slices.Sort(paths)
		return paths
	}
	for seed := range uint64(3) {
		r := &spacetest.RandomChanges{
			T:       t,
			Store:   spacetest.New(t),
			Rand:    rand.New(rand.NewPCG(seed, 0)),
			Folders: []string{"/", "/", "/a", "/a/Screenshots", "/.cache", "/Calendars"},
			Names:   []string{"1.jpg", "01.jpg", "1.JPG", "2.mp4", "a.txt", "a (kept at Oak Street, 12 Nov).txt", "Thumbs.db"},
			Props:   []spacetest.Prop{{Name: photometa.VisibilityProp, Value: "hidden"}, {Name: photometa.CaptionProp, Value: "screenshot"}},
		}
		ctx, fs := t.Context(), space.New(space.Config{Store: r.Store, Account: "ada"})
		whole, otherFS := fs, space.New(space.Config{Store: withoutVideos{r.Store}, Account: "ada"})
		fillSizes := func(list []space.Info) {
			for i := range list {
				list[i].Size = testkit.Value(fs.Size(ctx, list[i].Path))
			}
		}
		pages, folders := newPages(), map[sortOrder]sortedFolder{}
		for step := range 250 {
			r.Next()
			if step%50 == 40 || step%50 == 45 { // the user opens the same folders with fewer rights, or gets them back
				fs, otherFS = otherFS, fs
			}
			wantEqual := func(view string, got, want any) {
				if !reflect.DeepEqual(got, want) {
					t.Fatalf("seed %d, step %d: %s is\n%+v, want\n%+v", seed, step, view, got, want)
				}
			}
			by := allSortOrders()[r.Rand.IntN(3)]
			if step%10 == 3 { // the first reads see a write that is then rejected
				pages.fileTables = newFileTables()
				r.DuringRejectedWrite(func() { testkit.Must(t, pages.fileTables.read(ctx, whole, func(*tableFolder) {})) })
				r.DuringRejectedWrite(func() { folders[by] = testkit.Value(sortedFolder{}.update(ctx, fs, "/", by, func([]space.Info) {})) })
			}
			folders[by] = testkit.Value(folders[by].update(ctx, fs, "/", by, fillSizes))
			rebuilt := testkit.Value(sortedFolder{}.update(ctx, fs, "/", by, fillSizes))
			if !slices.EqualFunc(folders[by].entries, rebuilt.entries, func(a, b *space.Info) bool { return reflect.DeepEqual(a, b) }) {
				t.Fatalf("seed %d, step %d: the listing by %s differs from its rebuild", seed, step, by)
			}
			wantEqual("the number of conflicts", len(folders[by].conflicts), len(rebuilt.conflicts))
			wantEqual("the conflict", folders[by].conflicts["a.txt"], rebuilt.conflicts["a.txt"])
			wantEqual("Storage", testkit.Value(pages.scanStorage(ctx, whole)), testkit.Value(newPages().scanStorage(ctx, whole)))
			wantEqual("Recent", sortedPaths(testkit.Value(pages.loadOwnRecent(ctx, fs))), sortedPaths(testkit.Value(loadRecent(ctx, fs))))
		}
	}
}

func TestFilteredViews_DropRejectedWrites(t *testing.T) {
	r := &spacetest.RandomChanges{
		T:       t,
		Store:   spacetest.New(t),
		Rand:    rand.New(rand.NewPCG(1, 0)),
		Folders: []string{"/", "/a"},
		Names:   []string{"1.jpg", "2.jpg", "3.jpg"},
		Props:   []spacetest.Prop{{Name: photometa.CaptionProp, Value: "Lake"}},
	}
	ctx, fs := t.Context(), space.New(space.Config{Store: withoutVideos{r.Store}, Account: "ada"})
	for step := range 50 {
		r.Next()
		pages := &Pages{}
		r.DuringRejectedWrite(func() { testkit.Value(pages.loadCopyIndex(ctx, fs)) })
		got, want := testkit.Value(pages.loadCopyIndex(ctx, fs)), testkit.Value((&Pages{}).loadCopyIndex(ctx, fs))
		if !reflect.DeepEqual(got, want) {
			t.Fatalf("step %d: the index of copies is %+v, want %+v", step, got, want)
		}

		var recent listing
		r.DuringRejectedWrite(func() { recent = testkit.Value(loadRecent(ctx, fs)) })
		current := testkit.Value(loadRecent(ctx, fs))
		if recent.rootDigest == current.rootDigest && !reflect.DeepEqual(recent.entries, current.entries) {
			t.Fatalf("step %d: Recent would keep %+v, want %+v", step, recent.entries, current.entries)
		}
	}
}

func TestRecentCandidates_RankLikeAllFilesAfterRandomChanges(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	dir := &tableFolder{path: "/Camera"}
	rank := func(files []*tableFile) ([]rankedFile, bool) {
		r := newRecentRanking(0)
		r.addAll(dir, files)
		return r.finish()
	}
	for step := range 1500 {
		names, added := map[string]bool{}, []*tableFile{}
		for range 1 + rng.IntN(2)*rng.IntN(12) {
			name := strconv.Itoa(rng.IntN(20 * maxRecentCandidates))
			if !names[name] && rng.IntN(4) > 0 {
				changedAt := int64(step/4 - rng.IntN(100))
				added = append(added, &tableFile{name: name, changedAt: changedAt, isPhoto: rng.IntN(20) > 0, isRecent: rng.IntN(10) > 0})
			}
			names[name] = true
		}
		dir.replaceFiles(names, added)
		got, gotMore := rank(dir.recentCandidates())
		if want, wantMore := rank(dir.files); !slices.Equal(got, want) || gotMore != wantMore {
			t.Fatalf("step %d: the newest files are %v (more: %v), want %v (more: %v)", step, got, gotMore, want, wantMore)
		}
	}
	if n := len(dir.recentCandidates()); n > maxRecentCandidates || len(dir.files) < 2*n {
		t.Errorf("%d of %d files are candidates", n, len(dir.files))
	}
}

func TestFileGroup_RanksLikeASort(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	group := fileGroup{ranking: ranking{limit: 5}}
	var all []rankedFile
	for _, path := range []string{"/b", "/c", "/a"} {
		dir := &tableFolder{path: path}
		for name := 'A'; name <= 'z'; name++ {
			file := &tableFile{name: string(name), size: rng.Int64N(4)}
			group.add(dir, file)
			all = append(all, rankedFile{value: file.size, dir: path, name: file.name})
		}
	}
	group.finish()
	slices.SortFunc(all, func(a, b rankedFile) int { return a.compare(b.value, b.dir, b.name) })
	if group.count != len(all) || !slices.Equal(group.top, all[:5]) {
		t.Errorf("the largest of %d files are %v, want %v of %d", group.count, group.top, all[:5], len(all))
	}
}
