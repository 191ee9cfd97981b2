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

	"redhen/appliance/feature/apps/nextcloud/search"
	"redhen/appliance/feature/imports/importer/importertest"
	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/appliance/i18n"
	"redhen/appliance/media/photometa"
	"redhen/provision/testtier/testkit"
)

// testEnv is a user's space on a disk of configurable size.
type testEnv struct {
	*SpaceStore
	t        *testing.T
	store    *spacetest.Store
	diskSize atomic.Int64
}

func newTestEnv(t *testing.T) *testEnv {
	store := spacetest.New(t)
	h := &testEnv{t: t, store: store}
	h.diskSize.Store(1 << 40)
	h.SpaceStore = NewSpaceStore(space.New(space.Config{Store: store, Account: "anna", MeasureUsage: func(ctx context.Context) (space.Usage, error) {
		used, err := store.Size(ctx, "")
		return space.Usage{UsedBytes: used, AvailableBytes: h.diskSize.Load() - used, IsMeasured: true}, err
	}}))
	return h
}

func (e *testEnv) must(err error) { e.t.Helper(); testkit.Must(e.t, err) }

func (e *testEnv) writeFile(p string, b []byte) {
	e.t.Helper()
	dir, _ := space.Split(p)
	_, err := e.fs.EnsureFolder(e.t.Context(), dir)
	e.must(err)
	_, err = e.fs.Put(e.t.Context(), p, strings.NewReader(string(b)), space.PutOptions{})
	e.must(err)
}

func (e *testEnv) configWithFiles(files map[string][]byte) Config {
	src := fstest.MapFS{}
	for name, b := range files {
		src[name] = &fstest.MapFile{Data: b, ModTime: importertest.ZipModTime()}
	}
	return Config{Source: src, DestinationStore: e.SpaceStore, DefaultTimeZone: time.UTC}
}

// runImport scans the source, copies its files and writes the report.
func (e *testEnv) runImport(cfg Config) *Plan {
	e.t.Helper()
	p, err := Scan(e.t.Context(), cfg)
	e.must(err)
	e.must(p.Copy(e.t.Context(), cfg))
	_, err = p.SaveReport(e.t.Context(), cfg.DestinationStore, i18n.English(), "disk")
	e.must(err)
	return p
}

type storedFile struct {
	Bytes string
	Info  space.Info
}

func (e *testEnv) readAllFiles() map[string]storedFile {
	all := map[string]storedFile{}
	e.must(e.walkFiles(e.t.Context(), "/", func(i space.Info) {
		f, err := e.fs.Open(e.t.Context(), i.Path)
		e.must(err)
		defer f.Close()
		b, err := io.ReadAll(f)
		e.must(err)
		all[i.Path] = storedFile{string(b), space.Info{Props: i.Props}}
	}))
	return all
}

// assertPaths checks that the space contains exactly the given files, apart from the report.
func (e *testEnv) assertPaths(want ...string) {
	e.t.Helper()
	got := slices.DeleteFunc(slices.Sorted(maps.Keys(e.readAllFiles())), func(p string) bool { return p == reportPath })
	if diff := cmp.Diff(want, got); diff != "" {
		e.t.Errorf("-want +got:\n%s", diff)
	}
}

const reportPath = "/Photos/Imported from disk.txt"

func julyDay(day int) time.Time { return time.Date(2014, 7, day, 12, 0, 0, 0, time.UTC) }

func fakePhoto(seed int, when time.Time) []byte { return importertest.FakeJPEG(seed, 100, when) }

func TestImport_TakeoutKeepsDatesFavouritesAndAlbums(t *testing.T) {
	zips, shots := importertest.GenerateTakeoutExport(200, 100)
	h := newTestEnv(t)
	cfg := h.configWithFiles(zips)
	p, err := Scan(t.Context(), cfg)
	h.must(err)
	if got := p.ContentsMessage(i18n.English()); !strings.HasPrefix(got, "200 photos, 2009 to 2015, ") || p.DuplicateCount != 20 || p.SkippedCount+p.UnreadableCount+p.UndatedCount > 0 || len(h.readAllFiles()) > 0 {
		t.Fatalf("%s %+v %v", got, p.Stats, p.SkippedFiles)
	}
	h.must(p.Copy(t.Context(), cfg))
	where, all := map[string]string{}, h.readAllFiles()
	for at, k := range all {
		where[k.Bytes] = at
	}
	for _, s := range shots {
		at := where[string(s.Bytes)]
		i := all[at].Info
		if !strings.HasPrefix(at, s.TakenAt.Format("/Photos/2006/01/")) || string(i.Props[photometa.TakenAtProp]) != string(photometa.FormatTakenAt(s.TakenAt)) ||
			search.IsFavourite(i) != s.IsFavourite || (string(i.Props[AlbumsProp]) == `["Summer"]`) != s.IsInAlbum {
			t.Errorf("the photo of %v is at %q with %q", s.TakenAt, at, i.Props)
		}
	}
}

