//go:build bench

package bench

import (
	"fmt"
	"net/http"
	"regexp"
	"testing"
	"time"
)

// agedRequest is a request that is measured right after a change.
type agedRequest struct {
	name string
	// change is made before each request. Nil means that Anna's phone uploads a photo.
	change func(*agedHousehold, *testing.T)
	// prepare returns the function that sends the request and returns the response. It is called
	// before each change, and is not measured.
	prepare preparedRequest
	want    string // a part of the response
	// showsUpload marks a response that must name the photo that was just uploaded.
	showsUpload bool
	// showsAll marks a page that has a row for every album, share or person.
	showsAll bool
}

type preparedRequest func(*agedHousehold, *testing.T) func() string

// agedRequests lists the requests in the order of their measurement. Those whose changes add rows to
// other responses come last.
var agedRequests = []agedRequest{
	{name: "albums", prepare: annaGets("/albums"), want: "Trip 19", showsAll: true},
	{name: "favourites", prepare: annaGets("/photos/favourites"), want: photoName(0)},
	{name: "shared", prepare: annaGets("/shared"), want: "Folder-1"},
	{name: "files", prepare: annaGets("/files/anna"), want: "Camera"},
	{name: "camera_folder", prepare: annaGets("/files/anna/Camera"), want: "IMG_"},
	{name: "search", prepare: annaGets("/files/anna?q=invoice"), want: "invoice-1.txt"},
	{name: "calendar", prepare: annaGets("/calendar"), want: "Event "},
	{name: "contacts", prepare: annaGets("/contacts")},
	{name: "trash", prepare: annaGets("/removed")},
	{name: "status", prepare: annaGets("/circle"), showsAll: true},
	{name: "settings", prepare: annaGets("/settings")},
	{name: "poll_home_status", prepare: annaGets("/live/home")},
	{name: "poll_home_photos", prepare: annaGets("/live/home/things"), showsUpload: true},
	{name: "poll_files", prepare: annaGets("/live/files/anna"), want: "Camera"},
	{name: "poll_files_status", prepare: annaGets("/live/kept/anna")},
	{name: "poll_albums", prepare: annaGets("/live/albums"), want: "Trip 19", showsAll: true},
	{name: "recipient_home", prepare: benGets("/"), want: "Folder-"},
	{name: "recipient_shared", prepare: benGets("/shared"), want: "Folder-1"},
	{name: "recipient_recent", prepare: benGets("/files/ben?view=recent"), want: "note-"},
	{name: "recipient_search", prepare: benGets("/files/ben?q=invoice"), want: "invoice-1.txt"},
	{name: "app_favourites", prepare: appSearches(favouritesCondition), want: photoName(0)},
	{name: "app_newest_photos", prepare: appSearches(newestPhotosCondition), showsUpload: true},
	{name: "calendar_tag", prepare: phoneAsks(calendarClient.tagRequest), want: "sync-token"},
	{name: "calendar_sync", prepare: phoneAsks(calendarClient.syncRequest), want: "sync-token"},
	{name: "calendar_month", prepare: phoneAsks(calendarClient.monthRequest), want: "SUMMARY:Event"},
	{name: "home", prepare: annaGets("/"), showsUpload: true},
	{name: "photos", prepare: annaGets("/photos"), showsUpload: true},
	{name: "recent", prepare: annaGets("/files/anna?view=recent"), showsUpload: true},
	{name: "storage", prepare: annaGets("/storage"), want: `<ul class="usage">`},
	{name: "calendar_sync_after_edit", change: (*agedHousehold).editEvent, prepare: phoneAsks(calendarClient.syncRequest), want: ".ics"},
	{name: "calendar_after_edit", change: (*agedHousehold).editEvent, prepare: annaGets("/calendar"), want: "Event "},
	{name: "photos_after_favourite", change: (*agedHousehold).markFavourite, prepare: annaGets("/photos"), want: "IMG_"},
	{name: "recipient_shared_after_share", change: (*agedHousehold).shareDocument, prepare: benGets("/shared"), want: "Folder-1"},
}

