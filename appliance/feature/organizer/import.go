package organizer

import (
	"cmp"
	"context"
	"errors"
	"io"
	"path"
	"slices"
	"strings"
	"sync"

	"redhen/appliance/feature/organizer/contentline"
	"redhen/appliance/feature/organizer/ical"
	"redhen/appliance/feature/organizer/vcard"
	"redhen/appliance/files/space"
)

// maxListedRejects is the maximum number of unreadable entries that are listed by name.
const maxListedRejects = 100

// ImportTarget selects the destination of an import by the names of existing collections. An empty
// name means the default collection, or the first collection if the default does not exist. With an
// empty Calendar, however, each calendar in a zip file goes to the calendar with the same title,
// which is created if necessary.
type ImportTarget struct{ Calendar, AddressBook string }

// ImportResult reports the outcome of an import. An event and all of its exceptions count as one
// entry.
type ImportResult struct {
	// EventCount and ContactCount count the readable entries of each kind. EventCount includes
	// to-dos.
	EventCount, ContactCount int
	// AddedCount counts the new entries. UnchangedCount counts the entries that already existed in
	// the same form or were edited on the box after the export. UpdatedCount counts the entries
	// that replaced an existing item, whose previous content is in the file's version history.
	AddedCount, UnchangedCount, UpdatedCount int
	// FailedCount counts the entries that could not be read. Rejected lists the first 100 of them.
	FailedCount int
	Rejected    []RejectedEntry
	// CollectionTitles are the titles of the collections that received entries.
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
}

// Import imports an .ics or .vcf file as any service or phone exports it, or a zip archive of such
// files. It detects the format from the content, not from a file name. Importing a file twice
// creates no duplicates.
//
// A file without importable entries is rejected with a [RejectReason]. After an error from package
// space, the result describes what had been imported up to that point.
func (o *Organizer) Import(ctx context.Context, files *space.FS, r io.Reader, dest ImportTarget) (ImportResult, error) {
	file, err := o.spoolToDisk(r)
	if err != nil {
		return ImportResult{}, err
	}
	defer file.Close()
	select {
	case o.importSem <- struct{}{}:
		defer func() { <-o.importSem }()
	case <-ctx.Done():
		return ImportResult{}, ctx.Err()
	}
	im := &importJob{organizer: o, spaceFS: files, dest: dest, existingPaths: map[string]map[string]string{}}
	if isZip(file.firstBytes()) {
		err = im.importZip(ctx, file)
	} else {
		err = im.importUnzippedFile(ctx, file, false)
	}
	if err == nil && im.result.EventCount+im.result.ContactCount+im.result.FailedCount == 0 {
		err = ReasonEmpty
	}
	return im.result, err
}

// importJob holds the state of one running import.
type importJob struct {
	organizer *Organizer
	spaceFS   *space.FS
	dest      ImportTarget
	// existingPaths holds the paths of the items that each collection had before the current file
	// was imported. The keys are the collection's path and then the item's UID.
	existingPaths map[string]map[string]string

	mu     sync.Mutex // guards result while entries are being written
	result ImportResult
}

// importUnzippedFile imports a file that is not a zip archive, one batch at a time. If byTitle is true and
// the user chose no calendar, events go to the calendar whose title the file gives.
func (im *importJob) importUnzippedFile(ctx context.Context, file *spoolFile, byTitle bool) error {
	clear(im.existingPaths)
	for e, err := range im.organizer.readBatches(ctx, file) {
		switch {
		case err != nil:
			return err
		case e.oversizedEntryTitle != nil:
			im.rejectEntry(*e.oversizedEntryTitle, ReasonTooLarge)
		default:
			if err := im.importBatch(ctx, e, byTitle); err != nil {
				return err
			}
		}
	}
	return nil
}

func (im *importJob) importZip(ctx context.Context, file *spoolFile) error {
	all, err := importableZipFiles(file)
	if err != nil {
		return err
	}
	for _, f := range all {
		member, err := im.organizer.extractZipFile(f)
		if err == nil {
			err = im.importUnzippedFile(ctx, member, true)
			member.Close()
		}
		if cause, ok := errors.AsType[RejectReason](err); ok {
			im.rejectEntry(strings.ToValidUTF8(path.Base(f.Name), "\ufffd"), cause)
		} else if err != nil {
			return err
		}
	}
	return nil
}

func (im *importJob) rejectEntry(name string, cause RejectReason) {
	im.mu.Lock()
	defer im.mu.Unlock()
	if im.result.FailedCount++; im.result.FailedCount <= maxListedRejects {
		im.result.Rejected = append(im.result.Rejected, RejectedEntry{name, cause})
	}
}

