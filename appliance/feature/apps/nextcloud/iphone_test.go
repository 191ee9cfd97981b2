package nextcloud_test

import (
	"strings"
	"testing"
	"time"

	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/health/status"
)

// The requests in this file, and the required contents of the responses, were taken from the source
// of nextcloud/NextcloudKit at 6d21f12.

// iPhonePropfindBody is the PROPFIND body of the iPhone app. Most of its properties declare their
// own namespace, and redhen has no prefix for some of these namespaces.
const iPhonePropfindBody = `<?xml version="1.0" encoding="UTF-8"?>
<d:propfind xmlns:d="DAV:" xmlns:oc="http://owncloud.org/ns" xmlns:nc="http://nextcloud.org/ns"><d:prop>
<d:displayname /><nc:share-download-limits /><d:getlastmodified /><d:getetag /><d:getcontenttype /><d:resourcetype /><d:quota-available-bytes /><d:getcontentlength />
<permissions xmlns="http://owncloud.org/ns"/><id xmlns="http://owncloud.org/ns"/><fileid xmlns="http://owncloud.org/ns"/><size xmlns="http://owncloud.org/ns"/>
<favorite xmlns="http://owncloud.org/ns"/><data-fingerprint xmlns="http://owncloud.org/ns"/><creation_time xmlns="http://nextcloud.org/ns"/>
<has-preview xmlns="http://nextcloud.org/ns"/><metadata-files-live-photo xmlns="http://nextcloud.org/ns"/>
<share-permissions xmlns="http://open-collaboration-services.org/ns"/><share-permissions xmlns="http://open-cloud-mesh.org/ns"/>
</d:prop></d:propfind>`

func proppatchBody(name, value string) string {
	return `<?xml version="1.0"?><d:propertyupdate` + xmlNamespaces + `><d:set><d:prop><` + name + `>` + value + `</` + name + `></d:prop></d:set></d:propertyupdate>`
}

func TestIPhone_LoginAndLogout(t *testing.T) {
	phone := newTestEnv(t).newClient(iPhoneAgent)
	got := phone.withPassword(password).expectStatus(200, "GET", "/ocs/v2.php/core/getapppassword", "", "OCS-APIRequest", "true")
	got.WantHTML("<ocs><data><apppassword>" + testAppPassword + "</apppassword></data>")
	phone.expectStatus(403, "GET", "/ocs/v2.php/core/getapppassword", "") // an app password, as found on a stolen phone, cannot be used to create another
	phone.withPassword(password).expectStatus(403, "GET", "/ocs/v2.php/core/getapppassword", "", "Sec-Fetch-Site", "cross-site")

	user := phone.expectStatus(200, "GET", "/ocs/v2.php/cloud/users/mia", "", "Accept", "application/json")
	if jsonValue(user, "ocs/meta/statuscode") != 200.0 || jsonValue(user, "ocs/data/displayname") != "Mia <M>" {
		t.Errorf("the user: %s", user.Body)
	}
	caps := phone.expectStatus(200, "GET", "/ocs/v1.php/cloud/capabilities", "", "Accept", "application/json")
	if jsonValue(caps, "ocs/meta/statuscode") != 100.0 || jsonValue(caps, "ocs/data/version/major") != 35.0 || jsonValue(caps, "ocs/data/capabilities/files/undelete") != true {
		t.Errorf("the capabilities: %s", caps.Body)
	}

	phone.withPassword(password).expectStatus(403, "DELETE", "/ocs/v2.php/core/apppassword", "")
	phone.expectStatus(200, "DELETE", "/ocs/v2.php/core/apppassword", "")
	if len(phone.revoked) != 1 || phone.revoked[0] != testAppPassword {
		t.Errorf("ended: %q", phone.revoked)
	}
}

