package organizer

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"redhen/appliance/files/space"
)

// Preconditions are ETags that an item must have, and must not have; "*" is any.
type Preconditions struct{ IfMatch, IfNoneMatch []string }

// Put stores the bytes of one event or card as they are. Beside a Cause and the errors of package space it returns a *UIDError.
func (o *Organizer) Put(ctx context.Context, files *space.FS, c Collection, name string, file []byte, cond Preconditions) (space.WriteResult, error) {
	if !c.IsValidItemName(name) {
		return space.WriteResult{}, space.ErrBadName
	}
	g, err := o.summarize(c.Kind, file)
	if err != nil {
		return space.WriteResult{}, err
	}
	if err := o.checkPut(ctx, files, c, name, g.uid, cond); err != nil {
		return space.WriteResult{}, err
	}
	// It is no record: a concurrent edit must stand beside it, and the history must keep their ancestor.
	opt := space.PutOptions{WriteOptions: space.WriteOptions{IfMatch: cond.IfMatch}, IfNoneMatch: cond.IfNoneMatch, Size: int64(len(file)), RejectNameCollision: true}
	if before, err := files.Stat(ctx, space.Join(c.Path, name)); err == nil {
		opt.Props = nextVersionProps(before)
	}
	a, err := files.Put(ctx, space.Join(c.Path, name), bytes.NewReader(file), opt)
	if err != nil {
		return a, err
	}
	if folder, err := files.Stat(ctx, c.Path); err == nil {
		o.uidCache.recordWrite(folderVersionOf(files, c), folder.ETag(), g.uid)
	}
	return a, nil
}

// checkPut judges the UID, behind the conditions that are known to fail: apps know what to do about those.
func (o *Organizer) checkPut(ctx context.Context, files *space.FS, c Collection, name, uid string, cond Preconditions) error {
	existing, _, err := o.readItem(ctx, files, c.Kind, space.Join(c.Path, name))
	switch {
	case errors.Is(err, space.ErrContentUnavailable): // new bytes mend it
		return nil
	case ignoreError(err, space.ErrNotFound) != nil:
		return err
	case err == nil && slices.Contains(cond.IfNoneMatch, "*"), err != nil && len(cond.IfMatch) > 0:
		return space.ErrPrecondition
	case existing.uid() == uid:
		return nil
	case existing.uid() != "" && c.Kind == KindCalendar: // address books of phones give a card a UID of their own
		return &UIDConflictError{name}
	}
	return o.checkUIDUnused(ctx, files, c, uid, name)
}

// Remove removes an item, and the older files of its UID, which would else show in its place.
func (o *Organizer) Remove(ctx context.Context, files *space.FS, c Collection, name string, ifMatch []string) (space.WriteResult, error) {
	it, all, err := o.findItem(ctx, files, c, name)
	if err != nil {
		return space.WriteResult{}, err
	}
	a, err := files.Remove(ctx, it.Path, space.WriteOptions{IfMatch: ifMatch})
	if err != nil {
		return a, err
	}
	return a, removeOlderDuplicates(ctx, files, it, all)
}

// findItem returns the item of a name, and all of its folder.
func (o *Organizer) findItem(ctx context.Context, files *space.FS, c Collection, name string) (Item, []Item, error) {
	all, err := o.scanFolder(ctx, files, c)
	if err != nil {
		return Item{}, nil, err
	}
	path, _ := space.Clean(space.Join(c.Path, name))
	if i := slices.IndexFunc(all, func(it Item) bool { return it.Path == path }); i >= 0 {
		return all[i], all, nil
	}
	return Item{}, nil, space.ErrNotFound
}

func removeOlderDuplicates(ctx context.Context, files *space.FS, it Item, all []Item) error {
	for _, duplicate := range all {
		if it.uid() != "" && duplicate.uid() == it.uid() && compareByModTime(duplicate, it) < 0 {
			if _, err := files.Remove(ctx, duplicate.Path, space.WriteOptions{}); ignoreError(err, space.ErrNotFound) != nil {
				return err
			}
		}
	}
	return nil
}

// ItemLocation is where an item is, or is to be.
type ItemLocation struct {
	Collection Collection
	Name       string
}

// Move gives an item another place among the collections of its kind; its history goes with it.
func (o *Organizer) Move(ctx context.Context, files *space.FS, from, to ItemLocation, opt space.MoveOptions) (space.WriteResult, error) {
	if from.Collection.Kind != to.Collection.Kind || !to.Collection.IsValidItemName(to.Name) {
		return space.WriteResult{}, space.ErrBadName
	}
	it, all, err := o.findItem(ctx, files, from.Collection, from.Name)
	if err != nil {
		return space.WriteResult{}, err
	}
	if len(opt.IfMatch) > 0 && !slices.Contains(opt.IfMatch, "*") && !slices.Contains(opt.IfMatch, it.ETag()) {
		return space.WriteResult{}, space.ErrPrecondition
	}
	target := space.Join(to.Collection.Path, to.Name)
	if existing, err := files.Stat(ctx, target); err == nil && existing.IsDir {
		return space.WriteResult{}, space.ErrIsDirectory
	}
	if from.Collection.Path != to.Collection.Path {
		if err := o.checkUIDUnused(ctx, files, to.Collection, it.uid(), to.Name); err != nil {
			return space.WriteResult{}, err
		}
	}
	a, err := files.Move(ctx, it.Path, target, opt)
	if err != nil {
		return a, err
	}
	return a, removeOlderDuplicates(ctx, files, it, slices.DeleteFunc(all, func(duplicate Item) bool { return duplicate.Path == a.Info.Path }))
}
