package importer

import (
	"strings"
	"testing"
	"time"

	"redhen/appliance/feature/apps/nextcloud/search"
	"redhen/appliance/feature/imports/importer/importertest"
	"redhen/appliance/feature/imports/importer/sidecar"
	"redhen/appliance/files/space"
	"redhen/appliance/i18n"
	"redhen/appliance/media/photometa"
	"redhen/appliance/media/phototest"
)

const takeoutPrefix, yearFolder = "takeout-20260304T120000Z-", "Takeout/Google Photos/Photos from 2014/"

func assertContains(t *testing.T, got string, all ...string) {
	t.Helper()
	for _, want := range all {
		if !strings.Contains(got, want) {
			t.Errorf("%q is not said in:\n%s", want, got)
		}
	}
}

func TestImport_ReportsMissingPartAndAddsItsMetadataLater(t *testing.T) {
	h, tr := newTestEnv(t), i18n.English()
	zips := map[string][]byte{takeoutPrefix + "002.zip": importertest.Zip(map[string][]byte{
		yearFolder + "a.jpg": fakePhoto(1, time.Time{}), yearFolder + "set.jpg": fakePhoto(2, time.Time{}), yearFolder + "own.jpg": fakePhoto(3, julyDay(3)),
	})}
	first := h.runImport(h.configWithFiles(zips))
	for _, got := range []string{strings.Join(first.PreviewMessages(tr), " "), h.readAllFiles()[reportPath].Bytes} {
		assertContains(t, got, "Part 001 of the export is missing.", "3 items are missing the Google metadata file", "2 items have no capture date")
	}
	assertContains(t, first.SourceEraseAdvice(tr, true), "Don’t delete the originals")
	const a, set, own = "/Photos/2026/03/a.jpg", "/Photos/2026/03/set.jpg", "/Photos/2014/07/own.jpg"
	_, err := h.fs.SetProps(t.Context(), set, map[string][]byte{photometa.TakenAtProp: photometa.FormatTakenAt(julyDay(20))}, space.WriteOptions{})
	h.must(err)

	zips[takeoutPrefix+"001.zip"] = importertest.Zip(map[string][]byte{
		yearFolder + "a.jpg.json": importertest.TakeoutSidecar("a.jpg", julyDay(1), "favorited", true), yearFolder + "set.jpg.json": importertest.TakeoutSidecar("set.jpg", julyDay(2)),
		yearFolder + "own.jpg.json": importertest.TakeoutSidecar("own.jpg", julyDay(13)), yearFolder + "new.jpg": fakePhoto(4, julyDay(4)), yearFolder + "new.jpg.json": importertest.TakeoutSidecar("new.jpg", julyDay(4)),
		"Takeout/Google Photos/Sea/a.jpg": fakePhoto(1, time.Time{}), "Takeout/Google Photos/Sea/a.jpg.json": importertest.TakeoutSidecar("a.jpg", julyDay(1)),
		"Takeout/Google Photos/Sea/metadata.json": []byte(`{"title":"Sea"}`),
	})
	second := h.runImport(h.configWithFiles(zips))
	if second.IsExportIncomplete() || second.ExistingCount != 3 || second.MetadataUpdatedCount != 1 || second.HasWork() {
		t.Errorf("%+v", second.Stats)
	}
	_, err = h.UndoImport(t.Context(), second.ImportID, nil)
	h.must(err)
	h.assertPaths(own, a, set)
	all := h.readAllFiles()
	for at, want := range map[string][]byte{a: photometa.FormatTakenAt(julyDay(1)), set: photometa.FormatTakenAt(julyDay(20)), own: nil} {
		if got := all[at].Info.Props[photometa.TakenAtProp]; string(got) != string(want) {
			t.Errorf("%s has the date %q, want %q", at, got, want)
		}
	}
	if i := all[a].Info; !search.IsFavourite(i) || string(i.Props[AlbumsProp]) != `["Sea"]` {
		t.Errorf("it has %q", i.Props)
	}
	_, err = h.fs.SetProps(t.Context(), a, map[string][]byte{favouriteProp: nil}, space.WriteOptions{})
	h.must(err)
	if h.runImport(h.configWithFiles(zips)); search.IsFavourite(h.readAllFiles()[a].Info) {
		t.Error("a star that was taken away came back")
	}
}

func TestImport_DetectsMissingLastPartFromSidecars(t *testing.T) {
	zips, _ := importertest.GenerateTakeoutExport(9, 100)
	delete(zips, takeoutPrefix+"003.zip")
	h := newTestEnv(t)
	if p := h.runImport(h.configWithFiles(zips)); p.MissingPartCount != 0 || p.MissingSidecarCount != 3 || p.OrphanSidecarCount != 3 {
		t.Errorf("%+v", p.Stats)
	}
	assertContains(t, h.readAllFiles()[reportPath].Bytes, "may be missing")
}

func TestPartTracker_FindsMissingParts(t *testing.T) {
	for want, files := range map[string][]string{
		"001, 003": {takeoutPrefix + "002.zip", "b/" + takeoutPrefix + "004 (1).zip"},
		"1, 3":     {"iCloud Photos Part 2 of 3.zip"},
		"":         {takeoutPrefix + "001.zip", "VID_1-002.mp4", takeoutPrefix + "003.zip", takeoutPrefix + "3-001.zip", "Rome-007.zip"},
	} {
		var n exportPartTracker
		for _, f := range files {
			n.observeFile(f)
		}
		if _, got := n.missingParts(); got != want {
			t.Errorf("%q: %q, want %q", files, got, want)
		}
	}
}