// flakyStore is a Store whose Put fails once when writesLeft drops to 2, succeeds twice more, and
// then always fails.
type flakyStore struct {
	*SpaceStore
	writesLeft atomic.Int64
}

func (f *flakyStore) Put(ctx context.Context, a IncomingFile, r io.Reader) error {
	if left := f.writesLeft.Add(-1); left < 0 || left == 2 {
		return io.ErrClosedPipe
	}
	return f.SpaceStore.Put(ctx, a, r)
}

func TestImport_ResumedMatchesUninterrupted(t *testing.T) {
	files, _ := importertest.GenerateTakeoutExport(40, 100)
	for i := range 9 {
		dir := string(rune('a' + i))
		files[dir+"/IMG_1.JPG"], files[dir+"/IMG_1.MOV"] = fakePhoto(1000+i, julyDay(1)), fakePhoto(2000+i, time.Time{})
	}
	uninterrupted, interrupted := newTestEnv(t), newTestEnv(t)
	uninterrupted.runImport(uninterrupted.configWithFiles(files))
	cfg := interrupted.configWithFiles(files)
	for err := io.ErrClosedPipe; err != nil; {
		store := &flakyStore{SpaceStore: interrupted.SpaceStore}
		store.writesLeft.Store(7)
		cfg.DestinationStore = store
		p, scanErr := Scan(t.Context(), cfg)
		interrupted.must(scanErr)
		err = p.Copy(t.Context(), cfg)
	}
	interrupted.runImport(interrupted.configWithFiles(files))
	if diff := cmp.Diff(uninterrupted.readAllFiles(), interrupted.readAllFiles()); diff != "" {
		t.Error(diff)
	}
}

func TestImport_KeepsNamesAndNumbersPairsTogether(t *testing.T) {
	h := newTestEnv(t)
	h.writeFile("/Photos/2014/07/img_1.mov", []byte("another film"))
	h.writeFile("/Phone/beach.jpg", fakePhoto(5, julyDay(3)))
	p := h.runImport(h.configWithFiles(map[string][]byte{
		"a/IMG_1.HEIC": fakePhoto(1, julyDay(2)), "a/IMG_1_HEIC.MOV": fakePhoto(2, time.Time{}),
		"a/IMG_2.JPG": fakePhoto(3, julyDay(2)), "a/IMG_2.MOV": fakePhoto(4, julyDay(2).AddDate(1, 0, 0)),
		"a/IMG_3.JPG": fakePhoto(5, julyDay(3)), "a/IMG_3.MOV": fakePhoto(6, time.Time{}),
		"scan": fakePhoto(7, time.Time{}), "bell\a.jpg": fakePhoto(8, julyDay(1)), "letter.txt": []byte("Dear"), "empty.jpg": nil,
	}))
	h.assertPaths("/Phone/beach.MOV", "/Phone/beach.jpg", "/Photos/2014/07/IMG_1 (2).HEIC", "/Photos/2014/07/IMG_1 (2)_HEIC.MOV", "/Photos/2014/07/IMG_2.JPG",
		"/Photos/2014/07/bell.jpg", "/Photos/2014/07/img_1.mov", "/Photos/2015/07/IMG_2.MOV", "/Photos/2026/03/scan.jpg")
	for _, want := range []string{"7 imported.", "1 item was already in your photos.", "empty.jpg: The file is empty.", "No date:\r\nscan → Photos/2026/03/scan.jpg", "letter.txt: Not a photo"} {
		if got := h.readAllFiles()[reportPath].Bytes; !strings.Contains(got, want) {
			t.Errorf("the report lacks %q:\n%s", want, got)
		}
	}
	if got := p.SourceEraseAdvice(i18n.English(), true); !strings.HasPrefix(got, "Don’t delete the originals") {
		t.Errorf("with a file that was not read it says: %s", got)
	}
}

func TestImport_DatePrecedence(t *testing.T) {
	h := newTestEnv(t)
	h.runImport(h.configWithFiles(map[string][]byte{
		"zone.jpg": fakePhoto(1, julyDay(31)), "zone.jpg.json": importertest.TakeoutSidecar("zone.jpg", julyDay(31).Add(13*time.Hour)),
		"set.jpg": fakePhoto(2, julyDay(1)), "set.jpg.json": importertest.TakeoutSidecar("set.jpg", julyDay(1).AddDate(-50, 0, 0)),
		"IMG_20140701_120000.jpg": fakePhoto(3, time.Time{}), "IMG_20140701_120000.jpg.json": importertest.TakeoutSidecar("IMG_20140701_120000.jpg", importertest.ZipModTime()),
		"bin.jpg": fakePhoto(4, julyDay(1)), "bin.jpg.json": importertest.TakeoutSidecar("bin.jpg", julyDay(1), "trashed", true),
	}))
	h.assertPaths("/Photos/1964/07/set.jpg", "/Photos/2014/07/IMG_20140701_120000.jpg", "/Photos/2014/07/zone.jpg")
}

