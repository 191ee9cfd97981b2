// Package organizer implements a user's calendars and address books. They are the folders
// /Calendars/NAME and /Contacts/NAME in the user's space (a replicated file tree). Each event,
// to-do or contact is one file that holds exactly the bytes that the client sent. Like any other
// file, an item therefore has a version history, can be restored from the trash, and is replicated
// to the other houses.
//
// The web pages call [Organizer.Collections], [Organizer.Agenda] and [Organizer.Contacts], edit
// through [Organizer.OpenEvent] and [Organizer.OpenContact], and pass uploaded files to
// [Organizer.Import]. Clients reach [Organizer.Items] and [Organizer.Put] through package caldav.
//
// A collection can be shared with other users, and then stays in its owner's space. Methods that
// take a space and a [Collection] to read or write items must be given [Collection.Files].
//
// Other frontends can write anything into these folders. Files that a client could not have written
// (another extension, a folder, an entire export, a corrupt file) are left unchanged and are not
// listed. If several files have the same UID, only the newest is listed. If the others exist
// because two houses edited the item concurrently, they are merged field by field.
//
// Errors come from package space or are a [RejectReason].
package organizer

import (
	"context"

	"redhen/provision/ident"
	"redhen/provision/lru"

	"golang.org/x/sync/singleflight"

	"redhen/appliance/feature/calendars/organizer/cache"
	"redhen/appliance/feature/calendars/organizer/ical"
)

// Memory limits of the caches in bytes, for all users together.
const (
	maxSummaryCacheBytes = 32 << 20 // about 40,000 events
	maxListingCacheBytes = 8 << 20
	// maxIndexCacheBytes includes the summaries, although the summary cache usually has the same ones.
	maxIndexCacheBytes = 48 << 20
)

// Organizer reads and writes the calendars and address books of all users on one box, and caches
// what it has read. It is safe for concurrent use.
type Organizer struct {
	// TempDir is the folder for files that are being imported. If it is empty, the system's
	// temporary folder is used.
	TempDir string
	// Circle gives access to the other users. If it is nil, no collections are shared.
	Circle Circle
	// OnEditConflict is called, unless it is nil, when two concurrent edits of an event or contact
	// changed the same field, so that the older edit was saved as a separate item. It receives the
	// item's title.
	OnEditConflict func(ctx context.Context, user ident.AccountID, title string)

	timeZoneCache             ical.ZoneCache
	summaryCache              *cache.Cache[versionKey, *itemSummary]
	listingCache              *cache.Cache[listingKey, cachedListing]
	indexCache                *lru.Cache[indexKey, *folderIndex]
	uidCache                  recentUIDCache
	conflictMergeSingleflight singleflight.Group
	importSem                 chan struct{} // semaphore that is held while an import runs
}

// New returns the organizer of a box.
func New() *Organizer {
	return &Organizer{
		summaryCache: cache.New[versionKey, *itemSummary](maxSummaryCacheBytes),
		listingCache: cache.New[listingKey, cachedListing](maxListingCacheBytes),
		indexCache:   lru.New[indexKey, *folderIndex](maxIndexCacheBytes),
		importSem:    make(chan struct{}, 1),
	}
}

// RejectReason is the reason why a file, or one of its entries, is rejected. Its value is a message
// key, not text for display.
type RejectReason string

// The reasons for a rejection. The first five apply only to entire files.
const (
	// ReasonEmpty means that the file contains no event and no contact.
	ReasonEmpty RejectReason = "empty"
	// ReasonSpreadsheet means that the file is an office document, such as an Excel workbook.
	ReasonSpreadsheet RejectReason = "table"
	// ReasonWrongFormat means that the file is neither iCalendar nor vCard, nor a zip archive of
	// such files.
	ReasonWrongFormat RejectReason = "other-kind"
	// ReasonCorruptZip means that a zip archive, or a file in it, cannot be extracted or is
	// protected by a password.
	ReasonCorruptZip RejectReason = "damaged"
	// ReasonNotSingleItem means that the file contains several events or contacts, or an event
	// without a UID. Import never returns it.
	ReasonNotSingleItem RejectReason = "not-one"
	// ReasonTooLarge means that a file exceeds MaxImportBytes or an entry exceeds MaxItemBytes.
	ReasonTooLarge RejectReason = "too-large"
	// ReasonTooManyEntries means that an import has more than MaxImportEntries events and contacts.
	ReasonTooManyEntries RejectReason = "too-many-entries"
	// ReasonTooManyCollections means that an import would fill more than MaxImportedCollections
	// calendars or address books.
	ReasonTooManyCollections RejectReason = "too-many-collections"
	// ReasonTooManyZones means that a file's time zones and calendar properties exceed MaxImportZoneBytes.
	ReasonTooManyZones RejectReason = "too-many-zones"
	// ReasonCrowdedZip means that the list of files in a zip archive exceeds MaxZipDirectoryBytes.
	ReasonCrowdedZip RejectReason = "crowded-zip"
	// ReasonLargeZip means that the calendars and contacts in a zip archive exceed MaxUnpackedBytes.
	ReasonLargeZip RejectReason = "large-zip"
	// ReasonTruncated means that the data ends prematurely.
	ReasonTruncated RejectReason = "cut-short"
	// ReasonBadDate means that the start or the end of an event cannot be parsed.
	ReasonBadDate RejectReason = "bad-date"
)

// Error implements the error interface.
func (r RejectReason) Error() string { return "organizer: " + string(r) }
