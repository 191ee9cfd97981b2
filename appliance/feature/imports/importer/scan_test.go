package importer

import (
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/appliance/feature/imports/importer/importertest"
	"redhen/appliance/files/space"
	"redhen/appliance/i18n"
	"redhen/appliance/media/photometa"
)

const mp4Header = "\x00\x00\x00\x18ftypmp42\x00\x00\x00\x00mp42isom"

func TestImport_SkipsAndReportsFolders(t *testing.T) {
	files := map[string][]byte{}
	for i, name := range strings.Fields(`ann/files/cache/a.jpg ann/files_trashbin/b.jpg.d1 ann/files_trashbin/x/c.jpg
		ann/files_versions/a.jpg.v1 photo/@eaDir/d.jpg DCIM/.trashed-1-e.jpg __MACOSX/f.jpg`) {
		files[name] = fakePhoto(i, julyDay(1))
	}
	for _, source := range []map[string][]byte{files, {"disk.zip": importertest.Zip(files)}} {
		h := newTestEnv(t)
		h.writeFile("/#recycle/a.jpg", files["ann/files/cache/a.jpg"])
		h.runImport(h.configWithFiles(source))
		h.assertPaths("/#recycle/a.jpg", julyFolder+"a.jpg")
		assertContains(t, h.readAllFiles()[reportPath].Bytes, "3 folders with", "1 other item skipped", "ann/files_trashbin: Deleted", "@eaDir: Thumbnails")
	}
}

func TestImport_ChecksAmbiguousNamesAgainstContent(t *testing.T) {
	h := newTestEnv(t)
	h.runImport(h.configWithFiles(map[string][]byte{
		"a.mod": []byte("\x00\x00\x01\xba\x44\x00\x04\x00"), "go.mod": []byte("module a\n"), "index.mts": []byte("export {}\n"), "b.vid": []byte(mp4Header),
	}))
	h.assertPaths("/Photos/2026/03/a.mod", "/Photos/2026/03/b.vid.mp4")
}

func TestImport_NumbersCompanionsTogether(t *testing.T) {
	for source, want := range map[string]string{
		"a.jpg|a-modifié.jpg|a-1.MOV|a.xmp|a.jpg.xmp": "a (2).jpg|a (2)-modifié.jpg|a (2)-1.MOV|a (2).xmp|a (2).jpg.xmp",
		"a(1).jpg|a-edited(1).jpg":                    "a (2)(1).jpg|a (2)-edited(1).jpg",
		"PXL_1.MP~2.jpg|PXL_1.MP~2":                   "PXL_1 (2).MP~2.jpg|PXL_1 (2).MP~2",
		"MVIMG_1.jpg|MVIMG_1":                         "MVIMG_1 (2).jpg|MVIMG_1 (2).mp4",
		"IMG_1234.HEIC|IMG_E1234.HEIC":                "IMG_1234 (2).HEIC|IMG_E1234 (2).HEIC",
		"a.jpg|a.AVI|a.THM":                           "a (2).jpg|../../2026/03/a.AVI|../../2026/03/a.THM",
	} {
		h, names := newTestEnv(t), strings.Split(source, "|")
		files, paths := map[string][]byte{names[0]: fakePhoto(1, julyDay(1))}, []string{julyFolder + names[0]}
		h.writeFile(paths[0], []byte("another photo"))
		for _, name := range names[1:] {
			files[name] = []byte(mp4Header + name)
		}
		for name := range strings.SplitSeq(want, "|") {
			paths = append(paths, path.Join(julyFolder, name))
		}
		slices.Sort(paths)
		h.runImport(h.configWithFiles(files))
		h.assertPaths(paths...)
		h.assertProp(photometa.TakenAtProp, map[string]string{}) // a matching name is no source of a capture time
	}
}

func TestImport_CopiesAndUndoesIdenticalXMPSidecars(t *testing.T) {
	xmp := []byte(`<x:xmpmeta xmlns:x="adobe:ns:meta/"><rdf:RDF xmlns:rdf="http://www.w3.org/1999/02/22-rdf-syntax-ns#">` +
		`<rdf:Description xmlns:exif="http://ns.adobe.com/exif/1.0/" exif:DateTimeOriginal="1987-06-20T14:00:00"/></rdf:RDF></x:xmpmeta>`)
	h := newTestEnv(t)
	h.writeFile("/old.jpg", fakePhoto(3, julyDay(1)))
	cfg := h.configWithFiles(map[string][]byte{
		"a.jpg": fakePhoto(1, julyDay(1)), "b.jpg": fakePhoto(2, julyDay(1)), "c.jpg": fakePhoto(3, julyDay(1)),
		"a.xmp": xmp, "b.jpg.xmp": xmp, "c.xmp": xmp, "alone.xmp": xmp,
	})
	h.runImport(cfg)
	h.assertPaths("/Photos/1987/06/a.jpg", "/Photos/1987/06/a.xmp", "/Photos/1987/06/b.jpg", "/Photos/1987/06/b.jpg.xmp", "/old.jpg", "/old.xmp")
	p, err := Scan(t.Context(), cfg)
	if h.must(err); p.HasWork() || p.SkippedCount != 1 {
		t.Errorf("second scan: %+v", p.Stats)
	}
	_, err = h.UndoImport(t.Context(), p.ImportID, nil)
	h.must(err)
	h.assertPaths("/old.jpg")
}

