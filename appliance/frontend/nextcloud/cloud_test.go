package nextcloud_test

import (
	"errors"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/files/space"
	"redhen/raftnode/storage/chunk"
)

func TestWhatIsNotHereIsRefusedInAFormThatAppsSurvive(t *testing.T) {
	desktop := newWorld(t).app(desktopAgent)
	for _, address := range []string{
		"/ocs/v2.php/apps/terms_of_service/terms?format=json", "/ocs/v2.php/core/navigation/apps", "/ocs/v3.php/cloud/user", "/index.php/avatar/mia/128",
		"/index.php/core/wipe/check", "/remote.php/dav/avatars/mia/128.png", "/remote.php/dav/comments/files/1", "/remote.php/new",
	} {
		got := desktop.want(404, "GET", address, "")
		if got.at("ocs") != nil || !strings.Contains(got.Body.String(), "something that redhen does not have") {
			t.Errorf("%s: %s", address, got.Body)
		}
	}
}

func TestOtherRequestsPassWhole(t *testing.T) {
	windows := newWorld(t).app("Microsoft-WebDAV-MiniRedir/10.0")
	for _, request := range []string{"PROPFIND /", "OPTIONS /", "PUT /dav/mia/a", "POST /index.php/login/v2", "GET /ocsigen", "GET /files/mia/remote.php"} {
		method, target, _ := strings.Cut(request, " ")
		if got := windows.want(http.StatusTeapot, method, target, propfind("d:getetag")).Body.String(); got != propfind("d:getetag") {
			t.Errorf("%s: the next door read %q", request, got)
		}
	}
}

func TestCalendarsAreFoundFromTheBareAddress(t *testing.T) {
	phone := newWorld(t).app("iOS/18.0 dataaccessd/1.0")
	if to := phone.with("").want(301, "PROPFIND", "/.well-known/caldav", "").Header().Get("Location"); to != "/remote.php/dav/" {
		t.Errorf("led to %s", to)
	}
	for _, at := range []string{"/", "/principals/", "/remote.php/dav/"} {
		got := phone.want(207, "PROPFIND", at, propfind("d:current-user-principal"), "Depth", "0").rows(t)
		if got[0]["d:current-user-principal d:href"] != "/remote.php/dav/principals/users/mia/" {
			t.Errorf("%s: %q", at, got)
		}
	}
}

// At 401 an app forgets its password.
func TestOnlyAWrongPasswordIs401(t *testing.T) {
	w := newWorld(t)
	desktop := w.app(desktopAgent)
	for _, address := range []string{"/remote.php/dav/files/", "/remote.php/webdav/", "/ocs/v1.php/cloud/user", "/index.php/core/preview?fileId=1"} {
		for _, secret := range []string{"", "wrong"} {
			w.unsure = nil
			if got := desktop.with(secret).want(401, "GET", address, "").Header().Values("WWW-Authenticate"); len(got) != 1 || !strings.HasPrefix(got[0], "Basic ") {
				t.Errorf("%s asks for %q", address, got)
			}
		}
		w.unsure = &account.SlowError{Wait: time.Minute}
		desktop.want(429, "GET", address, "")
		w.unsure = errors.New("no records here")
		desktop.want(503, "GET", address, "")
	}
}

func TestNobodyElsesNameLeadsAnywhere(t *testing.T) {
	desktop := newWorld(t).app(desktopAgent)
	desktop.someFiles()
	for _, request := range []string{
		"PROPFIND /remote.php/dav/files/anna/", "GET /remote.php/dav/files/anna/new.png", "GET /remote.php/dav/files/mia/../anna/new.png", "MKCOL /remote.php/dav/uploads/anna/1",
		"PROPFIND /remote.php/dav/trashbin/anna/trash", "GET /ocs/v2.php/cloud/users/anna", "PROPFIND /remote.php/dav/calendars/anna/",
	} {
		method, target, _ := strings.Cut(request, " ")
		desktop.want(404, method, target, "")
	}
	desktop.want(404, "SEARCH", "/remote.php/dav", searchFor("oc:id", "/files/anna", media, ""))
	desktop.want(502, "MOVE", files+"/new.png", "", "Destination", "/remote.php/dav/files/anna/new.png")
}

