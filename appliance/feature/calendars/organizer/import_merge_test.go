package organizer_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/feature/calendars/organizer/contentline"
)

type importOutcome struct{ Added, Updated, Unchanged, Kept, Similar, Failed int }

func outcomeOf(r organizer.ImportResult) importOutcome {
	return importOutcome{r.AddedCount, r.UpdatedCount, r.UnchangedCount, r.Notices[organizer.NoticeKeptStored].Count, r.Notices[organizer.NoticePossibleDuplicate].Count, r.FailedCount}
}

// icsFile and vcfFile build files from components whose lines are separated by "|".
func icsFile(head string, events ...string) string {
	return strings.ReplaceAll("BEGIN:VCALENDAR|"+head+"|BEGIN:VEVENT|"+strings.Join(events, "|END:VEVENT|BEGIN:VEVENT|")+"|END:VEVENT|END:VCALENDAR|", "|", "\r\n")
}

func vcfFile(cards ...string) string {
	return strings.ReplaceAll("BEGIN:VCARD|VERSION:3.0|"+strings.Join(cards, "|END:VCARD|BEGIN:VCARD|VERSION:3.0|")+"|END:VCARD|", "|", "\r\n")
}

func (e *testEnv) forEachStoredItem(visit func(c organizer.Collection, name, text string)) {
	for _, kind := range []organizer.CollectionKind{organizer.KindCalendar, organizer.KindAddressBook} {
		for _, c := range must(e.Collections(e.t.Context(), e.files, kind)) {
			for _, it := range must(e.Items(e.t.Context(), c.Files, c)) {
				visit(c, it.Name, e.readFileText(it.Path))
			}
		}
	}
}

// editAsClient replaces text in all items without changing their revision.
func (e *testEnv) editAsClient(old, replacement string) {
	e.forEachStoredItem(func(c organizer.Collection, name, text string) {
		if strings.Contains(text, old) {
			must(e.Put(e.t.Context(), c.Files, c, name, []byte(strings.ReplaceAll(text, old, strings.ReplaceAll(replacement, "|", "\r\n"))), organizer.Preconditions{}))
		}
	})
}

// storedValues returns the sorted values of the properties that match names, separated by commas.
func (e *testEnv) storedValues(names string) string {
	var all []string
	e.forEachStoredItem(func(_ organizer.Collection, _, text string) {
		for _, m := range regexp.MustCompile(`(?m)^(?:`+names+`)\b[^:]*:(.*)\r`).FindAllStringSubmatch(text, -1) {
			all = append(all, m[1])
		}
	})
	slices.Sort(all)
	return strings.Join(all, ",")
}

func (e *testEnv) activeStarts() (starts []string) {
	from := time.Date(2031, 3, 1, 0, 0, 0, 0, time.UTC)
	for _, o := range must(e.Agenda(e.t.Context(), e.files, from, from.AddDate(0, 1, 0), time.UTC)).Occurrences {
		starts = append(starts, o.Start.Format("2 15:04"))
	}
	return starts
}

const weeklyChoir = "UID:c|SUMMARY:Choir|DTSTART;TZID=Europe/Berlin:20310303T190000|DTEND;TZID=Europe/Berlin:20310303T200000|RRULE:FREQ=WEEKLY;COUNT=4|ATTENDEE:mailto:a@example.org"

func forEachOrder(done, rest []string, visit func([]string)) {
	if len(rest) == 0 {
		visit(done)
	}
	for i := range rest {
		forEachOrder(append(slices.Clip(done), rest[i]), slices.Delete(slices.Clone(rest), i, i+1), visit)
	}
}

