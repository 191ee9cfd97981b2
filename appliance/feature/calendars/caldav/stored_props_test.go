package caldav_test

import (
	"strings"
	"testing"

	"redhen/appliance/i18n"
)

func TestProppatch_IsAtomic(t *testing.T) {
	a := newTestClient(t)
	a.proppatch(personalCalendar, "<displayname>New</displayname><getetag>1</getetag>").expect(207, "424 Failed", "403 Forbidden")
	assertEqual(t, a.propfind(personalCalendar, "0", "displayname").propValue(personalCalendar, "displayname"), "Personal")
	a.proppatch(personalCalendar, `<displayname>New</displayname><x:odd xmlns:x="urn:a b"><x:in name="&lt;"/></x:odd>`).expect(207, "200 OK")
	all := a.send("PROPFIND", personalCalendar, "", "Depth", "0")
	assertEqual(t, []string{all.propValue(personalCalendar, "displayname"), all.propValue(personalCalendar, "odd")}, []string{"New", "<"})
	a.send("PROPPATCH", personalCalendar, xmlDocument("propertyupdate", "<remove>"+propElement("displayname")+"</remove>")).expect(207, "200 OK")
	assertEqual(t, a.propfind(personalCalendar, "0", "displayname").propValue(personalCalendar, "displayname"), "Personal")
	a.proppatch(principalPath, "<displayname>New</displayname>").expect(207, "403 Forbidden")
}

func TestDefaultCalendar_NameIsTranslated(t *testing.T) {
	a := newTestClient(t)
	a.translator = i18n.ForLanguage("de")
	assertEqual(t, a.propfind(calendarHome, "1", "displayname").propValue(personalCalendar, "displayname"), "Persönlich")
}

func TestMakeCollection_ValidatesRequest(t *testing.T) {
	a := newTestClient(t)
	a.send("MKCOL", calendarHome+"a", "").expect(201)
	a.send("MKCALENDAR", calendarHome+"a/", "").expect(405, "resource-must-be-null")
	a.send("MKCALENDAR", calendarHome+"a/b/", "").expect(403, "calendar-collection-location-ok")
	a.send("MKCALENDAR", addressBookHome+"b/", "").expect(403)
	a.send("MKCOL", calendarHome+"b/", xmlDocument("mkcol", "<set><prop><resourcetype><collection/><S:subscribed/></resourcetype></prop></set>")).expect(403, "valid-resourcetype")
	a.send("MKCOL", calendarHome+"b/", xmlDocument("mkcol", "<set><prop><displayname>"+strings.Repeat("x", 70_000)+"</displayname></prop></set>")).expect(507)
	assertEqual(t, a.propfind(calendarHome, "1", "displayname").responseNames(), "robin a")
}

// FuzzAnyDocument checks that no request body causes an internal error and that whatever was stored
// can be read back.
func FuzzAnyDocument(f *testing.F) {
	f.Add(xmlDocument("propertyupdate", `<set><prop><x:a xmlns:x="urn:x" b="1">c<x:d x:e="" xml:lang="en"/><x:1/></x:a><xml:b/></prop></set>`))
	f.Add(xmlDocument("C:calendar-query", `<C:filter><C:comp-filter name="VCALENDAR"><C:comp-filter name="VEVENT"><C:time-range end="00010101T000000Z"/><C:prop-filter name="UID"/></C:comp-filter></C:comp-filter></C:filter><C:timezone>BEGIN:A</C:timezone>`))
	f.Add(xmlDocument("C:calendar-multiget", "<href>%</href><href/>"))
	f.Add(xmlDocument("sync-collection", "<sync-token/><propname/>"))
	f.Fuzz(func(t *testing.T, body string) {
		a := newTestClient(t)
		a.createItem(personalCalendar+"a.ics", eventObject("a", "A"))
		for _, method := range []string{"PROPPATCH", "REPORT", "PROPFIND", "MKCOL"} {
			if r := a.send(method, personalCalendar, body); r.StatusCode == 207 {
				r.parseMultistatus()
			} else if r.StatusCode >= 500 {
				t.Errorf("%s: %d", method, r.StatusCode)
			}
		}
		a.send("PROPFIND", calendarHome, "").parseMultistatus()
	})
}
