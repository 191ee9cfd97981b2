// Package organizer is the calendars and address books of a person. They are folders of the person's space,
// /Calendars/NAME and /Contacts/NAME, with one file for each event, to-do or card, its bytes as an app sent
// them: so they have a history, come back when removed, and are in all houses like any file.
//
// Pages ask for [Organizer.Collections], [Organizer.Agenda] and [Organizer.Contacts], and bring files to
// [Organizer.Import]. Apps come through package caldav to [Organizer.Items] and [Organizer.Put].
//
// Other doors can put anything into these folders. What an app could not have put there (another ending,
// a folder, a whole export, a damaged file) stays as it is and is not shown. Of files with one UID the newest
// is shown; where the others are there because two houses changed it at once, they are merged field by field.
//
// Errors are those of package space, or a [RejectReason].
package organizer

import (
	"context"

	"redhen/provision/ident"

	"golang.org/x/sync/singleflight"

	"redhen/appliance/feature/organizer/cache"
	"redhen/appliance/feature/organizer/ical"
)

// How many bytes of memory the caches take at most, for all people together.
const (
	maxSummaryCacheBytes = 32 << 20 // some 40,000 events
	maxListingCacheBytes = 8 << 20
)

// Organizer reads and writes the calendars and address books of all people at one box, and remembers
// what it has read. It may be used from many goroutines.
type Organizer struct {
	// TempDir is where files lie while they are imported; empty means the system's folder for that.
	TempDir string
	// OnConflict, unless nil, is told the title of an item of which a conflict copy was made.
	OnConflict func(ctx context.Context, user ident.AccountID, title string)

	zones        ical.ZoneCache
	summaryCache *cache.Cache[versionKey, *itemSummary]
	listingCache *cache.Cache[listingKey, *cachedListing]
	uidCache     recentUIDCache
	mergeGroup   singleflight.Group
	importSem    chan struct{} // full while an import runs
}

// New returns the organizer of a box.
func New() *Organizer {
	return &Organizer{
		summaryCache: cache.New[versionKey, *itemSummary](maxSummaryCacheBytes),
		listingCache: cache.New[listingKey, *cachedListing](maxListingCacheBytes),
		importSem:    make(chan struct{}, 1),
	}
}

// RejectReason is why a file, or one entry of it, is not taken. It is a key for words, not a word for people.
type RejectReason string

// The causes. The first five are said of files only.
const (
	// ReasonEmpty: there is no event and no card in it.
	ReasonEmpty RejectReason = "empty"
	// ReasonSpreadsheet: it is a CSV file or a spreadsheet; the service can export vCard or iCalendar instead.
	ReasonSpreadsheet RejectReason = "table"
	// ReasonWrongFormat: it is neither iCalendar nor vCard, nor a zip with such files.
	ReasonWrongFormat RejectReason = "other-kind"
	// ReasonCorruptZip: it is a zip, or a file in one, that cannot be unpacked; or it has a password.
	ReasonCorruptZip RejectReason = "damaged"
	// ReasonNotSingleItem: it has several events or cards, or an event without a UID. Import never says so.
	ReasonNotSingleItem RejectReason = "not-one"
	// ReasonTooLarge: it is a file above MaxImportBytes, or an entry above MaxItemBytes.
	ReasonTooLarge RejectReason = "too-large"
	// ReasonTruncated: it breaks off before its end.
	ReasonTruncated RejectReason = "cut-short"
	// ReasonBadDate: the start or the end of the event, or the rule by which it repeats, cannot be read.
	ReasonBadDate RejectReason = "bad-date"
)

// Error names the cause.
func (c RejectReason) Error() string { return "organizer: " + string(c) }
