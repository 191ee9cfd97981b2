package organizer

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"redhen/appliance/files/space"
)

// Preconditions holds the ETags that an item must match and those that it must not match. The value
// "*" matches any ETag.
type Preconditions struct{ IfMatch, IfNoneMatch []string }

// Put stores the bytes of one event or contact unchanged. Its error is a [RejectReason], a
// *UIDConflictError, or an error from package space.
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
	// LastWriterWins is deliberately not set. A concurrent edit at another house must be kept as a
	// separate file (a conflict copy), and the version history must keep the version on which both
	// edits are based, so that they can be merged later.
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

// checkPut checks that writing an item with the given UID would neither duplicate the UID of
// another item nor change that of an existing event. If cond is already known to fail, it returns
// [space.ErrPrecondition] instead of a UID conflict, because clients know how to handle that error.
func (o *Organizer) checkPut(ctx context.Context, files *space.FS, c Collection, name, uid string, cond Preconditions) error {
	existing, _, err := o.readItem(ctx, files, c.Kind, space.Join(c.Path, name))
	switch {
	case errors.Is(err, space.ErrContentUnavailable): // no reachable box has the old content, so let the write replace it
		return nil
	case ignoreError(err, space.ErrNotFound) != nil:
		return err
	case err == nil && slices.Contains(cond.IfNoneMatch, "*"), err != nil && len(cond.IfMatch) > 0:
		return space.ErrPrecondition
	case existing.uid() == uid:
		return nil
	case existing.uid() != "" && c.Kind == KindCalendar: // only events must keep their UID: phones replace a contact's UID with their own
		return &UIDConflictError{name}
	}
	return o.checkUIDUnused(ctx, files, c, uid, name)
}

// Remove deletes an item. It also deletes the older files with the same UID, which would otherwise
// be listed in its place.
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

// findItem returns the item with the given name, and all items in its folder that share their UID
// with another one.
func (o *Organizer) findItem(ctx context.Context, files *space.FS, c Collection, name string) (Item, []Item, error) {
	index, err := o.loadIndex(ctx, files, c)
	if err != nil {
		return Item{}, nil, err
	}
	path, _ := space.Clean(space.Join(c.Path, name))
	if i := slices.IndexFunc(index.items, func(it *indexedItem) bool { return it.Path == path }); i >= 0 {
		return index.items[i].Item, slices.Concat(index.duplicates...), nil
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

// ItemLocation is the collection and the name of an existing or future item.
type ItemLocation struct {
	Collection Collection
	Name       string
}

// Move renames an item or moves it to another collection of the same kind. The version history
// moves with it if both collections have the same owner.
func (o *Organizer) Move(ctx context.Context, from, to ItemLocation, opt space.MoveOptions) (space.WriteResult, error) {
	files, targetFiles := from.Collection.Files, to.Collection.Files
	if files.ReadOnly() || targetFiles.ReadOnly() {
		return space.WriteResult{}, space.ErrReadOnly
	}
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
	if existing, err := targetFiles.Stat(ctx, target); err == nil && existing.IsDir {
		return space.WriteResult{}, space.ErrIsDirectory
	}
	if from.Collection.Name != to.Collection.Name {
		if err := o.checkUIDUnused(ctx, targetFiles, to.Collection, it.uid(), to.Name); err != nil {
			return space.WriteResult{}, err
		}
	}
	var a space.WriteResult
	if files.Identity() == targetFiles.Identity() {
		a, err = files.Move(ctx, it.Path, target, opt)
		all = slices.DeleteFunc(all, func(duplicate Item) bool { return duplicate.Path == a.Info.Path })
	} else {
		opt.IfMatch = nil // the source was checked above
		a, err = targetFiles.MoveFrom(ctx, files, it.Path, target, opt)
	}
	if err != nil {
		return a, err
	}
	return a, removeOlderDuplicates(ctx, files, it, all)
}
