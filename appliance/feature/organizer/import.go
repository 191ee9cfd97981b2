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

// maxListedRejects is how many entries that could not be read are named.
const maxListedRejects = 100

// ImportTarget says where an import goes, by the Name of a collection that exists. Empty means Personal, or else the
// first; but each calendar of a zip then goes to the calendar of its own title, which is made if need be.
type ImportTarget struct{ Calendar, AddressBook string }

// ImportResult is what became of the entries of an import. An event with all its exceptions is one.
type ImportResult struct {
	// Events, with to-dos, and Cards are how many could be read, of each kind.
	Events, Cards int
	// Added were new. Already were here as they are, or have been changed here since the export.
	// Changed replaced what was here, which is now in its file's history.
	Added, Unchanged, Updated int
	// Failed is how many could not be read; Unread names the first 100.
	Failed   int
	Rejected []RejectedEntry
	// CollectionTitles are those of the collections that it went to.
	CollectionTitles []string
	// Copies is the least number of houses that have what was written; 0 when nothing was.
	Copies int
}

// RejectedEntry is an entry, or a file of a zip, that was left out.
type RejectedEntry struct {
	// Name is its title or name; it may be empty.
	Name   string
	Reason RejectReason
}

// Import brings in an .ics or .vcf file as any service or phone exports it, or a zip of such files; it goes by
// the bytes, not by a name. To import a file twice makes no doubles. A file with nothing to take is
// refused with a Cause. With an error of package space the result tells what had come until then.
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
	im := &importJob{organizer: o, files: files, dest: dest, existingPaths: map[string]map[string]string{}}
	if isZip(file.firstBytes()) {
		err = im.importZip(ctx, file)
	} else {
		err = im.importFile(ctx, file, false)
	}
	if err == nil && im.result.Events+im.result.Cards+im.result.Failed == 0 {
		err = ReasonEmpty
	}
	return im.result, err
}

// An importer is one import on its way.
type importJob struct {
	organizer *Organizer
	files     *space.FS
	dest      ImportTarget
	// existingPaths has the paths of what a collection had before the current file, by its path and their UIDs.
	existingPaths map[string]map[string]string

	mu     sync.Mutex // guards result while entries are written
	result ImportResult
}

// importFile imports a file that is no zip, one batch at a time.
func (im *importJob) importFile(ctx context.Context, file *spoolFile, byTitle bool) error {
	clear(im.existingPaths)
	for e, err := range im.organizer.readBatches(ctx, file) {
		switch {
		case err != nil:
			return err
		case e.oversizedTitle != nil:
			im.rejectEntry(*e.oversizedTitle, ReasonTooLarge)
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
			err = im.importFile(ctx, member, true)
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
	if im.result.Failed++; im.result.Failed <= maxListedRejects {
		im.result.Rejected = append(im.result.Rejected, RejectedEntry{name, cause})
	}
}

// importBatch writes the events and the cards of one file.
func (im *importJob) importBatch(ctx context.Context, e exportBatch, byTitle bool) error {
	if events := im.splitEvents(e.calendars); len(events) > 0 {
		c, err := im.targetCollection(ctx, KindCalendar, im.dest.Calendar)
		if title := e.calendars[0].Get("X-WR-CALNAME").Text(); err == nil && byTitle && im.dest.Calendar == "" && title != "" {
			c, err = im.ensureCalendarByTitle(ctx, title, e.calendars[0].Get("X-APPLE-CALENDAR-COLOR").Text())
		}
		if err == nil {
			err = im.writeEntries(ctx, c, events)
		}
		if err != nil {
			return err
		}
	}
	cards := im.splitCards(e.cards)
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
	for _, p := range ical.Split(calendars, &im.organizer.zones) {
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
		if c.Truncated && !slices.ContainsFunc(c.Children, func(p *contentline.Component) bool { return p.Truncated && ical.IsEntry(p) }) {
			im.rejectEntry("", ReasonTruncated) // between two events: nobody knows how many are missing
		}
	}
	return all
}

func (im *importJob) splitCards(cards []*contentline.Component) (all []importEntry) {
	cards = slices.DeleteFunc(cards, func(p *contentline.Component) bool {
		if p.Truncated {
			im.rejectEntry(vcard.ParseCard(p).Name, ReasonTruncated)
		}
		return p.Truncated
	})
	for _, p := range vcard.PrepareImport(cards) {
		all = append(all, importEntry{p.Get("FN").Text(), p})
	}
	return all
}

// targetCollection returns the collection of a name, or the usual one.
func (im *importJob) targetCollection(ctx context.Context, kind CollectionKind, name string) (Collection, error) {
	all, err := im.organizer.Collections(ctx, im.files, kind)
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

// ensureCalendarByTitle returns the calendar that has a title, or had it when an import made it.
func (im *importJob) ensureCalendarByTitle(ctx context.Context, title, colour string) (Collection, error) {
	title = strings.Join(strings.Fields(strings.ToValidUTF8(title[:min(len(title), 200)], "")), " ")
	name := cmp.Or(strings.TrimLeft(space.SanitizePath(strings.ReplaceAll(title, "/", "-")), "."), DefaultCollectionName)
	all, err := im.organizer.Collections(ctx, im.files, KindCalendar)
	if err != nil {
		return Collection{}, err
	}
	if i := slices.IndexFunc(all, func(c Collection) bool { return c.Title == title }); i >= 0 {
		return all[i], nil
	}
	top, _ := space.Split(all[0].Path)
	at, err := im.files.EnsureFolder(ctx, space.Join(top, name))
	if err != nil {
		return Collection{}, err
	}
	if !slices.ContainsFunc(all, func(c Collection) bool { return c.Path == at }) {
		props := map[string][]byte{TitleProp: []byte(title)}
		if colour != "" && len(colour) <= len("#RRGGBBAA") {
			props[ColourProp] = []byte(colour)
		}
		if _, err := im.files.SetProps(ctx, at, props, space.WriteOptions{}); err != nil {
			return Collection{}, err
		}
	}
	info, err := im.files.Stat(ctx, at)
	return collectionFromInfo(KindCalendar, info), err
}
