package organizer

import (
	"cmp"
	"context"
	"errors"
	"path"
	"slices"
	"strings"
	"unicode"

	"redhen/appliance/feature/calendars/organizer/contentline"
	"redhen/appliance/feature/calendars/organizer/csvimport"
	"redhen/appliance/feature/calendars/organizer/ical"
	"redhen/appliance/feature/calendars/organizer/importmerge"
	"redhen/appliance/feature/calendars/organizer/vcard"
)

// importEntry is one event or contact of an imported file.
type importEntry struct {
	importmerge.Entry
	title, uid string
}

func newImportEntry(e importmerge.Entry) importEntry {
	// The version number in a PRODID changes between two exports of the same program.
	e.Source = strings.Join(strings.FieldsFunc(e.Source, func(r rune) bool { return !unicode.IsLetter(r) }), "")
	return importEntry{e, entryTitle(e.Component), entryComponent(e.Component).FirstProperty("UID").Text()}
}

func (e importEntry) isFollowUp() bool { return e.Method == "CANCEL" || e.Method == "REPLY" }

// entryComponent returns the first event, to-do or journal entry of a VCALENDAR, or else c itself.
func entryComponent(c *contentline.Component) *contentline.Component {
	if i := slices.IndexFunc(c.Children, ical.IsEntry); i >= 0 {
		return c.Children[i]
	}
	return c
}

func entryTitle(c *contentline.Component) string {
	return cmp.Or(c.FirstProperty("FN").Text(), entryComponent(c).FirstProperty("SUMMARY").Text())
}

// entryVisitor receives one or more entries that have the same method and distinct UIDs.
type entryVisitor func(sourceKey, []importEntry) error

// importReader reads the entries of an uploaded file, or of one file in a zip archive.
type importReader struct {
	job     *importJob
	zipPath string // empty outside a zip archive
	visit   entryVisitor
}

// readUpload passes all entries of the uploaded file to visit, one batch at a time.
func (im *importJob) readUpload(ctx context.Context, file *spoolFile, visit entryVisitor) error {
	if !isZip(file.firstBytes()) {
		return importReader{im, "", visit}.readFile(ctx, file)
	}
	all, err := importableZipFiles(file)
	if err != nil {
		return err
	}
	for _, f := range all {
		r := importReader{im, f.Name, visit}
		member, err := im.organizer.extractZipFile(f)
		if err == nil {
			err = r.readFile(ctx, member)
			member.Close()
		}
		if cause, ok := errors.AsType[RejectReason](err); ok && im.entryCount <= MaxImportEntries {
			r.reject(RejectedEntry{Name: path.Base(f.Name), Reason: cause})
		} else if err != nil {
			return err
		}
	}
	return nil
}

func (r importReader) reject(e RejectedEntry) {
	if !r.job.isRereading {
		r.job.reject(e)
	}
}

func (r importReader) addNotices(kind NoticeKind, name string, values ...string) {
	for _, value := range values {
		if !r.job.isRereading && value != "" {
			r.job.addNotice(kind, name, value)
		}
	}
}

