package importer

import (
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/fstest"
	"time"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/feature/importer/importertest"
	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/appliance/frontend/nextcloud/search"
	"redhen/appliance/i18n"
	"redhen/appliance/media/photometa"
)

// home is somebody's files on a disk of a size.
type home struct {
	*Files
	t     *testing.T
	store *spacetest.Store
	size  atomic.Int64
}

func newHome(t *testing.T) *home {
	store := spacetest.New(t)
	h := &home{t: t, store: store}
	h.size.Store(1 << 40)
	h.Files = Into(space.New(space.Config{Store: store, Account: "anna", Usage: func(ctx context.Context) (space.Usage, error) {
		used, err := store.Size(ctx, "")
		return space.Usage{Used: used, Available: h.size.Load() - used, Known: true}, err
	}}))
	return h
}

func (h *home) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

func (h *home) write(p string, b []byte) {
	h.t.Helper()
	dir, _ := space.Split(p)
	_, err := h.fs.ArriveFolder(h.t.Context(), dir)
	h.must(err)
	_, err = h.fs.Put(h.t.Context(), p, strings.NewReader(string(b)), space.PutOptions{})
	h.must(err)
}

func (h *home) config(files map[string][]byte) Config {
	src := fstest.MapFS{}
	for name, b := range files {
		src[name] = &fstest.MapFile{Data: b, ModTime: importertest.Packed()}
	}
	return Config{Source: src, Store: h.Files, Zone: time.UTC}
}

func (h *home) bring(cfg Config) *Plan {
	h.t.Helper()
	p, err := Look(h.t.Context(), cfg)
	h.must(err)
	h.must(p.Copy(h.t.Context(), cfg))
	_, err = p.Report(h.t.Context(), cfg.Store, i18n.English(), "disk")
	h.must(err)
	return p
}

type kept struct {
	Bytes string
	Info  space.Info
}

func (h *home) all() map[string]kept {
	all := map[string]kept{}
	h.must(h.walk(h.t.Context(), "/", func(i space.Info) {
		f, err := h.fs.Open(h.t.Context(), i.Path)
		h.must(err)
		defer f.Close()
		b, err := io.ReadAll(f)
		h.must(err)
		all[i.Path] = kept{string(b), space.Info{Props: i.Props}}
	}))
	return all
}

func (h *home) has(want ...string) {
	h.t.Helper()
	got := slices.DeleteFunc(slices.Sorted(maps.Keys(h.all())), func(p string) bool { return p == report })
	if diff := cmp.Diff(want, got); diff != "" {
		h.t.Errorf("-want +got:\n%s", diff)
	}
}

const report = "/Photos/Brought in from disk.txt"

func july(day int) time.Time { return time.Date(2014, 7, day, 12, 0, 0, 0, time.UTC) }

func photo(seed int, when time.Time) []byte { return importertest.Photo(seed, 100, when) }

func TestATakeoutComesWithItsDatesStarsAndAlbums(t *testing.T) {
	zips, shots := importertest.Takeout(200, 100)
	h := newHome(t)
	cfg := h.config(zips)
	p, err := Look(t.Context(), cfg)
	h.must(err)
	if got := p.Found(i18n.English()); !strings.HasPrefix(got, "200 photos, 2009 to 2015, ") || p.Twice != 20 || p.Left+p.Unread+p.Undated > 0 || len(h.all()) > 0 {
		t.Fatalf("%s %+v %v", got, p.Tally, p.LeftNames)
	}
	h.must(p.Copy(t.Context(), cfg))
	where, all := map[string]string{}, h.all()
	for at, k := range all {
		where[k.Bytes] = at
	}
	for _, s := range shots {
		at := where[string(s.Bytes)]
		i := all[at].Info
		if !strings.HasPrefix(at, s.Taken.Format("/Photos/2006/01/")) || string(i.Props[photometa.Prop]) != string(photometa.Format(s.Taken)) ||
			search.Favourite(i) != s.Favourite || (string(i.Props[AlbumsProp]) == `["Summer"]`) != s.Album {
			t.Errorf("the photo of %v is at %q with %q", s.Taken, at, i.Props)
		}
	}
}