func TestImport_StoresExportTimeOnlyWhereItIsBetter(t *testing.T) {
	h, files := newTestEnv(t), map[string][]byte{"zone-edited.jpg": fakePhoto(99, time.Time{}), "zone.MP4": []byte(mp4Header)}
	add := func(name string, own time.Time, more ...any) {
		files[name] = fakePhoto(len(files), own)
		files[name+".json"] = importertest.TakeoutSidecar(name, julyDay(1).Add(-5*time.Hour), more...)
	}
	add("IMG-20140701-WA0001.jpg", time.Time{})
	add("IMG-20140701-WA0002.jpg", time.Time{})
	add("PXL_20140701_070000123.mp4", time.Time{})
	add("tokyo.jpg", time.Time{}, "geoData", map[string]float64{"latitude": 35.68, "longitude": 139.69})
	add("zone.jpg", julyDay(1))
	h.writeFile(julyFolder+"IMG-20140701-WA0002.jpg", files["IMG-20140701-WA0002.jpg"])
	h.runImport(h.configWithFiles(files))
	h.assertProp(photometa.TakenAtProp, map[string]string{
		"IMG-20140701-WA0001.jpg": "2014-07-01T07:00:00", "IMG-20140701-WA0002.jpg": "2014-07-01T07:00:00",
		"tokyo.jpg": "2014-07-01T16:00:00", "zone.MP4": "2014-07-01T12:00:00",
	})
}

func TestImport_ReplacesGuessedDateButNotUsersDate(t *testing.T) {
	h := newTestEnv(t)
	run := func(taken time.Time) {
		h.runImport(h.configWithFiles(map[string][]byte{
			"a.jpg": fakePhoto(1, time.Time{}), "a.jpg.json": importertest.TakeoutSidecar("a.jpg", taken),
			"b.jpg": fakePhoto(2, time.Time{}), "b.jpg.json": importertest.TakeoutSidecar("b.jpg", taken),
		}))
	}
	const a, b = "/Photos/2026/03/a.jpg", "/Photos/2026/03/b.jpg"
	run(importertest.ZipModTime()) // the upload time
	h.assertProp(photometa.TakenAtProp, map[string]string{a: "2026-03-04T12:00:00", b: "2026-03-04T12:00:00"})
	h.setProp(b, photometa.TakenAtProp, photometa.FormatTakenAt(julyDay(9)))
	run(julyDay(1))
	h.assertProp(photometa.TakenAtProp, map[string]string{a: "2014-07-01T12:00:00", b: "2014-07-09T12:00:00"})
}

func TestScan_NoticesIncompleteExportInAnyLanguage(t *testing.T) {
	for names, want := range map[string]bool{
		"Takeout/Google フォト/旅行/a.jpg":                                                   true,
		"Takeout/Zdjęcia Google/Morze/a.jpg":                                            true,
		"Takeout/Google myndir/Myndir frá 2014/a.jpg":                                   true,
		"Takeout/Lluniau/x/a.jpg|Takeout/Lluniau/x/a.jpg.json|Takeout/Lluniau/y/b.jpg":  true,
		"Takeout/Lluniau/x/a.jpg|Takeout/Lluniau/x/a.jpg.json|Takeout/Drive/2014/b.jpg": false,
		"iCloud-bilder Del 1 av 2/Photos/a.jpg":                                         true,
		"iCloud-bilder Del 1 av 2/Photos/a.jpg|iCloud-bilder Del 2 av 2/Photos/b.jpg":   false,
		"iCloud 写真（2 個中 2 個目）/a.jpg":                                                    true,
		"iCloud 12-25/Wedding Part 1 of 2/a.jpg":                                        false,
		"Photos/Photo Details.csv|Photos/b.jpg":                                         true,
		"Photos/Photo Details.csv|Photos/a.jpg":                                         false,
	} {
		h, files := newTestEnv(t), map[string][]byte{}
		for i, name := range strings.Split(names, "|") {
			files[name] = map[string][]byte{
				".jpg": fakePhoto(i, julyDay(1)), ".json": importertest.TakeoutSidecar("a.jpg", julyDay(1)), ".csv": []byte("imgName,originalCreationDate\na.jpg,\n"),
			}[path.Ext(name)]
		}
		p := h.runImport(h.configWithFiles(files))
		if advice := p.SourceEraseAdvice(i18n.English(), true); p.IsExportIncomplete() != want || strings.HasPrefix(advice, "Don’t") != want {
			t.Errorf("%s: %s %+v", names, advice, p.Stats)
		}
	}
}

func FuzzFileNames(f *testing.F) {
	for _, name := range []string{"IMG_E1234", "a-edited(1)", "PXL_1.MP~2", "", "İ.raw-01", "iCloud Part 1 of 2.zip", strings.Repeat("ü", 130)} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		SourceTitle(name)
		s := &scanner{Config: Config{DefaultTimeZone: time.UTC}, Plan: &Plan{}}
		s.exportParts.observeFile(name)
		for range 2 {
			s.items = append(s.items, &mediaItem{destName: space.SanitizePath(path.Base(name + ".jpg"))})
		}
		s.groupShots()
		s.assignPaths(newPathAllocator())
		for _, it := range s.items {
			if _, err := space.Clean(it.destPath); err != nil || path.Ext(it.destPath) != ".jpg" {
				t.Errorf("%q is stored as %q: %v", name, it.destPath, err)
			}
		}
	})
}