func TestImport_AppliesMessagesInAnyOrder(t *testing.T) {
	series := icsFile("METHOD:REQUEST", weeklyChoir)
	moved := icsFile("METHOD:REQUEST", "UID:c|SEQUENCE:1|RECURRENCE-ID:20310310T180000Z|DTSTART:20310311T180000Z")
	for message, want := range map[string][]string{
		icsFile("METHOD:REQUEST", "UID:c|SEQUENCE:2|RECURRENCE-ID;TZID=Europe/Berlin:20310310T190000|DTSTART:20310312T180000Z"): {"3 18:00", "12 18:00", "17 18:00", "24 18:00"},
		icsFile("METHOD:CANCEL", "UID:c|SEQUENCE:1|RECURRENCE-ID:20310317T180000Z"):                                             {"3 18:00", "11 18:00", "24 18:00"},
		icsFile("METHOD:CANCEL", "UID:c|SEQUENCE:2|RECURRENCE-ID:20310310T180000Z"):                                             {"3 18:00", "17 18:00", "24 18:00"},
		icsFile("METHOD:CANCEL", "UID:c|SEQUENCE:2|RECURRENCE-ID;RANGE=THISANDFUTURE:20310317T180000Z"):                         {"3 18:00", "11 18:00"},
		icsFile("METHOD:CANCEL", "UID:c|SEQUENCE:2|DTSTART:20310303T180000Z"):                                                   nil,
		icsFile("METHOD:REQUEST", "UID:c|SEQUENCE:2|DTSTART:20310305T100000Z|RRULE:FREQ=WEEKLY;COUNT=2"):                        {"5 10:00", "12 10:00"},
	} {
		forEachOrder(nil, []string{series, moved, message}, func(files []string) {
			d := newTestEnv(t)
			for _, file := range files {
				d.mustImport(file)
			}
			again := d.mustImport(strings.Join(files, ""))
			if got := d.activeStarts(); !slices.Equal(got, want) || again.ID != "" {
				t.Errorf("%q: got %v, want %v; again %+v", files, got, want, outcomeOf(again))
			}
		})
	}
}

func TestImport_ReplyChangesOnlyTheAttendee(t *testing.T) {
	d := newTestEnv(t)
	reply := func(status, year string) string {
		return icsFile("METHOD:REPLY", "UID:c|SUMMARY:Re: Choir|DTSTAMP:"+year+"0101T000000Z|ATTENDEE;PARTSTAT="+status+":mailto:A@example.org")
	}
	assertEqual(t, d.mustImport(reply("DECLINED", "2021")).Rejected[0].Reason, organizer.ReasonNoEvent)
	d.mustImport(reply("DECLINED", "2021") + icsFile("", weeklyChoir))
	d.mustImport(reply("ACCEPTED", "2020"))
	assertEqual(t, d.storedValues("SUMMARY|ATTENDEE;PARTSTAT=DECLINED"), "Choir,mailto:a@example.org")
}

