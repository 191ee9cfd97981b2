package filesui

import (
	"fmt"
	"html"
	"image/jpeg"
	"regexp"
	"strings"
	"testing"
	"time"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/simplifiedchinese"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/frontend/web/webtest"
)

// writeFiles stores files directly in Ada's space, bypassing the pages as a client would.
func (e *testEnv) writeFiles(t testing.TB, files map[string]string) {
	t.Helper()
	fs, err := e.Space(t.Context(), webtest.AccountID("ada"), "ada")
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range files {
		if _, err := fs.Put(t.Context(), "/"+name, strings.NewReader(text), space.PutOptions{ModTime: time.Unix(int64(1e9+len(text)), 0)}); err != nil {
			t.Fatal(err)
		}
	}
}

var listedNamePattern = regexp.MustCompile(`<span class="name"><bdi>([^<]*)</bdi>`)

// listedNames returns the names in a directory listing, in the order shown.
func listedNames(body string) (names []string) {
	for _, m := range listedNamePattern.FindAllStringSubmatch(body, -1) {
		names = append(names, html.UnescapeString(m[1]))
	}
	return names
}

// TestListing_PaginationShowsEveryFileOnce checks that following the "next" links shows every file
// once, in natural sort order.
func TestListing_PaginationShowsEveryFileOnce(t *testing.T) {
	w, b := newEnvWithBrowser(t)
	files := map[string]string{}
	for i := range 2*rowsPerPage + 5 {
		files[fmt.Sprintf("IMG %d.txt", i)] = "x"
	}
	w.writeFiles(t, files)
	next := regexp.MustCompile(`<a href="([^"]*)" rel="next"`)
	for _, from := range []string{"/files/ada", "/files/ada?q=img"} {
		var seen []string
		for at := from; at != ""; {
			res := b.Get(at)
			seen = append(seen, listedNames(res.Body)...)
			if at = ""; next.MatchString(res.Body) {
				at = html.UnescapeString(next.FindStringSubmatch(res.Body)[1])
			}
		}
		for i, name := range seen {
			if name != fmt.Sprintf("IMG %d.txt", i) {
				t.Fatalf("%s: %s at %d", from, name, i)
			}
		}
		if len(seen) != len(files) {
			t.Errorf("%s: %d of %d are on a page", from, len(seen), len(files))
		}
	}
	res := b.PostForm("/files/ada/IMG%20399.txt?do=rename", "name", "IMG 399b.txt")
	if names := listedNames(res.Body); len(names) != rowsPerPage || names[len(names)-1] != "IMG 399b.txt" {
		t.Error("whoever renames a file is led to another page of the list")
	}
}

// TestListingCache_RefreshesAfterChange checks that a large listing is cached once for all its
// pages, and is read again after any change.
func TestListingCache_RefreshesAfterChange(t *testing.T) {
	w, b := newEnvWithBrowser(t)
	files := map[string]string{}
	for i := range minEntriesToCacheListing {
		files[fmt.Sprintf("IMG %d.txt", i)] = ""
	}
	w.writeFiles(t, files)
	b.Get("/files/ada")
	if w.pages.listingCache.listings.Len() != 1 {
		t.Fatalf("%d lists are kept", w.pages.listingCache.listings.Len())
	}
	w.writeFiles(t, map[string]string{"A new one.txt": ""})
	res := b.Get("/files/ada")
	if got := listedNames(res.Body); got[0] != "A new one.txt" || w.pages.listingCache.listings.Len() != 1 {
		t.Errorf("%s is first; %d lists", got[0], w.pages.listingCache.listings.Len())
	}
}

// TestListing_RemembersSortOrder checks that a listing keeps the chosen sort order until the user
// chooses another.
func TestListing_RemembersSortOrder(t *testing.T) {
	w, b := newEnvWithBrowser(t)
	w.writeFiles(t, map[string]string{"b.txt": "12", "a.txt": "1", "c.txt": "123"})
	for _, c := range [][2]string{{"", "a.txt b.txt c.txt"}, {"?by=new", "c.txt b.txt a.txt"}, {"", "c.txt b.txt a.txt"}, {"?by=name", "a.txt b.txt c.txt"}, {"", "a.txt b.txt c.txt"}, {"?by=nonsense", "a.txt b.txt c.txt"}, {"?by=size&page=9", "c.txt b.txt a.txt"}} {
		res := b.Get("/files/ada" + c[0])
		if got := strings.Join(listedNames(res.Body), " "); got != c[1] {
			t.Errorf("%q: %s", c[0], got)
		}
	}
}

// TestListing_CollapsesJunkFiles checks that junk files are listed at the end, in a collapsed
// section.
func TestListing_CollapsesJunkFiles(t *testing.T) {
	w, b := newEnvWithBrowser(t)
	w.writeFiles(t, map[string]string{"._photo.txt": "x", "photo.txt": "x", "Thumbs.db": "x", "zoo.txt": "x"})
	res := b.Get("/files/ada")
	files, junk, ok := strings.Cut(res.Body, "<details class=\"left\">")
	if got := strings.Join(listedNames(files), " "); !ok || got != "photo.txt zoo.txt" || len(listedNames(junk)) != 2 {
		t.Errorf("%s, then %q", got, listedNames(junk))
	}
	pagetest.Want(t, junk, "@files.leftover|n=2", "._photo.txt")
}

