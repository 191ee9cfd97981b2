package filesui

import (
	"html"
	"image/jpeg"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"regexp"
	"strings"
	"testing"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page/pagetest"
)

func TestUploadAndDownload(t *testing.T) {
	_, b := newEnvWithBrowser(t)
	b.Upload("/files/ada?do=upload", "files", "hens.txt", "red hens", "eggs.txt", "three").WantHTML("@upload.done|n=2", "@kept.done", "hens.txt", "eggs.txt")
	b.Upload("/files/ada?do=upload", "files", "hens.txt", "brown hens").WantHTML("@upload.done.one|name=hens (2).txt", "“hens.txt” already exists", "@upload.replace.one")
	b.PostForm("/files/ada?do=replace", "new", "hens (2).txt", "old", "hens.txt").WantHTML("“hens.txt” replaced.", "The older version is kept").WantNo("hens (2).txt")
	res := b.Fetch("/get/ada/hens.txt")
	if got := res.Body; got != "brown hens" {
		t.Errorf("got %q", got)
	}
	for name, want := range map[string]string{"Content-Type": "text/plain; charset=utf-8", "Content-Security-Policy": "sandbox", "Content-Disposition": "inline"} {
		if !strings.Contains(res.Header.Get(name), want) {
			t.Errorf("%s: %q", name, res.Header.Get(name))
		}
	}
	r := httptest.NewRequest("GET", "/get/ada/hens.txt?save", nil)
	r.Header.Set("Range", "bytes=6-9")
	res = b.Send(r)
	if got := res.Body; res.StatusCode != http.StatusPartialContent || got != "hens" || !strings.HasPrefix(res.Header.Get("Content-Disposition"), "attachment") {
		t.Errorf("%d %q %v", res.StatusCode, got, res.Header)
	}
	r = httptest.NewRequest("GET", "/get/ada/hens.txt", nil)
	r.Header.Set("If-None-Match", res.Header.Get("ETag"))
	b.Send(r).WantStatus(http.StatusNotModified)
	b.Upload("/files/ada?do=upload", "files").WantHTML("Select a file.")
}

// TestDownload_SupportsVideoSeeking checks that a video is embedded in its page, and that a browser
// can request the range that the user seeks to: the middle, the end, or the remainder.
func TestDownload_SupportsVideoSeeking(t *testing.T) {
	_, b := newEnvWithBrowser(t)
	video := strings.Repeat("0123456789", 300_000) // three chunks
	b.Upload("/files/ada?do=upload", "files", "hens.mp4", video)
	b.Get("/files/ada/hens.mp4").WantHTML(`<video src="/get/ada/hens.mp4" controls preload="metadata">`)
	get := func(byteRange, tag string) (pagetest.Response, string) {
		r := httptest.NewRequest("GET", "/get/ada/hens.mp4", nil)
		r.Header.Set("Range", byteRange)
		if tag != "" {
			r.Header.Set("If-Range", tag)
		}
		res := b.Send(r)
		return res, res.Body
	}
	for byteRange, want := range map[string]string{
		"bytes=0-": video, "bytes=1048570-1048580": video[1048570:1048581], "bytes=-7": video[len(video)-7:], "bytes=2999990-9999999": video[2999990:],
	} {
		res, got := get(byteRange, "")
		if got != want || res.StatusCode != http.StatusPartialContent || res.Header.Get("Content-Type") != "video/mp4" || res.Header.Get("Accept-Ranges") != "bytes" {
			t.Errorf("%s: %d, %d bytes, %v", byteRange, res.StatusCode, len(got), res.Header)
		}
	}
	if res, _ := get("bytes=3000000-", ""); res.StatusCode != http.StatusRequestedRangeNotSatisfiable {
		t.Errorf("beyond the end: %d", res.StatusCode)
	}
	if res, got := get("bytes=5-6", `"another version"`); res.StatusCode != http.StatusOK || got != video {
		t.Errorf("of another version: %d, %d bytes", res.StatusCode, len(got))
	}
}

