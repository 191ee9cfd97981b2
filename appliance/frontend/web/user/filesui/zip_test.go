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

	"redhen/raftnode/storage/chunk"
)

// failing is a browser at whose first bytes something happens.
type failing struct {
	*httptest.ResponseRecorder
	happen func()
}

func (f failing) Write(b []byte) (int, error) {
	f.happen()
	return f.ResponseRecorder.Write(b)
}

func TestAZipHasNoPartOfAFileAndWaitsOnce(t *testing.T) {
	w, b := ada(t)
	small := strings.Repeat("y", chunk.Size/4)
	b.upload("/files/ada?do=upload", "files", "a.bin", strings.Repeat("\x00", zipHolds+4*chunk.Size), "b.bin", small, "c.bin", small, "hens.txt", "red hens")
	r := httptest.NewRequest("GET", "/zip/ada/", nil)
	synctest.Test(t, func(t *testing.T) {
		begun, answer := time.Now(), failing{httptest.NewRecorder(), w.store("ada").LoseBytes}
		b.server.ServeHTTP(answer, r)
		got := unzip(t, answer.Body.Bytes())
		if len(got) != 2 || got["hens.txt"] != "red hens" || !bytes.Contains(answer.Body.Bytes()[:100], []byte("a.bin")) {
			t.Errorf("%q", slices.Sorted(maps.Keys(got)))
		}
		has(t, got["Not in here.txt"], "/a.bin: ", "/b.bin: ", "/c.bin: ")
		if took := time.Since(begun); took > 10*time.Second {
			t.Errorf("it took %s", took)
		}
	})
}

func TestWhatWasMovedTooDeepIsSaved(t *testing.T) {
	_, b := ada(t)
	down := strings.Repeat("/"+strings.Repeat("n", 30), 40)
	b.post("/upload/ada/a"+down, "folder", "yes")
	b.post("/upload/ada/b"+down, "folder", "yes")
	b.upload("/files/ada/b"+down+"?do=upload", "files", "egg.txt", "an egg")
	b.post("/files/ada/b?do=move", "to", "/a"+down)
	if body, _ := b.get("/get/ada/a" + down + "/b" + down + "/egg.txt"); body != "an egg" {
		t.Errorf("it cannot be opened: %.80s", body)
	}
	saved := false
	for name, text := range unzip(t, []byte(b.body(b.do(httptest.NewRequest("GET", "/zip/ada/", nil))))) {
		saved = saved || text == "an egg" && len(name) < 1000
	}
	if !saved {
		t.Error("it is not in the zip, or too deep to be unpacked")
	}
}
