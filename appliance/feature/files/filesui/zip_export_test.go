package filesui

import (
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/feature/files/export"
	"redhen/appliance/feature/imports/importer"
	"redhen/appliance/feature/imports/importer/importertest"
	"redhen/appliance/files/audience"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/download/zipstream"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/frontend/web/webtest"
	"redhen/appliance/i18n"
	"redhen/appliance/media/photometa"
	"redhen/appliance/media/phototest"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/catalog"
)

const lightroomSidecar = `<x:xmpmeta xmlns:x="adobe:ns:meta/"><rdf:RDF xmlns:rdf="http://www.w3.org/1999/02/22-rdf-syntax-ns#">
<rdf:Description xmlns:xmp="http://ns.adobe.com/xap/1.0/" xmp:Label="Red"/></rdf:RDF></x:xmpmeta>`

// fillAwkwardLibrary stores photos with every kind of property under names that get in each
// other's way. All files have different content.
func fillAwkwardLibrary(t *testing.T, fs *space.FS) {
	const caption, visibility, taken = photometa.CaptionProp, photometa.VisibilityProp, photometa.TakenAtProp
	put := func(path, content string, props ...string) {
		opt := space.PutOptions{Props: map[string][]byte{}}
		for pair := range slices.Chunk(props, 2) {
			opt.Props[pair[0]] = []byte(pair[1])
		}
		dir, _ := space.Split(path)
		_, err := fs.EnsureFolder(t.Context(), dir)
		testkit.Must(t, err)
		_, err = fs.Put(t.Context(), path, strings.NewReader(content), opt)
		testkit.Must(t, err)
	}
	shot, seed := time.Date(2014, 7, 1, 12, 0, 0, 0, time.UTC), 0
	photo := func() string { seed++; return string(importertest.FakeJPEG(seed, 100, shot)) }
	turned := photo()
	put("/all.jpg", turned, caption, "Oma & <Opa> ]]>\r\n\x0b🥚", taken, "2014-07-01T13:00:00", space.FavouriteProp, "\n1", visibility, "archived",
		photometa.LocationProp, "-33.856784+151.215297/", photometa.AlbumsProp, `["2023/24","Summer"]`, photometa.RotationProp, string(photometa.FormatRotation(3, int64(len(turned)))))
	put("/plain.jpg", photo())
	put("/guess.jpg", string(importertest.FakeJPEG(99, 100, time.Time{})), taken, "2020-01-02T03:04:05", importer.GuessedDateProp, "2020-01-02T03:04:05")
	put("/clip.mp4", string(phototest.Video{TakenAt: shot, Duration: time.Minute}.MP4()), caption, "a video", visibility, "hidden")
	put("/live.jpg", photo(), taken, "1987-06-06T06:06:06")
	put("/live.mov", string(phototest.Video{TakenAt: shot, Duration: time.Second}.MP4()))
	put("/scan", photo(), caption, "no extension")
	put("/scan.jpeg", photo())
	put("/own.jpg", photo(), caption, "has a sidecar")
	put("/own.jpg.XMP", lightroomSidecar)
	put("/stem.jpg", photo(), caption, "has a sidecar without its extension")
	put("/stem.xmp", lightroomSidecar+"\n")
	put("/junk.jpg", photo(), caption, "has an invalid sidecar")
	put("/junk.jpg.xmp", "not XMP")
	put("/dir.jpg", photo(), visibility, "hidden", photometa.AlbumsProp, `["Summer"]`)
	put("/dir.jpg.xmp/inner.jpg", photo(), caption, "in a folder with a sidecar's name")
	put("/x/a:b.jpg", photo(), visibility, "hidden")
	put("/x/a_b.jpg", photo(), caption, "has the name that a:b.jpg would get")
	put("/x/"+strings.Repeat("n", 251)+".jpg", photo(), caption, "no room for a suffix")
}

// libraryByContent returns the properties of each file that a user can notice.
func libraryByContent(t *testing.T, fs *space.FS) map[string]map[string]string {
	library := map[string]map[string]string{}
	for info, err := range fs.Find(t.Context(), "/", catalog.FileQuery{}) {
		testkit.Must(t, err)
		if info.IsDir {
			continue
		}
		file, err := fs.Open(t.Context(), info.Path)
		testkit.Must(t, err)
		content, err := io.ReadAll(file)
		testkit.Must(t, err)
		file.Close()
		props := map[string]string{}
		for name, value := range file.Info().Props {
			if !slices.Contains([]string{importer.ImportMarkerProp, importer.SourceFolderProp, importer.ImportedStarProp, importer.ImportedVisibilityProp}, name) {
				props[name] = string(value)
			}
		}
		library[string(content)] = props
	}
	return library
}

func importZip(ctx context.Context, into *space.FS, zip string) (*importer.Plan, error) {
	cfg := importer.Config{Source: fstest.MapFS{"ada.zip": {Data: []byte(zip)}}, DestinationStore: importer.NewSpaceStore(into), DefaultTimeZone: time.UTC}
	plan, err := importer.Scan(ctx, cfg)
	if err != nil {
		return nil, err
	}
	return plan, plan.Copy(ctx, cfg)
}

