package organizer

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"redhen/appliance/files/space"
)

// importUndoPeriod is how long an import is offered for undoing. Replaced versions expire then.
const importUndoPeriod = 30 * 24 * time.Hour

// PastImport is an import that can be undone.
type PastImport struct {
	ID   string
	Time time.Time
	// ItemCount counts the existing items that the import added or changed.
	ItemCount        int
	CollectionTitles []string
}

// UndoResult reports the outcome of [Organizer.UndoImport].
type UndoResult struct {
	// RemovedCount counts the items that were moved to the trash, and RestoredCount those that have
	// their previous content again.
	RemovedCount, RestoredCount int
	// Edited lists the items that were left alone because they changed after the import. Expired
	// lists those whose previous version no longer exists.
	Edited, Expired NoticeList
}

// forEachEditableCollection calls visit with each collection that the user may edit and its files.
func (o *Organizer) forEachEditableCollection(ctx context.Context, files *space.FS, visit func(Collection, []space.Info) error) error {
	for _, kind := range []CollectionKind{KindCalendar, KindAddressBook} {
		all, err := o.ListCollections(ctx, files, kind)
		if err != nil {
			return err
		}
		for _, c := range slices.DeleteFunc(all, func(c Collection) bool { return !c.CanEdit() }) {
			infos, err := c.Files.List(ctx, c.Path)
			if err == nil {
				err = visit(c, infos)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// RecentImports returns the user's imports within 30 days before now, newest first.
func (o *Organizer) RecentImports(ctx context.Context, files *space.FS, now time.Time) ([]PastImport, error) {
	byID := map[string]PastImport{}
	err := o.forEachEditableCollection(ctx, files, func(c Collection, infos []space.Info) error {
		for _, info := range infos {
			for _, s := range new(importStateOf(info)).chain() {
				p := byID[s.ID]
				p.ID, p.Time, p.ItemCount = s.ID, time.UnixMilli(s.UnixMilli), p.ItemCount+1
				if !slices.Contains(p.CollectionTitles, c.Title) {
					p.CollectionTitles = append(p.CollectionTitles, c.Title)
				}
				if s.User == files.Account() && now.Sub(p.Time) < importUndoPeriod {
					byID[s.ID] = p
				}
			}
		}
		return nil
	})
	all := slices.SortedFunc(maps.Values(byID), func(a, b PastImport) int { return cmp.Or(b.Time.Compare(a.Time), cmp.Compare(a.ID, b.ID)) })
	return all, err
}

// undoJob holds the state of one call of [Organizer.UndoImport].
type undoJob struct {
	id string

	mu     sync.Mutex // guards result
	result UndoResult
}

// UndoImport reverts one of the user's imports, except in the items that have changed since. It
// works at any house, because each item records its own import. After an error, another call
// continues the work.
func (o *Organizer) UndoImport(ctx context.Context, files *space.FS, id string) (UndoResult, error) {
	unlock, err := o.lockImports(ctx)
	if err != nil {
		return UndoResult{}, err
	}
	defer unlock()
	u := &undoJob{id: id}
	err = o.forEachEditableCollection(ctx, files, func(c Collection, infos []space.Info) error {
		infos = slices.DeleteFunc(infos, func(info space.Info) bool {
			return !slices.ContainsFunc(new(importStateOf(info)).chain(), func(s *importState) bool { return s.ID == id && s.User == files.Account() })
		})
		if err := u.revertItems(ctx, c, infos); err != nil {
			return err
		}
		return u.removeCreatedCalendar(ctx, c)
	})
	return u.result, err
}

func (u *undoJob) revertItems(ctx context.Context, c Collection, infos []space.Info) error {
	memory := semaphore.NewWeighted(maxParallelReadBytes)
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(space.MaxConcurrentWrites)
	for _, info := range infos {
		g.Go(func() error {
			if err := memory.Acquire(ctx, min(info.Size, maxParallelReadBytes)); err != nil {
				return err
			}
			defer memory.Release(min(info.Size, maxParallelReadBytes))
			it, err := loadStoredItem(ctx, c, info.Path)
			if err == nil {
				err = u.record(it, u.revertItem(ctx, c, it))
			}
			return ignoreError(ignoreError(err, space.ErrNotFound), space.ErrContentLost)
		})
	}
	return g.Wait()
}

// revertItem returns [space.ErrPrecondition] if the item has changed since the import, and
// [space.ErrContentLost] if its previous version is gone.
func (u *undoJob) revertItem(ctx context.Context, c Collection, it storedItem) (err error) {
	switch {
	case it.state.ID != u.id: // a later import has to be undone first
		return space.ErrPrecondition
	case !it.isAsImportedBy(u.id):
		kept := importState{History: it.state.History} // takes the item off the list of recent imports
		_, err = c.Files.SetProps(ctx, it.Path, map[string][]byte{importStateProp: kept.encode()}, space.WriteOptions{})
		return cmp.Or(err, space.ErrPrecondition)
	case it.state.ReplacedVersion == "":
		_, err = c.Files.Remove(ctx, it.Path, space.WriteOptions{IfMatch: []string{it.ETag()}})
		return err
	}
	return restoreReplacedVersion(ctx, c.Files, it)
}

func restoreReplacedVersion(ctx context.Context, files *space.FS, it storedItem) error {
	versions, err := files.Versions(ctx, it.Path)
	i := slices.IndexFunc(versions, func(v space.Info) bool { return v.VersionID.String() == it.state.ReplacedVersion })
	if err != nil || i < 0 {
		return cmp.Or(err, space.ErrContentLost)
	}
	old, err := files.OpenVersion(ctx, it.Path, versions[i].VersionID)
	if err != nil {
		return err
	}
	defer old.Close()
	opt := replaceVersionOptions(it.Info)
	if delete(opt.Props, importStateProp); it.state.Previous != nil {
		opt.Props[importStateProp] = it.state.Previous.encode()
	}
	_, err = files.Put(ctx, it.Path, old, opt)
	return err
}

// record adds the outcome of revertItem to the result, and returns any other error.
func (u *undoJob) record(it storedItem, err error) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	title := it.Name
	if it.component != nil {
		title = entryTitle(it.component)
	}
	switch {
	case errors.Is(err, space.ErrPrecondition):
		u.result.Edited.add(title, "")
	case errors.Is(err, space.ErrContentLost):
		u.result.Expired.add(title, "")
	case err != nil:
		return err
	case it.state.ReplacedVersion == "":
		u.result.RemovedCount++
	default:
		u.result.RestoredCount++
	}
	return nil
}

// removeCreatedCalendar removes a calendar that the import created, if it is empty and the user has
// neither renamed nor shared it.
func (u *undoJob) removeCreatedCalendar(ctx context.Context, c Collection) error {
	if string(c.Props[createdByImportProp]) != u.id+" "+c.Title || !c.IsOwn() || c.IsShared() {
		return nil
	}
	folder, err := c.Files.Stat(ctx, c.Path)
	if err != nil {
		return err
	}
	if infos, err := c.Files.List(ctx, c.Path); err != nil || len(infos) > 0 {
		return err
	}
	_, err = c.Files.Remove(ctx, c.Path, space.WriteOptions{IfMatch: []string{folder.ETag()}})
	return ignoreError(err, space.ErrPrecondition)
}