func TestImport_MatchesAndMerges(t *testing.T) {
	const ann, talk = "FN:Ann Lee|N:Lee;Ann;;;|", "SUMMARY:Talk|DTSTART:20310303T100000Z|"
	events := func(all ...string) string { return icsFile("", all...) }
	for name, c := range map[string]struct {
		first, edit, second string // edit is "old>new"
		want                string
		outcome             importOutcome
	}{
		"changed number":         {vcfFile(ann + "EMAIL:a@x|TEL:1"), "", vcfFile(ann + "EMAIL:a@x|TEL:2"), "2,Ann Lee", importOutcome{Updated: 1}},
		"edited on both sides":   {vcfFile(ann + "EMAIL:a@x|TEL:1"), "Ann>Mum", vcfFile(ann + "EMAIL:a@x|TEL:2"), "2,Mum Lee", importOutcome{Updated: 1, Kept: 1}},
		"same file after edit":   {vcfFile(ann + "TEL:1"), "TEL:1>TEL:2", vcfFile(ann + "TEL:1"), "2,Ann Lee", importOutcome{Unchanged: 1, Kept: 1}},
		"client replaced UID":    {vcfFile(ann + "TEL:1"), "UID:>UID:x", vcfFile(ann + "TEL:1"), "1,Ann Lee", importOutcome{Unchanged: 1}},
		"new surname":            {vcfFile(ann + "EMAIL:a@x"), "", vcfFile("FN:Ann Roe|N:Roe;Ann;;;|EMAIL:a@x"), "Ann Roe", importOutcome{Updated: 1}},
		"namesake":               {vcfFile(ann + "TEL:1"), "", vcfFile(ann + "TEL:2"), "1,2,Ann Lee,Ann Lee", importOutcome{Added: 1, Similar: 1}},
		"repeated export":        {vcfFile(ann+"TEL:1", "FN:Bo"), "", vcfFile(ann+"TEL:2", "FN:Bo"), "2,Ann Lee,Bo", importOutcome{Updated: 1, Unchanged: 1}},
		"household":              {vcfFile(ann + "TEL:1|EMAIL:a@x"), "", vcfFile("FN:Bo Lee|N:Lee;Bo;;;|TEL:1|EMAIL:a@x"), "1,1,Ann Lee,Bo Lee", importOutcome{Added: 1}},
		"namesake at home":       {vcfFile(ann + "TEL:1|EMAIL:a@x"), "", vcfFile(ann + "TEL:1|EMAIL:b@x"), "1,1,Ann Lee,Ann Lee", importOutcome{Added: 1, Similar: 1}},
		"CSV adds to a card":     {vcfFile(ann + "UID:a|EMAIL:a@x|TEL:1"), "", "Name,Email,Phone\nAnn Lee,A@x,2", "1,2,Ann Lee", importOutcome{Updated: 1, Kept: 1}},
		"older REV with offset":  {vcfFile(ann + "UID:a|TEL:1|REV:20200101T100000Z"), "", vcfFile(ann + "UID:a|TEL:2|REV:2020-01-01T11:00:00+02:00"), "1,Ann Lee", importOutcome{Unchanged: 1, Kept: 1}},
		"later export time":      {events(talk + "UID:t|DTSTAMP:20200101T000000Z"), "Talk>Walk", events(talk + "UID:t|DTSTAMP:20400101T000000Z"), "Walk", importOutcome{Unchanged: 1, Kept: 1}},
		"lower sequence":         {events(talk + "UID:t|SEQUENCE:2|LOCATION:A"), "", events(talk + "UID:t|SEQUENCE:1|LOCATION:B|DTSTAMP:20400101T000000Z"), "A,Talk", importOutcome{Unchanged: 1, Kept: 1}},
		"conflict":               {events(talk + "UID:t|LOCATION:A"), "ON:A>ON:B", events(talk + "UID:t|LOCATION:C"), "B,Talk", importOutcome{Unchanged: 1, Kept: 1}},
		"event changes place":    {events(talk + "LOCATION:A"), "Talk>Walk", events(talk + "LOCATION:B"), "B,Walk", importOutcome{Updated: 1, Kept: 1}},
		"event changes hour":     {events(talk), "", events("SUMMARY:Talk|DTSTART:20310303T110000Z"), "Talk", importOutcome{Updated: 1}},
		"second event that day":  {events(talk), "", events("SUMMARY:Talk|DTSTART:20310303T110000Z", talk), "Talk,Talk", importOutcome{Added: 1, Unchanged: 1}},
		"one UID for all events": {events(talk+"UID:1", "UID:1|DTSTART:20310304|LOCATION:A"), "", events(talk+"UID:1", "UID:1|DTSTART:20310304|LOCATION:B"), "B,Talk", importOutcome{Updated: 1, Unchanged: 1}},
		"next appointment":       {events(talk), "", events("SUMMARY:Talk|DTSTART:20310317T100000Z"), "Talk,Talk", importOutcome{Added: 1, Similar: 1}},
	} {
		t.Run(name, func(t *testing.T) {
			d := newTestEnv(t)
			d.mustImport(c.first)
			if old, replacement, ok := strings.Cut(c.edit, ">"); ok {
				d.editAsClient(old, replacement)
			}
			assertEqual(t, outcomeOf(d.mustImport(c.second)), c.outcome)
			assertEqual(t, d.mustImport(c.first).ID+d.mustImport(c.second).ID, "")
			assertEqual(t, d.storedValues("FN|TEL|SUMMARY|LOCATION"), c.want)
		})
	}
}