func TestIPhone_UploadsLivePhoto(t *testing.T) {
	phone := newTestEnv(t).newClient(iPhoneAgent)
	const month = userFilesPath + "/Photos/2024/07/"
	phone.expectStatus(409, "PUT", month+"IMG_1.HEIC", "photo")
	put := phone.expectStatus(201, "PUT", month+"IMG_1.HEIC", "photo", "X-NC-WebDAV-Auto-Mkcol", "1", "X-OC-MTime", "1720884612.417", "X-OC-CTime", "1720884611.5")
	if h := put.Header; h.Get("OC-FileId") == "" || h.Get("OC-ETag") == "" || h.Get("X-OC-MTime") != "accepted" || h.Get("Redhen-Kept") != "2" {
		t.Errorf("the answer: %q", h)
	}

	const folder = "/remote.php/dav/uploads/mia/6F9619FF-8B86-D011-B42D-00C04FC964FF"
	headers := []string{"Destination", "https://hens.example" + month + "IMG_1.MOV", "OC-Total-Length", "11"}
	phone.expectStatus(404, "PROPFIND", folder, iPhonePropfindBody, "Depth", "0")
	phone.expectStatus(201, "MKCOL", folder, "", headers...)
	for i, part := range strings.Split("a film here", "") {
		phone.expectStatus(201, "PUT", folder+"/"+strings.Fields("1 2 3 4 5 6 7 8 9 10 11")[i], part, headers...)
		if i == 9 {
			phone.expectStatus(400, "MOVE", folder+"/.file", "", headers...)
		}
	}
	phone.expectStatus(412, "MOVE", folder+"/.file", "", append(headers, "If-Match", `"gone"`)...)
	moved := phone.expectStatus(201, "MOVE", folder+"/.file", "", append(headers, "Overwrite", "T", "X-OC-MTime", "1720884612.417")...)
	phone.assertFileContent("/Photos/2024/07/IMG_1.MOV", "a film here")

	phone.expectStatus(207, "PROPPATCH", month+"IMG_1.HEIC", proppatchBody("nc:metadata-files-live-photo", "4711"))
	list := phone.expectStatus(207, "PROPFIND", month, iPhonePropfindBody, "Depth", "1")
	rows := parseRows(t, list)
	_, isFolder := rows[0]["d:resourcetype d:collection"]
	if len(rows) != 3 || !isFolder || rows[0]["oc:size"] != "16" || rows[0]["d:quota-available-bytes"] != "75" {
		t.Fatalf("the list: %q", rows)
	}
	if r := rows[1]; r["nc:metadata-files-live-photo"] != "4711" || r["nc:creation_time"] != "1720884611" || r["oc:id"] != put.Header.Get("OC-FileId") {
		t.Errorf("the photo: %q", r)
	}
	if r := rows[2]; r["d:getetag"] != moved.Header.Get("OC-ETag") || r["oc:id"] != moved.Header.Get("OC-FileId") || r["d:getlastmodified"] != "Sat, 13 Jul 2024 15:30:12 GMT" {
		t.Errorf("the film: %q", r)
	}
	if _, responses, _ := strings.Cut(list.Body, "<d:response>"); strings.Contains(responses, "xmlns") {
		t.Errorf("a namespace inside a response: %s", responses)
	}
}

func TestIPhone_Search(t *testing.T) {
	phone := newTestEnv(t).newClient(iPhoneAgent)
	phone.uploadSampleFiles()
	between := func(prop, from, until string) string {
		return "<d:and>" + mediaTypeCondition + "<d:or><d:and>" + comparisonXML("lt", prop, until) + comparisonXML("gt", prop, from) + "</d:and></d:or></d:and>"
	}
	for _, c := range []struct{ name, scope, where, want string }{
		{"for ever", "/files/mia", between("d:getlastmodified", "0001-01-01T00:53:28+00:53", "4001-01-01T01:00:00+01:00"), "/new.png /Photos/2024/Küken.heic /Photos/2024/film.mov /Photos/old.JPG"},
		{"its folder", "/files/mia/Photos/2024", between("d:getlastmodified", "2023-11-14T23:13:20+01:00", "2023-11-14T23:13:23+01:00"), "/Photos/2024/film.mov"},
		{"when taken", "/files/mia/Photos", between("nc:metadata-photos-original_date_time", "-62135769600", "1700000002"), "/Photos/2024/film.mov /Photos/old.JPG"},
	} {
		got := rowPaths(parseRows(t, phone.expectStatus(207, "SEARCH", "/remote.php/dav", searchBody("oc:fileid", c.scope, c.where, orderNewestFirst))))
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: %q, want %s", c.name, got, c.want)
		}
	}

	for p, star := range map[string]string{"/new.png": "1", "/Photos/old.JPG": "0"} {
		phone.expectStatus(207, "PROPPATCH", userFilesPath+p, proppatchBody("oc:favorite", star))
	}
	rows := parseRows(t, phone.expectStatus(207, "REPORT", userFilesPath, `<oc:filter-files`+xmlNamespaces+`>`+propElement("oc:favorite")+`<oc:filter-rules><oc:favorite>1</oc:favorite></oc:filter-rules></oc:filter-files>`))
	if len(rows) != 1 || rows[0]["href"] != userFilesPath+"/new.png" || rows[0]["oc:favorite"] != "1" {
		t.Errorf("favourites: %q", rows)
	}
}

func TestNotifications_DismissedNoticeReturnsAfterAWeek(t *testing.T) {
	phone := newTestEnv(t).newClient(iPhoneAgent)
	phone.notices = []status.Notification{{Key: "a", Title: "Elm Road is away.", Text: "Nothing is lost.", Path: "/circle"}, {Key: "b", Title: "A box asks."}}
	const at = "/ocs/v2.php/apps/notifications/api/v2/notifications"
	fetch := func() pagetest.Response { return phone.expectStatus(200, "GET", at, "", "Accept", "application/json") }
	got := fetch()
	if _, err := time.Parse(time.RFC3339, jsonValue(got, "ocs/data/0/datetime").(string)); err != nil || jsonValue(got, "ocs/data/0/message") != "Nothing is lost." || jsonValue(got, "ocs/data/0/link") != "https://hens.example/circle" {
		t.Errorf("the list: %v, %s", err, got.Body)
	}
	phone.expectStatus(200, "DELETE", at+"/"+jsonValue(got, "ocs/data/0/object_id").(string), "")
	if got := fetch(); jsonValue(got, "ocs/data/0/subject") != "A box asks." {
		t.Errorf("one was wiped away: %s", got.Body)
	}
	phone.expectStatus(200, "DELETE", at, "")
	fetch().WantHTML(`"data":[]`)
	phone.store.AdvanceClock(7*24*time.Hour + time.Minute)
	if got := fetch(); jsonValue(got, "ocs/data/0/subject") != "Elm Road is away." {
		t.Errorf("a week later: %s", got.Body)
	}
}
