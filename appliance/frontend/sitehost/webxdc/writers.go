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

// Writer is somebody who has written at a site.
type Writer struct {
	Address Address
	// Name is what they were called last; a stranger may have none.
	Name    string
	Updates int
	Last    time.Time

	last key
}

// Writers returns up to limit of those who have written, the latest first, from a maker's view of a site.
func Writers(ctx context.Context, files *space.FS, limit int) (writers []Writer, more bool, err error) {
	now, err := newList(time.Now).current(ctx, files)
	places := map[Address]int{}
	for _, p := range slices.Backward(now.order) {
		if _, known := places[p.by]; !known {
			places[p.by] = len(writers)
			writers = append(writers, Writer{Address: p.by, Last: time.UnixMilli(min(p.at, p.came)), last: p.key})
		}
		writers[places[p.by]].Updates++
	}
	more, writers = len(writers) > limit, writers[:min(len(writers), limit)]
	for i, w := range writers {
		rec, _ := read(ctx, files, w.last) // they are listed without a name
		writers[i].Name = cleanName(rec.Name)
	}
	return writers, more, err
}

// Remove takes away the updates of those whom goes names, and returns how many. They are among the removed for 30 days.
func Remove(ctx context.Context, files *space.FS, goes func(Address) bool) (int, error) {
	now, err := newList(time.Now).current(ctx, files)
	gone := now.order.only(func(e *entry) bool { return goes(e.by) })
	if err != nil || len(gone) == 0 {
		return 0, err
	}
	var group errgroup.Group
	group.SetLimit(readers)
	for _, p := range gone {
		group.Go(func() error { return remove(ctx, files, p.path()) })
	}
	return len(gone), cmp.Or(group.Wait(), begin(ctx, files))
}

// BeginAnew takes all updates away in one step. Their folder is among the removed for 30 days.
func BeginAnew(ctx context.Context, files *space.FS) error {
	if err := remove(ctx, files, folder); err != nil {
		return err
	}
	return begin(ctx, files)
}

func remove(ctx context.Context, files *space.FS, p string) error {
	if _, err := files.Remove(ctx, p, space.WriteOptions{}); !errors.Is(err, space.ErrNotFound) {
		return err
	}
	return nil
}

// begin has every browser forget what it has worked out.
func begin(ctx context.Context, files *space.FS) error {
	at := time.Now()
	if before, err := files.Stat(ctx, begunFile); err == nil && before.ModTime.UnixMilli() >= at.UnixMilli() {
		at = before.ModTime.Add(time.Millisecond)
	}
	_, err := put(ctx, files, begunFile, encode(map[string]time.Time{"begun": at.UTC()}), at)
	return err
}
