package organizer

import (
	"redhen/appliance/feature/calendars/organizer/ical"

	"context"
	"errors"
	"path"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"redhen/appliance/feature/calendars/organizer/contentline"
	"redhen/appliance/feature/calendars/organizer/vcard"
	"redhen/appliance/files/budget"
	"redhen/appliance/files/space"
)

// maxParallelReads is the number of files that are read in parallel. Their content may have to be
// fetched from another house.
const maxParallelReads = 8

// maxParallelReadBytes limits the total size of the files that are read in parallel. A larger file
// is read on its own.
const maxParallelReadBytes = 512 << 10

// Item is the file of an event, a to-do or a contact.
type Item struct {
	space.Info
	summary *itemSummary // nil while no reachable box has the content
}

func (it Item) uid() string {
	if it.summary == nil {
		return ""
	}
	return it.summary.uid
}

// isListed reports whether the item appears in the listing of its collection. That is the case for
// an event or a contact, and for a file whose content is unavailable.
func (it Item) isListed() bool {
	return it.summary == nil || it.summary.event != nil || it.summary.card != nil
}

// ComponentName returns "VEVENT", "VTODO" or "VJOURNAL". It returns "" for a contact and while the
// content is unavailable.
func (it Item) ComponentName() string {
	if it.summary == nil || it.summary.event == nil {
		return ""
	}
	return it.summary.event.ComponentName
}

// MayOverlap reports whether an item may occur in the range [from, to). Dates without a zone are
// interpreted in loc, and work limits the effort spent on expanding recurrence rules. In case of
// doubt it returns true, because a CalDAV client deletes its own copy of any item that is missing
// from the result.
func (it Item) MayOverlap(work *ical.ExpansionBudget, from, to time.Time, loc *time.Location) bool {
	return it.summary == nil || it.summary.event == nil || work.Overlaps(it.summary.event, from, to, loc)
}

// IsValidItemName reports whether an item of the collection may have this name. A name without an
// extension is allowed.
func (c Collection) IsValidItemName(name string) bool {
	ext := strings.ToLower(path.Ext(name))
	return space.CheckName(name) == nil && !isHiddenName(name) && (ext == c.Kind.FileExtension() || ext == "")
}

// Items returns the items of a collection, sorted by name. It includes files whose content no
// reachable box has, because a client would otherwise treat them as deleted.
func (o *Organizer) Items(ctx context.Context, files *space.FS, c Collection) ([]Item, error) {
	return o.selectItems(ctx, files, c, func(*indexedItem) bool { return true })
}

// ItemsNear is like [Organizer.Items], but leaves out most of the events that cannot occur between
// from and to.
func (o *Organizer) ItemsNear(ctx context.Context, files *space.FS, c Collection, from, to time.Time) ([]Item, error) {
	return o.selectItems(ctx, files, c, func(it *indexedItem) bool { return it.span.Overlaps(from, to) })
}

func (o *Organizer) selectItems(ctx context.Context, files *space.FS, c Collection, keep func(*indexedItem) bool) ([]Item, error) {
	view, err := o.loadView(ctx, files, c)
	if err != nil {
		return nil, err
	}
	var kept []*indexedItem
	for _, it := range view.items {
		if keep(it) {
			kept = append(kept, it)
		}
	}
	return copyItems(ctx, kept)
}

// copyItems returns the items in a new slice, and charges it to the request's listing.
func copyItems(ctx context.Context, list []*indexedItem) ([]Item, error) {
	if err := budget.ChargeListing(ctx, int64(len(list))*indexedItemBytes); err != nil {
		return nil, err
	}
	items := slices.Grow([]Item(nil), len(list))
	for _, it := range list {
		items = append(items, it.Item)
	}
	return items, nil
}

// readItems returns the events or contacts among the entries of a folder, including those that share
// a UID. It reads only the files that are not in the cache.
func (o *Organizer) readItems(ctx context.Context, files *space.FS, c Collection, infos []space.Info) ([]Item, error) {
	infos = slices.DeleteFunc(infos, func(i space.Info) bool { return i.IsDir || i.Size > MaxItemBytes || !c.IsValidItemName(i.Name) })
	all := make([]Item, len(infos))
	memory := semaphore.NewWeighted(maxParallelReadBytes)
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(maxParallelReads)
	for i, info := range infos {
		if known, ok := o.cachedSummary(files, c.Kind, info); ok {
			all[i] = Item{info, known}
			continue
		}
		g.Go(func() (err error) {
			if err := memory.Acquire(ctx, min(info.Size, maxParallelReadBytes)); err != nil {
				return err
			}
			defer memory.Release(min(info.Size, maxParallelReadBytes))
			all[i], _, err = o.readItem(ctx, files, c.Kind, info.Path)
			if err != nil { // list the file anyway: its content is unavailable, or it was deleted only after List
				all[i] = Item{Info: info}
			}
			return ignoreError(ignoreError(err, space.ErrContentUnavailable), space.ErrNotFound)
		})
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(all, func(it Item) bool { return !it.isListed() }), nil
}

func (o *Organizer) readItem(ctx context.Context, files *space.FS, kind CollectionKind, path string) (Item, []byte, error) {
	file, info, err := loadFile(ctx, files, path)
	if err != nil {
		return Item{}, nil, err
	}
	g, ok := o.cachedSummary(files, kind, info)
	if !ok {
		g, _ = o.summarize(kind, file)
		o.cacheSummary(files, kind, info, g)
	}
	return Item{info, g}, file, nil
}

// Read returns an event or contact and its content, or [space.ErrNotFound] if no item has this
// name. The content is normally the stored file. A file that clients could not parse, because it is
// not clean UTF-8 or uses an old vCard version, is converted to UTF-8 and vCard 3.0.
func (o *Organizer) Read(ctx context.Context, files *space.FS, c Collection, name string) (Item, []byte, error) {
	if !c.IsValidItemName(name) {
		return Item{}, nil, space.ErrNotFound
	}
	it, file, err := o.readItem(ctx, files, c.Kind, space.Join(c.Path, name))
	if err != nil {
		return Item{}, nil, err
	}
	if !it.isListed() || c.hides(it) {
		return Item{}, nil, space.ErrNotFound
	}
	if contentline.IsCleanUTF8(file) && !it.summary.isLegacyCard {
		return it, file, nil
	}
	p, err := parseItem(c.Kind, file)
	if err != nil {
		return Item{}, nil, errors.Join(space.ErrNotFound, err)
	}
	if it.summary.isLegacyCard {
		vcard.Normalize(p)
	}
	return it, p.Bytes(), nil
}