func TestZip_ImportGivesAnEqualLibrary(t *testing.T) {
	w, b := newEnvWithBrowser(t)
	ada, _ := w.Space(t.Context(), webtest.AccountID("ada"), "ada")
	bert, _ := w.Space(t.Context(), webtest.AccountID("bert"), "bert")
	fillAwkwardLibrary(t, ada)
	zip := b.Fetch("/zip/ada/").Body
	files := unzip(t, []byte(zip))
	if _, ok := files["plain.jpg.xmp"]; ok || files["scan"] == "" || files["own.jpg.XMP_original"] != lightroomSidecar {
		t.Errorf("the archive has %q", slices.Sorted(maps.Keys(files)))
	}
	pagetest.Want(t, files["own.jpg.xmp"], `xmp:Label="Red"`, "has a sidecar")
	pagetest.Want(t, files["stem.jpg.xmp"], `xmp:Label="Red"`)

	plan, err := importZip(t.Context(), bert, zip)
	if err != nil || plan.SkippedCount+plan.UnreadableCount > 0 {
		t.Fatalf("%+v, %v", plan, err)
	}
	if diff := cmp.Diff(libraryByContent(t, ada), libraryByContent(t, bert)); diff != "" {
		t.Errorf("-exported +imported:\n%s", diff)
	}
	for _, path := range []string{"/Photos/1987/06/live.jpg", "/Photos/1987/06/live.mov", "/Photos/2014/07/own.jpg.XMP"} {
		if _, err := bert.Stat(t.Context(), path); err != nil {
			t.Errorf("%s: %v", path, err)
		}
	}
	// Only "scan" is imported again, because the timeline does not show a file without an extension.
	if again, err := importZip(t.Context(), ada, zip); err != nil || again.ImportedCount != 1 || again.MetadataUpdatedCount > 0 {
		t.Errorf("importing the export into its own library: %+v, %v", again.Stats, err)
	}
}

func TestZip_FolderStaysOutOfPhotosAfterAnImport(t *testing.T) {
	w, b := newEnvWithBrowser(t)
	ctx := t.Context()
	ada, _ := w.Space(ctx, webtest.AccountID("ada"), "ada")
	bert, _ := w.Space(ctx, webtest.AccountID("bert"), "bert")
	testkit.Value(ada.EnsureFolder(ctx, "/Scans"))
	shot := time.Date(2014, 7, 1, 12, 0, 0, 0, time.UTC)
	for seed, path := range []string{"/Scans/passport.jpg", "/hen.jpg"} {
		testkit.Value(ada.Put(ctx, path, strings.NewReader(string(importertest.FakeJPEG(seed, 100, shot))), space.PutOptions{}))
	}
	testkit.Value(ada.SetProps(ctx, "/Scans", map[string][]byte{audience.NotInPhotosProp: []byte("1")}, space.WriteOptions{}))

	testkit.Value(importZip(ctx, bert, b.Fetch("/zip/ada/").Body))
	for name, want := range map[string]string{"passport.jpg": "archived", "hen.jpg": ""} {
		info := testkit.Value(bert.Stat(ctx, "/Photos/2014/07/"+name))
		if got := string(info.Props[photometa.VisibilityProp]); got != want {
			t.Errorf("the visibility of %s is %q, want %q", name, got, want)
		}
	}
	// The command "redhen export" opens each file by its path.
	for path, want := range map[string]error{"/Scans/.nomedia": nil, "/.nomedia": space.ErrNotFound} {
		if _, size, err := (export.Space{FS: ada}).Open(ctx, path, false); size != 0 || !errors.Is(err, want) {
			t.Errorf("opening %s gives %d bytes and %v, want %v", path, size, err, want)
		}
	}
}

// hugeBucket is a tree whose root has twice as many entries as "Download everything" takes.
type hugeBucket struct {
	export.Tree
	pageCount int
}

func (b *hugeBucket) List(context.Context, string, string) ([]export.Entry, error) {
	b.pageCount++
	return slices.Repeat([]export.Entry{{HasMore: b.pageCount < 4}}, maxExportEntries/2), nil
}

func TestZip_EverythingSaysWhereItIsFull(t *testing.T) {
	q := &page.Request{}
	q.Translator = i18n.English()
	z := &zipArchiver{pageRequest: &pageRequest{Request: q}, tree: &hugeBucket{}, out: zipstream.New(time.UTC, zipstream.Missing{}), isEverything: true}
	count := len(z.listFolder(t.Context(), "/a")) + len(z.listFolder(t.Context(), "/b"))
	want := []string{q.Translate("zip.full", "name", "/a"), q.Translate("zip.full", "name", "/b")}
	if count != maxExportEntries || !slices.Equal(z.skippedEntryMessages, want) {
		t.Errorf("listed %d entries, and reported %q", count, z.skippedEntryMessages)
	}
}

func TestZip_KeepsNamesAndReportsSidecarsOfOtherFilesOnImport(t *testing.T) {
	w, b := newEnvWithBrowser(t)
	b.Upload("/files/ada?do=upload", "files", "tax", "%PDF-1.4 tax", "tax.jpg", testJPEG(), "notes.txt", testJPEG()+"x")
	ada, _ := w.Space(t.Context(), webtest.AccountID("ada"), "ada")
	bert, _ := w.Space(t.Context(), webtest.AccountID("bert"), "bert")
	_, err := ada.SetProps(t.Context(), "/tax", map[string][]byte{space.FavouriteProp: []byte("\n1")}, space.WriteOptions{})
	testkit.Must(t, err)
	zip := b.Fetch("/zip/ada/").Body
	if got := slices.Sorted(maps.Keys(unzip(t, []byte(zip)))); !slices.Equal(got, []string{"notes.txt", "tax", "tax.jpg", "tax.xmp"}) {
		t.Errorf("the archive has %q", got)
	}
	plan, err := importZip(t.Context(), bert, zip)
	if library := libraryByContent(t, bert); err != nil || plan.SkippedCount != 3 || len(library) != 1 || len(library[testJPEG()]) > 0 {
		t.Errorf("skipped %v, %v", plan.SkippedFiles, err)
	}
}
