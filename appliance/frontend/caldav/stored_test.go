package caldav_test

import (
	"strings"
	"testing"

	"redhen/appliance/i18n"
)

func TestPropertiesChangeAllOrNone(t *testing.T) {
	a := newApp(t)
	a.proppatch(personal, "<displayname>New</displayname><getetag>1</getetag>").is(207, "424 Failed", "403 Forbidden")
	equal(t, a.propfind(personal, "0", "displayname").prop(personal, "displayname"), "Personal")
	a.proppatch(personal, `<displayname>New</displayname><x:odd xmlns:x="urn:a b"><x:in name="&lt;"/></x:odd>`).is(207, "200 OK")
	all := a.ask("PROPFIND", personal, "", "Depth", "0")
	equal(t, []string{all.prop(personal, "displayname"), all.prop(personal, "odd")}, []string{"New", "<"})
	a.ask("PROPPATCH", personal, document("propertyupdate", "<remove>"+props("displayname")+"</remove>")).is(207, "200 OK")
	equal(t, a.propfind(personal, "0", "displayname").prop(personal, "displayname"), "Personal")
	a.proppatch(principal, "<displayname>New</displayname>").is(207, "403 Forbidden")
}

func TestTheFirstCalendarIsCalledInThePersonsLanguage(t *testing.T) {
	a := newApp(t)
	a.words = i18n.Named("de")
	equal(t, a.propfind(calendars, "1", "displayname").prop(personal, "displayname"), "Persönlich")
}

func TestWhichCollectionsAreMade(t *testing.T) {
	a := newApp(t)
	a.ask("MKCOL", calendars+"a", "").is(201)
	a.ask("MKCALENDAR", calendars+"a/", "").is(405, "resource-must-be-null")
	a.ask("MKCALENDAR", calendars+"a/b/", "").is(403, "calendar-collection-location-ok")
	a.ask("MKCALENDAR", books+"b/", "").is(403)
	a.ask("MKCOL", calendars+"b/", document("mkcol", "<set><prop><resourcetype><collection/><S:subscribed/></resourcetype></prop></set>")).is(403, "valid-resourcetype")
	a.ask("MKCOL", calendars+"b/", document("mkcol", "<set><prop><displayname>"+strings.Repeat("x", 70_000)+"</displayname></prop></set>")).is(507)
	equal(t, a.propfind(calendars, "1", "displayname").names(), "robin a")
}

// Whatever is sent, the door does not fail from inside, and what it has stored can be read.
func FuzzAnyDocument(f *testing.F) {
	f.Add(document("propertyupdate", `<set><prop><x:a xmlns:x="urn:x" b="1">c<x:d x:e="" xml:lang="en"/><x:1/></x:a><xml:b/></prop></set>`))
	f.Add(document("C:calendar-query", `<C:filter><C:comp-filter name="VCALENDAR"><C:comp-filter name="VEVENT"><C:time-range end="00010101T000000Z"/><C:prop-filter name="UID"/></C:comp-filter></C:comp-filter></C:filter><C:timezone>BEGIN:A</C:timezone>`))
	f.Add(document("C:calendar-multiget", "<href>%</href><href/>"))
	f.Add(document("sync-collection", "<sync-token/><propname/>"))
	f.Fuzz(func(t *testing.T, body string) {
		a := newApp(t)
		a.add(personal+"a.ics", event("a", "A"))
		for _, method := range []string{"PROPPATCH", "REPORT", "PROPFIND", "MKCOL"} {
			if r := a.ask(method, personal, body); r.Code == 207 {
				r.document()
			} else if r.Code >= 500 {
				t.Errorf("%s: %d", method, r.Code)
			}
		}
		a.ask("PROPFIND", calendars, "").document()
	})
}
