package timeline_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/files/photolib/thumbstore"
	"redhen/appliance/files/photolib/timeline"
	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/catalog"
)

// testEnv is a space that records which folders are listed, together with the metadata of its
// files.
type testEnv struct {
	*spacetest.Store
	t          *testing.T
	fs         *space.FS
	metadata   *thumbstore.Store
	tree       *timeline.Tree
	listedDirs []string
}

func newTestEnv(t *testing.T) *testEnv {
	w := &testEnv{Store: spacetest.New(t), t: t, metadata: thumbstore.Open(thumbstore.Config{})}
	w.fs = space.New(space.Config{Store: w, Account: "ada"})
	return w
}

func (te *testEnv) List(ctx context.Context, path, from string, limit int) ([]catalog.Entry, error) {
	te.listedDirs = append(te.listedDirs, "/"+path)
	return te.Store.List(ctx, path, from, limit)
}

func must[T any](v T, err error) T { return testkit.Value(v, err) }

func parseTime(text string) time.Time {
	return must(time.Parse(time.DateTime, text+" 12:00:00"[len(text)-10:]))
}

// putFile writes a ten-byte file that was modified in the last hour of 2000, and stores the given
// metadata for it.
func (te *testEnv) putFile(path string, metadata ...thumbstore.Entry) {
	dir, _ := space.Split(path)
	must(te.fs.EnsureFolder(te.t.Context(), dir))
	a := must(te.fs.Put(te.t.Context(), path, strings.NewReader("ten bytes."), space.PutOptions{ModTime: parseTime("2000-12-31 23")}))
	for _, e := range metadata {
		te.metadata.Put(thumbstore.KeyForVersion(a.Info.VersionID), e, nil)
	}
}

func (te *testEnv) markFavourite(path string) {
	must(te.fs.SetProps(te.t.Context(), path, map[string][]byte{timeline.FavouriteProp: []byte("\n1")}, space.WriteOptions{}))
}

// buildTimeline builds the timeline for a house in the time zone UTC+2.
func (te *testEnv) buildTimeline() *timeline.Timeline {
	te.listedDirs = nil
	te.tree = must(timeline.ReadTree(te.t.Context(), te.fs, "", te.tree))
	return timeline.Build(te.tree, te.metadata, time.FixedZone("", 2*3600))
}

func (te *testEnv) assertEqual(want, got any) {
	te.t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		te.t.Error(diff)
	}
}

func (te *testEnv) assertItems(o *timeline.Timeline, want ...string) {
	te.t.Helper()
	var got []string
	for i := range o.Len() {
		p := o.At(i)
		got = append(got, strings.Join(strings.Fields(p.Path+" "+p.LiveVideoPath+" "+p.RawPath+" "+p.OriginalPath), " "))
		for _, path := range o.ItemPaths(p.Path) {
			if found, ok := o.IndexOf(path); !ok || found != i {
				te.t.Errorf("%s is at %d, %v; want %d", path, found, ok, i)
			}
		}
	}
	te.assertEqual(want, got)
}

func takenOn(day string) thumbstore.Entry { return thumbstore.Entry{TakenUnix: parseTime(day).Unix()} }

func TestBuild_ShowsDuplicatesOnce(t *testing.T) {
	w := newTestEnv(t)
	for _, dir := range []string{"/a", "/b"} {
		w.putFile(dir+"/1.heic", thumbstore.Entry{ContentHash: 1, Shot: 7})
		w.putFile(dir+"/1.mov", thumbstore.Entry{ContentHash: 2, Shot: 7})
	}
	w.putFile("/1.heic", thumbstore.Entry{ContentHash: 1, Shot: 7})
	w.putFile("/c/lake.mov", thumbstore.Entry{ContentHash: 2, Shot: 7})
	w.putFile("/0.jpg", thumbstore.Entry{ContentHash: 3})
	o := w.buildTimeline()
	w.assertItems(o, "/a/1.heic /a/1.mov", "/0.jpg")
	w.assertItems(o.Where(timeline.Filter{SearchText: "lake"}), "/a/1.heic /a/1.mov")
	groups, bytes := o.Duplicates()
	w.assertEqual([]timeline.DuplicateGroup{{Paths: []string{"/a/1.heic", "/b/1.heic", "/1.heic"}, Size: 10}, {Paths: []string{"/a/1.mov", "/b/1.mov", "/c/lake.mov"}, Size: 10}}, groups)
	w.assertEqual([]int{40, 3, 6}, []int{int(bytes), o.At(0).IdenticalFileCount, len(o.ItemPaths("/c/lake.mov"))})
}

func TestReadTree_SkipsApplicationFolders(t *testing.T) {
	w := newTestEnv(t)
	for _, dir := range strings.Fields("Calendars Contacts .hidden a/.thumbnails a/@eaDir/b.jpg __MACOSX #recycle x.photoslibrary/resources a/Calendars") {
		w.putFile("/" + dir + "/1.jpg")
	}
	w.putFile("/._1.jpg")
	w.assertItems(w.buildTimeline(), "/a/Calendars/1.jpg")
}

func TestReadTree_ListsNoFolderWhoseChangesAreKnown(t *testing.T) {
	w := newTestEnv(t)
	w.putFile("/a/1.jpg")
	w.buildTimeline()
	w.putFile("/a/2.jpg")
	w.assertItems(w.buildTimeline(), "/a/2.jpg", "/a/1.jpg")
	w.assertEqual([]string(nil), w.listedDirs)
}

