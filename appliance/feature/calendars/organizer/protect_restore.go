package organizer

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/files/space"
)

// Programs such as rclone and rm delete a folder's files first and the folder last. Deletions count
// as one such run if they are at most maxDeletionGap apart, and the last one was at most
// maxFolderDeletionDelay before that of the folder.
const (
	maxDeletionGap         = time.Minute
	maxFolderDeletionDelay = 15 * time.Minute
)

// UndoEmptying must be called before a file client deletes the entry at p. If that is a collection
// whose last items have just been deleted, the client is removing the whole collection. UndoEmptying
// then restores those items, so that the collection is protected again.
func (g FileGuard) UndoEmptying(ctx context.Context, p string, now time.Time) error {
	if _, depth := g.classify(p); depth != collectionDepth {
		return nil
	}
	if children, err := g.files.List(ctx, p); err != nil || g.hasProtected(ctx, children) {
		return nil // the deletion reports the error
	}
	ctx = context.WithoutCancel(ctx) // a client that gives up must not leave half a calendar
	deleted, err := g.deletedItems(ctx, p)
	var restores errgroup.Group
	restores.SetLimit(space.MaxConcurrentWrites)
	since, restored := now.Add(-maxFolderDeletionDelay), map[string]bool{}
	for _, item := range deleted {
		if item.DeletedAt.Before(since) {
			break
		}
		if since = item.DeletedAt.Add(-maxDeletionGap); !restored[item.Name] {
			restored[item.Name] = true
			restores.Go(func() error {
				_, err := g.files.RestoreFromTrash(ctx, item.NodeID, space.WriteOptions{})
				return err
			})
		}
	}
	if err != nil {
		return err
	}
	return restores.Wait()
}

// deletedItems returns the files in the trash that may have been items in dir, newest first.
func (g FileGuard) deletedItems(ctx context.Context, dir string) (items []space.TrashItem, _ error) {
	for cursor, isFirst := "", true; isFirst || cursor != ""; isFirst = false {
		page, next, err := g.files.ListTrash(ctx, cursor, 500)
		if err != nil {
			return nil, err
		}
		items, cursor = append(items, slices.DeleteFunc(page, func(t space.TrashItem) bool {
			return t.IsDir || t.IsRejectedWrite || t.Path != space.Join(dir, t.Name) || !g.MayBeItem(t.Path)
		})...), next
	}
	slices.SortStableFunc(items, func(a, b space.TrashItem) int { return b.DeletedAt.Compare(a.DeletedAt) })
	return items, nil
}