func (r importReader) readFile(ctx context.Context, file *spoolFile) error {
	if csvimport.HasHeader(file.firstBytes()) {
		return r.readTable(ctx, file)
	}
	for batch, err := range r.job.organizer.readBatches(ctx, file) {
		if err == nil {
			err = r.readBatch(ctx, batch)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (r importReader) readBatch(ctx context.Context, batch exportBatch) error {
	if batch.oversizedEntryTitle != nil {
		r.reject(RejectedEntry{Name: *batch.oversizedEntryTitle, Reason: ReasonTooLarge})
	}
	for rest := batch.calendars; len(rest) > 0; {
		n := 1 // consecutive parts of one calendar are read together, and each message on its own
		for n < len(rest) && ical.SchedulingMethod(rest[0])+ical.SchedulingMethod(rest[n]) == "" && r.calendarKey(rest[0]) == r.calendarKey(rest[n]) {
			n++
		}
		if err := r.readCalendars(rest[:n]); err != nil {
			return err
		}
		rest = rest[n:]
	}
	return cmp.Or(r.readCards(batch.cards), ctx.Err())
}

func (r importReader) calendarKey(c *contentline.Component) sourceKey {
	text := func(names ...string) (value string) {
		for _, name := range names {
			value = cmp.Or(value, c.FirstProperty(name).Text())
		}
		return listedText(value)
	}
	return sourceKey{kind: KindCalendar, zipPath: r.zipPath, title: text("X-WR-CALNAME", "NAME"),
		id: text("X-WR-RELCALID", "UID"), colour: text("X-APPLE-CALENDAR-COLOR", "X-OUTLOOK-COLOR", "COLOR")}
}

func (r importReader) readCalendars(calendars []*contentline.Component) error {
	var entries []importEntry
	method := ical.SchedulingMethod(calendars[0])
	for _, e := range ical.SplitByEvent(calendars, &r.job.organizer.timeZoneCache) {
		switch {
		case !slices.Contains([]string{"", "REQUEST", "CANCEL", "REPLY"}, method):
			r.reject(RejectedEntry{Name: e.Title, Reason: ReasonProposal})
		case errors.Is(e.Err, ical.ErrTruncated):
			r.reject(RejectedEntry{Name: e.Title, Reason: ReasonTruncated})
		case e.Err != nil:
			r.reject(RejectedEntry{Name: e.Title, Reason: ReasonBadDate})
		default:
			r.reportDoubts(e)
			r.addNotices(NoticeSuperseded, e.Title, e.Superseded...)
			entries = append(entries, newImportEntry(importmerge.Entry{
				Component: e.Calendar, Method: method, Source: calendars[0].FirstProperty("PRODID").Text(), HasDerivedUID: e.HasDerivedUID}))
		}
	}
	for _, c := range calendars {
		if c.IsEndLineMissing && !slices.ContainsFunc(c.Children, func(p *contentline.Component) bool { return p.IsEndLineMissing && ical.IsEntry(p) }) {
			r.reject(RejectedEntry{Reason: ReasonTruncated}) // truncated between events, so the number lost is unknown
		}
	}
	if len(entries) == 0 {
		return nil
	}
	return r.visit(r.calendarKey(calendars[0]), entries)
}

// reportDoubts reports the zones, rules and dates of an event that this box cannot interpret.
func (r importReader) reportDoubts(e ical.ExtractedEvent) {
	if r.job.isRereading {
		return
	}
	event, err := ical.ParseEvent(e.Calendar, &r.job.organizer.timeZoneCache)
	if err != nil {
		return // the event is rejected when it is written
	}
	for _, doubt := range event.Doubts {
		switch doubt.Cause {
		case ical.DoubtUnknownZone:
			r.addNotices(NoticeUnknownZone, e.Title, doubt.Detail)
		case ical.DoubtInvalidDate:
			r.addNotices(NoticeBadDate, e.Title, doubt.Detail)
		default:
			r.addNotices(NoticeUnreadableRule, e.Title, doubt.Detail)
		}
	}
}

func (r importReader) readCards(cards []*contentline.Component) error {
	var complete []*contentline.Component
	originalUIDs := map[*contentline.Component]string{}
	for _, c := range cards {
		if c.IsEndLineMissing {
			r.reject(RejectedEntry{Name: vcard.ParseCard(c).Name, Reason: ReasonTruncated})
			continue
		}
		complete, originalUIDs[c] = append(complete, c), c.FirstProperty("UID").Text()
	}
	var entries []importEntry
	for _, c := range vcard.PrepareImport(complete) {
		entries = append(entries, newImportEntry(importmerge.Entry{
			Component: c, Source: c.FirstProperty("PRODID").Text(), HasDerivedUID: originalUIDs[c] != c.FirstProperty("UID").Text()}))
	}
	if len(entries) == 0 {
		return nil
	}
	return r.visit(sourceKey{kind: KindAddressBook}, entries)
}