// TestListing_BidiOverrideCannotHideExtension checks that a right-to-left override in a name cannot
// make a program look like a photo.
func TestListing_BidiOverrideCannotHideExtension(t *testing.T) {
	w, b := newEnvWithBrowser(t)
	w.writeFiles(t, map[string]string{"photo\u202egpj.exe": "x", "صورة.jpg": "x"})
	b.Get("/files/ada").WantHTML("<bdi>photogpj.exe</bdi>", "<bdi>صورة.jpg</bdi>", "program")
	b.Get("/files/ada/photo%E2%80%AEgpj.exe").WantHTML("<bdi>photogpj.exe</bdi></h1>", "@file.program")
	if saved := b.Fetch("/get/ada/photo%E2%80%AEgpj.exe").Header.Get("Content-Disposition"); saved != "attachment; filename*=UTF-8''photogpj.exe" {
		t.Errorf("it is saved as %s", saved)
	}
}

// TestPhoto_RecognizedWithoutExtension checks that a photo is displayed, has a thumbnail, and is
// downloaded with an extension, whatever its name is.
func TestPhoto_RecognizedWithoutExtension(t *testing.T) {
	w, b := newEnvWithBrowser(t)
	w.writeFiles(t, map[string]string{"Opa im Garten": testJPEG(), "IMG_1007.JPG": testJPEG()})
	p := b.PostForm("/files/ada/IMG_1007.JPG?do=rename", "name", "Oma am See")
	p.WantHTML("@file-action.rename|old=IMG_1007.JPG|name=Oma am See.JPG", `src="/small/ada/Oma%20am%20See.JPG?`, `src="/small/ada/Opa%20im%20Garten?`)
	res := b.Fetch("/small/ada/Opa%20im%20Garten")
	if res.Header.Get("Content-Type") != "image/jpeg" {
		t.Errorf("its small picture is %v", res.Header)
	}
	b.Get("/files/ada/Opa%20im%20Garten").WantHTML(`<img src="/get/ada/Opa%20im%20Garten"`)
	h := b.Fetch("/get/ada/Opa%20im%20Garten").Header
	if h.Get("Content-Type") != "image/jpeg" || !strings.HasSuffix(h.Get("Content-Disposition"), "Opa%20im%20Garten.jpg") {
		t.Errorf("downloaded: %v", h)
	}
	b.PostForm("/files/ada/Oma%20am%20See.JPG?do=rename", "name", "Oma am See").WantHTML("@file-action.rename|name=Oma am See")
}

// TestTextFile_DetectsLegacyEncodings checks that a text file in a legacy encoding is displayed
// correctly, and is served unchanged with the right charset.
func TestTextFile_DetectsLegacyEncodings(t *testing.T) {
	w, b := newEnvWithBrowser(t)
	old, err := charmap.Windows1252.NewEncoder().String("Grüße aus Köln, 5 €")
	if err != nil {
		t.Fatal(err)
	}
	chinese, err := simplifiedchinese.GBK.NewEncoder().String("奶奶的菜谱")
	if err != nil {
		t.Fatal(err)
	}
	w.writeFiles(t, map[string]string{"old.txt": old, "Brief": old, "late.txt": strings.Repeat("hens and eggs\n", 5000) + old, "phone.txt": chinese})
	for name, want := range map[string][2]string{"old.txt": {"Grüße aus Köln, 5 €", "windows-1252"}, "Brief": {"Grüße aus Köln, 5 €", "windows-1252"}, "late.txt": {"hens", "windows-1252"}, "phone.txt": {"奶奶的菜谱", "gb18030"}} {
		b.Get("/files/ada/" + name).WantHTML(want[0])
		res := b.Fetch("/get/ada/" + name)
		if got := res.Header.Get("Content-Type"); got != "text/plain; charset="+want[1] {
			t.Errorf("%s is told to be %s", name, got)
		}
		if name == "old.txt" && res.Body != old {
			t.Error("its bytes were changed")
		}
	}
}

// BenchmarkFolder measures sorting the listing of a folder with 100,000 photos, in each sort order.
func BenchmarkFolder(b *testing.B) {
	list := make([]space.Info, 100_000)
	for i := range list {
		list[i] = space.Info{Name: fmt.Sprintf("IMG_%05d.JPG", i*7919%100_000), Size: int64(i), ModTime: time.Unix(int64(i), 0)}
	}
	for _, by := range allSortOrders() {
		b.Run(string(by), func(b *testing.B) {
			for b.Loop() {
				newSortedFolder(pointersTo(list), sortedIndexes(list, by), space.Cursor{})
			}
		})
	}
}

func TestListing_RemembersGridView(t *testing.T) {
	_, b := newEnvWithBrowser(t)
	b.Upload("/files/ada?do=upload", "files", "sunset.jpg", testJPEG())
	b.Get("/files/ada").WantNo("tiled").Click("@files.layout.grid")
	grid := b.Get("/files/ada").WantHTML(`class="files tiled"`)
	img, err := jpeg.Decode(strings.NewReader(b.Fetch(grid.Matches(`src="(/small/[^"]*)"`)[0]).Body))
	if err != nil || img.Bounds().Dx() != largeThumbnailSize {
		t.Errorf("the thumbnail is not large: %v", err)
	}
	grid.Click("@files.layout.list")
	b.Get("/files/ada").WantNo("tiled")
}