func TestBothPathsAreOneTree(t *testing.T) {
	desktop := newWorld(t).app(desktopAgent)
	put := desktop.want(201, "PUT", "/remote.php/webdav/a.txt", "a")
	moved := desktop.want(201, "MOVE", "/remote.php/webdav/a.txt", "", "Destination", "http://behind.a.proxy"+files+"/Photos/b.txt")
	if put.Header().Get("OC-FileId") != moved.Header().Get("OC-FileId") {
		t.Errorf("the id did not move with the file: %q, %q", put.Header(), moved.Header())
	}
	for _, root := range []string{"/remote.php/webdav", "/remote.php/dav/files/Mia"} {
		if got := desktop.want(207, "PROPFIND", root+"/Photos", "", "Depth", "1").rows(t); got[0]["href"] != root+"/Photos/" || got[1]["href"] != root+"/Photos/b.txt" {
			t.Errorf("below %s: %q", root, got)
		}
	}
	desktop.want(200, "GET", "//remote.php/dav//files/mia/Photos//b.txt", "")
	desktop.want(403, "PROPFIND", files, "", "Depth", "infinity")
}

// The desktop's condition is about where the file goes.
func TestPartsReplaceOnlyTheVersionThatTheAppSaw(t *testing.T) {
	desktop := newWorld(t).app(desktopAgent)
	old := desktop.want(201, "PUT", files+"/%C3%A4", "first").Header().Get("ETag")
	now := desktop.want(204, "PUT", files+"/%C3%A4", "second").Header().Get("ETag")
	const folder = "/remote.php/dav/uploads/mia/123"
	desktop.want(201, "MKCOL", folder, "")
	desktop.want(201, "PUT", folder+"/0000000000000000", "third")
	desktop.want(412, "MOVE", folder+"/.file", "", "Destination", files+"/%C3%A4", "If", "<"+files+"/%C3%A4> (["+old+"])")
	desktop.want(412, "MOVE", folder+"/.file", "", "Destination", files+"/%C3%A4", "Overwrite", "F")
	desktop.want(204, "MOVE", folder+"/.file", "", "Destination", files+"/%C3%A4", "If", "<"+files+"/%C3%A4> (["+now+"])")
	desktop.holds("/%C3%A4", "third")
}

// rival writes a file while the first bytes of another upload are read.
type rival struct{ write func() }

func (r rival) Read([]byte) (int, error) {
	r.write()
	return 0, io.EOF
}

func TestAnAppWhoseFileWentBesideFetchesTheRival(t *testing.T) {
	desktop := newWorld(t).app(desktopAgent)
	var first answer
	late := desktop.send("PUT", files+"/a.txt", io.MultiReader(rival{func() { first = desktop.want(201, "PUT", files+"/a.txt", "first") }}, strings.NewReader("late")))
	got, there := late.Header(), first.Header()
	if got.Get("Redhen-Beside") == "" || got.Get("OC-FileId") != there.Get("OC-FileId") || got.Get("OC-ETag") == "" || got.Get("OC-ETag") == there.Get("OC-ETag") {
		t.Errorf("%d %q; the rival has %q", late.Code, got, there)
	}
}

func TestTheSpaceSaysWhenAnAppHasSentAFile(t *testing.T) {
	w := newWorld(t)
	noted := func() bool {
		top, err := w.files.Stat(t.Context(), "/")
		return err == nil && top.Props[space.AppProp] != nil
	}
	w.app(androidAgent).want(201, "MKCOL", files+"/Camera", "")
	w.app("rclone/v1.60").want(201, "PUT", files+"/a.jpg", "a")
	before := noted()
	w.app(androidAgent).want(201, "PUT", files+"/b.jpg", "b")
	if before || !noted() {
		t.Errorf("before the app's first file: %v; after it: %v", before, noted())
	}
}

func TestAFullDiskIsASentenceInTheApp(t *testing.T) {
	phone := newWorld(t).app(androidAgent)
	phone.want(201, "MKCOL", "/remote.php/dav/uploads/mia/1", "")
	phone.store.Fail(chunk.ErrFull)
	for _, at := range []string{files + "/a.jpg", "/remote.php/dav/uploads/mia/1/000001"} {
		if got := phone.want(507, "PUT", at, "bytes").Body.String(); !strings.Contains(got, "<s:message>There is no room left for this.") {
			t.Errorf("%s: %s", at, got)
		}
	}
}

