package organizer

import (
	"slices"
	"strings"
)

const (
	// maxListedEntries is the maximum number of entries that a result names for one reason.
	maxListedEntries   = 100
	maxListedTextBytes = 500
)

// The reasons that only an import gives for skipping a file or an entry.
const (
	// ReasonUnknownColumns means that a CSV file has no known column headings.
	ReasonUnknownColumns RejectReason = "unknown-columns"
	// ReasonBadRow means that a row of a CSV file does not fit the column headings.
	ReasonBadRow RejectReason = "bad-row"
	// ReasonNoEvent means that a reply or a cancellation refers to an event that is not stored.
	ReasonNoEvent RejectReason = "no-event"
	// ReasonProposal means that a scheduling message only proposes or requests something.
	ReasonProposal RejectReason = "proposal"
)

// ImportResult reports the outcome of an import. An event and all of its exceptions count as one
// entry.
type ImportResult struct {
	// ID identifies the import for [Organizer.UndoImport]. It is empty if no item was written.
	ID string
	// These fields count the readable entries by type.
	EventCount, TodoCount, JournalCount, ContactCount int
	// These fields count the same entries by outcome. UnchangedCount includes the entries that
	// changed nothing because the stored item is newer.
	AddedCount, UnchangedCount, UpdatedCount int
	// FailedCount counts the entries that were skipped. Rejected lists the first 100 of them.
	FailedCount int
	Rejected    []RejectedEntry
	// Notices lists what the user should check.
	Notices map[NoticeKind]NoticeList
	// CollectionTitles are the titles of the collections that hold the entries.
	CollectionTitles []string
	// MinHouseCopies is the number of houses that stored the least replicated write of the import.
	// It is 0 if nothing was written.
	MinHouseCopies int
}

// RejectedEntry is an entry, or a file in a zip archive, that was not imported.
type RejectedEntry struct {
	// Name is the title of the entry or the name of the file. It may be empty.
	Name   string
	Reason RejectReason
	// Line is the line in a CSV file, or 0. Value is the value that was rejected, if it is known.
	Line  int
	Value string
}

// NoticeKind says why an imported entry or file needs the user's attention.
type NoticeKind int

// The kinds of notice, in the order in which they are shown.
const (
	NoticeDayFirst          NoticeKind = iota // ambiguous dates were read with the day first
	NoticeMonthFirst                          // ambiguous dates were read with the month first
	NoticeDamagedPhone                        // a phone number that a spreadsheet rounded was left out
	NoticeBadDate                             // an unreadable date, such as a birthday, was left out
	NoticeUnknownZone                         // the time may be wrong
	NoticeUnreadableRule                      // repetitions may be missing
	NoticeCancelled                           // the event or one of its occurrences was cancelled
	NoticeKeptStored                          // stored values were kept because they are or may be newer
	NoticeSuperseded                          // an older version of the event in the same file was left out
	NoticePossibleDuplicate                   // the entry was added although a similar item exists
	NoticeUnknownColumn                       // a column of a CSV file was left out
)

// Notice names an entry or a file, and the value in question. Either may be empty.
type Notice struct{ Name, Value string }

// NoticeList holds the number of notices of one kind, and the first 100 of them.
type NoticeList struct {
	Count  int
	Listed []Notice
}

func (l *NoticeList) add(name, value string) {
	if l.Count++; l.Count <= maxListedEntries {
		l.Listed = append(l.Listed, Notice{listedText(name), listedText(value)})
	}
}

// listedText returns a short copy of text that does not keep the imported file in memory.
func listedText(text string) string {
	return strings.Clone(strings.ToValidUTF8(text[:min(len(text), maxListedTextBytes)], "\ufffd"))
}

func (im *importJob) reject(e RejectedEntry) {
	im.mu.Lock()
	defer im.mu.Unlock()
	if im.result.FailedCount++; im.result.FailedCount <= maxListedEntries {
		e.Name, e.Value = listedText(e.Name), listedText(e.Value)
		im.result.Rejected = append(im.result.Rejected, e)
	}
}

func (im *importJob) addNotice(kind NoticeKind, name, value string) {
	im.mu.Lock()
	defer im.mu.Unlock()
	if im.result.Notices == nil {
		im.result.Notices = map[NoticeKind]NoticeList{}
	}
	list := im.result.Notices[kind]
	list.add(name, value)
	im.result.Notices[kind] = list
}

// countEntry counts an entry by its type and in the counter outcome of the result. The argument
// copies is the number of houses that stored the write, or 0 if nothing was written.
func (im *importJob) countEntry(e importEntry, c *importCollection, outcome *int, copies int) {
	im.mu.Lock()
	defer im.mu.Unlock()
	r := &im.result
	*map[string]*int{"VEVENT": &r.EventCount, "VTODO": &r.TodoCount, "VJOURNAL": &r.JournalCount, "VCARD": &r.ContactCount}[entryComponent(e.Component).Name]++
	if *outcome++; outcome != &r.UnchangedCount {
		r.ID = im.stamp.ID
	}
	if !slices.Contains(r.CollectionTitles, c.Title) {
		r.CollectionTitles = append(r.CollectionTitles, c.Title)
	}
	if copies > 0 && (r.MinHouseCopies == 0 || copies < r.MinHouseCopies) {
		r.MinHouseCopies = copies
	}
}
