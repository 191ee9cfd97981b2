package sidecar

import (
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/appliance/feature/imports/importer/importertest"
)

func julyDay(n int) time.Time { return time.Date(2014, 7, n, 12, 0, 0, 0, time.UTC) }

func TestLookup_MatchesTakeoutPhotoToSidecar(t *testing.T) {
	long := strings.Repeat("x", 46)
	rows := []struct {
		sidecarName, title string
		photos             []string
	}{
		{"a.jpg.json", "a.jpg", []string{"a.jpg", "A.JPG", "a-edited.jpg", "a-bearbeitet.jpg", "a-modifie\u0301.jpg", "a-ha editado.jpg", "a-編集済み.jpg", "a.MP4"}},
		{"a.jpg(1).json", "a.jpg", []string{"a(1).jpg", "a-edited(1).jpg", "a(1)-edited.jpg", "a(1).MP4"}},
		{"a.jpg.supplemental-metadata(2).json", "a.jpg", []string{"a(2).jpg"}},
		{"a.png.supplemental-metadata.json", "a.png", []string{"a.png"}},
		{"b(1).jpg.json", "b(1).jpg", []string{"b(1).jpg"}},
		{"c(1).json", "c(1).jpg", []string{"c(1).jpg"}},
		{"Tom _ Jerry_s.jpg.suppl.json", "Tom & Jerry's.jpg", []string{"Tom _ Jerry_s.jpg"}},
		{"PXL_1.MP.jpg.json", "PXL_1.MP.jpg", []string{"PXL_1.MP.jpg", "PXL_1.MP"}},
		{long + ".json", long + "A and more.jpg", []string{long + "A.jpg"}},
		{long + "(1).json", long + "B and more.jpg", []string{long + "B.jpg"}},
		{long + "(2).json", long + "A and other.jpg", []string{long + "A(2).jpg"}},
		{"y" + long[4:] + ".jp.json", "y" + long[4:] + ".jpg", []string{"y" + long[4:] + "-edi.jpg"}},
		{"file.jpg.supplemental-metadata.json", "A title of its own", []string{"file.jpg"}},
	}
	var b Index
	for i, r := range rows {
		if !b.AddFile("2.zip/Takeout/Google Fotos/Fotos von 2014/"+r.sidecarName, importertest.TakeoutSidecar(r.title, julyDay(i+1))) {
			t.Fatalf("%s is no note", r.sidecarName)
		}
	}
	for i, r := range rows {
		for _, photo := range r.photos {
			if got := b.Lookup("1.zip/Takeout/Google Fotos/Fotos von 2014/" + photo); !got.TakenAt.Equal(julyDay(i + 1)) {
				t.Errorf("%s has the date %v, want that of %s", photo, got.TakenAt, r.sidecarName)
			}
		}
	}
	for _, other := range []string{"Fotos von 2014/a(3).jpg", "Fotos von 2014/ab.jpg", "Fotos von 2014/b.jpg", "Fotos von 2014/a-e.jpg", "Fotos von 2015/a.jpg"} {
		if got := b.Lookup(other); !got.TakenAt.IsZero() {
			t.Errorf("%s has the note of another photo", other)
		}
	}
}

func TestLookup_PrefersSidecarFromSameTakeout(t *testing.T) {
	var b Index
	b.AddFile("hers/1.zip/Photos from 2014/a.jpg.json", importertest.TakeoutSidecar("a.jpg", julyDay(1)))
	b.AddFile("his/1.zip/Photos from 2014/a.jpg.json", importertest.TakeoutSidecar("a.jpg", julyDay(2)))
	b.AddFile("his/1.zip/Photos from 2014/metadata.json", []byte(`{"title":"Photos from 2014","access":"protected"}`))
	if got := b.Lookup("his/2.zip/Photos from 2014/a.jpg"); !got.TakenAt.Equal(julyDay(2)) || got.AlbumTitles != nil {
		t.Errorf("got %+v", got)
	}
}

const detailsCSV = "imgName,fileChecksum,favorite,hidden,deleted,originalCreationDate\n" +
	"IMG_1.HEIC,x,yes,no,no,\"Tuesday July 1,2014 12:00 PM GMT\"\n" +
	"IMG_2.HEIC,x,no,no,yes,\"Wednesday July 02,2014 12:00\u202fAM GMT\"\n"

func TestLookup_ReadsICloudTables(t *testing.T) {
	for _, text := range []string{detailsCSV, "\ufeff" + strings.ReplaceAll(detailsCSV, "\n", "\r\n"), "A title\n\n" + detailsCSV} {
		var b Index
		if !b.AddFile("1/Photos/Photo Details-1.csv", []byte(text)) || !b.AddFile("1/Albums/Hens.csv", []byte("Images\nIMG_1.HEIC\n")) || b.AddFile("1/bills.csv", []byte("a,b\n1,2\n")) {
			t.Fatalf("%q: tables are not told from others", text)
		}
		one, two := b.Lookup("1/Photos/IMG_1.HEIC"), b.Lookup("1/Photos/IMG_2.HEIC")
		if !one.TakenAt.Equal(julyDay(1)) || !one.IsFavourite || !slices.Equal(one.AlbumTitles, []string{"Hens"}) || !two.IsTrashed || !two.TakenAt.Equal(julyDay(2).Add(-12*time.Hour)) {
			t.Errorf("%q: got %+v and %+v", text, one, two)
		}
		if other := b.Lookup("2/Photos/IMG_1.HEIC"); !other.TakenAt.IsZero() {
			t.Errorf("a photo of another part has %+v", other)
		}
	}
}

func FuzzBook(f *testing.F) {
	f.Add("a.jpg(1).json", importertest.TakeoutSidecar("a.jpg", julyDay(1)), "a-edited(1).jpg")
	f.Add("Photo Details.csv", []byte(detailsCSV), "IMG_1.HEIC")
	f.Fuzz(func(t *testing.T, sidecarName string, content []byte, photo string) {
		var b Index
		read := b.AddFile("x/"+sidecarName, content)
		if n := b.Lookup("x/" + photo); !read && !n.TakenAt.IsZero() {
			t.Errorf("what is no note gives %+v", n)
		}
	})
}
