package timeline_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/feature/photos/thumbstore"
	"redhen/appliance/feature/photos/timeline"
	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/raftnode/fsm/catalog"
)

// world is a space that notes which folders are listed, and the facts of its files.
type world struct {
	*spacetest.Store
	t      *testing.T
	fs     *space.FS
	shelf  *thumbstore.Shelf
	tree   *timeline.Tree
	listed []string
}

func newWorld(t *testing.T) *world {
	w := &world{Store: spacetest.New(t), t: t, shelf: thumbstore.Open(thumbstore.Config{})}
	w.fs = space.New(space.Config{Store: w, Account: "ada"})
	return w
}

func (w *world) List(ctx context.Context, path, from string, limit int) ([]catalog.Entry, error) {
	w.listed = append(w.listed, "/"+path)
	return w.Store.List(ctx, path, from, limit)
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func at(text string) time.Time {
	return must(time.Parse(time.DateTime, text+" 12:00:00"[len(text)-10:]))
}

// put puts a file of ten bytes, of the last hour of 2000, with the facts that are given.
func (w *world) put(path string, facts ...thumbstore.Entry) {
	dir, _ := space.Split(path)
	must(w.fs.ArriveFolder(w.t.Context(), dir))
	a := must(w.fs.Put(w.t.Context(), path, strings.NewReader("ten bytes."), space.PutOptions{ModTime: at("2000-12-31 23")}))
	for _, e := range facts {
		w.shelf.Put(thumbstore.KeyOf(a.Info.Version), e, nil)
	}
}

func (w *world) star(path string) {
	must(w.fs.SetProps(w.t.Context(), path, map[string][]byte{timeline.FavouriteProp: []byte("\n1")}, space.WriteOptions{}))
}

// order is that of a house two hours east of Greenwich.
func (w *world) order() *timeline.Order {
	w.listed = nil
	w.tree = must(timeline.Read(w.t.Context(), w.fs, w.tree))
	return timeline.Build(w.tree, w.shelf, time.FixedZone("", 2*3600))
}

func (w *world) same(want, got any) {
	w.t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		w.t.Error(diff)
	}
}

func (w *world) shows(o *timeline.Order, want ...string) {
	w.t.Helper()
	var got []string
	for i := range o.Len() {
		p := o.At(i)
		got = append(got, strings.Join(strings.Fields(p.Path+" "+p.Live+" "+p.Raw), " "))
		for _, path := range o.Files(p.Path) {
			if found, ok := o.Index(path); !ok || found != i {
				w.t.Errorf("%s is at %d, %v; want %d", path, found, ok, i)
			}
		}
	}
	w.same(want, got)
}

func on(day string) thumbstore.Entry { return thumbstore.Entry{When: at(day).Unix()} }

func TestOneMomentIsOnePicture(t *testing.T) {
	w := newWorld(t)
	for _, name := range strings.Fields("1.HEIC 1.MOV 2.heic 2_HEIC.mov 3.JPG 3.DNG 4.DNG x/1.MOV P.RAW-01.COVER.jpg P.RAW-02.ORIGINAL.dng") {
		w.put("/" + name)
	}
	w.put("/long.jpg")
	w.put("/long.mp4", thumbstore.Entry{Length: 60_000})
	w.put("/again.jpg", on("2020-01-01"))
	w.put("/again.mov", on("2023-01-01"))
	w.shows(w.order(), "/again.mov", "/again.jpg", "/long.mp4", "/long.jpg", "/P.RAW-01.COVER.jpg /P.RAW-02.ORIGINAL.dng",
		"/4.DNG", "/3.JPG /3.DNG", "/2.heic /2_HEIC.mov", "/x/1.MOV", "/1.HEIC /1.MOV")
}

func TestCopiesAreShownOnce(t *testing.T) {
	w := newWorld(t)
	for _, dir := range []string{"/a", "/b"} {
		w.put(dir+"/1.heic", thumbstore.Entry{Content: 1})
		w.put(dir+"/1.mov", thumbstore.Entry{Content: 2})
	}
	w.put("/1.heic", thumbstore.Entry{Content: 1})
	w.put("/lake.mov", thumbstore.Entry{Content: 2})
	w.put("/0.jpg", thumbstore.Entry{Content: 3})
	o := w.order()
	w.shows(o, "/a/1.heic /a/1.mov", "/0.jpg")
	w.shows(o.Where(timeline.Filter{Words: "lake"}), "/a/1.heic /a/1.mov")
	groups, bytes := o.Duplicates()
	w.same([]timeline.Group{{Paths: []string{"/a/1.heic", "/b/1.heic", "/1.heic"}, Size: 10}, {Paths: []string{"/a/1.mov", "/b/1.mov", "/lake.mov"}, Size: 10}}, groups)
	w.same([]int{40, 3, 6}, []int{int(bytes), o.At(0).Copies, len(o.Files("/lake.mov"))})
}

