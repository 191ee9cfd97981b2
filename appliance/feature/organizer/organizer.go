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
// Errors are those of package space, or a [Cause].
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
	gistRoom    = 32 << 20 // some 40,000 events
	listingRoom = 8 << 20
)

// Organizer reads and writes the calendars and address books of all people at one box, and remembers
// what it has read. It may be used from many goroutines.
type Organizer struct {
	// TempDir is where files lie while they are imported; empty means the system's folder for that.
	TempDir string
	// OnConflict, unless nil, is told the title of an item of which a conflict copy was made.
	OnConflict func(ctx context.Context, who ident.AccountID, title string)

	zones     ical.Zones
	gists     *cache.Cache[version, *gist]
	listings  *cache.Cache[listingKey, *listing]
	recent    recentUIDs
	tidying   singleflight.Group
	importing chan struct{} // full while an import runs
}

// New returns the organizer of a box.
func New() *Organizer {
	return &Organizer{
		gists:     cache.New[version, *gist](gistRoom),
		listings:  cache.New[listingKey, *listing](listingRoom),
		importing: make(chan struct{}, 1),
	}
}

// Cause is why a file, or one entry of it, is not taken. It is a key for words, not a word for people.
type Cause string

// The causes. The first five are said of files only.
const (
	// Empty: there is no event and no card in it.
	Empty Cause = "empty"
	// Table: it is a CSV file or a spreadsheet; the service can export vCard or iCalendar instead.
	Table Cause = "table"
	// OtherKind: it is neither iCalendar nor vCard, nor a zip with such files.
	OtherKind Cause = "other-kind"
	// Damaged: it is a zip, or a file in one, that cannot be unpacked; or it has a password.
	Damaged Cause = "damaged"
	// NotOne: it has several events or cards, or an event without a UID. Import never says so.
	NotOne Cause = "not-one"
	// TooLarge: it is a file above MaxImport, or an entry above MaxItem.
	TooLarge Cause = "too-large"
	// CutShort: it breaks off before its end.
	CutShort Cause = "cut-short"
	// BadDate: the start or the end of the event, or the rule by which it repeats, cannot be read.
	BadDate Cause = "bad-date"
)

// Error names the cause.
func (c Cause) Error() string { return "organizer: " + string(c) }
