package filesui

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page/pagetest"
)

// sendUploadRequest sends a request of the resumable upload protocol, as the page's script does,
// and decodes the response.
func sendUploadRequest(b *pagetest.Browser, method, path, body string) (a uploadResponse, code int) {
	b.T.Helper()
	r := httptest.NewRequest(method, path, strings.NewReader(body))
	if body != "" {
		r.Header.Set("Content-Type", "application/octet-stream")
	}
	res := b.Send(r)
	if err := json.NewDecoder(strings.NewReader(res.Body)).Decode(&a); err != nil {
		b.T.Fatalf("%s %s: %d, %v", method, path, res.StatusCode, err)
	}
	return a, res.StatusCode
}

// TestResumableUpload_ResumesAtOffset checks that a large file arrives in pieces, that the upload
// resumes after an interruption, and that the page reports the outcome.
func TestResumableUpload_ResumesAtOffset(t *testing.T) {
	_, b := newEnvWithBrowser(t)
	video := strings.Repeat("a film about hens ", 200_000)
	begin := fmt.Sprintf("/upload/ada/Hens.mp4?size=%d&modified=1790000000000", len(video))
	a, code := sendUploadRequest(b, "POST", begin, "")
	if code != http.StatusOK || a.ID == "" || a.Offset != 0 {
		t.Fatalf("%d %+v", code, a)
	}
	if p, code := sendUploadRequest(b, "PUT", "/uploads/"+a.ID+"?at=0", video[:1_000_000]); code != http.StatusOK || p.Offset != 1_000_000 || p.Done {
		t.Fatalf("%d %+v", code, p)
	}
	if p, code := sendUploadRequest(b, "PUT", "/uploads/"+a.ID+"?at=5", "nonsense"); code != http.StatusConflict || p.Offset != 1_000_000 || !p.ShouldRetry {
		t.Errorf("a piece from elsewhere: %d %+v", code, p)
	}
	if p, _ := sendUploadRequest(b, "POST", begin, ""); p.ID != a.ID || p.Offset != 1_000_000 {
		t.Errorf("the page was loaded anew: %+v", p)
	}
	if p, _ := sendUploadRequest(b, "GET", "/uploads/"+a.ID, ""); p.Offset != 1_000_000 {
		t.Errorf("%+v", p)
	}
	p, code := sendUploadRequest(b, "PUT", "/uploads/"+a.ID+"?at=1000000", video[1_000_000:])
	if code != http.StatusOK || !p.Done || p.DurableCopyCount != 2 {
		t.Fatalf("%d %+v", code, p)
	}
	res := b.PostForm("/files/ada?do=uploaded", "id", a.ID, "failed", "Dogs.mp4", "why", "There isn’t enough space.")
	res.WantHTML("@upload.done.one|name=Hens.mp4", "@kept.done", "Dogs.mp4: There isn’t enough space.")
	if got := b.Fetch("/get/ada/Hens.mp4").Body; got != video {
		t.Errorf("%d bytes are not those that were sent", len(got))
	}
}

// TestResumableUpload_RejectsInvalidRequests checks that a user cannot continue another user's
// upload, and that an upload which cannot be stored gets an explanation.
func TestResumableUpload_RejectsInvalidRequests(t *testing.T) {
	w, b := newEnvWithBrowser(t)
	a, _ := sendUploadRequest(b, "POST", "/upload/ada/x.txt?size=5", "")
	ben := w.NewBrowser("ben")
	if p, code := sendUploadRequest(ben, "PUT", "/uploads/"+a.ID+"?at=0", "hello"); code != http.StatusNotFound || p.ErrorText == "" {
		t.Errorf("somebody else's: %d %+v", code, p)
	}
	if _, code := sendUploadRequest(ben, "POST", "/upload/ada/y.txt?size=5", ""); code != http.StatusNotFound {
		t.Errorf("into somebody else's files: %d", code)
	}
	for _, bad := range []string{"/upload/ada/x?size=-1", "/upload/ada/x?size=many", "/upload/ada/x"} {
		if _, code := sendUploadRequest(b, "POST", bad, ""); code != http.StatusBadRequest {
			t.Errorf("%s: %d", bad, code)
		}
	}
	if p, code := sendUploadRequest(b, "POST", "/uploads/"+a.ID+"/stop", ""); code != http.StatusOK {
		t.Errorf("stop: %d %+v", code, p)
	}
	w.SpaceStore("ada").InjectError(space.ErrFull)
	f, _ := sendUploadRequest(b, "POST", "/upload/ada/large?size=10000000000", "")
	p, code := sendUploadRequest(b, "PUT", "/uploads/"+f.ID+"?at=0", strings.Repeat("x", 1<<20))
	if code != http.StatusInsufficientStorage || !strings.Contains(p.ErrorText, "isn’t enough space") || p.ShouldRetry {
		t.Errorf("ten gigabytes into a full box: %d %+v", code, p)
	}
}

// TestClose_AbortsUploads checks that no upload keeps running when the box stops.
func TestClose_AbortsUploads(t *testing.T) {
	w, b := newEnvWithBrowser(t)
	a, _ := sendUploadRequest(b, "POST", "/upload/ada/x.txt?size=5", "")
	w.pages.Close()
	if _, code := sendUploadRequest(b, "GET", "/uploads/"+a.ID, ""); code != http.StatusNotFound {
		t.Errorf("%d", code)
	}
	b.Get("/files/ada").WantNo("x.txt")
}

// truncatedBody is a request body whose reads fail as if the connection had been cut.
type truncatedBody struct{}

func (truncatedBody) Read([]byte) (int, error) { return 0, io.ErrUnexpectedEOF }

func TestResumableUpload_RetriesTruncatedPiece(t *testing.T) {
	_, b := newEnvWithBrowser(t)
	a, _ := sendUploadRequest(b, "POST", "/upload/ada/x.txt?size=5", "")
	r := httptest.NewRequest("PUT", "/uploads/"+a.ID+"?at=0", io.MultiReader(strings.NewReader("he"), truncatedBody{}))
	r.Header.Set("Content-Type", "application/octet-stream")
	res := b.Send(r)
	var got uploadResponse
	if err := json.NewDecoder(strings.NewReader(res.Body)).Decode(&got); err != nil || !got.ShouldRetry || got.Offset != 2 {
		t.Fatalf("%d %+v, %v", res.StatusCode, got, err)
	}
	if p, _ := sendUploadRequest(b, "PUT", "/uploads/"+a.ID+"?at=2", "llo"); !p.Done {
		t.Errorf("%+v", p)
	}
}