func TestImport_ReplacesClientItemOnlyWithNewerVersion(t *testing.T) {
	d := newTestEnv(t)
	d.writeRawFile("/Calendars/Work/a.ics", icsFile("", weeklyChoir+"|LOCATION:Hall|BEGIN:VALARM|TRIGGER:-PT5M|END:VALARM"))
	assertEqual(t, outcomeOf(d.mustImport(icsFile("", weeklyChoir+"|LOCATION:Old|DTSTAMP:20400101T000000Z"))), importOutcome{Unchanged: 1, Kept: 1})
	d.mustImport(icsFile("", weeklyChoir+"|LOCATION:New|SEQUENCE:1"))
	assertEqual(t, d.storedValues("LOCATION|TRIGGER"), "-PT5M,New")
}

func TestImport_UpdatesContactOfEarlierRelease(t *testing.T) {
	d := newTestEnv(t)
	const card = "FN:Ann Lee|N:Lee;Ann;;;|EMAIL:a@x|TEL:"
	uid := must(contentline.Parse([]byte(vcfFile(card+"1")), 100))[0].ContentHash()
	d.writeRawFile("/Contacts/Personal/"+contentline.HashLines(uid)+".vcf", vcfFile(card+"1|UID:"+uid))
	d.mustImport(vcfFile(card + "2"))
	d.mustImport(vcfFile(card + "1"))
	assertEqual(t, d.storedValues("TEL"), "2")
}

func (e *testEnv) calendarSizes() (all []string) {
	for _, c := range must(e.Collections(e.t.Context(), e.files, organizer.KindCalendar)) {
		all = append(all, fmt.Sprintf("%s%s=%d", c.Title, c.Props[organizer.ColourProp], len(must(e.Items(e.t.Context(), c.Files, c)))))
	}
	slices.Sort(all)
	return all
}

func TestImport_KeepsCalendarsSeparate(t *testing.T) {
	const a, b, c = "UID:a|SUMMARY:A|DTSTART:20310303", "UID:b|SUMMARY:B|DTSTART:20310304", "UID:c|SUMMARY:C|DTSTART:20310305"
	joined := icsFile("X-WR-CALNAME:Club|COLOR:red", a, b) + icsFile("X-WR-CALNAME:Work", a)
	one, two := icsFile("X-WR-CALNAME:Club", a), icsFile("X-WR-CALNAME:Club", b, c)
	for want, files := range map[string][]string{
		"Club#FF0000=2 Personal=0 Work=1": {joined + strings.Repeat(" ", 1<<20), joined},
		"Club (2)=2 Club=1 Personal=0":    {makeZip("x.ics", one, "y.ics", two), makeZip("y.ics", two, "x.ics", one), two},
		"Personal=0 home=1 work=2":        {makeZip("home.ics", icsFile("", a), "work.ics", icsFile("", b, c)), icsFile("METHOD:REQUEST", a+"|SEQUENCE:1")},
		"Personal=2":                      {icsFile("", b, c), two},
	} {
		d := newTestEnv(t)
		for _, file := range files {
			d.mustImport(file)
			assertEqual(t, strings.Join(d.calendarSizes(), " "), want)
		}
	}
}

func TestImport_ReadsCSVTimesInTheUsersZone(t *testing.T) {
	d := newTestEnv(t)
	must(d.Import(t.Context(), d.files, strings.NewReader("Betreff;Beginnt am;Beginnt um\nChor;4.3.2031;19:00"), organizer.ImportTarget{Zone: must(time.LoadLocation("Europe/Berlin"))}))
	assertEqual(t, d.activeStarts(), []string{"4 18:00"})
	assertEqual(t, d.storedValues("TZID"), "Europe/Berlin")
}

func TestImport_KeepsPrivateEventsPrivate(t *testing.T) {
	for _, class := range []string{"", "|CLASS:PUBLIC"} {
		d := newTestEnv(t)
		d.writeRawFile("/Calendars/Work/a.ics", icsFile("", weeklyChoir+"|CLASS:PRIVATE"))
		d.mustImport(icsFile("METHOD:REQUEST", weeklyChoir+"|LOCATION:Hall|SEQUENCE:1"+class))
		assertEqual(t, d.storedValues("LOCATION|CLASS"), "Hall,PRIVATE")
	}
}

