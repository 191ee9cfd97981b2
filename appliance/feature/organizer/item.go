package organizer

import (
	"redhen/appliance/feature/organizer/ical"

	"context"
	"errors"
	"path"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"redhen/appliance/feature/organizer/contentline"
	"redhen/appliance/feature/organizer/vcard"
	"redhen/appliance/files/space"
)

// readers is how many files are read at once: the bytes may have to come from another house.
const readers = 8

// readingRoom is how many bytes those files have together. A larger one is read alone.
const readingRoom = 512 << 10

// Item is the file of an event, a to-do or a card.
type Item struct {
	space.Info
	gist *gist // nil while its bytes are at no box in reach
}

func (it Item) uid() string {
	if it.gist == nil {
		return ""
	}
	return it.gist.uid
}

func (it Item) shown() bool { return it.gist == nil || it.gist.event != nil || it.gist.card != nil }

// Component returns "VEVENT", "VTODO" or "VJOURNAL"; empty for a card, and while the bytes are not in reach.
func (it Item) Component() string {
	if it.gist == nil || it.gist.event == nil {
		return ""
	}
	return it.gist.event.Kind
}

// Touches reports whether an event may take place from one moment up to another; dates are taken to be in loc.
// In doubt it does: an app removes its own copy of what is not listed.
func (it Item) Touches(work *ical.Work, from, to time.Time, loc *time.Location) bool {
	if it.gist == nil || it.gist.event == nil || !it.gist.event.Dated() {
		return true
	}
	_, none := work.Times(it.gist.event, from, to, loc, 0)
	return !none
}

// Holds reports whether an item of the collection can have this name: one without an ending can.
func (c Collection) Holds(name string) bool {
	ending := strings.ToLower(path.Ext(name))
	return space.CheckName(name) == nil && !hidden(name) && (ending == c.Kind.Ending() || ending == "")
}

// Items returns what a collection shows, in the order of the names. A file whose bytes are
// at no box in reach is among them: an app would take it for removed.
func (o *Organizer) Items(ctx context.Context, files *space.FS, c Collection) ([]Item, error) {
	all, err := o.scan(ctx, files, c)
	if err == nil && o.tidy(ctx, files, c, all) {
		all, err = o.scan(ctx, files, c)
	}
	older := map[string]bool{}
	for _, twins := range twinsIn(all) {
		for _, it := range twins[:len(twins)-1] {
			older[it.Name] = true
		}
	}
	return slices.DeleteFunc(all, func(it Item) bool { return older[it.Name] }), err
}

// scan returns the events or cards in a folder, also those that share a UID. It reads only files that are new to it.
func (o *Organizer) scan(ctx context.Context, files *space.FS, c Collection) ([]Item, error) {
	infos, err := files.List(ctx, c.Path)
	if err != nil {
		return nil, err
	}
	infos = slices.DeleteFunc(infos, func(i space.Info) bool { return i.Dir || i.Size > MaxItem || !c.Holds(i.Name) })
	all := make([]Item, len(infos))
	room := semaphore.NewWeighted(readingRoom)
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(readers)
	for i, info := range infos {
		if known, ok := o.remembered(files, c.Kind, info); ok {
			all[i] = Item{info, known}
			continue
		}
		g.Go(func() (err error) {
			if err := room.Acquire(ctx, min(info.Size, readingRoom)); err != nil {
				return err
			}
			defer room.Release(min(info.Size, readingRoom))
			all[i], _, err = o.read(ctx, files, c.Kind, info.Path)
			if err != nil { // one that was removed in this moment is still listed: as of a moment ago
				all[i] = Item{Info: info}
			}
			return unless(unless(err, space.ErrOwed), space.ErrNotFound)
		})
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(all, func(it Item) bool { return !it.shown() }), nil
}

func (o *Organizer) read(ctx context.Context, files *space.FS, kind Kind, path string) (Item, []byte, error) {
	file, info, err := load(ctx, files, path)
	if err != nil {
		return Item{}, nil, err
	}
	g, ok := o.remembered(files, kind, info)
	if !ok {
		g, _ = o.gistOf(kind, file)
		o.remember(files, kind, info, g)
	}
	return Item{info, g}, file, nil
}

// Read returns an item and its bytes; space.ErrNotFound when the name is that of none. The bytes are those
// of the file, unless apps could not read them: then they are the same in UTF-8, and vCard 3.0.
func (o *Organizer) Read(ctx context.Context, files *space.FS, c Collection, name string) (Item, []byte, error) {
	if !c.Holds(name) {
		return Item{}, nil, space.ErrNotFound
	}
	it, file, err := o.read(ctx, files, c.Kind, space.Join(c.Path, name))
	if err != nil {
		return Item{}, nil, err
	}
	if !it.shown() {
		return Item{}, nil, space.ErrNotFound
	}
	if contentline.Clean(file) && !it.gist.old {
		return it, file, nil
	}
	p, err := parse(c.Kind, file)
	if err != nil {
		return Item{}, nil, errors.Join(space.ErrNotFound, err)
	}
	if it.gist.old {
		vcard.Renew(p)
	}
	return it, p.Bytes(), nil
}
