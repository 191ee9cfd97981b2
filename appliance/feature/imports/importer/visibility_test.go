package importer

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/feature/imports/importer/importertest"
	"redhen/appliance/files/audience"
	"redhen/appliance/files/space"
	"redhen/appliance/i18n"
	"redhen/appliance/media/photometa"
)

const julyFolder = "/Photos/2014/07/"

// assertProp checks which files have a property, and its values. Paths are relative to julyFolder.
func (e *testEnv) assertProp(prop string, want map[string]string) {
	e.t.Helper()
	got := map[string]string{}
	for at, f := range e.readAllFiles() {
		if value := f.Info.Props[prop]; len(value) > 0 {
			got[strings.TrimPrefix(at, julyFolder)] = string(value)
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		e.t.Errorf("%s (-want +got):\n%s", prop, diff)
	}
}

func (e *testEnv) setProp(file, prop string, value []byte) {
	e.t.Helper()
	_, err := e.fs.SetProps(e.t.Context(), file, map[string][]byte{prop: value}, space.WriteOptions{})
	e.must(err)
}

// exportsWithHiddenPhotos returns a German Takeout, an iCloud export and an ordinary folder.
func exportsWithHiddenPhotos() map[string][]byte {
	const top = "Takeout/Google Fotos/"
	files := map[string][]byte{
		top + "See/Metadaten.json": []byte(`{"title":"See"}`), top + "See/locked-bearbeitet.jpg": fakePhoto(10, time.Time{}),
		"iCloud/Photos/Photo Details.csv": []byte("imgName,hidden,originalCreationDate\nIMG_1.HEIC,yes,\"Tuesday July 1,2014 12:00 PM GMT\"\n"),
		"iCloud/Photos/IMG_1.HEIC":        fakePhoto(11, julyDay(1)), "iCloud/Photos/IMG_1-1.MOV": fakePhoto(12, time.Time{}),
		"iCloud/Photos/IMG_1.AAE": []byte("<plist/>"), "Disk/Archive/own.jpg": fakePhoto(13, julyDay(1)),
	}
	add := func(folder, name string, seed int, flags ...any) {
		files[top+folder+name], files[top+folder+name+".json"] = fakePhoto(seed, julyDay(1)), importertest.TakeoutSidecar(name, julyDay(1), flags...)
	}
	add("Fotos von 2014/", "locked.jpg", 1, "inLockedFolder", true)
	add("See/", "locked.jpg", 1)
	add("See/", "archived.jpg", 2, "archived", true)
	add("Gesperrter Ordner/", "passport.jpg", 3)
	add("Archiv/", "receipt.jpg", 4)
	add("Papierkorb/", "deleted.jpg", 5)
	return files
}

func TestImport_HidesAndArchivesWithCompanions(t *testing.T) {
	h := newTestEnv(t)
	p := h.runImport(h.configWithFiles(exportsWithHiddenPhotos()))
	h.assertProp(photometa.VisibilityProp, map[string]string{
		"locked.jpg": "hidden", "locked-bearbeitet.jpg": "hidden", "passport.jpg": "hidden", "archived.jpg": "archived", "receipt.jpg": "archived",
		"IMG_1.HEIC": "hidden", "IMG_1-1.MOV": "hidden", "IMG_1.AAE": "hidden", reportPath: "hidden",
	})
	h.assertProp(AlbumsProp, map[string]string{"archived.jpg": `["See"]`})
	assertContains(t, h.readAllFiles()[reportPath].Bytes, "5 hidden or locked items are in “Hidden”", "2 archived items are in “Archive”")
	if p.MetadataUpdatedCount != 0 || p.IsExportIncomplete() {
		t.Errorf("want a complete export and no separate property writes: %+v", p.Stats)
	}
}

func TestImport_HidesExistingCopiesOnlyOnce(t *testing.T) {
	h, photo := newTestEnv(t), fakePhoto(1, julyDay(1))
	h.writeFile("/a.jpg", photo)
	h.writeFile("/b.jpg", photo)
	files := map[string][]byte{"a.jpg": photo, "a.jpg.json": importertest.TakeoutSidecar("a.jpg", julyDay(1), "inLockedFolder", true)}
	h.runImport(h.configWithFiles(files))
	h.assertProp(photometa.VisibilityProp, map[string]string{"/a.jpg": "hidden", "/b.jpg": "hidden", reportPath: "hidden"})

	h.setProp("/a.jpg", photometa.VisibilityProp, nil)
	h.setProp("/b.jpg", photometa.VisibilityProp, nil)
	files["a.MP4"] = fakePhoto(2, time.Time{})
	h.runImport(h.configWithFiles(files))
	h.assertProp(photometa.VisibilityProp, map[string]string{reportPath: "hidden"})
}

func TestImport_CopyOfOwnHiddenPhotoIsHidden(t *testing.T) {
	h := newTestEnv(t)
	h.writeFile("/Old/a.jpg", fakePhoto(1, julyDay(1)))
	h.setProp("/Old/a.jpg", photometa.VisibilityProp, []byte("hidden"))
	h.runImport(Config{Source: NewSpaceSource(t.Context(), h.fs), SourcePaths: []string{"/Old"}, IsSourceInDestinationStore: true, DestinationStore: h.SpaceStore})
	h.assertProp(photometa.VisibilityProp, map[string]string{"/Old/a.jpg": "hidden", "a.jpg": "hidden", reportPath: "hidden"})
}

func TestImport_ArchivesWhatTheSourceLeavesOutOfPhotos(t *testing.T) {
	h := newTestEnv(t)
	h.writeFile("/stored.jpg", fakePhoto(1, julyDay(1)))
	for path, content := range map[string][]byte{
		"/Old/.nomedia":                  nil,
		"/Old/shown.jpg":                 fakePhoto(2, julyDay(1)),
		"/Old/Off/Sub/off.jpg":           fakePhoto(3, julyDay(1)),
		"/Old/Marked/.NoMedia":           nil,
		"/Old/Marked/marked.jpg":         fakePhoto(4, julyDay(1)),
		"/Old/Marked/2.jpg":              fakePhoto(2, julyDay(1)),
		"/Old/Marked/1.jpg":              fakePhoto(1, julyDay(1)),
		"/Old/Album/copy of off.jpg":     fakePhoto(3, julyDay(1)),
		"/Old/Album/copy of off.jpg.xmp": photometa.Annotations{IsAlbumCopy: true, Caption: "scan"}.Sidecar(0, nil),
		"/Old/1.zip": importertest.Zip(map[string][]byte{
			".nomedia": nil, "top.jpg": fakePhoto(5, julyDay(1)), "a/.nomedia": nil, "a/b/zipped.jpg": fakePhoto(6, julyDay(1)),
		}),
	} {
		h.writeFile(path, content)
	}
	h.setProp("/Old", audience.NotInPhotosProp, []byte("1"))
	h.setProp("/Old/Off", audience.NotInPhotosProp, []byte("1"))
	p := h.runImport(Config{Source: NewSpaceSource(t.Context(), h.fs), SourcePaths: []string{"/Old"}, IsSourceInDestinationStore: true, DestinationStore: h.SpaceStore})
	h.assertProp(photometa.VisibilityProp, map[string]string{"off.jpg": "archived", "marked.jpg": "archived", "zipped.jpg": "archived"})
	if p.ImportedCount != 5 || p.ArchivedCount != 3 {
		t.Errorf("%d photos were imported and %d archived, want 5 and 3", p.ImportedCount, p.ArchivedCount)
	}
}

func TestImport_HidesUploadsThatContainHiddenPhotos(t *testing.T) {
	h := newTestEnv(t)
	locked := func(name string) []byte { return importertest.TakeoutSidecar(name, julyDay(1), "inLockedFolder", true) }
	h.writeFile("/Old/1.zip", importertest.Zip(map[string][]byte{"a.jpg": fakePhoto(1, julyDay(1)), "a.jpg.json": locked("a.jpg")}))
	h.writeFile("/Old/2.zip", importertest.Zip(map[string][]byte{"duplicate.jpg": fakePhoto(1, julyDay(1))}))
	h.writeFile("/Old/3.zip", importertest.Zip(map[string][]byte{"visible.jpg": fakePhoto(2, julyDay(1))}))
	h.writeFile("/Old/b.jpg", fakePhoto(3, julyDay(1)))
	h.writeFile("/Old/b.jpg.json", locked("b.jpg"))
	h.runImport(Config{Source: NewSpaceSource(t.Context(), h.fs), SourcePaths: []string{"/Old"}, IsSourceInDestinationStore: true, DestinationStore: h.SpaceStore})
	h.assertProp(photometa.VisibilityProp, map[string]string{
		"/Old/1.zip": "hidden", "/Old/2.zip": "hidden", "/Old/b.jpg": "hidden", "a.jpg": "hidden", "b.jpg": "hidden", reportPath: "hidden",
	})
}

func TestImport_LeavesOutHiddenPhotosInOutdatedCircle(t *testing.T) {
	h := newTestEnv(t)
	cfg := h.configWithFiles(exportsWithHiddenPhotos())
	cfg.CannotHide = true
	p := h.runImport(cfg)
	h.assertPaths(julyFolder+"archived.jpg", julyFolder+"own.jpg", julyFolder+"receipt.jpg")
	h.assertProp(photometa.VisibilityProp, map[string]string{"archived.jpg": "archived", "receipt.jpg": "archived"})
	assertContains(t, h.readAllFiles()[reportPath].Bytes+p.SourceEraseAdvice(i18n.English(), true),
		"5 hidden or locked items are left out", "update all boxes", "passport.jpg", "shows the 2 archived items", "Don’t delete the originals")
	cfg.CannotHide = false
	if later := h.runImport(cfg); p.UnreadableCount > 0 || later.HiddenCount != 5 || later.ImportedCount != 8 || later.HasOmissions() {
		t.Errorf("before the update: %+v\nafter it: %+v", p.Stats, later.Stats)
	}
}