// flaky refuses one file while later ones arrive, and then all.
type flaky struct {
	*Files
	left atomic.Int64
}

func (f *flaky) Put(ctx context.Context, a Arrival, r io.Reader) error {
	if left := f.left.Add(-1); left < 0 || left == 2 {
		return io.ErrClosedPipe
	}
	return f.Files.Put(ctx, a, r)
}

func TestBeginningAgainEndsAsIfNeverBrokenOff(t *testing.T) {
	files, _ := importertest.Takeout(40, 100)
	for i := range 9 {
		dir := string(rune('a' + i))
		files[dir+"/IMG_1.JPG"], files[dir+"/IMG_1.MOV"] = photo(1000+i, july(1)), photo(2000+i, time.Time{})
	}
	calm, broken := newHome(t), newHome(t)
	calm.bring(calm.config(files))
	cfg := broken.config(files)
	for err := io.ErrClosedPipe; err != nil; {
		store := &flaky{Files: broken.Files}
		store.left.Store(7)
		cfg.Store = store
		p, bad := Look(t.Context(), cfg)
		broken.must(bad)
		err = p.Copy(t.Context(), cfg)
	}
	broken.bring(broken.config(files))
	if diff := cmp.Diff(calm.all(), broken.all()); diff != "" {
		t.Error(diff)
	}
}

func TestNamesStayAndPairsAreNumberedTogether(t *testing.T) {
	h := newHome(t)
	h.write("/Photos/2014/07/img_1.mov", []byte("another film"))
	h.write("/Phone/beach.jpg", photo(5, july(3)))
	p := h.bring(h.config(map[string][]byte{
		"a/IMG_1.HEIC": photo(1, july(2)), "a/IMG_1_HEIC.MOV": photo(2, time.Time{}),
		"a/IMG_2.JPG": photo(3, july(2)), "a/IMG_2.MOV": photo(4, july(2).AddDate(1, 0, 0)),
		"a/IMG_3.JPG": photo(5, july(3)), "a/IMG_3.MOV": photo(6, time.Time{}),
		"scan": photo(7, time.Time{}), "bell\a.jpg": photo(8, july(1)), "letter.txt": []byte("Dear"), "empty.jpg": nil,
	}))
	h.has("/Phone/beach.MOV", "/Phone/beach.jpg", "/Photos/2014/07/IMG_1 (2).HEIC", "/Photos/2014/07/IMG_1 (2)_HEIC.MOV", "/Photos/2014/07/IMG_2.JPG",
		"/Photos/2014/07/bell.jpg", "/Photos/2014/07/img_1.mov", "/Photos/2015/07/IMG_2.MOV", "/Photos/2026/03/scan.jpg")
	for _, want := range []string{"7 came in.", "One was here before.", "empty.jpg: The file is empty.", "no date:\r\nscan → Photos/2026/03/scan.jpg", "letter.txt: It is no photo"} {
		if got := h.all()[report].Bytes; !strings.Contains(got, want) {
			t.Errorf("the report lacks %q:\n%s", want, got)
		}
	}
	if got := p.Erasing(i18n.English(), true); !strings.HasPrefix(got, "Erase nothing") {
		t.Errorf("with a file that was not read it says: %s", got)
	}
}

func TestWhoseDateCounts(t *testing.T) {
	h := newHome(t)
	h.bring(h.config(map[string][]byte{
		"zone.jpg": photo(1, july(31)), "zone.jpg.json": importertest.Note("zone.jpg", july(31).Add(13*time.Hour)),
		"set.jpg": photo(2, july(1)), "set.jpg.json": importertest.Note("set.jpg", july(1).AddDate(-50, 0, 0)),
		"IMG_20140701_120000.jpg": photo(3, time.Time{}), "IMG_20140701_120000.jpg.json": importertest.Note("IMG_20140701_120000.jpg", importertest.Packed()),
		"bin.jpg": photo(4, july(1)), "bin.jpg.json": importertest.Note("bin.jpg", july(1), "trashed", true),
	}))
	h.has("/Photos/1964/07/set.jpg", "/Photos/2014/07/IMG_20140701_120000.jpg", "/Photos/2014/07/zone.jpg")
}

