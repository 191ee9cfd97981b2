package calendarui

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/frontend/page"
)

// importSummary is the translated outcome of importing a file, or of undoing an import.
type importSummary struct {
	importOrigin
	Heading                string
	Lines                  []string
	ErrorText              string // why the import was aborted
	ImportID               string // empty if there is nothing to undo
	Lists                  []importList
	HasEvents, HasContacts bool
}

// importList names the entries that need attention for one reason.
type importList struct {
	Heading, Text string
	Entries       []importListEntry
	UnlistedCount int
}

type importListEntry struct{ Name, Detail string }

// noticeMessages holds the message keys of the heading and the explanation of each kind of notice.
var noticeMessages = map[organizer.NoticeKind][2]string{
	organizer.NoticeDayFirst:          {"calendar-import.dates", "calendar-import.dates.day"},
	organizer.NoticeMonthFirst:        {"calendar-import.dates", "calendar-import.dates.month"},
	organizer.NoticeDamagedPhone:      {"calendar-import.phones", "calendar-import.phones.text"},
	organizer.NoticeBadDate:           {"calendar-import.bad-dates", "calendar-import.bad-dates.text"},
	organizer.NoticeUnknownZone:       {"calendar-import.zone", "calendar-import.zone.text"},
	organizer.NoticeUnreadableRule:    {"calendar-import.rule", "calendar-import.rule.text"},
	organizer.NoticeCancelled:         {"calendar-import.cancelled", "calendar-import.cancelled.text"},
	organizer.NoticeKeptStored:        {"calendar-import.kept", "calendar-import.kept.text"},
	organizer.NoticeSuperseded:        {"calendar-import.versions", "calendar-import.versions.text"},
	organizer.NoticePossibleDuplicate: {"calendar-import.similar", "calendar-import.similar.text"},
	organizer.NoticeUnknownColumn:     {"calendar-import.columns", "calendar-import.columns.text"},
}

func (or *organizerRequest) redirectToImportSummary(summary importSummary) {
	summary.importOrigin = or.importOrigin()
	or.Redirect(summary.FormURL + "/" + or.FlashStore.Put(or.UserSession.Account, summary, time.Hour))
}

func (or *organizerRequest) handleImportResultPage() error {
	r, ok := page.GetFlash[importSummary](or.FlashStore, or.UserSession.Account, or.R.PathValue("id"))
	if !ok {
		or.Redirect(or.importOrigin().FormURL)
		return nil
	}
	return or.Render("imported", page.Page{Title: or.Translate("calendar-import.title"), ActiveTab: "more", ExtraStylesheet: stylesheet, Body: r})
}

func (or *organizerRequest) summarizeImport(r organizer.ImportResult) importSummary {
	summary := importSummary{Heading: or.Translate("calendar-import.nothing"), Lines: or.importLines(r), ImportID: r.ID, HasEvents: r.EventCount > 0, HasContacts: r.ContactCount > 0}
	if counts := slices.Concat(or.countText("count.event", r.EventCount), or.countText("calendar-import.count.todo", r.TodoCount),
		or.countText("calendar-import.count.journal", r.JournalCount), or.countText("count.contact", r.ContactCount)); len(counts) > 0 && r.AddedCount+r.UpdatedCount > 0 {
		summary.Heading = or.Translate("calendar-import.done", "items", or.Translator.JoinList(counts))
	}
	if r.FailedCount > 0 {
		summary.Lists = append(summary.Lists, or.skippedList(r))
	}
	for _, kind := range slices.Sorted(maps.Keys(r.Notices)) {
		summary.Lists = append(summary.Lists, or.noticeList(noticeMessages[kind][0], noticeMessages[kind][1], r.Notices[kind])...)
	}
	return summary
}

// countText returns the message for a number, or nothing if the number is zero.
func (or *organizerRequest) countText(key string, n int) []string {
	if n == 0 {
		return nil
	}
	return []string{or.Translate(key, "n", n)}
}

func (or *organizerRequest) importLines(r organizer.ImportResult) (lines []string) {
	if r.UnchangedCount+r.UpdatedCount > 0 {
		lines = slices.Concat(or.countText("calendar-import.came", r.AddedCount), or.countText("calendar-import.already", r.UnchangedCount), or.countText("calendar-import.changed", r.UpdatedCount))
	}
	if len(r.CollectionTitles) > 0 && r.AddedCount+r.UpdatedCount > 0 {
		lines = append(lines, or.Translate("calendar-import.into", "names", or.quotedTitles(r.CollectionTitles)))
	}
	if r.TodoCount+r.JournalCount > 0 {
		lines = append(lines, or.Translate("calendar-import.todos"))
	}
	switch {
	case r.MinHouseCopies == 1 && len(or.Circle.Roster().ActiveHouses()) == 1:
		lines = append(lines, or.Translate("kept.here"))
	case r.MinHouseCopies > 0:
		lines = append(lines, or.Translate("kept", "n", r.MinHouseCopies))
	}
	return lines
}

func (or *organizerRequest) quotedTitles(titles []string) string {
	var quoted []string
	for _, title := range titles {
		quoted = append(quoted, or.Translate("calendar-import.named", "name", or.displayTitle(title)))
	}
	return or.Translator.JoinList(quoted)
}

func (or *organizerRequest) skippedList(r organizer.ImportResult) importList {
	list := importList{Heading: or.Translate("calendar-import.failed", "n", r.FailedCount), Text: or.Translate("calendar-import.failed.text"), UnlistedCount: r.FailedCount - len(r.Rejected)}
	for _, e := range r.Rejected {
		details := append(or.countText("calendar-import.line", e.Line), or.describeImportError(e.Reason))
		if e.Value != "" {
			details = append(details, or.Translate("calendar-import.named", "name", e.Value))
		}
		list.Entries = append(list.Entries, importListEntry{cmp.Or(e.Name, or.Translate("agenda.untitled")), strings.Join(details, " ")})
	}
	return list
}

// noticeList returns the list for some notices, or nothing if there are none.
func (or *organizerRequest) noticeList(headingKey, textKey string, notices organizer.NoticeList) []importList {
	if notices.Count == 0 {
		return nil
	}
	list := importList{Heading: or.Translate(headingKey), Text: or.Translate(textKey), UnlistedCount: notices.Count - len(notices.Listed)}
	for _, n := range notices.Listed {
		if n.Name == "" {
			n = organizer.Notice{Name: cmp.Or(n.Value, or.Translate("agenda.untitled"))}
		}
		list.Entries = append(list.Entries, importListEntry{n.Name, n.Value})
	}
	return []importList{list}
}

func (or *organizerRequest) handleUndoImport() error {
	r, err := or.Organizer.UndoImport(or.R.Context(), or.userFiles, or.R.PostFormValue("import"))
	if err != nil {
		return err
	}
	summary := importSummary{
		Heading: or.Translate("calendar-import.undone"),
		Lines:   slices.Concat(or.countText("calendar-import.undone.removed", r.RemovedCount), or.countText("calendar-import.undone.restored", r.RestoredCount)),
		Lists: slices.Concat(or.noticeList("calendar-import.undone.edited", "calendar-import.undone.edited.text", r.Edited),
			or.noticeList("calendar-import.undone.expired", "calendar-import.undone.expired.text", r.Expired)),
	}
	if len(summary.Lines) == 0 {
		summary.Heading = or.Translate("calendar-import.undone.nothing")
	}
	or.redirectToImportSummary(summary)
	return nil
}
