package filesui

import (
	"bufio"
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/files/space"
	"redhen/appliance/files/upload"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/webtest"
	"redhen/raftnode/storage/manifest"
)

// buildBundleBody returns the body of a bundle, which is one request that uploads many small files.
// The arguments are pairs of path and content. A path that ends in a slash is a folder.
func buildBundleBody(pairs ...string) string {
	list, bytes := []uploadBundleEntry{}, ""
	for i := 0; i < len(pairs); i += 2 {
		path, folder := strings.CutSuffix(pairs[i], "/")
		list, bytes = append(list, uploadBundleEntry{i / 2, path, int64(len(pairs[i+1])), 1790000000000, folder}), bytes+pairs[i+1]
	}
	line, _ := json.Marshal(list) // never fails
	return string(line) + "\n" + bytes
}

func TestBundle_ReportsResultPerFile(t *testing.T) {
	w, b := newEnvWithBrowser(t)
	b.Upload("/files/ada?do=upload", "files", "taken.txt", "old", "same.txt", "same")
	large := strings.Repeat("hen ", 10_000)
	body := buildBundleBody("new.txt", "new", "taken.txt", "other", "same.txt", "same", "a/b/deep.txt", large, "A/b/next.txt", "",
		"a/empty/", "", "../out.txt", "x", "\x01", "x", strings.Repeat("d/", 70)+"x", "x")
	for range 2 { // the retry simulates a lost response
		a, code := sendUploadRequest(b, "POST", "/upload/ada/?bundle=k", body)
		if code != http.StatusOK || len(a.FileResults) != 9 {
			t.Fatalf("%d %+v", code, a)
		}
		for i, want := range []bundleEntryResult{{Name: "new.txt", DurableCopyCount: 2}, {Index: 1, Name: "taken (2).txt", DurableCopyCount: 2}, {Index: 2, Name: "same.txt", IsDuplicate: true}} {
			if a.FileResults[i] != want {
				t.Errorf("%+v, want %+v", a.FileResults[i], want)
			}
		}
		for i, f := range a.FileResults {
			if refused := f.ErrorText != ""; refused != (i >= 6) {
				t.Errorf("%+v", f)
			}
		}
	}
	page := b.PostForm("/files/ada?do=uploaded", "id", "k")
	page.WantHTML("@upload.done|n=4", "@kept.done", "@upload.same.too.one", "the new file was saved as “taken (2).txt”")
	page = b.PostForm("/files/ada?do=uploaded", "id", "k", "id", "forgotten", "sent", "105", "stopped", "yes")
	page.WantHTML("@upload.done|n=104", "@upload.same.too.one", "@upload.stopped")
	fs, _ := w.Space(t.Context(), webtest.AccountID("ada"), "ada")
	top, _ := fs.List(t.Context(), "/")
	if len(top) != 5 {
		t.Fatalf("%+v; want four files and one folder", top)
	}
	dir := top[0].Path // either "a" or "A", whichever was stored first
	if inside, _ := fs.List(t.Context(), dir); len(inside) != 2 {
		t.Errorf("%+v; want b and empty", inside)
	}
	if info, err := fs.Stat(t.Context(), dir+"/b/next.txt"); err != nil || !info.ModTime.Equal(time.UnixMilli(1790000000000)) {
		t.Errorf("%+v, %v", info, err)
	}
	if got := b.Fetch("/get/ada" + dir + "/b/deep.txt").Body; got != large {
		t.Errorf("%d bytes are not those that were sent", len(got))
	}
}

// TestBundle_UsesUploadTarget checks a request that uploads many small files at once (a bundle)
// through an [UploadTarget]. The target must choose the folder of each file, and each stored file
// must be retrievable by the upload ID in its thumbnail URL.
func TestBundle_UsesUploadTarget(t *testing.T) {
	w, b := newEnvWithBrowser(t)
	target := &UploadTarget{
		ChooseFolder:       func(context.Context, *space.FS, string, manifest.Content, time.Time) string { return "/Photos/2026" },
		ThumbnailUploadURL: func(_, id string) string { return id },
	}
	var uploadedFile space.Info
	b.Handler.(*http.ServeMux).HandleFunc("POST /add/{path...}", func(rw http.ResponseWriter, r *http.Request) {
		q := w.Renderer.NewRequest(rw, r)
		q.UserSession = account.Session{Account: webtest.AccountID("ada"), LoginName: "ada"}
		q.Serve(func(q *page.Request) error { return w.pages.BeginUpload(q, target) })
		uploadedFile, _ = w.pages.UploadedFile(q, "k.1")
	})
	a, code := sendUploadRequest(b, "POST", "/add/?bundle=k", buildBundleBody("one/image.jpg", "1", "two/image.jpg", "2", "empty/", ""))
	if code != http.StatusOK || len(a.FileResults) != 3 || a.FileResults[1].ThumbnailUploadURL != "k.1" || a.FileResults[2].ThumbnailUploadURL != "" || uploadedFile.Path != "/Photos/2026/image (2).jpg" {
		t.Errorf("%d %+v; the second is at %q", code, a, uploadedFile.Path)
	}
}

func TestBundle_RejectsInvalidRequests(t *testing.T) {
	w, b := newEnvWithBrowser(t)
	for body, wantRetry := range map[string]bool{
		"nonsense\n": false, `[{"size":-1}]` + "\n": false, `[{"size":1000000000000}]` + "\n": false, strings.Repeat(" ", maxBundleHeaderSize+1): false,
		"[" + strings.Repeat("{},", upload.MaxBundleFiles) + "{}]\n": false,
		`[{"path":"cut`: true, `[{"path":"cut","size":5}]` + "\nhen": true,
	} {
		if a, code := sendUploadRequest(b, "POST", "/upload/ada/?bundle=k", body); code != http.StatusBadRequest || a.ErrorText == "" || a.ShouldRetry != wantRetry {
			t.Errorf("%.40q: %d %+v", body, code, a)
		}
	}
	if a, code := sendUploadRequest(w.NewBrowser("ben"), "POST", "/upload/ada/?bundle=k", buildBundleBody("x", "x")); code != http.StatusNotFound {
		t.Errorf("into another's space: %d %+v", code, a)
	}
	w.SpaceStore("ada").InjectError(space.ErrFull)
	if a, _ := sendUploadRequest(b, "POST", "/upload/ada/?bundle=k", buildBundleBody("x", "x")); len(a.FileResults) != 1 || !strings.Contains(a.FileResults[0].ErrorText, "isn’t enough space") {
		t.Errorf("without room: %+v", a)
	}
	b.Get("/files/ada").WantHTML("@files.empty")
}

func FuzzReadMembers(f *testing.F) {
	f.Add(buildBundleBody("a/b.txt", "hen", "c/", ""))
	f.Add("[null,{}]\n")
	f.Add("null\n")
	f.Fuzz(func(t *testing.T, body string) {
		r := bufio.NewReaderSize(strings.NewReader(body), 16)
		list, err := readBundleEntries(r)
		rest, _ := r.ReadString(0)
		if _, want, _ := strings.Cut(body, "\n"); err == nil && (len(list) > upload.MaxBundleFiles || !strings.HasPrefix(want, rest)) {
			t.Errorf("%d members, and then %q", len(list), rest)
		}
	})
}