func TestItStopsBeforeTheDiskIsFullAndGoesOn(t *testing.T) {
	h, files := newHome(t), map[string][]byte{}
	for day := 1; day <= 20; day++ {
		files[july(day).Format("02.jpg")] = importertest.Photo(day, 1000, july(day))
	}
	h.size.Store(12_000)
	cfg := h.config(files)
	p, err := Look(t.Context(), cfg)
	h.must(err)
	foreseen := p.Lacks
	if err := p.Copy(t.Context(), cfg); !errors.Is(err, space.ErrFull) || p.Lacks != foreseen || foreseen != p.Bytes-10_800 || p.CameBytes > 10_800 {
		t.Fatalf("%v; foreseen %d; %+v", err, foreseen, p.Tally)
	}
	if all := h.all(); all["/Photos/2014/07/20.jpg"].Bytes == "" || all["/Photos/2014/07/01.jpg"].Bytes != "" {
		t.Error("the newest did not come first")
	}
	h.size.Store(40_000)
	if h.must(p.Copy(t.Context(), cfg)); len(h.all()) != 20 || p.Waits != 0 {
		t.Errorf("%+v", p.Tally)
	}
}

func TestUndoRemovesExactlyWhatCame(t *testing.T) {
	h := newHome(t)
	h.write("/Photos/2014/07/before.jpg", photo(1, july(1)))
	p := h.bring(h.config(map[string][]byte{
		"before.jpg": photo(1, july(1)), "moved.jpg": photo(2, july(1)), "changed.jpg": photo(3, july(1)), "copied.jpg": photo(4, july(1)), "old.jpg": photo(5, july(1).AddDate(-1, 0, 0)),
	}))
	h.write("/Photos/2014/07/changed.jpg", []byte("cropped"))
	h.store.Advance(time.Minute)
	_, err1 := h.fs.Move(t.Context(), "/Photos/2014/07/moved.jpg", "/moved.jpg", space.MoveOptions{})
	_, err2 := h.fs.Copy(t.Context(), "/Photos/2014/07/copied.jpg", "/A copy.jpg", space.CopyOptions{})
	done, err := h.Undo(t.Context(), p.ID, nil)
	h.must(errors.Join(err1, err2, err))
	h.has("/A copy.jpg", "/Photos/2014/07/before.jpg", "/Photos/2014/07/changed.jpg")
	if top, _ := h.fs.List(t.Context(), Top); done != (Undone{3, 1}) || len(top) != 1 {
		t.Errorf("%+v; left in Photos: %v", done, top)
	}
}

func TestAFolderOfOnesOwnIsPutInOrderOnce(t *testing.T) {
	h := newHome(t)
	h.write("/Old/a.jpg", photo(1, july(1)))
	h.write("/Old/b.zip", importertest.Zip(map[string][]byte{"b.jpg": photo(2, july(1))}))
	for _, name := range []string{"/Old", "/Old", "/"} {
		h.bring(Config{Source: Own(t.Context(), h.fs), Names: []string{name}, Own: true, Store: h.Files, ID: "one"})
		h.has("/Old/a.jpg", "/Old/b.zip", "/Photos/2014/07/a.jpg", "/Photos/2014/07/b.jpg")
	}
}

func TestThePartsOfAnExportHaveOneTitle(t *testing.T) {
	for name, want := range map[string]string{
		"takeout-20260304T120000Z-002.zip": "Google Takeout 2026-03-04", "takeout-20260304T120000Z-3-001 (1).zip": "Google Takeout 2026-03-04",
		"iCloud Photos Part 2 of 7.zip": "iCloud Photos", "Rome-2014.zip": "Rome-2014.zip", "-001.zip": "-001.zip",
	} {
		if got := Title(name); got != want {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
}
