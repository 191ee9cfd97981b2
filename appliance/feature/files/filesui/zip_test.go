package filesui

import (
	"bytes"
	"maps"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/frontend/page/pagetest"
	"redhen/raftnode/storage/chunk"
)

// hookedRecorder is a response recorder that calls onWrite before each write, so that a test can
// inject a failure once the response has started.
type hookedRecorder struct {
	*httptest.ResponseRecorder
	onWrite func()
}

func (r hookedRecorder) Write(b []byte) (int, error) {
	r.onWrite()
	return r.ResponseRecorder.Write(b)
}

func TestZip_OmitsUnreadableFilesAndWaitsOnce(t *testing.T) {
	w, b := newEnvWithBrowser(t)
	small := strings.Repeat("y", chunk.MaxSize/4)
	b.Upload("/files/ada?do=upload", "files", "a.bin", strings.Repeat("\x00", 6*chunk.MaxSize), "b.bin", small, "c.bin", small, "hens.txt", "red hens")
	r := httptest.NewRequest("GET", "/zip/ada/", nil)
	synctest.Test(t, func(t *testing.T) {
		start, recorder := time.Now(), hookedRecorder{httptest.NewRecorder(), w.SpaceStore("ada").MakeChunksUnavailable}
		b.Handler.ServeHTTP(recorder, r)
		got := unzip(t, recorder.Body.Bytes())
		if len(got) != 2 || got["hens.txt"] != "red hens" || !bytes.Contains(recorder.Body.Bytes()[:100], []byte("a.bin")) {
			t.Errorf("%q", slices.Sorted(maps.Keys(got)))
		}
		pagetest.Want(t, got["Not in here.txt"], "/a.bin: ", "/b.bin: ", "/c.bin: ")
		if took := time.Since(start); took > 10*time.Second {
			t.Errorf("it took %s", took)
		}
	})
}

func TestZip_RelocatesTooDeepFolders(t *testing.T) {
	_, b := newEnvWithBrowser(t)
	deepPath := strings.Repeat("/"+strings.Repeat("n", 30), 40)
	b.PostForm("/upload/ada/a"+deepPath, "folder", "yes")
	b.PostForm("/upload/ada/b"+deepPath, "folder", "yes")
	b.Upload("/files/ada/b"+deepPath+"?do=upload", "files", "egg.txt", "an egg")
	b.PostForm("/files/ada/b?do=move", "to", "/a"+deepPath)
	if res := b.Get("/get/ada/a" + deepPath + "/b" + deepPath + "/egg.txt"); res.Body != "an egg" {
		t.Errorf("it cannot be opened: %.80s", res.Body)
	}
	saved := false
	for name, text := range unzip(t, []byte(b.Fetch("/zip/ada/").Body)) {
		saved = saved || text == "an egg" && len(name) < 1000
	}
	if !saved {
		t.Error("it is not in the zip, or too deep to be unpacked")
	}
}

func TestZip_SelectionResumesUntilAFileChanges(t *testing.T) {
	_, b := newEnvWithBrowser(t)
	b.Upload("/files/ada?do=upload", "files", "a.txt", "hens", "b.txt", "eggs", "c.txt", "corn")
	form := strings.NewReader("pick=a.txt&pick=c.txt&what=zip")
	location := b.Send(pagetest.NewRequest(t, "POST", "/files/ada?do=several", form, "Content-Type", "application/x-www-form-urlencoded", "Accept", "text/html")).WantStatus(303).Header.Get("Location")
	whole := b.Fetch(location)
	if got := unzip(t, []byte(whole.Body)); len(got) != 2 || got["c.txt"] != "corn" {
		t.Fatalf("%q at %s", got, location)
	}
	resume := func() pagetest.Response {
		return b.Fetch(location, "Range", "bytes=50-", "If-Range", whole.Header.Get("ETag"))
	}
	if resume().WantStatus(206).Body != whole.Body[50:] {
		t.Error("the rest differs")
	}
	b.PostForm("/files/ada?do=several", "pick", "c.txt", "what", "remove")
	b.Upload("/files/ada?do=upload", "files", "c.txt", "rice")
	resume().WantStatus(200)
	b.Get("/zip/ada/?selection=x").WantStatus(404)
}