func TestAHouseAloneShowsListsOnlyToPhones(t *testing.T) {
	w := newWorld(t)
	w.alone, w.open, w.store.Houses = true, true, 1
	lists := [][3]string{
		{"PROPFIND", files + "/", ""}, {"PROPFIND", "/remote.php/webdav/Photos", ""}, {"SEARCH", "/remote.php/dav", searchFor("oc:id", "/files/mia", media, "")},
		{"PROPFIND", "/remote.php/dav/calendars/mia/", ""}, {"PROPFIND", "/remote.php/dav/addressbooks/users/mia/", ""},
	}
	for _, l := range lists {
		for _, agent := range []string{desktopAgent, "rclone/v1.60", "DAVx5/4.4", ""} {
			if got := w.app(agent).want(503, l[0], l[1], l[2]); got.Header().Get("Retry-After") == "" {
				t.Errorf("%s: no Retry-After", l[1])
			}
		}
		w.app(iPhoneAgent).want(207, l[0], l[1], l[2])
	}
	w.app(androidAgent).want(201, "PUT", files+"/phone.jpg", "a")
	w.app("rclone/v1.60").want(201, "PUT", files+"/rclone.jpg", "a")
	laptop := w.app(desktopAgent)
	laptop.want(503, "PUT", files+"/laptop.jpg", "a") // it would count on it
	laptop.holds("/laptop.jpg", "a")
}

func FuzzNoRequestIsAFaultOfTheBox(f *testing.F) {
	for _, seed := range [][4]string{
		{"SEARCH", "/remote.php/dav", searchFor(androidProps, "/files/mia", "<d:not>"+media+"</d:not>", "<d:limit><d:nresults>-1</d:nresults></d:limit>"), ""},
		{"SEARCH", "/remote.php/dav", searchFor("oc:id", "/files/mia/new.png/%zz", compare("like", "d:getcontenttype", "(%"), ""), ""},
		{"SEARCH", "/remote.php/dav", searchFor("oc:id", "/files/mia", compare("gt", "d:getlastmodified", "1e300"), ""), ""},
		{"PROPFIND", files + "/new.png/below", iPhoneList, "1"}, {"REPORT", files, "<a/>", ""}, {"LOCK", files + "/a", "", ""}, {"PUT", files + "/new.png/a/b", "", "1"},
		{"MOVE", "/remote.php/dav/uploads/mia/1/.file", "", files}, {"MOVE", "/remote.php/dav/uploads/mia/1/.file", "", "%"}, {"PUT", "/remote.php/dav/uploads/mia/1/-1", "a", ""},
		{"MOVE", "/remote.php/dav/trashbin/mia/trash/a.d1", "", ""}, {"GET", "/index.php/apps/files/api/v1/thumbnail/-1/99999999999/Photos", "", ""},
		{"DELETE", "/ocs/v2.php/apps/notifications/api/v2/notifications/x", "", ""}, {"PUT", files + "/\x00", "", ""}, {"DELETE", files, "", ""},
	} {
		f.Add(seed[0], seed[1], seed[2], seed[3])
	}
	f.Fuzz(func(t *testing.T, method, path, body, value string) {
		if _, err := http.NewRequest(method, "/", nil); err != nil || method == "" || method == "CONNECT" || !strings.HasPrefix(path, "/") {
			return
		}
		desktop := newWorld(t).app(desktopAgent)
		desktop.want(201, "PUT", files+"/new.png", "a")
		desktop.want(201, "MKCOL", "/remote.php/dav/uploads/mia/1", "")
		var headers []string
		for _, name := range strings.Fields("Destination Depth OC-Total-Length X-OC-Ctime X-NC-WebDAV-Auto-Mkcol Cookie") {
			headers = append(headers, name, value)
		}
		if got := desktop.send(method, (&url.URL{Path: path}).EscapedPath(), strings.NewReader(body), headers...); got.Code == 500 {
			t.Errorf("500: %s", got.Body)
		}
	})
}

// BenchmarkList is a folder of 1,000 photos as Android asks for it; the floor is the reading of their names.
func BenchmarkList(b *testing.B) {
	phone := newWorld(b).app(androidAgent)
	for i := range 1000 {
		phone.want(201, "PUT", files+"/Photos/"+strconv.Itoa(i)+".jpg", "a")
	}
	b.Run("floor", func(b *testing.B) {
		for b.Loop() {
			phone.files.List(b.Context(), "/Photos")
		}
	})
	b.Run("door", func(b *testing.B) {
		for b.Loop() {
			phone.want(207, "PROPFIND", files+"/Photos", propfind(androidProps), "Depth", "1")
		}
	})
}