func TestSourceEraseAdvice_StartsWithNumberOfTakeoutParts(t *testing.T) {
	for want, names := range map[string][]string{
		"1 part of the export":  {takeoutPrefix + "001.zip"},
		"2 parts of the export": {takeoutPrefix + "001.zip", takeoutPrefix + "002.zip", takeoutPrefix + "002 (1).zip"},
		"You can now delete":    {"iCloud Photos Part 1 of 1.zip"},
	} {
		h, zips := newTestEnv(t), map[string][]byte{}
		for _, name := range names {
			zips[name] = importertest.Zip(map[string][]byte{"a.jpg": fakePhoto(1, julyDay(1))})
		}
		if got := h.runImport(h.configWithFiles(zips)).SourceEraseAdvice(i18n.English(), true); !strings.HasPrefix(got, want) {
			t.Errorf("%q: got %q, want the prefix %q", names, got, want)
		}
	}
}

func TestPartTracker_CountsLargeVideosAsTakeoutParts(t *testing.T) {
	var tracker exportPartTracker
	for _, name := range []string{"a-001.mp4", takeoutPrefix + "002.zip", "b-003.mp4", "unrelated-120.mp4"} {
		tracker.observeFile(name)
	}
	if got := tracker.countTakeoutParts(); got != 3 {
		t.Errorf("got %d parts, want 3", got)
	}
}

func TestImport_KeepsCaptionsAndIgnoresTakeoutIndexFiles(t *testing.T) {
	h := newTestEnv(t)
	p := h.runImport(h.configWithFiles(map[string][]byte{takeoutPrefix + "001.zip": importertest.Zip(map[string][]byte{
		yearFolder + "a.jpg": fakePhoto(1, julyDay(1)), yearFolder + "a.jpg.json": importertest.TakeoutSidecar("a.jpg", julyDay(1), "description", "x"+strings.Repeat("ü", sidecar.MaxCaptionBytes)),
		yearFolder + "metadata.json": []byte(`{"title":"Photos from 2014"}`), "Takeout/Google Photos/print-subscriptions.json": []byte(`[]`),
		"Takeout/Google Photos/user-generated-memory-titles.json": []byte(`{"title":[]}`), "Takeout/archive_browser.html": []byte("<html>"),
		"Takeout/Drive/metadata.json": []byte(`{"mine":1}`),
	})}))
	if props := h.readAllFiles()["/Photos/2014/07/a.jpg"].Info.Props; string(props[CaptionProp]) != "x"+strings.Repeat("ü", sidecar.MaxCaptionBytes/2-1) || props[AlbumsProp] != nil {
		t.Errorf("it has %q", props)
	}
	if p.SkippedCount != 1 || !strings.Contains(p.SkippedFiles[0].Path, "Drive") || p.IsExportIncomplete() {
		t.Errorf("left: %v; %+v", p.SkippedFiles, p.Stats)
	}
	assertContains(t, h.readAllFiles()[reportPath].Bytes, "Captions appear below the photo")
}

func TestImport_KeepsLocationThatOnlySidecarHas(t *testing.T) {
	h, paris := newTestEnv(t), map[string]float64{"latitude": 48.8584, "longitude": 2.2945, "altitude": 35}
	files := map[string][]byte{yearFolder + "late.jpg": fakePhoto(9, julyDay(1))}
	add := func(name string, photo []byte, location any) {
		files[yearFolder+name], files[yearFolder+name+".json"] = photo, importertest.TakeoutSidecar(name, julyDay(1), "geoData", location, "description", "Hens")
	}
	add("a.jpg", fakePhoto(1, julyDay(1)), paris)
	add("own.jpg", phototest.Photo{TakenAt: julyDay(1), Latitude: 48.1374, Longitude: 11.5755}.JPEG(), paris)
	add("zero.jpg", fakePhoto(2, julyDay(1)), map[string]float64{"latitude": 0, "longitude": 0})
	add("range.jpg", fakePhoto(3, julyDay(1)), map[string]float64{"latitude": 91, "longitude": 1})
	add("text.jpg", fakePhoto(4, julyDay(1)), map[string]any{"latitude": "north", "longitude": 1})
	run := func() *Plan {
		return h.runImport(h.configWithFiles(map[string][]byte{takeoutPrefix + "001.zip": importertest.Zip(files)}))
	}
	run()
	add("late.jpg", files[yearFolder+"late.jpg"], map[string]float64{"latitude": -3.5, "longitude": -73.25})
	if p := run(); p.MetadataUpdatedCount != 1 {
		t.Errorf("the second import updated %d photos, want 1", p.MetadataUpdatedCount)
	}
	all := h.readAllFiles()
	for name, want := range map[string]string{"a": "+48.858400+002.294500/", "late": "-03.500000-073.250000/", "own": "", "zero": "", "range": "", "text": ""} {
		if props := all["/Photos/2014/07/"+name+".jpg"].Info.Props; string(props[photometa.LocationProp]) != want || string(props[CaptionProp]) != "Hens" {
			t.Errorf("%s has %q, want the location %q and a caption", name, props, want)
		}
	}
}

func TestImport_AddsPeopleOfTakeoutToPhotosImportedEarlier(t *testing.T) {
	h := newTestEnv(t)
	for _, people := range []any{"malformed", []map[string]string{{"name": "Ada"}, {"name": "Jürgen Groß"}}} {
		h.runImport(h.configWithFiles(map[string][]byte{takeoutPrefix + "001.zip": importertest.Zip(map[string][]byte{
			yearFolder + "a.jpg": fakePhoto(1, julyDay(1)), yearFolder + "a.jpg.json": importertest.TakeoutSidecar("a.jpg", julyDay(1), "people", people),
		})}))
	}
	if got := h.readAllFiles()["/Photos/2014/07/a.jpg"].Info.Props[photometa.PeopleProp]; string(got) != "1Ada\n1Jürgen Groß\n" {
		t.Errorf("the people are %q", got)
	}
}
