package photosui

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

func TestPhotosGoIntoTheFolderOfTheirMonth(t *testing.T) {
	w, b := ada(t)
	body, _ := b.upload("/photos/add", "files", "image.jpg", string(shot(1, "2024-07-13")), "image.jpg", string(shot(2, "2024-07-14")),
		"IMG-20190302-WA0004.jpg", string(shot(3, "")), "clip.mp4", string(aFilm(12, time.Minute)))
	has(t, body, "4 photos are here.", "Kept in 2 houses.", "<h2>March <span>2019</span></h2>")
	body, _ = b.upload("/photos/add", "files", "image.jpg", string(shot(1, "2024-07-13")), "notes.txt", "hens")
	has(t, body, "One other was here already", "“notes.txt” is no photo or film.")
	for _, path := range []string{"2024/07/image.jpg", "2024/07/image (2).jpg", "2019/03/IMG-20190302-WA0004.jpg", "2024/07/clip.mp4", "notes.txt"} {
		if !w.holds("/Photos/" + path) {
			t.Errorf("there is no %s", path)
		}
	}
	body, _ = b.upload("/photos/add", "files")
	has(t, body, "No photo was chosen")
	if b.upload("/photos/add", "files", "Takeout 1.zip", "PK"); b.path != "/photos/bring?from=%2FPhotos%2FTakeout+1.zip" {
		t.Errorf("a zip leads to %s", b.path)
	}
}

// piece is an answer of the protocol of uploads.
type piece struct {
	ID, Begin, Draw string
	At              int
	Done            bool
}

func (b *browser) piece(method, address string, body []byte) (p piece) {
	b.t.Helper()
	r := httptest.NewRequest(method, address, bytes.NewReader(body))
	r.Header.Set("Content-Type", "application/octet-stream")
	if err := json.NewDecoder(b.do(r).Body).Decode(&p); err != nil {
		b.t.Fatal(err)
	}
	return p
}

func TestAFilmGoesOnWhereItWasAndGetsItsPrint(t *testing.T) {
	w, b := ada(t)
	film := aFilm(12, time.Minute)
	address := fmt.Sprintf("%s/clip.mp4?size=%d&modified=1", b.piece("POST", "/photos/add/DCIM%20%231?folder=1", nil).Begin, len(film))
	first := b.piece("POST", address, nil)
	b.piece("PUT", "/uploads/"+first.ID+"?at=0", film[:20])
	again := b.piece("POST", address, nil)
	if again.ID != first.ID || again.At != 20 || !b.piece("PUT", "/uploads/"+again.ID+"?at=20", film[20:]).Done {
		t.Fatalf("it does not go on: %+v", again)
	}
	if _, code := w.loggedIn("ben").send(again.Draw, "application/octet-stream", bytes.NewReader(shot(1, ""))); code != http.StatusNotFound {
		t.Errorf("somebody else's print: %d", code)
	}
	b.send(again.Draw, "application/octet-stream", bytes.NewReader(shot(1, "")))
	if h := b.do(httptest.NewRequest("GET", "/print/ada/Photos/2024/07/clip.mp4", nil)).Header; h.Get("Content-Type") != "image/jpeg" {
		t.Errorf("its print: %v", h)
	}
	body, _ := b.post("/photos/added", "id", again.ID)
	if has(t, body, "“clip.mp4” is here."); w.holds("/DCIM #1") {
		t.Error("the folder that it had is made here")
	}
}

func TestAPhotoWithoutADateGoesByTheTimeOfItsFile(t *testing.T) {
	w, b := ada(t)
	photo := shot(1, "")
	p := b.piece("POST", fmt.Sprintf("/photos/add/scan.jpg?size=%d&modified=%d", len(photo), time.Date(2011, 5, 15, 0, 0, 0, 0, time.UTC).UnixMilli()), nil)
	if b.piece("PUT", "/uploads/"+p.ID+"?at=0", photo); p.Draw != "" || !w.holds("/Photos/2011/05/scan.jpg") {
		t.Errorf("it is elsewhere, or a browser is to draw it: %+v", p)
	}
}
