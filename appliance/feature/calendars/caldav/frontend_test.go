package caldav_test

import (
	"context"
	"crypto/sha1"
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"redhen/appliance/feature/apps/nextcloud"
	"redhen/appliance/feature/calendars/caldav"
	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/appliance/files/upload"
	"redhen/appliance/frontend/page/pagetest"
)

const (
	userFilesPath = "/remote.php/dav/files/mia"
	uploadFolder  = "/remote.php/dav/uploads/mia/video"

	iPhoneAgent  = "Mozilla/5.0 (iOS) Nextcloud-iOS/7.1.0"
	desktopAgent = "Mozilla/5.0 (Linux) mirall/3.7.3 (Nextcloud)"
)

// appClient is an app of the user mia at a Nextcloud frontend that serves calendars. It also fakes
// the dependencies of that frontend.
type appClient struct {
	t             *testing.T
	handler       http.Handler
	store         *spacetest.Store
	userFS        *space.FS
	userAgent     string
	password      string // empty for requests without credentials
	isPartitioned bool
}

func newAppClient(t *testing.T, userAgent string) *appClient {
	c := &appClient{t: t, store: spacetest.New(t), userAgent: userAgent, password: "secret"}
	c.store.DurableCopies = 2
	c.userFS = space.New(space.Config{Store: c.store, Account: "a1"})
	uploads := upload.OpenManager(t.TempDir(), "", nil)
	t.Cleanup(uploads.Close)
	frontend := nextcloud.New(nextcloud.Config{Authenticator: c, UploadManager: uploads, Now: c.store.Now})
	frontend.ServeCalendars(caldav.NewHandler(organizer.New()))
	c.handler = frontend.Middleware(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusTeapot)
	}))
	if _, err := c.userFS.Mkdir(t.Context(), "/Photos", space.WriteOptions{}); err != nil {
		t.Fatal(err)
	}
	return c
}

func (c *appClient) Authenticate(context.Context, string, string) (nextcloud.User, error) {
	return nextcloud.User{ID: "a1", Login: "mia", FullName: "Mia", SpaceID: 1, Files: c.userFS, ReadState: c}, nil
}

func (c *appClient) Barrier(context.Context) error {
	if c.isPartitioned {
		return space.ErrBoxBehindClient
	}
	return nil
}

func (c *appClient) ReadToken(context.Context) (string, bool, error) {
	return "mark", c.isPartitioned, nil
}

func (c *appClient) CheckReadToken(context.Context, string) error { return nil }

func (c *appClient) send(method, target string, body io.Reader, header ...string) pagetest.Response {
	header = append([]string{"User-Agent", c.userAgent}, header...)
	r := pagetest.NewRequest(c.t, method, "https://hens.example"+target, body, header...)
	if c.password != "" {
		r.SetBasicAuth("mia", c.password)
	}
	return pagetest.Serve(c.t, c.handler, r)
}

// expectStatus sends a request and fails the test unless the response has the given status.
func (c *appClient) expectStatus(status int, method, target, body string, header ...string) pagetest.Response {
	c.t.Helper()
	return c.send(method, target, strings.NewReader(body), header...).WantStatus(status)
}

func (c *appClient) assertFileContent(path, want string) {
	c.t.Helper()
	assertEqual(c.t, c.expectStatus(200, "GET", userFilesPath+path, "").Body, want)
}

// fileProp returns the text of a property, given by its local name, of a file or folder.
func (c *appClient) fileProp(path, local string) string {
	c.t.Helper()
	listing := c.expectStatus(207, "PROPFIND", userFilesPath+path, "", "Depth", "0")
	decoder := xml.NewDecoder(strings.NewReader(listing.Body))
	for {
		token, err := decoder.Token()
		if err != nil {
			c.t.Fatalf("%s has no property %s: %v", path, local, err)
		}
		if start, ok := token.(xml.StartElement); ok && start.Name.Local == local {
			var text string
			if err := decoder.DecodeElement(&text, &start); err != nil {
				c.t.Fatal(err)
			}
			return text
		}
	}
}

func TestCalDAV_DiscoveryFromHostName(t *testing.T) {
	phone := newAppClient(t, "iOS/18.0 dataaccessd/1.0")
	const body = `<d:propfind xmlns:d="DAV:"><d:prop><d:current-user-principal/></d:prop></d:propfind>`
	for _, at := range []string{"/", "/principals/", "/remote.php/dav/"} {
		phone.expectStatus(207, "PROPFIND", at, body, "Depth", "0").
			WantHTML("<d:current-user-principal><d:href>/remote.php/dav/principals/users/mia/</d:href>")
	}
	phone.password = ""
	assertEqual(t, phone.expectStatus(301, "PROPFIND", "/.well-known/caldav", "").Header.Get("Location"), "/remote.php/dav/")
	options := phone.expectStatus(200, "OPTIONS", "/remote.php/dav/", "").Header
	assertEqual(t, options.Get("DAV"), "1, 2, 3, extended-mkcol, calendar-access, addressbook")
}

func TestCalDAV_RejectsOtherUsersPaths(t *testing.T) {
	newAppClient(t, desktopAgent).expectStatus(404, "PROPFIND", "/remote.php/dav/calendars/anna/", "")
}

func TestCalDAV_VerifiesChecksum(t *testing.T) {
	checksum := fmt.Sprintf("SHA1:%x", sha1.Sum([]byte(benCard)))
	newAppClient(t, desktopAgent).expectStatus(400, "PUT", "/remote.php/dav/calendars/mia/Personal/a.ics", vetEvent, "OC-Checksum", checksum)
}

func TestCalDAV_ExplainsOversizedItem(t *testing.T) {
	large := strings.Repeat("x", organizer.MaxItemBytes+1)
	newAppClient(t, desktopAgent).expectStatus(413, "PUT", "/remote.php/dav/calendars/mia/Personal/a.ics", large).
		WantText("@problem.item-limit.what")
}

func TestCalDAV_PartitionedBoxServesListingsOnlyToPhones(t *testing.T) {
	c := newAppClient(t, "")
	c.isPartitioned = true
	c.store.DurableCopies = 1
	for _, home := range []string{"/remote.php/dav/calendars/mia/", "/remote.php/dav/addressbooks/users/mia/"} {
		for _, agent := range []string{desktopAgent, "rclone/v1.60", "DAVx5/4.4", ""} {
			c.userAgent = agent
			if got := c.expectStatus(503, "PROPFIND", home, ""); got.Header.Get("Retry-After") == "" {
				t.Errorf("%s: no Retry-After", home)
			}
		}
		c.userAgent = iPhoneAgent
		c.expectStatus(207, "PROPFIND", home, "")
	}
}
