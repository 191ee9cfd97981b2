package webxdc

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/files/space"
)

// Author is a visitor who has sent webxdc updates to a site.
type Author struct {
	VisitorAddress VisitorAddress
	// Name is the display name in the author's latest update. It may be empty for an anonymous
	// visitor.
	Name           string
	UpdateCount    int
	LastUpdateTime time.Time

	lastUpdateKey updateKey
}

// ListAuthors returns up to limit authors of a site's webxdc updates, the most recently active
// first, and reports whether there are more. files must be the site's space, opened with the
// permissions of one of its editors.
func ListAuthors(ctx context.Context, files *space.FS, limit int) (authors []Author, more bool, err error) {
	snapshot, err := newUpdateIndex(time.Now).snapshot(ctx, files)
	indexByAddress := map[VisitorAddress]int{}
	for _, p := range slices.Backward(snapshot.orderedUpdates) {
		if _, known := indexByAddress[p.author]; !known {
			indexByAddress[p.author] = len(authors)
			authors = append(authors, Author{VisitorAddress: p.author, LastUpdateTime: time.UnixMilli(min(p.modTimeMillis, p.createdAtMillis)), lastUpdateKey: p.updateKey})
		}
		authors[indexByAddress[p.author]].UpdateCount++
	}
	more, authors = len(authors) > limit, authors[:min(len(authors), limit)]
	for i, w := range authors {
		rec, _ := readRecord(ctx, files, w.lastUpdateKey) // on error, the author is listed without a name
		authors[i].Name = sanitizeName(rec.AuthorName)
	}
	return authors, more, err
}

// RemoveUpdatesBy deletes the webxdc updates of all authors for whom matches returns true, and
// returns the number of those updates. Their files stay in the trash for 30 days.
func RemoveUpdatesBy(ctx context.Context, files *space.FS, matches func(VisitorAddress) bool) (int, error) {
	snapshot, err := newUpdateIndex(time.Now).snapshot(ctx, files)
	toRemove := snapshot.orderedUpdates.filter(func(e *indexEntry) bool { return matches(e.author) })
	if err != nil || len(toRemove) == 0 {
		return 0, err
	}
	var group errgroup.Group
	group.SetLimit(maxConcurrentUpdateReads)
	for _, p := range toRemove {
		group.Go(func() error { return removeIfExists(ctx, files, p.path()) })
	}
	return len(toRemove), cmp.Or(group.Wait(), touchResetMarker(ctx, files))
}

// ResetUpdates deletes all webxdc updates of a site in one step. Their folder stays in the trash
// for 30 days.
func ResetUpdates(ctx context.Context, files *space.FS) error {
	if err := removeIfExists(ctx, files, updatesDir); err != nil {
		return err
	}
	return touchResetMarker(ctx, files)
}

func removeIfExists(ctx context.Context, files *space.FS, p string) error {
	if _, err := files.Remove(ctx, p, space.WriteOptions{}); !errors.Is(err, space.ErrNotFound) {
		return err
	}
	return nil
}

// touchResetMarker advances the modification time of resetMarkerFile, which makes every browser
// discard the state that it has derived from earlier updates.
func touchResetMarker(ctx context.Context, files *space.FS) error {
	at := time.Now()
	if before, err := files.Stat(ctx, resetMarkerFile); err == nil && before.ModTime.UnixMilli() >= at.UnixMilli() {
		at = before.ModTime.Add(time.Millisecond)
	}
	_, err := writeRecord(ctx, files, resetMarkerFile, encodeJSON(map[string]time.Time{"begun": at.UTC()}), at)
	return err
}
