package filetype

import (
	"strings"
	"testing"
)

func TestDetectKind(t *testing.T) {
	packet := "\x47\x40\x00\x10" + strings.Repeat("\xff", 184)
	stream, avchd := strings.Repeat(packet, 8), strings.Repeat("\x00\x00\x00\x00"+packet, 8)
	const program, tiff = "\x00\x00\x01\xba\x44\x00\x04\x00", "II*\x00\x08\x00\x00\x00"
	text, junk, mp4, jpeg := sampleHeaders["text"], sampleHeaders["junk"], sampleHeaders["mp4"], sampleHeaders["jpeg"]
	for _, c := range []struct {
		name, head        string
		byName, byContent Kind
	}{
		{"show.ts", stream, NotMedia, VideoClip},
		{"cut.ts", stream[50:], NotMedia, VideoClip},
		{"main.ts", strings.Repeat("G", 2000), NotMedia, NotMedia},
		{"00001.MTS", avchd, VideoClip, VideoClip},
		{"index.mts", text, VideoClip, NotMedia},
		{"MOV001.MOD", program, VideoClip, VideoClip},
		{"mov001.mod", program, NotMedia, VideoClip},
		{"go.mod", text, NotMedia, NotMedia},
		{"SONG.MOD", junk, VideoClip, NotMedia},
		{"PXL_1.MP~2", mp4, VideoClip, VideoClip},
		{"figure.mp", text, NotMedia, NotMedia},
		{"MVIMG_1", mp4, NotMedia, VideoClip},
		{"p1.raw", "IIU\x00\x08\x00\x00\x00", NotMedia, RawPhoto},
		{"disk.raw", junk, NotMedia, NotMedia},
		{"a.nef", tiff, RawPhoto, RawPhoto},
		{"a.cr3", "\x00\x00\x00\x18ftypcrx \x00\x00\x00\x01crx isom", RawPhoto, RawPhoto},
		{"converted.dng", jpeg, RawPhoto, StillPhoto},
		{"damaged.jpg", junk, StillPhoto, StillPhoto},
		{"MVI_1.THM", jpeg, Sidecar, Sidecar},
		{"package.json", text, NotMedia, NotMedia},
	} {
		if byName, byContent := KindOf(c.name), DetectKind(c.name, []byte(c.head)); byName != c.byName || byContent != c.byContent {
			t.Errorf("%s: kind %d by name and %d by content, want %d and %d", c.name, byName, byContent, c.byName, c.byContent)
		}
	}
}

func TestSkippedPaths(t *testing.T) {
	for want, files := range map[SkipReason][]string{
		SkipTrash:    {"data/ann/files_trashbin/files/a.jpg.d1", "/photo/#recycle/a.jpg", "$RECYCLE.BIN/S-1/a.jpg", "DCIM/.trashed-1-a.jpg"},
		SkipVersions: {"files_versions/a.jpg.v1", "x/.stversions/a.jpg", "@Recently-Snapshot/a.jpg", "__groupfolders/versions/1/2"},
		SkipCache: {
			"appdata_oc1x2y3z/preview/a.jpg", "ann/thumbnails/77/256-256-max.png", "a/@eaDir/b.jpg/c.jpg", "Android/data/com.x/cache/a.jpg",
			"My.photoslibrary/resources/a.jpg", "Catalog Previews.lrdata/a.jpg", "thumbs/0b9e3c1a-1111-4222-8333-444455556666/a.webp",
		},
		SkipProgram: {"Windows/Web/a.jpg", "Users/ann/AppData/Local/a.png", "Mail.app/Contents/a.png"},
		SkipSystem:  {"__MACOSX/a.jpg", "a/._b.jpg"},
		NotSkipped: {
			"cache/a.jpg", "/Wedding/Preview/a.jpg", "Art/Trash/a.jpg", "thumbnails/2019/a.jpg", "Windows/a.jpg", "Whats.App/a.jpg", "data/cache/a.jpg",
			"My.photoslibrary/originals/0/a.jpg", "appdata/nextcloud/ann/files/a.jpg", "appdata_backup/a.jpg", "Android/data/com.x/files/a.jpg", "",
		},
	} {
		for _, file := range files {
			_, got := SkippedAncestor(file)
			if got == NotSkipped {
				got = SkipFile(file)
			}
			if got != want {
				t.Errorf("%q: reason %d, want %d", file, got, want)
			}
		}
	}
}
