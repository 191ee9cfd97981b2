package caldav_test

import (
	"strings"
	"testing"

	"redhen/appliance/feature/calendars/caldav"
	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/feature/calendars/organizer/organizertest"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
)

const bensCalendar = "/remote.php/dav/calendars/ben/Personal/"

// sharingEnv is a circle in which Ben has a calendar with the event a.ics.
type sharingEnv struct {
	organizer  *organizer.Organizer
	ben, robin *testClient
}

func newSharingEnv(t *testing.T) sharingEnv {
	o, circle := organizer.New(), organizertest.NewCircle(t, "ben", "robin")
	o.Circle = circle
	client := func(user ident.AccountID) *testClient {
		return &testClient{t: t, handler: caldav.NewHandler(o), files: circle.Files(user), translator: i18n.English()}
	}
	e := sharingEnv{o, client("ben"), client("robin")}
	e.ben.createItem(bensCalendar+"a.ics", eventObject("a", "Dinner"))
	return e
}

// share gives Robin access to Ben's calendar, and returns its path in Robin's home collection.
func (e sharingEnv) share(access organizer.Access) string {
	t := e.ben.t
	c, err := e.organizer.Collection(t.Context(), e.ben.files, organizer.KindCalendar, "Personal")
	if err == nil {
		err = e.organizer.SetAccess(t.Context(), c, map[ident.AccountID]organizer.Access{"robin": access})
	}
	if err != nil {
		t.Fatal(err)
	}
	return calendarHome + strings.TrimPrefix(e.robin.propfind(calendarHome, "1", "displayname").responseNames(), "robin Personal ") + "/"
}

func TestSharedCalendar_ViewerCannotWrite(t *testing.T) {
	e := newSharingEnv(t)
	shared := e.share(organizer.AccessView)
	for _, path := range []string{shared, shared + "a.ics"} {
		r := e.robin.propfind(path, "0", "current-user-privilege-set")
		assertEqual(t, r.propValue(path, "current-user-privilege-set"), "read read-current-user-privilege-set")
	}
	e.robin.createItem(personalCalendar+"b.ics", eventObject("b", "Mine"))
	e.robin.send("PUT", shared+"a.ics", eventObject("a", "Lunch")).expect(403, "need-privileges")
	e.robin.send("DELETE", shared+"a.ics", "").expect(403, "need-privileges")
	e.robin.send("MOVE", shared+"a.ics", "", "Destination", personalCalendar+"a.ics").expect(403)
	e.robin.send("MOVE", personalCalendar+"b.ics", "", "Destination", shared+"b.ics").expect(403)
	e.robin.send("GET", shared+"a.ics", "").expect(200, "Dinner")
	e.robin.send("GET", shared, "").expect(200, "X-WR-CALNAME", "Dinner")
}

func TestSharedCalendar_EditorWritesToOwnersCalendar(t *testing.T) {
	e := newSharingEnv(t)
	shared := e.share(organizer.AccessEdit)
	e.robin.propfind(shared, "0", "current-user-privilege-set").expect(207, "<d:write/>")
	token := e.ben.syncCollection(bensCalendar, "").syncToken()
	e.robin.createItem(shared+"b.ics", eventObject("b", "Lunch"))
	etag := e.robin.createItem(personalCalendar+"c.ics", eventObject("c", "Tea"))
	e.robin.send("MOVE", personalCalendar+"c.ics", "", "Destination", shared+"c.ics", "If-Match", etag).expect(201)
	e.robin.send("MOVE", shared+"a.ics", "", "Destination", personalCalendar+"a.ics").expect(201)
	assertEqual(t, e.ben.syncCollection(bensCalendar, token).responseNames(), "a.ics=404 b.ics c.ics")
	assertEqual(t, e.robin.calendarQuery("").responseNames(), "a.ics")
	e.robin.createItem(personalCalendar+"d.ics", eventObject("b", "Same UID"))
	e.robin.send("MOVE", personalCalendar+"d.ics", "", "Destination", shared+"d.ics").expect(409, shared+"b.ics")
}

func TestSharedCalendar_MemberRenamesAndLeavesWithoutAffectingOwner(t *testing.T) {
	for _, access := range []organizer.Access{organizer.AccessView, organizer.AccessEdit} {
		e := newSharingEnv(t)
		shared, before := e.share(access), e.ben.send("PROPFIND", bensCalendar, "").Body
		e.robin.proppatch(shared, "<displayname>Dad</displayname><A:calendar-color>#112233</A:calendar-color><A:calendar-order>7</A:calendar-order>").expect(207, "200 OK")
		r := e.robin.propfind(calendarHome, "1", "owner displayname A:calendar-color A:calendar-order").expect(207, ">Dad<", "#112233", ">7<")
		assertEqual(t, e.ben.send("PROPFIND", bensCalendar, "").Body, before)
		owner := r.propValue(shared, "owner")
		assertEqual(t, e.robin.propfind(owner, "0", "displayname").propValue(owner, "displayname"), "ben")

		e.robin.send("DELETE", shared, "").expect(204)
		e.robin.send("GET", shared+"a.ics", "").expect(404)
		e.robin.propfind(owner, "0", "displayname").expect(404)
		e.ben.send("GET", bensCalendar+"a.ics", "").expect(200)
	}
}

func TestSharedCalendar_SyncFollowsVisibilityOfPrivateEvents(t *testing.T) {
	e := newSharingEnv(t)
	e.ben.createItem(bensCalendar+"p.ics", calendarObject("VEVENT", "p", "CLASS:PRIVATE"))
	token := e.robin.syncCollection(e.share(organizer.AccessEdit), "").syncToken()
	r := e.robin.syncCollection(e.share(organizer.AccessView), token)
	assertEqual(t, r.responseNames(), "p.ics=404")
	assertEqual(t, e.robin.syncCollection(e.share(organizer.AccessEdit), r.syncToken()).responseNames(), "p.ics")
}
