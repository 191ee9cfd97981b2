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

// maxUnread is how many entries that could not be read are named.
const maxUnread = 100

// Into says where an import goes, by the Name of a collection that exists. Empty means Personal, or else the
// first; but each calendar of a zip then goes to the calendar of its own title, which is made if need be.
type Into struct{ Calendar, Book string }

// Result is what became of the entries of an import. An event with all its exceptions is one.
type Result struct {
	// Events, with to-dos, and Cards are how many could be read, of each kind.
	Events, Cards int
	// Came were new. Already were here as they are, or have been changed here since the export.
	// Changed replaced what was here, which is now in its file's history.
	Came, Already, Changed int
	// Failed is how many could not be read; Unread names the first 100.
	Failed int
	Unread []Unread
	// Titles are those of the collections that it went to.
	Titles []string
	// Kept is the least number of houses that have what was written; 0 when nothing was.
	Kept int
}

// Unread is an entry, or a file of a zip, that was left out.
type Unread struct {
	// Name is its title or name; it may be empty.
	Name  string
	Cause Cause
}

// Import brings in an .ics or .vcf file as any service or phone exports it, or a zip of such files; it goes by
// the bytes, not by a name. To import a file twice makes no doubles. A file with nothing to take is
// refused with a Cause. With an error of package space the result tells what had come until then.
func (o *Organizer) Import(ctx context.Context, files *space.FS, r io.Reader, into Into) (Result, error) {
	file, err := o.spool(r)
	if err != nil {
		return Result{}, err
	}
	defer file.Close()
	select {
	case o.importing <- struct{}{}:
		defer func() { <-o.importing }()
	case <-ctx.Done():
		return Result{}, ctx.Err()
	}
	im := &importer{o: o, files: files, into: into, here: map[string]map[string]string{}}
	if isZip(file.head()) {
		err = im.zip(ctx, file)
	} else {
		err = im.plain(ctx, file, false)
	}
	if err == nil && im.result.Events+im.result.Cards+im.result.Failed == 0 {
		err = Empty
	}
	return im.result, err
}

// An importer is one import on its way.
type importer struct {
	o     *Organizer
	files *space.FS
	into  Into
	// here has the paths of what a collection had before the current file, by its path and their UIDs.
	here map[string]map[string]string

	mu     sync.Mutex // guards result while entries are written
	result Result
}

// plain imports a file that is no zip, one batch at a time.
func (im *importer) plain(ctx context.Context, file *spooled, byTitle bool) error {
	clear(im.here)
	for e, err := range im.o.batches(ctx, file) {
		switch {
		case err != nil:
			return err
		case e.oversized != nil:
			im.leaveOut(*e.oversized, TooLarge)
		default:
			if err := im.take(ctx, e, byTitle); err != nil {
				return err
			}
		}
	}
	return nil
}

func (im *importer) zip(ctx context.Context, file *spooled) error {
	all, err := exportsIn(file)
	if err != nil {
		return err
	}
	for _, f := range all {
		member, err := im.o.unpack(f)
		if err == nil {
			err = im.plain(ctx, member, true)
			member.Close()
		}
		if cause, ok := errors.AsType[Cause](err); ok {
			im.leaveOut(strings.ToValidUTF8(path.Base(f.Name), "\ufffd"), cause)
		} else if err != nil {
			return err
		}
	}
	return nil
}

func (im *importer) leaveOut(name string, cause Cause) {
	im.mu.Lock()
	defer im.mu.Unlock()
	if im.result.Failed++; im.result.Failed <= maxUnread {
		im.result.Unread = append(im.result.Unread, Unread{name, cause})
	}
}

// take writes the events and the cards of one file.
func (im *importer) take(ctx context.Context, e export, byTitle bool) error {
	if events := im.events(e.calendars); len(events) > 0 {
		c, err := im.target(ctx, Calendar, im.into.Calendar)
		if title := e.calendars[0].Get("X-WR-CALNAME").Text(); err == nil && byTitle && im.into.Calendar == "" && title != "" {
			c, err = im.titled(ctx, title, e.calendars[0].Get("X-APPLE-CALENDAR-COLOR").Text())
		}
		if err == nil {
			err = im.write(ctx, c, events)
		}
		if err != nil {
			return err
		}
	}
	cards := im.cards(e.cards)
	if len(cards) == 0 {
		return nil
	}
	c, err := im.target(ctx, Book, im.into.Book)
	if err != nil {
		return err
	}
	return im.write(ctx, c, cards)
}

func (im *importer) events(calendars []*contentline.Part) (all []arrival) {
	for _, p := range ical.Split(calendars, &im.o.zones) {
		switch {
		case errors.Is(p.Err, ical.ErrCut):
			im.leaveOut(p.Title, CutShort)
		case p.Err != nil:
			im.leaveOut(p.Title, BadDate)
		default:
			all = append(all, arrival{p.Title, p.Calendar})
		}
	}
	for _, c := range calendars {
		if c.Cut && !slices.ContainsFunc(c.Parts, func(p *contentline.Part) bool { return p.Cut && ical.IsEntry(p) }) {
			im.leaveOut("", CutShort) // between two events: nobody knows how many are missing
		}
	}
	return all
}

func (im *importer) cards(cards []*contentline.Part) (all []arrival) {
	cards = slices.DeleteFunc(cards, func(p *contentline.Part) bool {
		if p.Cut {
			im.leaveOut(vcard.Read(p).Name, CutShort)
		}
		return p.Cut
	})
	for _, p := range vcard.Split(cards) {
		all = append(all, arrival{p.Get("FN").Text(), p})
	}
	return all
}

// target returns the collection of a name, or the usual one.
func (im *importer) target(ctx context.Context, kind Kind, name string) (Collection, error) {
	all, err := im.o.Collections(ctx, im.files, kind)
	switch i := slices.IndexFunc(all, func(c Collection) bool { return c.Name == cmp.Or(name, Personal) }); {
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

// titled returns the calendar that has a title, or had it when an import made it.
func (im *importer) titled(ctx context.Context, title, colour string) (Collection, error) {
	title = strings.Join(strings.Fields(strings.ToValidUTF8(title[:min(len(title), 200)], "")), " ")
	name := cmp.Or(strings.TrimLeft(space.Fit(strings.ReplaceAll(title, "/", "-")), "."), Personal)
	all, err := im.o.Collections(ctx, im.files, Calendar)
	if err != nil {
		return Collection{}, err
	}
	if i := slices.IndexFunc(all, func(c Collection) bool { return c.Title == title }); i >= 0 {
		return all[i], nil
	}
	top, _ := space.Split(all[0].Path)
	at, err := im.files.ArriveFolder(ctx, space.Join(top, name))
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
	return collectionOf(Calendar, info), err
}