func annaGets(path string) preparedRequest {
	return func(h *agedHousehold, t *testing.T) func() string {
		return func() string { return h.anna.send(t, http.MethodGet, path, "") }
	}
}

func benGets(path string) preparedRequest {
	return func(h *agedHousehold, t *testing.T) func() string {
		return func() string { return h.ben.send(t, http.MethodGet, path, "") }
	}
}

// The searches of the Nextcloud app for Android, as in the tests of package nextcloud.
const (
	favouritesCondition   = `<d:where><d:eq><d:prop><oc:favorite/></d:prop><d:literal>yes</d:literal></d:eq></d:where><d:orderby/>`
	newestPhotosCondition = `<d:where><d:or>
		<d:like><d:prop><d:getcontenttype/></d:prop><d:literal>image/%</d:literal></d:like>
		<d:like><d:prop><d:getcontenttype/></d:prop><d:literal>video/%</d:literal></d:like></d:or></d:where>
		<d:orderby><d:order><d:prop><d:getlastmodified/></d:prop><d:descending/></d:order></d:orderby>
		<d:limit><d:nresults>100</d:nresults></d:limit>`
)

func appSearches(condition string) preparedRequest {
	body := `<d:searchrequest xmlns:d="DAV:" xmlns:oc="http://owncloud.org/ns"><d:basicsearch>
		<d:select><d:prop><d:getcontenttype/><d:getlastmodified/><d:getetag/><oc:fileid/><oc:size/><oc:favorite/></d:prop></d:select>
		<d:from><d:scope><d:href>/files/anna</d:href><d:depth>infinity</d:depth></d:scope></d:from>` +
		condition + `</d:basicsearch></d:searchrequest>`
	return func(h *agedHousehold, t *testing.T) func() string {
		return func() string { return h.anna.send(t, "SEARCH", "/remote.php/dav", body, "Content-Type", "text/xml") }
	}
}

const calendarPath = "/remote.php/dav/calendars/anna/Personal/"

// calendarClient is a CalDAV client of one calendar, at a box or at Radicale.
type calendarClient struct {
	user agedUser
	path string
}

// calendarRequest prepares a request of a calendarClient, and returns the function that sends it.
type calendarRequest func(calendarClient, *testing.T) func() string

func phoneAsks(request calendarRequest) preparedRequest {
	return func(h *agedHousehold, t *testing.T) func() string {
		return request(calendarClient{h.anna, calendarPath}, t)
	}
}

func (c calendarClient) tagRequest(t *testing.T) func() string {
	const body = `<propfind xmlns="DAV:"><prop><getctag xmlns="http://calendarserver.org/ns/"/><sync-token/></prop></propfind>`
	return func() string { return c.user.send(t, "PROPFIND", c.path, body, "Depth", "0") }
}

// syncRequest asks for the changes since it was prepared.
func (c calendarClient) syncRequest(t *testing.T) func() string {
	token := regexp.MustCompile(`sync-token[^>]*>([^<]+)<`).FindStringSubmatch(c.tagRequest(t)())
	if token == nil {
		t.Fatal("the calendar has no sync token")
	}
	body := `<sync-collection xmlns="DAV:"><sync-token>` + token[1] + `</sync-token><sync-level>1</sync-level>
		<prop><getetag/></prop></sync-collection>`
	return func() string { return c.user.send(t, "REPORT", c.path, body) }
}

func (c calendarClient) monthRequest(t *testing.T) func() string {
	now := time.Now().UTC()
	body := fmt.Sprintf(`<calendar-query xmlns="urn:ietf:params:xml:ns:caldav" xmlns:d="DAV:">
		<d:prop><d:getetag/><calendar-data/></d:prop>
		<filter><comp-filter name="VCALENDAR"><comp-filter name="VEVENT"><time-range start="%s" end="%s"/></comp-filter></comp-filter></filter>
		</calendar-query>`, now.AddDate(0, -1, 0).Format(icalTimeLayout), now.Format(icalTimeLayout))
	return func() string { return c.user.send(t, "REPORT", c.path, body, "Depth", "1") }
}
