package sidecar

import (
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/appliance/feature/importer/importertest"
)

func day(n int) time.Time { return time.Date(2014, 7, n, 12, 0, 0, 0, time.UTC) }

func TestAPhotoOfATakeoutFindsItsNote(t *testing.T) {
	long := strings.Repeat("x", 46)
	rows := []struct {
		note, title string
		photos      []string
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
	var b Book
	for i, r := range rows {
		if !b.Read("2.zip/Takeout/Google Fotos/Fotos von 2014/"+r.note, importertest.Note(r.title, day(i+1))) {
			t.Fatalf("%s is no note", r.note)
		}
	}
	for i, r := range rows {
		for _, photo := range r.photos {
			if got := b.Of("1.zip/Takeout/Google Fotos/Fotos von 2014/" + photo); !got.Taken.Equal(day(i + 1)) {
				t.Errorf("%s has the date %v, want that of %s", photo, got.Taken, r.note)
			}
		}
	}
	for _, other := range []string{"Fotos von 2014/a(3).jpg", "Fotos von 2014/ab.jpg", "Fotos von 2014/b.jpg", "Fotos von 2014/a-e.jpg", "Fotos von 2015/a.jpg"} {
		if got := b.Of(other); !got.Taken.IsZero() {
			t.Errorf("%s has the note of another photo", other)
		}
	}
}

func TestOfTwoTakeoutsTheNearerNoteCounts(t *testing.T) {
	var b Book
	b.Read("hers/1.zip/Photos from 2014/a.jpg.json", importertest.Note("a.jpg", day(1)))
	b.Read("his/1.zip/Photos from 2014/a.jpg.json", importertest.Note("a.jpg", day(2)))
	b.Read("his/1.zip/Photos from 2014/metadata.json", []byte(`{"title":"Photos from 2014","access":"protected"}`))
	if got := b.Of("his/2.zip/Photos from 2014/a.jpg"); !got.Taken.Equal(day(2)) || got.Albums != nil {
		t.Errorf("got %+v", got)
	}
}

const details = "imgName,fileChecksum,favorite,hidden,deleted,originalCreationDate\n" +
	"IMG_1.HEIC,x,yes,no,no,\"Tuesday July 1,2014 12:00 PM GMT\"\n" +
	"IMG_2.HEIC,x,no,no,yes,\"Wednesday July 02,2014 12:00\u202fAM GMT\"\n"

func TestApplesTables(t *testing.T) {
	for _, text := range []string{details, "\ufeff" + strings.ReplaceAll(details, "\n", "\r\n"), "A title\n\n" + details} {
		var b Book
		if !b.Read("1/Photos/Photo Details-1.csv", []byte(text)) || !b.Read("1/Albums/Hens.csv", []byte("Images\nIMG_1.HEIC\n")) || b.Read("1/bills.csv", []byte("a,b\n1,2\n")) {
			t.Fatalf("%q: tables are not told from others", text)
		}
		one, two := b.Of("1/Photos/IMG_1.HEIC"), b.Of("1/Photos/IMG_2.HEIC")
		if !one.Taken.Equal(day(1)) || !one.Favourite || !slices.Equal(one.Albums, []string{"Hens"}) || !two.Removed || !two.Taken.Equal(day(2).Add(-12*time.Hour)) {
			t.Errorf("%q: got %+v and %+v", text, one, two)
		}
		if other := b.Of("2/Photos/IMG_1.HEIC"); !other.Taken.IsZero() {
			t.Errorf("a photo of another part has %+v", other)
		}
	}
}

func FuzzBook(f *testing.F) {
	f.Add("a.jpg(1).json", importertest.Note("a.jpg", day(1)), "a-edited(1).jpg")
	f.Add("Photo Details.csv", []byte(details), "IMG_1.HEIC")
	f.Fuzz(func(t *testing.T, note string, content []byte, photo string) {
		var b Book
		read := b.Read("x/"+note, content)
		if n := b.Of("x/" + photo); !read && !n.Taken.IsZero() {
			t.Errorf("what is no note gives %+v", n)
		}
	})
}
