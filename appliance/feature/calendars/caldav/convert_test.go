package caldav_test

import (
	"regexp"
	"strings"
	"testing"
)

func TestCalendarData_ExpandsAndLimitsRecurrences(t *testing.T) {
	a := newTestClient(t)
	a.createItem(personalCalendar+"a.ics", calendarObject("VEVENT", "a", "DTSTART;TZID=Europe/Berlin:20200406T080000", "RRULE:FREQ=WEEKLY",
		"END:VEVENT", "BEGIN:VEVENT", "UID:a", "RECURRENCE-ID:20200413T060000Z", "DTSTART:20200414T060000Z"))
	const twoWeeks = ` start="20310324T000000Z" end="20310407T000000Z"/>`
	for report, rest := range map[string]string{"C:calendar-query": "", "C:calendar-multiget": "<href>a.ics</href>", "sync-collection": "<sync-token/>"} {
		ask := func(data string) testResponse {
			return a.report(personalCalendar, report, "<prop><C:calendar-data>"+data+"</C:calendar-data></prop>"+rest)
		}
		times := func(data string) []string {
			return regexp.MustCompile(`(DTSTART|RRULE)\S*`).FindAllString(ask(data).propValue(personalCalendar+"a.ics", "calendar-data"), -1)
		}
		assertEqual(t, times("<C:expand"+twoWeeks), []string{"DTSTART:20310324T070000Z", "DTSTART:20310331T060000Z"})
		assertEqual(t, times("<C:limit-recurrence-set"+twoWeeks), []string{"DTSTART;TZID=Europe/Berlin:20200406T080000", "RRULE:FREQ=WEEKLY"})
		ask(`<C:expand start="soon"/>`).expect(400)
	}
}

func TestCalendarQuery_ReturnsUnreadableRuleUnexpanded(t *testing.T) {
	a := newTestClient(t)
	a.createItem(personalCalendar+"a.ics", calendarObject("VEVENT", "a", "DTSTART:20200406T080000Z", "RRULE:FREQ=SOMETIMES"))
	const day = ` start="20310324T000000Z" end="20310325T000000Z"/>`
	a.report(personalCalendar, "C:calendar-query", "<prop><C:calendar-data><C:expand"+day+"</C:calendar-data></prop>"+
		`<C:filter><C:comp-filter name="VCALENDAR"><C:comp-filter name="VEVENT"><C:time-range`+day+"</C:comp-filter></C:comp-filter></C:filter>").
		expect(207, "RRULE:FREQ=SOMETIMES")
}

func TestCalendarQuery_TodoAndJournalRanges(t *testing.T) {
	a := newTestClient(t)
	a.createItem(personalCalendar+"running.ics", calendarObject("VTODO", "1", "DTSTART:20260301T000000Z", "DUE:20260401T000000Z"))
	a.createItem(personalCalendar+"done.ics", calendarObject("VTODO", "2", "COMPLETED:20260101T000000Z"))
	a.createItem(personalCalendar+"today.ics", calendarObject("VJOURNAL", "3", "DTSTART;VALUE=DATE:20260325"))
	a.createItem(personalCalendar+"yesterday.ics", calendarObject("VJOURNAL", "4", "DTSTART;VALUE=DATE:20260324"))
	for kind, want := range map[string]string{"VTODO": "running.ics", "VJOURNAL": "today.ics"} {
		r := a.calendarQuery(`<C:comp-filter name="` + kind + `"><C:time-range start="20260325T150000Z" end="20260325T160000Z"/></C:comp-filter>`)
		assertEqual(t, r.responseNames(), want)
	}
}

func TestAddressData_NegotiatesVersion(t *testing.T) {
	a := newTestClient(t)
	path, stored := personalAddressBook+"a.vcf", strings.Replace(vCardObject("a", "fn:Ann", "TEL;VALUE=uri:tel:+1-555-0100"), "3.0", "4.0", 1)
	etag := a.createItem(path, stored)
	multiget := func(attributes string) testResponse {
		return a.report(personalAddressBook, "R:addressbook-multiget", "<prop><R:address-data "+attributes+"/></prop><href>a.vcf</href>")
	}
	multiget("").expect(207, "VERSION:3.0", "TEL:+1-555-0100")
	multiget(`content-type="text/vcard" version="3.0"`).expect(207, "VERSION:3.0")
	assertEqual(t, multiget(`version="4.0"`).propValue(path, "address-data"), strings.TrimSpace(stored))
	multiget(`version="5.0"`).expect(403, "supported-address-data")
	for accept, want := range map[string]string{
		"":                          stored,
		"*/*":                       stored,
		"text/vcard":                "VERSION:3.0",
		`text/vcard; version="3.0"`: "VERSION:3.0",
		"text/vcard;q=0.8, text/vcard;version=4.0": stored,
		"text/vcard;version=4.0;q=0, text/x-vcard": "VERSION:3.0",
	} {
		assertEqual(t, a.send("GET", path, "", "Accept", accept).expect(200, want).etag(), etag)
	}
}