func TestReadTree_RelistsOnlyChangedFolders(t *testing.T) {
	w := newTestEnv(t)
	w.fs = space.New(space.Config{Store: struct{ space.Store }{w}, Account: "ada"}) // without a change log
	w.putFile("/a/x/1.jpg")
	w.putFile("/a/y/2.jpg")
	w.putFile("/b/3.jpg")
	w.buildTimeline()
	w.buildTimeline()
	w.assertEqual([]string(nil), w.listedDirs)
	w.markFavourite("/a/y/2.jpg")
	w.assertItems(w.buildTimeline().Where(timeline.Filter{OnlyFavourites: true}), "/a/y/2.jpg")
	w.assertEqual([]string{"/", "/a", "/a/y"}, w.listedDirs)
	must(w.fs.Move(t.Context(), "/a", "/b/c", space.MoveOptions{}))
	w.assertItems(w.buildTimeline(), "/b/3.jpg", "/b/c/y/2.jpg", "/b/c/x/1.jpg")
}

func TestReadTree_DetectsChangesWithoutDigests(t *testing.T) {
	w := newTestEnv(t)
	w.FormatLevel = 1
	w.putFile("/a/1.jpg")
	w.buildTimeline()
	w.buildTimeline()
	w.assertEqual([]string(nil), w.listedDirs)
	w.putFile("/a/2.jpg")
	w.assertItems(w.buildTimeline(), "/a/2.jpg", "/a/1.jpg")
}

func TestBuild_AppliesLocalZoneOnlyToZonelessTimes(t *testing.T) {
	w := newTestEnv(t)
	utc := thumbstore.Entry{TakenUnix: parseTime("2024-07-13 06").Unix(), IsTakenTimeUTC: true}
	w.putFile("/VID_20240713_150000.mp4", utc)
	w.putFile("/a.mp4", utc)
	w.putFile("/b.jpg", takenOn("2024-06-30 23"))
	w.putFile("/c.jpg")
	o := w.buildTimeline()
	for i, want := range []string{"2024-07-13 15", "2024-07-13 08", "2024-06-30 23", "2001-01-01 01"} {
		w.assertEqual(parseTime(want), o.At(i).TakenAt)
	}
	w.assertEqual([]timeline.MonthRange{{Year: 2024, Month: 7, FirstIndex: 0, Count: 2}, {Year: 2024, Month: 6, FirstIndex: 2, Count: 1}, {Year: 2001, Month: 1, FirstIndex: 3, Count: 1}}, o.Months())
}

func TestTimeline_Filters(t *testing.T) {
	w := newTestEnv(t)
	w.putFile("/Zürich/See.jpg", takenOn("2024-07-13"))
	w.putFile("/Zürich/Tram.mp4", takenOn("2024-06-13"))
	w.putFile("/See.jpg", takenOn("2023-07-13"))
	o := w.buildTimeline()
	w.assertItems(o.Where(timeline.Filter{SearchText: "see ZURICH"}), "/Zürich/See.jpg")
	w.assertItems(o.Where(timeline.Filter{Period: timeline.Period{Month: 7}}), "/Zürich/See.jpg", "/See.jpg")
	w.assertItems(o.Where(timeline.Filter{Period: timeline.Period{Year: 2024}}).Where(timeline.Filter{OnlyVideos: true}), "/Zürich/Tram.mp4")
	w.assertItems(o.Where(timeline.Filter{Period: timeline.Period{Year: 2023, Month: 6}}))
	w.assertEqual([]timeline.MonthRange{{Year: 2023, Month: 7, FirstIndex: 0, Count: 1}}, o.Where(timeline.Filter{Period: timeline.Period{Year: 2023}}).Months())
	for _, path := range []string{"/See.jpg", "/Zürich", "/x/See.jpg", "/", "/../a"} {
		if _, ok := o.Where(timeline.Filter{OnlyVideos: true}).IndexOf(path); ok {
			t.Errorf("%s is among the films", path)
		}
	}
}

func TestTimeline_ThisWeekInPastYears(t *testing.T) {
	w := newTestEnv(t)
	for _, day := range strings.Fields("2026-01-01 2025-01-06 2024-12-30 2019-01-05 2018-12-29") {
		w.putFile("/" + day + ".jpg")
	}
	for i := range 9 {
		w.putFile(fmt.Sprintf("/2022-01-02 %d.jpg", i))
	}
	w.markFavourite("/2022-01-02 0.jpg")
	w.putFile("/no date.jpg")
	pick := func(n int) (paths []string) {
		for _, p := range w.buildTimeline().ThisWeekInPastYears(parseTime("2026-01-02"), n) {
			paths = append(paths, p.Path)
		}
		return paths
	}
	w.assertEqual([]string{"/2024-12-30.jpg", "/2022-01-02 0.jpg", "/2019-01-05.jpg"}, pick(8))
	w.assertEqual([]string{"/2024-12-30.jpg", "/2022-01-02 0.jpg"}, pick(2))
}

func TestTree_NewFilesWithoutMetadataSkipsUnchangedFolders(t *testing.T) {
	w := newTestEnv(t)
	w.putFile("/unchanged/old.jpg")
	w.putFile("/changed/read.jpg", thumbstore.Entry{Width: 1})
	w.buildTimeline()
	earlier := w.tree
	w.putFile("/changed/a.jpg")
	w.putFile("/created/deep/b.jpg")
	w.buildTimeline()
	var paths []string
	for _, f := range w.tree.NewFilesWithoutMetadata(earlier, w.metadata) {
		paths = append(paths, f.Path)
	}
	w.assertEqual([]string{"/created/deep/b.jpg", "/changed/a.jpg"}, paths)
}
