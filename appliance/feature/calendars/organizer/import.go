package organizer

import (
	"context"
	"crypto/rand"
	"io"
	"sync"
	"time"

	"redhen/appliance/feature/calendars/organizer/csvimport"
	"redhen/appliance/files/space"
)

// ImportTarget holds the user's choices for an import. The zero value chooses automatically.
type ImportTarget struct {
	// Calendar and AddressBook name the collections that receive all entries of their kind. Without
	// a name, each calendar in the file gets a calendar of its own. The remaining entries update
	// their item in whichever collection has it, or else go to the default collection.
	Calendar, AddressBook string
	// DateOrder and Zone say how the dates and times of a CSV file are read. If Zone is nil, the
	// times are floating.
	DateOrder csvimport.DateOrder
	Zone      *time.Location
	// Now is the time of the import.
	Now time.Time
}

// importJob holds the state of one running import. An import reads its file more than once: first
// to decide where each entry belongs, and then to write the entries.
type importJob struct {
	organizer *Organizer
	userFiles *space.FS
	target    ImportTarget
	stamp     importStamp

	sources      []*importSource // in file order
	sourcesByKey map[sourceKey]*importSource
	entryCount   int
	hasFollowUps bool // the file has a cancellation or a reply
	isRereading  bool // the problems of the file have already been reported

	mu     sync.Mutex // guards result while entries are written
	result ImportResult
}

// Import imports an iCalendar, vCard or CSV file, or a zip archive of such files, for the user who
// owns files. It detects the format from the content. Entries that are already stored are merged as
// package importmerge describes. [Organizer.UndoImport] reverts the changes.
//
// A file without importable entries is rejected with a [RejectReason]. After an error from package
// space, the result describes what had been imported up to that point.
func (o *Organizer) Import(ctx context.Context, files *space.FS, r io.Reader, target ImportTarget) (ImportResult, error) {
	file, err := o.spoolToDisk(r)
	if err != nil {
		return ImportResult{}, err
	}
	defer file.Close()
	unlock, err := o.lockImports(ctx)
	if err != nil {
		return ImportResult{}, err
	}
	defer unlock()
	im := &importJob{organizer: o, userFiles: files, target: target, sourcesByKey: map[sourceKey]*importSource{},
		stamp: importStamp{ID: rand.Text()[:12], User: files.Account(), UnixMilli: target.Now.UnixMilli()}}
	if err = im.run(ctx, file); err == nil && im.entryCount+im.result.FailedCount == 0 {
		err = ReasonEmpty
	}
	return im.result, err
}

// lockImports waits until no other import runs or is being undone on this box.
func (o *Organizer) lockImports(ctx context.Context) (unlock func(), _ error) {
	select {
	case o.importSem <- struct{}{}:
		return func() { <-o.importSem }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (im *importJob) run(ctx context.Context, file *spoolFile) error {
	if err := im.readUpload(ctx, file, im.surveyBatch); err != nil {
		return err
	}
	im.isRereading = true
	for _, kind := range []CollectionKind{KindCalendar, KindAddressBook} {
		if err := im.chooseDestinations(ctx, kind); err != nil {
			return err
		}
	}
	if err := im.writeUpload(ctx, file, false); err != nil || !im.hasFollowUps {
		return err
	}
	return im.writeUpload(ctx, file, true) // a reply may precede its invitation in the file
}

// writeUpload writes either the cancellations and replies of the file, or all its other entries.
func (im *importJob) writeUpload(ctx context.Context, file *spoolFile, followUps bool) error {
	return im.readUpload(ctx, file, func(key sourceKey, entries []importEntry) error {
		if entries[0].isFollowUp() != followUps {
			return nil
		}
		return im.writeEntries(ctx, im.sourcesByKey[key].destination, entries)
	})
}
