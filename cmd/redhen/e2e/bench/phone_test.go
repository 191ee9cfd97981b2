//go:build bench

package bench

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"
)

// wifiReader delivers its bytes at the rate of a phone's Wi-Fi, 160 Mbit/s.
type wifiReader struct {
	io.Reader
	due time.Time
}

func (w *wifiReader) Read(b []byte) (int, error) {
	n, err := w.Reader.Read(b[:min(len(b), 64<<10)])
	w.due = w.due.Add(time.Duration(n) * time.Second / (160e6 / 8))
	time.Sleep(time.Until(w.due))
	return n, err
}

// uploadLikeAndroid uploads 40 photos of 3 MB into a new folder, one at a time and with the requests
// of UploadFileOperation in nextcloud/android. It returns each response's Redhen-Kept header.
func (c userClient) uploadLikeAndroid(t *testing.T, folder string) (copies string) {
	send := func(wantStatus int, method, url string, size int64) http.Header {
		req, err := http.NewRequest(method, url, nil)
		must(t, err)
		if size > 0 {
			req.Body, req.ContentLength = io.NopCloser(&wifiReader{randomData(size), time.Now()}), size
			req.Header.Set("OC-Total-Length", strconv.FormatInt(size, 10))
			req.Header.Set("X-OC-Mtime", "1720884612")
		} else if method == "PROPFIND" {
			req.Header.Set("Depth", "0")
		}
		req.Header.Set("User-Agent", "Mozilla/5.0 (Android) Nextcloud-android/3.33.0")
		req.SetBasicAuth(c.login, c.appPassword)
		resp, err := c.httpClient.Do(req)
		must(t, err)
		defer resp.Body.Close()
		if _, err := io.Copy(io.Discard, resp.Body); err != nil || resp.StatusCode != wantStatus {
			t.Fatalf("%s %s: %s, %v", method, url, resp.Status, err)
		}
		return resp.Header
	}
	send(http.StatusCreated, "MKCOL", folder, 0)
	for i := range 40 {
		photo := fmt.Sprintf("%sIMG_%04d.jpg", folder, i)
		send(http.StatusNotFound, http.MethodHead, photo, 0)
		copies += send(http.StatusCreated, http.MethodPut, photo, 3e6).Get("Redhen-Kept")
		send(http.StatusMultiStatus, "PROPFIND", photo, 0)
	}
	return copies
}

// TestPhone_PhotoUpload measures how long a phone at home is busy with its photos if the uplink has
// 10 Mbit/s, and how long other writes then take behind the backlog.
func TestPhone_PhotoUpload(t *testing.T) {
	requireTools(t)
	c := newThreeHouseCircle(t)
	b := c.boxes[0]
	phone, other := c.addUserLedBy(t, b, "mia").clientFor(b), c.addUserLedBy(t, b, "ben").clientFor(b)
	c.SetLine(Line{BytesPerSecond: 10e6 / 8, RoundTripTime: RoundTripTime, MaxQueueDelay: maxQueueDelay})
	self, err := os.Executable()
	must(t, err)
	b.startProgram(t, self, "-webdav", t.TempDir())
	plainURL := fmt.Sprintf("http://%s:8082/", b.lanAddr)
	eventually(t, func() error { return httpGet(phone.httpClient, plainURL+"ready", io.Discard) })
	writeTime := func(d userClient, size int64) float64 {
		return milliseconds(medianDuration(5, func() { must(t, d.putDurable("note", randomData(size))) }))
	}
	idleSmall, idleMedium := writeTime(phone, 1000), writeTime(other, 100_000)

	var copies string
	baseline := timeCall(func() { phone.uploadLikeAndroid(t, plainURL+"Camera/") })
	took := timeCall(func() { copies = phone.uploadLikeAndroid(t, b.URL()+"/remote.php/dav/files/mia/Camera/") })
	printMeasurement("phone_photos", took.Seconds(), "s", baseline.Seconds())
	printMeasurement("write_behind_photos", writeTime(phone, 1000), "ms", idleSmall)
	printMeasurement("write_100kB_behind_photos", writeTime(other, 100_000), "ms", idleMedium)
	before := c.BytesSent(b.publicAddr, c.boxes[1].publicAddr) + c.BytesSent(b.publicAddr, c.boxes[2].publicAddr)
	time.Sleep(10 * time.Second)
	sent := c.BytesSent(b.publicAddr, c.boxes[1].publicAddr) + c.BytesSent(b.publicAddr, c.boxes[2].publicAddr) - before
	printMeasurement("photo_backlog_rate", float64(sent)*8/10/1e6, "Mbit/s", 10)
	if strings.Contains(copies, "2") {
		t.Errorf("the photos were acknowledged in %s houses", copies)
	}
}