func TestImport_OldCancellationLeavesNewerOccurrences(t *testing.T) {
	for stored, want := range map[string][]string{
		icsFile("", weeklyChoir+"|SEQUENCE:5"): {"3 18:00", "10 18:00", "17 18:00", "24 18:00"},
		icsFile("", weeklyChoir, "UID:c|SEQUENCE:5|RECURRENCE-ID:20310324T180000Z|DTSTART:20310325T180000Z"): {"3 18:00", "25 18:00"},
	} {
		d := newTestEnv(t)
		d.mustImport(stored)
		d.mustImport(icsFile("METHOD:CANCEL", "UID:c|SEQUENCE:1|RECURRENCE-ID;RANGE=THISANDFUTURE:20310310T180000Z"))
		assertEqual(t, d.activeStarts(), want)
	}
}

func TestImport_DoesNotGuessSomeoneElsesCalendar(t *testing.T) {
	_, ann, bob := newSharingEnv(t)
	const a, b, secret = "UID:a|DTSTART:20310303T180000Z", "UID:b|DTSTART:20310304T180000Z", "UID:s|DTSTART:20310305T180000Z"
	ann.mustImport(icsFile("", a, b))
	ann.shareDefaultCalendar(bob, organizer.AccessEdit)
	bob.mustImport(icsFile("X-WR-CALNAME:Mine", a, b, secret))
	assertEqual(t, ann.activeStarts(), []string{"3 18:00", "4 18:00"})
}

// RFC 5545 §3.8.7.4 defines SEQUENCE, and RFC 6350 §6.7.4 defines REV.
func TestImport_KeepsTheNewestVersionInOneFile(t *testing.T) {
	const talk, walk = "UID:t|SUMMARY:Talk|DTSTART:20310303T100000Z|", "UID:t|SUMMARY:Walk|DTSTART:20310304T100000Z|"
	const ann = "UID:a|FN:Ann Lee|N:Lee;Ann;;;|TEL:1|REV:20200101T100000Z"
	for name, c := range map[string]struct {
		file, want string
		notices    int
	}{
		"renamed and moved":  {icsFile("", talk+"SEQUENCE:0", walk+"SEQUENCE:1"), "Walk", 1},
		"newest first":       {icsFile("", walk+"SEQUENCE:10") + icsFile("", talk+"SEQUENCE:9"), "Walk", 1},
		"only renamed":       {icsFile("", talk+"DTSTAMP:20200101T000000Z", "UID:t|SUMMARY:Chat|DTSTART:20310303T100000Z|DTSTAMP:20200102T000000Z"), "Chat", 1},
		"reused UID":         {icsFile("", talk+"DTSTAMP:20200101T000000Z", walk+"DTSTAMP:20200102T000000Z"), "Talk,Walk", 0},
		"SEQUENCE as number": {icsFile("", talk+"SEQUENCE:1", walk+"SEQUENCE:2", "UID:t|SUMMARY:Chat|DTSTART:20310305|SEQUENCE:3"), "Chat,Talk,Walk", 0},
		"new number":         {vcfFile("UID:a|FN:Ann Lee|TEL:2|REV:2021-01-01T10:00:00Z", ann), "2,Ann Lee", 0},
		"new surname":        {vcfFile(ann, "UID:a|FN:Ann Roe|N:Roe;Ann;;;|TEL:1|REV:20210101T100000Z"), "1,Ann Roe", 0},
		"namesake":           {vcfFile(ann, "UID:a|FN:Ann Lee|TEL:2|REV:20210101T100000Z", "UID:a|FN:Bo Lee|TEL:3"), "1,2,3,Ann Lee,Ann Lee,Bo Lee", 0},
		"relative":           {vcfFile(ann, "UID:a|FN:Bo Lee|N:Lee;Bo;;;|TEL:1|REV:20210101T100000Z"), "1,1,Ann Lee,Bo Lee", 0},
	} {
		t.Run(name, func(t *testing.T) {
			d := newTestEnv(t)
			assertEqual(t, d.mustImport(c.file).Notices[organizer.NoticeSuperseded].Count, c.notices)
			assertEqual(t, d.mustImport(c.file).ID, "")
			assertEqual(t, d.storedValues("FN|TEL|SUMMARY"), c.want)
		})
	}
}
