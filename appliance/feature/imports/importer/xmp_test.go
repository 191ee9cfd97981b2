package importer

import (
	"strings"
	"testing"
	"time"

	"redhen/appliance/media/photometa"
)

func TestImport_OriginalWinsOverItsCopyInAnAlbum(t *testing.T) {
	h, files := newTestEnv(t), map[string][]byte{}
	add := func(path string, seed int, a photometa.Annotations) {
		files[path], files[path+".xmp"] = fakePhoto(seed, julyDay(1)), a.Sidecar(0, nil)
	}
	albums, corrected := []string{"Summer"}, julyDay(1).Add(time.Hour)
	add("Albums/Summer/a.jpg", 1, photometa.Annotations{IsAlbumCopy: true, AlbumTitles: albums, Caption: "older", TakenAt: julyDay(2)})
	add("Files/a.jpg", 1, photometa.Annotations{Caption: "newer", TakenAt: corrected})
	add("Albums/Summer/b.jpg", 2, photometa.Annotations{IsAlbumCopy: true, AlbumTitles: albums, Visibility: photometa.Hidden})
	add("Files/b.jpg", 2, photometa.Annotations{Visibility: photometa.Hidden, TakenAt: corrected})
	h.runImport(h.configWithFiles(files))
	date := string(photometa.FormatTakenAt(corrected))
	h.assertProp(CaptionProp, map[string]string{"a.jpg": "newer"})
	h.assertProp(photometa.TakenAtProp, map[string]string{"a.jpg": date, "b.jpg": date})
	h.assertProp(AlbumsProp, map[string]string{"a.jpg": `["Summer"]`, "b.jpg": `["Summer"]`})
}

func TestImport_SkipsTheBackupsOfExiftool(t *testing.T) {
	h := newTestEnv(t)
	exported := string(photometa.Annotations{Caption: "removed"}.Sidecar(0, nil))
	backup := []byte(strings.ReplaceAll(exported, "urn:redhen", "urn:other"))
	p := h.runImport(h.configWithFiles(map[string][]byte{
		"a.jpg": fakePhoto(1, julyDay(1)), "a.jpg.xmp": []byte("<x/>"), "a.jpg.xmp_original": backup,
		"b.jpg": fakePhoto(2, julyDay(1)), "b.xmp_original": backup,
	}))
	h.assertPaths(julyFolder+"a.jpg", julyFolder+"a.jpg.xmp", julyFolder+"b.jpg")
	h.assertProp(CaptionProp, map[string]string{})
	if p.SkippedCount != 2 {
		t.Errorf("skipped %v", p.SkippedFiles)
	}
}