func TestCopy_StopsBeforeDiskIsFullAndResumes(t *testing.T) {
	h, files := newTestEnv(t), map[string][]byte{}
	for day := 1; day <= 20; day++ {
		files[julyDay(day).Format("02.jpg")] = importertest.FakeJPEG(day, 1000, julyDay(day))
	}
	h.diskSize.Store(12_000)
	cfg := h.configWithFiles(files)
	p, err := Scan(t.Context(), cfg)
	h.must(err)
	predicted := p.ShortfallBytes
	if err := p.Copy(t.Context(), cfg); !errors.Is(err, space.ErrFull) || p.ShortfallBytes != predicted || predicted != p.TotalBytes-10_800 || p.ImportedBytes > 10_800 {
		t.Fatalf("%v; foreseen %d; %+v", err, predicted, p.Stats)
	}
	if all := h.readAllFiles(); all["/Photos/2014/07/20.jpg"].Bytes == "" || all["/Photos/2014/07/01.jpg"].Bytes != "" {
		t.Error("the newest did not come first")
	}
	h.diskSize.Store(40_000)
	if h.must(p.Copy(t.Context(), cfg)); len(h.readAllFiles()) != 20 || p.PendingCount != 0 {
		t.Errorf("%+v", p.Stats)
	}
}

func TestUndo_RemovesOnlyImportedFiles(t *testing.T) {
	h := newTestEnv(t)
	h.writeFile("/Photos/2014/07/before.jpg", fakePhoto(1, julyDay(1)))
	p := h.runImport(h.configWithFiles(map[string][]byte{
		"before.jpg": fakePhoto(1, julyDay(1)), "moved.jpg": fakePhoto(2, julyDay(1)), "changed.jpg": fakePhoto(3, julyDay(1)), "copied.jpg": fakePhoto(4, julyDay(1)), "old.jpg": fakePhoto(5, julyDay(1).AddDate(-1, 0, 0)),
	}))
	h.writeFile("/Photos/2014/07/changed.jpg", []byte("cropped"))
	h.store.AdvanceClock(time.Minute)
	_, err1 := h.fs.Move(t.Context(), "/Photos/2014/07/moved.jpg", "/moved.jpg", space.MoveOptions{})
	_, err2 := h.fs.Copy(t.Context(), "/Photos/2014/07/copied.jpg", "/A copy.jpg", space.CopyOptions{})
	done, err := h.UndoImport(t.Context(), p.ImportID, nil)
	h.must(errors.Join(err1, err2, err))
	h.assertPaths("/A copy.jpg", "/Photos/2014/07/before.jpg", "/Photos/2014/07/changed.jpg")
	if top, _ := h.fs.List(t.Context(), PhotosDir); done != (UndoResult{3, 1}) || len(top) != 1 {
		t.Errorf("%+v; left in Photos: %v", done, top)
	}
}

func TestImport_SortsOwnFolderOnlyOnce(t *testing.T) {
	h := newTestEnv(t)
	h.writeFile("/Old/a.jpg", fakePhoto(1, julyDay(1)))
	h.writeFile("/Old/b.zip", importertest.Zip(map[string][]byte{"b.jpg": fakePhoto(2, julyDay(1))}))
	for _, name := range []string{"/Old", "/Old", "/"} {
		h.runImport(Config{Source: NewSpaceSource(t.Context(), h.fs), SourcePaths: []string{name}, IsSourceInDestinationStore: true, DestinationStore: h.SpaceStore, ResumeImportID: "one"})
		h.assertPaths("/Old/a.jpg", "/Old/b.zip", "/Photos/2014/07/a.jpg", "/Photos/2014/07/b.jpg")
	}
}

func TestSourceTitle_SameForAllExportParts(t *testing.T) {
	for name, want := range map[string]string{
		"takeout-20260304T120000Z-002.zip": "Google Takeout 2026-03-04", "takeout-20260304T120000Z-3-001 (1).zip": "Google Takeout 2026-03-04",
		"Photos iCloud - partie 2 sur 7.zip": "Photos iCloud", "Фото iCloud, часть 1 из 2 (1).zip": "Фото iCloud",
		"iCloud Photos Part 2 of 7.zip": "iCloud Photos", "Rome-2014.zip": "Rome-2014.zip", "-001.zip": "-001.zip",
	} {
		if got := SourceTitle(name); got != want {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
}