// importBatch writes the events and contacts of one batch. If byTitle is true and the user chose no
// calendar, events go to the calendar whose title the batch gives.
func (im *importJob) importBatch(ctx context.Context, e exportBatch, byTitle bool) error {
	if events := im.splitEvents(e.calendars); len(events) > 0 {
		c, err := im.targetCollection(ctx, KindCalendar, im.dest.Calendar)
		if title := e.calendars[0].FirstProperty("X-WR-CALNAME").Text(); err == nil && byTitle && im.dest.Calendar == "" && title != "" {
			c, err = im.ensureCalendarByTitle(ctx, title, e.calendars[0].FirstProperty("X-APPLE-CALENDAR-COLOR").Text())
		}
		if err == nil {
			err = im.writeEntries(ctx, c, events)
		}
		if err != nil {
			return err
		}
	}
	cards := im.vCardsToEntries(e.cards)
	if len(cards) == 0 {
		return nil
	}
	c, err := im.targetCollection(ctx, KindAddressBook, im.dest.AddressBook)
	if err != nil {
		return err
	}
	return im.writeEntries(ctx, c, cards)
}

func (im *importJob) splitEvents(calendars []*contentline.Component) (all []importEntry) {
	for _, p := range ical.SplitByEvent(calendars, &im.organizer.timeZoneCache) {
		switch {
		case errors.Is(p.Err, ical.ErrTruncated):
			im.rejectEntry(p.Title, ReasonTruncated)
		case p.Err != nil:
			im.rejectEntry(p.Title, ReasonBadDate)
		default:
			all = append(all, importEntry{p.Title, p.Calendar})
		}
	}
	for _, c := range calendars {
		if c.IsEndLineMissing && !slices.ContainsFunc(c.Children, func(p *contentline.Component) bool { return p.IsEndLineMissing && ical.IsEntry(p) }) {
			im.rejectEntry("", ReasonTruncated) // truncated between events, so the number lost is unknown
		}
	}
	return all
}

func (im *importJob) vCardsToEntries(cards []*contentline.Component) (all []importEntry) {
	cards = slices.DeleteFunc(cards, func(p *contentline.Component) bool {
		if p.IsEndLineMissing {
			im.rejectEntry(vcard.ParseCard(p).Name, ReasonTruncated)
		}
		return p.IsEndLineMissing
	})
	for _, p := range vcard.PrepareImport(cards) {
		all = append(all, importEntry{p.FirstProperty("FN").Text(), p})
	}
	return all
}

// targetCollection returns the named collection, or the default one if name is empty.
func (im *importJob) targetCollection(ctx context.Context, kind CollectionKind, name string) (Collection, error) {
	all, err := im.organizer.Collections(ctx, im.spaceFS, kind)
	switch i := slices.IndexFunc(all, func(c Collection) bool { return c.Name == cmp.Or(name, DefaultCollectionName) }); {
	case err != nil:
		return Collection{}, err
	case i >= 0:
		return all[i], nil
	case name != "":
		return Collection{}, space.ErrNotFound
	case len(all) == 0:
		return Collection{}, space.ErrReadOnly
	}
	return all[0], nil
}

// ensureCalendarByTitle returns the calendar that has the given title. Failing that, it returns the
// calendar whose folder is named after the title, which covers one that an earlier import created
// and the user has retitled. If there is neither, it creates the calendar with the given colour.
func (im *importJob) ensureCalendarByTitle(ctx context.Context, title, colour string) (Collection, error) {
	title = strings.Join(strings.Fields(strings.ToValidUTF8(title[:min(len(title), 200)], "")), " ")
	name := cmp.Or(strings.TrimLeft(space.SanitizePath(strings.ReplaceAll(title, "/", "-")), "."), DefaultCollectionName)
	all, err := im.organizer.Collections(ctx, im.spaceFS, KindCalendar)
	if err != nil {
		return Collection{}, err
	}
	if i := slices.IndexFunc(all, func(c Collection) bool { return c.Title == title }); i >= 0 {
		return all[i], nil
	}
	top, _ := space.Split(all[0].Path)
	at, err := im.spaceFS.EnsureFolder(ctx, space.Join(top, name))
	if err != nil {
		return Collection{}, err
	}
	if !slices.ContainsFunc(all, func(c Collection) bool { return c.Path == at }) {
		props := map[string][]byte{TitleProp: []byte(title)}
		if colour != "" && len(colour) <= len("#RRGGBBAA") {
			props[ColourProp] = []byte(colour)
		}
		if _, err := im.spaceFS.SetProps(ctx, at, props, space.WriteOptions{}); err != nil {
			return Collection{}, err
		}
	}
	info, err := im.spaceFS.Stat(ctx, at)
	return collectionFromInfo(im.spaceFS, KindCalendar, info), err
}
