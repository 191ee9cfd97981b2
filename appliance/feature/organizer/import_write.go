package organizer

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/feature/organizer/contentline"
	"redhen/appliance/feature/organizer/ical"
	"redhen/appliance/feature/organizer/vcard"
	"redhen/appliance/files/space"
)

// importEntry is one imported event or contact. Its component is the content of the file in which
// it will be stored.
type importEntry struct {
	title     string
	component *contentline.Component
}

// writeEntries writes entries into a collection. The entries must have distinct UIDs.
func (im *importJob) writeEntries(ctx context.Context, c Collection, all []importEntry) error {
	pathsByUID := im.existingPaths[c.Path]
	if pathsByUID == nil {
		items, err := im.organizer.Items(ctx, im.spaceFS, c)
		if err != nil {
			return err
		}
		pathsByUID = make(map[string]string, len(items))
		for _, it := range items {
			pathsByUID[it.uid()] = it.Path
		}
		im.existingPaths[c.Path] = pathsByUID
	}
	if !slices.Contains(im.result.CollectionTitles, c.Title) {
		im.result.CollectionTitles = append(im.result.CollectionTitles, c.Title)
	}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(space.MaxConcurrentWrites)
	for _, a := range all {
		g.Go(func() error {
			if err := ctx.Err(); err != nil {
				return err
			}
			return im.writeEntry(ctx, c, a, pathsByUID)
		})
	}
	return g.Wait()
}

// writeEntry creates a file for an entry, or updates the existing file with the same UID.
func (im *importJob) writeEntry(ctx context.Context, c Collection, a importEntry, pathsByUID map[string]string) error {
	file := a.component.Bytes()
	g, err := im.organizer.summarize(c.Kind, file)
	if cause, ok := errors.AsType[RejectReason](err); ok {
		im.rejectEntry(a.title, cause)
		return nil
	}
	if path, ok := pathsByUID[g.uid]; ok {
		return im.replaceIfNewer(ctx, c.Kind, path, a.component, file)
	}
	// The file name is derived from the UID, so that two houses that import the same export create
	// the same files.
	name := contentline.HashLines(g.uid) + c.Kind.FileExtension()
	for n := 1; ; n++ {
		path := space.Join(c.Path, space.NumberedName(name, n))
		written, err := im.spaceFS.Put(ctx, path, bytes.NewReader(file), space.PutOptions{IfNoneMatch: []string{"*"}, LastWriterWins: true, Size: int64(len(file))})
		if err == nil {
			im.organizer.cacheSummary(im.spaceFS, c.Kind, written.Info, g)
			im.countEntry(c.Kind, &im.result.AddedCount, written.DurableCopyCount)
		}
		if !errors.Is(err, space.ErrPrecondition) && !errors.Is(err, space.ErrIsDirectory) {
			return err
		}
		if it, _, err := im.organizer.readItem(ctx, im.spaceFS, c.Kind, path); it.uid() == g.uid || ignoreError(err, space.ErrNotFound) != nil {
			return im.replaceIfNewer(ctx, c.Kind, path, a.component, file)
		}
	}
}

// replaceIfNewer overwrites the event or contact at path with the imported one, which has the same
// UID, if the two differ and the imported one is not older. The argument file is the encoding of
// incoming. The write does not set [space.PutOptions.LastWriterWins], so the version history keeps
// the previous content.
func (im *importJob) replaceIfNewer(ctx context.Context, kind CollectionKind, path string, incoming *contentline.Component, file []byte) error {
	old, _, err := loadFile(ctx, im.spaceFS, path)
	if ignoreError(ignoreError(err, space.ErrContentLost), space.ErrNotFound) != nil {
		return err
	}
	replaces := map[CollectionKind]func(incoming, existing *contentline.Component) bool{KindCalendar: ical.ShouldReplace, KindAddressBook: vcard.ShouldReplace}[kind]
	if existing, err := parseItem(kind, old); err == nil && (bytes.Equal(old, file) || !replaces(incoming, existing)) {
		im.countEntry(kind, &im.result.UnchangedCount, 0)
		return nil
	}
	written, err := im.spaceFS.Put(ctx, path, bytes.NewReader(file), space.PutOptions{Size: int64(len(file))})
	if err == nil {
		im.countEntry(kind, &im.result.UpdatedCount, written.DurableCopyCount)
	}
	return err
}

// countEntry increments the counter n of the result. The argument copies is the number of houses
// that stored the write, or 0 if nothing was written.
func (im *importJob) countEntry(kind CollectionKind, n *int, copies int) {
	im.mu.Lock()
	defer im.mu.Unlock()
	if *n++; kind == KindCalendar {
		im.result.EventCount++
	} else {
		im.result.ContactCount++
	}
	if copies > 0 && (im.result.MinHouseCopies == 0 || copies < im.result.MinHouseCopies) {
		im.result.MinHouseCopies = copies
	}
}