// TestFileAction_StaleFormChangesNothing checks that a form from an outdated page changes nothing,
// and leads to where the file is now.
func TestFileAction_StaleFormChangesNothing(t *testing.T) {
	_, b := newEnvWithBrowser(t)
	b.Upload("/files/ada?do=upload", "files", "hens.txt", "red hens")
	b.PostForm("/files/ada/hens.txt?do=rename", "name", "our hens.txt")
	for _, old := range [][3]string{{"rename", "name", "the hens.txt"}, {"move", "to", "/"}, {"remove", "", ""}} {
		if old[0] == "move" {
			b.PostForm("/files/ada?do=mkdir", "folder", "Garden")
			old[2] = "/Garden"
		}
		res := b.PostForm("/files/ada/hens.txt?do="+old[0], old[1], old[2])
		if res.StatusCode != http.StatusOK {
			t.Errorf("%s: %d", old[0], res.StatusCode)
		}
		res.WantHTML("Someone else has renamed, moved or deleted “hens.txt”", "nothing is lost", "our hens.txt")
	}
	if got := b.Fetch("/get/ada/our%20hens.txt").Body; got != "red hens" {
		t.Errorf("got %q", got)
	}
}

func TestFolder_CreateRenameMoveAndSearch(t *testing.T) {
	_, b := newEnvWithBrowser(t)
	b.PostForm("/files/ada?do=mkdir", "folder", "Garden").WantHTML("@file-action.mkdir|name=Garden")
	res := b.PostForm("/files/ada?do=mkdir", "folder", "Garden").WantStatus(http.StatusUnprocessableEntity)
	res.WantHTML("@problem.exists.what", `value="Garden"`)
	b.PostForm("/files/ada?do=mkdir", "folder", " ").WantHTML("@required.folder")
	b.PostForm("/files/ada?do=mkdir", "folder", "a/b").WantHTML("@problem.bad-name.what")
	b.Upload("/files/ada?do=upload", "files", "a.txt", "x")
	b.PostForm("/files/ada/a.txt?do=rename", "name", "b.txt").WantHTML("@file-action.rename|old=a.txt|name=b.txt", "Undo")
	b.PostForm("/files/ada/b.txt?do=rename", "name", "Garden").WantHTML("@problem.exists.what")
	b.PostForm("/files/ada/b.txt?do=rename", "name", "x/y").WantHTML("@problem.bad-name.what")
	b.PostForm("/files/ada/b.txt?do=move", "to", "/Garden").WantHTML("“b.txt” moved to “Garden”.")
	b.Get("/files/ada/Garden").WantHTML("b.txt", `href="/files/ada"`)
	b.Get("/files/ada?q=B.T").WantHTML("@files.found|q=B.T", "b.txt", "/Garden")
	b.Get("/files/ada?q=nothing").WantHTML("No results for “nothing”")
}

var versionFieldPattern = regexp.MustCompile(`name="version" value="([^"]+)"`)

func TestVersions_ListDownloadAndRestore(t *testing.T) {
	_, b := newEnvWithBrowser(t)
	b.Upload("/files/ada?do=upload", "files", "a.txt", "first")
	b.Upload("/files/ada?do=upload", "files", "a.txt", "second")
	b.PostForm("/files/ada?do=replace", "new", "a (2).txt", "old", "a.txt")
	p := b.Get("/files/ada/a.txt").WantHTML("<pre class=\"preview\">second</pre>", "@file.versions", "Current", "by Ada Brown")
	v := versionFieldPattern.FindStringSubmatch(p.Body)
	if v == nil {
		t.Fatal("no version")
	}
	res := b.Fetch("/get/ada/a.txt?version=" + url.QueryEscape(v[1]))
	if got := res.Body; got != "first" {
		t.Errorf("the old version: %q", got)
	}
	b.PostForm("/files/ada/a.txt?do=restore", "version", v[1]).WantHTML("<pre class=\"preview\">first</pre>", "@file-action.restore|name=a.txt")
	if code := b.Get("/get/ada/a.txt?version=nonsense").StatusCode; code != http.StatusNotFound {
		t.Errorf("a version of nothing: %d", code)
	}
}

