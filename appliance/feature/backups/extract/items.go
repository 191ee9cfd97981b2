package extract

import (
	"context"
	"errors"
	"path"
	"slices"

	"redhen/appliance/feature/backups/backupapi"
	"redhen/appliance/feature/backups/browse"
	"redhen/appliance/feature/backups/format"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// findSnapshotByID returns the snapshot that r.Backup names.
func (f *Fetcher) findSnapshotByID(ctx context.Context, r FetchRequest) (target string, _ format.Snapshot, _ error) {
	target = browse.TargetOf(r.Backup)
	if _, err := f.cfg.Backups.Find(target); err != nil {
		return "", format.Snapshot{}, browse.ErrNotInBackup
	}
	list, err := f.listSnapshots(ctx, target)
	if err != nil {
		return "", format.Snapshot{}, err
	}
	i := slices.IndexFunc(list, func(s format.Snapshot) bool { return browse.BackupID(target, s) == r.Backup })
	if i < 0 {
		return "", format.Snapshot{}, browse.ErrNotInBackup
	}
	return target, list[i], nil
}

// fetchItems copies the items, and opens each of their backups once. A backup that fails does not keep
// the others from being read.
func (f *Fetcher) fetchItems(ctx context.Context, r FetchRequest) error {
	byBackup := map[string][]backupapi.BackupItem{}
	var ids []string
	for _, item := range r.Items {
		if byBackup[item.Backup] == nil {
			ids = append(ids, item.Backup)
		}
		byBackup[item.Backup] = append(byBackup[item.Backup], item)
	}
	f.update(r.User, func(s *FetchState) { s.HasSeveralDates = len(ids) > 1 })
	var failures []error
	for _, r.Backup = range ids {
		target, snapshot, err := f.findSnapshotByID(ctx, r)
		if err == nil {
			err = f.withBackup(ctx, r, target, snapshot, func(b *Backup) error { return f.copyItems(ctx, r, b, byBackup[r.Backup]) })
		}
		failures = append(failures, err)
	}
	return errors.Join(failures...)
}

// copyItems continues past an item that fails, and returns the first error.
func (f *Fetcher) copyItems(ctx context.Context, r FetchRequest, b *Backup, items []backupapi.BackupItem) (firstErr error) {
	for _, item := range items {
		from, found, err := b.locateItem(ctx, r.User, item)
		if err == nil {
			err = f.copyBack(ctx, r, b, from, found)
		}
		if ctx.Err() != nil || errors.Is(err, format.ErrSourceGone) {
			return err
		}
		if firstErr == nil {
			firstErr = err
		}
	}
	return firstErr
}

// locateItem finds an item by its exact path, in a space that the user owned.
func (b *Backup) locateItem(ctx context.Context, user ident.AccountID, item backupapi.BackupItem) (*space.FS, located, error) {
	account := slices.IndexFunc(b.Accounts, func(a circlestate.Account) bool { return a.ID == user })
	if account < 0 {
		return nil, located{}, browse.ErrNotInBackup
	}
	owned := browse.OwnedSpaces(b.Accounts[account], b.Spaces)
	i := slices.IndexFunc(owned, func(sp browse.OwnedSpace) bool { return sp.Key == item.Space })
	if i < 0 {
		return nil, located{}, browse.ErrNotInBackup
	}
	files := b.Files(circlestate.Space{ID: owned[i].ID})
	info, err := files.Stat(ctx, path.Join("/", item.Path))
	if errors.Is(err, space.ErrNotFound) {
		err = browse.ErrNotInBackup
	}
	return files, located{info, owned[i]}, err
}

// commonFolder returns the deepest folder that contains two others. a may be empty.
func commonFolder(a, b string) string {
	for a != "" && !space.IsWithin(a, b) {
		b = path.Dir(b)
	}
	return b
}
