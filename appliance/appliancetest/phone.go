package appliancetest

import (
	"bytes"
	"net/http"
	"path"
	"regexp"
	"strconv"
	"testing"
	"time"

	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/media/phototest"
	"redhen/provision/testtier/testkit"
)

// Phone uploads photos to robin's files like the Nextcloud Android app.
type Phone struct {
	T            *testing.T
	Box          *Box
	ID, Password string
}

// Send sends a request for a path in robin's files.
func (p Phone) Send(method, name string, body []byte, header ...string) pagetest.Response {
	header = append(header, "Authorization", BasicAuth("robin", p.Password), "User-Agent", "Mozilla/5.0 (Android) Nextcloud-android/3.33.0", "X-NC-WebDAV-Auto-Mkcol", "1")
	return p.Box.NewBrowser().Do(method, path.Join("/remote.php/dav/files/robin", name), bytes.NewReader(body), header...)
}

// Upload stores a new photo whose file has the given age.
func (p Phone) Upload(name string, seed int, age time.Duration) pagetest.Response {
	p.T.Helper()
	return p.Send(http.MethodPut, name, PhonePhoto(seed), "X-OC-Mtime", strconv.FormatInt(time.Now().Add(-age).Unix(), 10)).WantStatus(http.StatusCreated)
}

// SendAsIPhone is like Send, with the User-Agent of the iPhone app.
func (p Phone) SendAsIPhone(method, name string, body []byte, header ...string) pagetest.Response {
	header = append(header, "Authorization", BasicAuth("robin", p.Password), "User-Agent", "Mozilla/5.0 (iOS) Nextcloud-iOS/7.1.0")
	return p.Box.NewBrowser().Do(method, path.Join("/remote.php/dav/files/robin", name), bytes.NewReader(body), header...)
}

// WantDate checks the date under "Delete from phone" on the phone's page. want is empty for none.
func (p Phone) WantDate(b *Browser, want string) pagetest.Response {
	p.T.Helper()
	time.Sleep(3 * time.Second) // lets the other boxes receive the upload
	r := b.Get("/devices/" + p.ID)
	var got string
	if m := regexp.MustCompile(`<time datetime="([^"]+)"`).FindStringSubmatch(r.Body); m != nil {
		got = m[1]
	}
	if got != want {
		p.T.Fatalf("the date at %s is %q, want %q:\n%s", b.TargetBox.Name, got, want, r.Body)
	}
	return r
}

// ConnectPhone creates an app password for a phone of robin.
func ConnectPhone(t *testing.T, box *Box, name string) Phone {
	id, password, err := box.Circle().AddAppPassword(t.Context(), "robin", name)
	testkit.Must(t, err)
	return Phone{t, box, id, password}
}

// ConnectPhoneOnPage connects robin's phone with the form of the connect page.
func ConnectPhoneOnPage(t *testing.T, page *Browser, fields ...string) Phone {
	r := page.PostForm("/me/devices", append(fields, "way", "phone", "device", "Pixel", "here", "on")...)
	return Phone{t, page.TargetBox, r.Matches(`/live/devices/(\w+)`)[0], r.Matches(`password:([^&]+)&`)[0]}
}

// PhonePhoto returns a photo without a date taken.
func PhonePhoto(seed int) []byte { return phototest.Photo{ColourSeed: seed}.JPEG() }

// PhotoTaken returns a photo with a date taken in its Exif data.
func PhotoTaken(seed int, at time.Time) []byte {
	return phototest.Photo{ColourSeed: seed, TakenAt: at}.JPEG()
}

// JulyOf returns noon on 10 July of a year. Simulated time starts in 2000.
func JulyOf(year int) time.Time { return time.Date(year, time.July, 10, 12, 0, 0, 0, time.UTC) }

// UnixHeader formats a time for a header such as X-OC-Mtime.
func UnixHeader(t time.Time) string { return strconv.FormatInt(t.Unix(), 10) }
