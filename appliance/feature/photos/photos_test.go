package photos_test

import (
	"bytes"
	"errors"
	"image"
	"image/jpeg"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/feature/photos"
	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/appliance/frontend/nextcloud/search"
	"redhen/appliance/media/phototest"
)

// desk is a library with one space.
type desk struct {
	*photos.Library
	t     testing.TB
	store *spacetest.Store
	fs    *space.FS
}

func newDesk(t testing.TB) *desk {
	store := spacetest.New(t)
	return &desk{photos.New(photos.Config{}), t, store, space.New(space.Config{Store: store, Account: "ada"})}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func (d *desk) check(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

func (d *desk) put(path string, b []byte) {
	dir, _ := space.Split(path)
	must(d.fs.ArriveFolder(d.t.Context(), dir))
	must(d.fs.Put(d.t.Context(), path, bytes.NewReader(b), space.PutOptions{ModTime: day(2001, 1, 1)}))
}

func (d *desk) order() *photos.Order { return must(d.Order(d.t.Context(), d.fs)) }

func (d *desk) photo(path string) photos.Photo {
	d.t.Helper()
	i, ok := d.order().Index(path)
	if !ok {
		d.t.Fatalf("%s is not in the order", path)
	}
	return d.order().At(i)
}

func day(year int, month time.Month, day int) time.Time {
	return time.Date(year, month, day, 10, 0, 0, 0, time.UTC)
}

func decoded(t testing.TB, b []byte) image.Image {
	t.Helper()
	img, err := jpeg.Decode(bytes.NewReader(b))
	if err != nil {
		t.Fatal(err)
	}
	return img
}

func paths(o *photos.Order) (all []string) {
	for i := range o.Len() {
		all = append(all, o.At(i).Path)
	}
	return all
}

func TestPhotosStandByWhenTheyWereTaken(t *testing.T) {
	d := newDesk(t)
	d.put("/a/IMG_20200101_120000.jpg", phototest.Photo{When: day(2024, 7, 13), Turn: 6}.JPEG())
	d.put("/b/IMG_20220101_120000.jpg", phototest.Photo{Seed: 1}.JPEG())
	d.put("/film.mp4", phototest.Film{When: day(2023, 1, 1), Length: time.Minute}.MP4())
	d.put("/scan.jpg", phototest.Photo{Seed: 2}.JPEG())
	d.put("/letter.txt", []byte("no photo"))
	want := []string{"/a/IMG_20200101_120000.jpg", "/film.mp4", "/b/IMG_20220101_120000.jpg", "/scan.jpg"}
	if diff := cmp.Diff(want, paths(d.order())); diff != "" {
		t.Error(diff)
	}
	if p := d.order().At(0); p.Width != 48 || p.Height != 64 || !p.Taken.Equal(day(2024, 7, 13)) || p.Printed {
		t.Errorf("the turned photo is %+v", p)
	}
	if p := d.order().At(1); !p.Film || p.Length != time.Minute {
		t.Errorf("the film is %+v", p)
	}
	before := d.order()
	d.check(d.SetTaken(t.Context(), d.fs, want[0], day(1965, 5, 1)))
	if got := d.order().At(3); got.Path != want[0] || got.Taken.Year() != 1965 || before.At(0).Path != want[0] {
		t.Errorf("what a person said does not count, or changed an earlier order: %+v", got)
	}
	d.check(d.SetTaken(t.Context(), d.fs, want[0], time.Time{}))
	if diff := cmp.Diff(want, paths(d.order())); diff != "" {
		t.Error(diff)
	}
}

func TestTheHeartIsTheStarOfPhones(t *testing.T) {
	d := newDesk(t)
	d.put("/a.jpg", phototest.Photo{}.JPEG())
	d.put("/copy of a.jpg", phototest.Photo{}.JPEG())
	d.check(d.SetFavourite(t.Context(), d.fs, "/copy of a.jpg", true))
	if !search.Favourite(must(d.fs.Stat(t.Context(), "/copy of a.jpg"))) {
		t.Error("phones see no star")
	}
	if p := d.order().At(0); !p.Favourite || p.Path != "/a.jpg" || p.Copies != 2 || d.order().Len() != 1 {
		t.Errorf("with a heart on its copy the photo is %+v", p)
	}
	d.check(d.SetFavourite(t.Context(), d.fs, "/a.jpg", false))
	if d.order().At(0).Favourite {
		t.Error("the heart cannot be taken away")
	}
}

func TestPrintsAndScreens(t *testing.T) {
	d := newDesk(t)
	d.put("/a.jpg", phototest.Photo{Width: 1800, Height: 600, Turn: 6}.JPEG())
	for range 2 {
		b, final, err := d.Print(t.Context(), d.fs, "/a.jpg")
		if d.check(err); !final || decoded(t, b).Bounds().Size() != image.Pt(107, 320) {
			t.Errorf("the print has %v, final %v", decoded(t, b).Bounds(), final)
		}
	}
	if got := decoded(t, must(d.Screen(t.Context(), d.fs, "/a.jpg"))).Bounds().Dy(); got != 1600 {
		t.Errorf("the screen is %d high", got)
	}
	must(d.fs.Copy(t.Context(), "/a.jpg", "/b.jpg", space.CopyOptions{}))
	if _, _, err := d.Print(t.Context(), d.fs, "/b.jpg"); err != nil || d.Made() != 1 || !d.photo("/a.jpg").Printed {
		t.Errorf("made %d times for two looks and a copy: %v", d.Made(), err)
	}
	old := d.photo("/a.jpg").Tag
	d.put("/a.jpg", phototest.Photo{}.JPEG())
	if b, _, _ := d.Print(t.Context(), d.fs, "/a.jpg"); decoded(t, b).Bounds().Dx() != 64 || d.photo("/a.jpg").Tag == old {
		t.Error("a new version has the print or the tag of the old one")
	}
	if _, _, err := d.Print(t.Context(), d.fs, "/c.jpg"); !errors.Is(err, space.ErrNotFound) {
		t.Errorf("of no file: %v", err)
	}
}

func TestABrowserDrawsWhatNoBoxDecodes(t *testing.T) {
	d := newDesk(t)
	d.put("/a.webm", []byte("a film that no box decodes"))
	d.put("/b.jpg", phototest.Photo{}.JPEG())
	if _, _, err := d.Print(t.Context(), d.fs, "/a.webm"); !errors.Is(err, photos.ErrNone) || !d.photo("/a.webm").None {
		t.Fatalf("before: %v", err)
	}
	drawn := append(phototest.Photo{Width: 1280, Height: 720, When: day(2020, 1, 1)}.JPEG(), "<script>"...)
	guest := space.New(space.Config{Store: d.store, Account: "ben", ReadOnly: true})
	if err := d.Offer(t.Context(), guest, "/a.webm", bytes.NewReader(drawn)); !errors.Is(err, space.ErrReadOnly) {
		t.Errorf("from who may only look: %v", err)
	}
	giant := bytes.Replace(drawn, []byte("\x08\x02\xd0\x05\x00"), []byte("\x08\x72\xd0\x75\x00"), 1)
	for _, bad := range []string{"", "no picture", string(drawn[:900]), string(giant), string(drawn) + strings.Repeat("x", 2<<20)} {
		if err := d.Offer(t.Context(), d.fs, "/a.webm", strings.NewReader(bad)); !errors.Is(err, photos.ErrOffer) {
			t.Errorf("%d bad bytes: %v", len(bad), err)
		}
	}
	for path, want := range map[string]image.Point{"/a.webm": {569, 320}, "/b.jpg": {64, 48}} {
		d.check(d.Offer(t.Context(), d.fs, path, bytes.NewReader(drawn)))
		b, _, err := d.Print(t.Context(), guest, path)
		if d.check(err); decoded(t, b).Bounds().Size() != want || bytes.Contains(b, []byte("Exif")) || bytes.Contains(b, []byte("script")) {
			t.Errorf("%s has a print of %v, or more than its pixels", path, decoded(t, b).Bounds())
		}
		if p := d.photo(path); !p.Printed || p.Width != want.X {
			t.Errorf("%+v", p)
		}
	}
}