func TestFoldersOfProgramsGiveNoPhotos(t *testing.T) {
	w := newWorld(t)
	for _, dir := range strings.Fields("Calendars Contacts .hidden a/.thumbnails a/@eaDir/b.jpg __MACOSX #recycle x.photoslibrary/resources a/Calendars") {
		w.put("/" + dir + "/1.jpg")
	}
	w.put("/._1.jpg")
	w.shows(w.order(), "/a/Calendars/1.jpg")
}

func TestOnlyChangedFoldersAreListedAgain(t *testing.T) {
	w := newWorld(t)
	w.put("/a/x/1.jpg")
	w.put("/a/y/2.jpg")
	w.put("/b/3.jpg")
	w.order()
	w.order()
	w.same([]string(nil), w.listed)
	w.star("/a/y/2.jpg")
	w.shows(w.order().Where(timeline.Filter{Favourites: true}), "/a/y/2.jpg")
	w.same([]string{"/", "/a", "/a/y"}, w.listed)
	must(w.fs.Move(t.Context(), "/a", "/b/c", space.MoveOptions{}))
	w.shows(w.order(), "/b/3.jpg", "/b/c/y/2.jpg", "/b/c/x/1.jpg")
}

func TestWithoutDigestsEveryChangeIsSeen(t *testing.T) {
	w := newWorld(t)
	w.Level = 1
	w.put("/a/1.jpg")
	w.order()
	w.order()
	w.same([]string(nil), w.listed)
	w.put("/a/2.jpg")
	w.shows(w.order(), "/a/2.jpg", "/a/1.jpg")
}

func TestOnlyTimesWithoutAZoneGetThatOfTheHouse(t *testing.T) {
	w := newWorld(t)
	utc := thumbstore.Entry{When: at("2024-07-13 06").Unix(), Universal: true}
	w.put("/VID_20240713_150000.mp4", utc)
	w.put("/a.mp4", utc)
	w.put("/b.jpg", on("2024-06-30 23"))
	w.put("/c.jpg")
	o := w.order()
	for i, want := range []string{"2024-07-13 15", "2024-07-13 08", "2024-06-30 23", "2001-01-01 01"} {
		w.same(at(want), o.At(i).Taken)
	}
	w.same([]timeline.Month{{Year: 2024, Month: 7, First: 0, Count: 2}, {Year: 2024, Month: 6, First: 2, Count: 1}, {Year: 2001, Month: 1, First: 3, Count: 1}}, o.Months())
}

func TestFilters(t *testing.T) {
	w := newWorld(t)
	w.put("/Zürich/See.jpg", on("2024-07-13"))
	w.put("/Zürich/Tram.mp4", on("2024-06-13"))
	w.put("/See.jpg", on("2023-07-13"))
	o := w.order()
	w.shows(o.Where(timeline.Filter{Words: "see ZURICH"}), "/Zürich/See.jpg")
	w.shows(o.Where(timeline.Filter{Month: 7}), "/Zürich/See.jpg", "/See.jpg")
	w.shows(o.Where(timeline.Filter{Year: 2024}).Where(timeline.Filter{Films: true}), "/Zürich/Tram.mp4")
	w.shows(o.Where(timeline.Filter{Year: 2023, Month: 6}))
	w.same([]timeline.Month{{Year: 2023, Month: 7, First: 0, Count: 1}}, o.Where(timeline.Filter{Year: 2023}).Months())
	for _, path := range []string{"/See.jpg", "/Zürich", "/x/See.jpg", "/", "/../a"} {
		if _, ok := o.Where(timeline.Filter{Films: true}).Index(path); ok {
			t.Errorf("%s is among the films", path)
		}
	}
}

func TestThisWeekInOtherYears(t *testing.T) {
	w := newWorld(t)
	for _, day := range strings.Fields("2026-01-01 2025-01-06 2024-12-30 2019-01-05 2018-12-29") {
		w.put("/" + day + ".jpg")
	}
	for i := range 9 {
		w.put(fmt.Sprintf("/2022-01-02 %d.jpg", i))
	}
	w.star("/2022-01-02 0.jpg")
	w.put("/no date.jpg")
	var got []string
	for _, p := range w.order().ThisWeek(at("2026-01-02"), 4) {
		got = append(got, p.Path)
	}
	w.same([]string{"/2024-12-30.jpg", "/2022-01-02 4.jpg", "/2022-01-02 0.jpg", "/2019-01-05.jpg"}, got)
}