// TestStorageErrors_AreExplainedToUser checks that an error from the storage layer is shown as an
// explanation for users, and never as a Go error.
func TestStorageErrors_AreExplainedToUser(t *testing.T) {
	w, b := newEnvWithBrowser(t)
	w.SpaceStore("ada").InjectError(space.ErrFull)
	res := b.Upload("/files/ada?do=upload", "files", "a.txt", "x")
	res.WantHTML("No files could be saved.", "There isn’t enough space.", `href="/storage"`).WantText("@problem.full.do")
	w.SpaceStore("ada").InjectError(os.ErrInvalid)
	b.PostForm("/files/ada?do=mkdir", "folder", "x").WantNo("invalid argument").WantHTML("@problem.inside.what")
}

func TestUpload_TruncatedFileIsNotStored(t *testing.T) {
	_, b := newEnvWithBrowser(t)
	res := b.PostBody("/files/ada?do=upload", "multipart/form-data; boundary=x", strings.NewReader("--x\r\nContent-Disposition: form-data; name=files; filename=a.txt\r\n\r\nhalf a fi"))
	res.WantHTML("@upload.none")
	b.Get("/files/ada").WantNo("a.txt")
}

// TestThumbnail_FallsBackToIcon checks that a listing has thumbnails for photos, and an icon for a
// file that has no thumbnail, so that a browser never shows a broken image.
func TestThumbnail_FallsBackToIcon(t *testing.T) {
	_, b := newEnvWithBrowser(t)
	b.Upload("/files/ada?do=upload", "files", "sunset.jpg", testJPEG(), "broken.jpg", "\xff\xd8\xff\xe0 no picture", "hens.txt", "red hens")
	p := b.Get("/files/ada")
	if n := strings.Count(p.Body, `src="/small/ada/`); n != 2 {
		t.Errorf("%d small pictures in %s", n, p.Body)
	}
	thumbnailURL := html.UnescapeString(findAttrValue(t, p.Body, `src="`, "/small/ada/sunset.jpg"))
	for range 2 {
		res := b.Fetch(thumbnailURL)
		img, err := jpeg.Decode(strings.NewReader(res.Body))
		if res.StatusCode != http.StatusOK || err != nil || img.Bounds().Dx() != thumbnailSize || !strings.Contains(res.Header.Get("Cache-Control"), "immutable") {
			t.Fatalf("%d, %v", res.StatusCode, err)
		}
	}
	for _, path := range []string{"/small/ada/broken.jpg", "/small/ada/hens.txt"} {
		for range 2 {
			res := b.Fetch(path)
			if body := res.Body; res.StatusCode != http.StatusOK || res.Header.Get("Content-Type") != "image/svg+xml" || !strings.HasSuffix(strings.TrimSpace(body), "</svg>") {
				t.Errorf("%s: %d %s", path, res.StatusCode, body)
			}
		}
	}
	for _, path := range []string{"/small/ada/nothing.jpg", "/small/ben/sunset.jpg"} {
		b.Fetch(path).WantStatus(http.StatusNotFound)
	}
}

// findAttrValue returns the value of the first attribute whose value starts with prefix.
func findAttrValue(t *testing.T, body, name, prefix string) string {
	t.Helper()
	_, rest, ok := strings.Cut(body, name+prefix)
	if !ok {
		t.Fatalf("no %s%s in %s", name, prefix, body)
	}
	rest, _, _ = strings.Cut(rest, `"`)
	return prefix + rest
}

func TestFilePage_ShowsRenditionOfHEIC(t *testing.T) {
	_, b := newEnvWithBrowser(t)
	const heicHeader = "\x00\x00\x00\x18ftypheic\x00\x00\x00\x00mif1heic"
	b.Upload("/files/ada?do=upload", "files", "hen.heic", heicHeader, "egg.jpg", testJPEG())
	for name, want := range map[string]string{"hen.heic": `<img src="/screen/ada/hen.heic"`, "egg.jpg": `<img src="/get/ada/egg.jpg"`} {
		if res := b.Get("/files/ada/" + name); !strings.Contains(res.Body, want) {
			t.Errorf("the page of %s lacks %s", name, want)
		}
	}
}
