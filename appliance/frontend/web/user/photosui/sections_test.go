package photosui

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"redhen/appliance/feature/photos"
	"redhen/appliance/frontend/web/webtest"
	"redhen/provision/ident"
)

func assertGrid(b *webtest.Browser, address string, want ...string) {
	b.T.Helper()
	if body, code := b.Get(address); code != http.StatusOK || !slices.Equal(gridPaths(body), want) {
		b.T.Errorf("%s: status %d with photos %q, want %q", address, code, gridPaths(body), want)
	}
}

func assertLacks(t *testing.T, body string, unwanted ...string) {
	t.Helper()
	for _, text := range unwanted {
		if strings.Contains(body, text) {
			t.Errorf("the page contains %q", text)
		}
	}
}

func TestSections_KeepPhotosOutOfOtherPages(t *testing.T) {
	for action, name := range map[string]string{"archive": "archive", "hide": "hidden"} {
		w, b := newTestEnv(t)
		w.writeFile("/a.jpg", testJPEG(1, "2024-07-14"))
		w.writeFile("/b.jpg", testJPEG(2, "2023-07-13"))
		w.writeFile("/c.jpg", testJPEG(3, "2022-07-12"))
		w.writeFile("/Old/a copy.jpg", testJPEG(1, "2024-07-14"))
		b.PostForm("/photos/several", "what", action, "pick", "/a.jpg", "pick", "/c.jpg", "back", "/photos")
		assertGrid(b, "/photos/"+name, "/a.jpg", "/c.jpg")
		assertGrid(b, "/photos", "/b.jpg")
		for _, address := range []string{"/photos?q=jpg", "/photos/search", "/photos/duplicates", "/photo/ada/b.jpg?slideshow=on"} {
			body, _ := b.Get(address)
			assertLacks(t, body, "a.jpg", "c.jpg", "q=2024")
		}
		body, _ := b.Get("/photo/ada/a.jpg")
		webtest.AssertContains(t, body, `rel="next" href="/photo/ada/c.jpg"`, `back" href="/photos/`+name+`?at=`, `value="un`+action+`"`)
		assertLacks(t, body, "b.jpg", "Slideshow")

		body, _ = b.Get("/photos/" + name + "/select")
		webtest.AssertContains(t, body, `action="/photos/several?section=`+name+`"`, `name="pick" value="/c.jpg"`, `value="un`+action+`"`)
		body, _ = b.PostForm("/photos/several?section="+name, "what", "un"+action, "pick", "/a.jpg", "pick", "/c.jpg", "back", "/photos/"+name)
		webtest.AssertContains(t, body, "<h2>No "+name)
		assertGrid(b, "/photos", "/a.jpg", "/b.jpg", "/c.jpg")
	}
}

func TestSections_UndoReturnsToPreviousSection(t *testing.T) {
	w, b := newTestEnv(t)
	changes := 0
	w.pages.OnVisibilityChange = func(ident.AccountID) { changes++ }
	w.writeFile("/a & b.jpg", testJPEG(1, "2024-07-14"))
	const photoURL = "/photo/ada/a%20&%20b.jpg"
	archived, _ := b.PostForm(photoURL, "what", "archive")
	hidden, _ := b.PostForm(photoURL, "what", "hide")

	// Forms on outdated pages must not reveal the photo.
	submitUndo(b, archived)
	b.PostForm(photoURL, "what", "archive")
	b.PostForm(photoURL, "what", "unarchive")
	assertGrid(b, "/photos/hidden", "/a & b.jpg")

	webtest.AssertContains(t, submitUndo(b, hidden), "Photo moved back.")
	assertGrid(b, "/photos/archive", "/a & b.jpg")
	if changes != 3 {
		t.Errorf("OnVisibilityChange was called %d times, want 3", changes)
	}
}

func TestHidden_HasNoThumbnailInFilesAndSurvivesDeletion(t *testing.T) {
	w, b := newTestEnv(t)
	w.writeFile("/a.jpg", testJPEG(1, "2024-07-14"))
	b.PostForm("/photo/ada/a.jpg", "what", "hide")
	files, _ := b.Get("/files/ada")
	webtest.AssertContains(t, files, "a.jpg")
	assertLacks(t, files, "/small/")
	removed, _ := b.PostForm("/photos/several?section=hidden", "what", "remove", "pick", "/a.jpg", "back", "/photos/hidden")
	assertGrid(b, "/photos/hidden")
	submitUndo(b, removed)
	assertGrid(b, "/photos/hidden", "/a.jpg")
}

func TestSections_RequireUpdatedBoxes(t *testing.T) {
	w, b := newTestEnv(t)
	w.pages.Library = photos.New(photos.Config{FormatLevel: func() uint64 { return 2 }})
	w.writeFile("/a.jpg", testJPEG(1, "2024-07-14"))
	body, _ := b.PostForm("/photo/ada/a.jpg", "what", "hide")
	webtest.AssertContains(t, body, "All boxes need an update")
	assertGrid(b, "/photos", "/a.jpg")
}
