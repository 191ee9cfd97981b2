package organizer

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"redhen/appliance/files/space"
)

// Conditions are ETags that an item must have, and must not have; "*" is any.
type Conditions struct{ IfMatch, IfNoneMatch []string }

// Put stores the bytes of one event or card as they are. Beside a Cause and the errors of package space it returns a *UIDError.
func (o *Organizer) Put(ctx context.Context, files *space.FS, c Collection, name string, file []byte, when Conditions) (space.Answer, error) {
	if !c.Holds(name) {
		return space.Answer{}, space.ErrBadName
	}
	g, err := o.gistOf(c.Kind, file)
	if err != nil {
		return space.Answer{}, err
	}
	if err := o.mayPut(ctx, files, c, name, g.uid, when); err != nil {
		return space.Answer{}, err
	}
	// It is no record: a concurrent edit must stand beside it, and the history must keep their ancestor.
	opt := space.PutOptions{WriteOptions: space.WriteOptions{IfMatch: when.IfMatch}, IfNoneMatch: when.IfNoneMatch, Size: int64(len(file)), Exact: true}
	if before, err := files.Stat(ctx, space.Join(c.Path, name)); err == nil {
		opt.Props = propsAfter(before)
	}
	a, err := files.Put(ctx, space.Join(c.Path, name), bytes.NewReader(file), opt)
	if err != nil {
		return a, err
	}
	if folder, err := files.Stat(ctx, c.Path); err == nil {
		o.recent.add(stateOf(files, c), folder.ETag(), g.uid)
	}
	return a, nil
}

// mayPut judges the UID, behind the conditions that are known to fail: apps know what to do about those.
func (o *Organizer) mayPut(ctx context.Context, files *space.FS, c Collection, name, uid string, when Conditions) error {
	here, _, err := o.read(ctx, files, c.Kind, space.Join(c.Path, name))
	switch {
	case errors.Is(err, space.ErrOwed): // new bytes mend it
		return nil
	case unless(err, space.ErrNotFound) != nil:
		return err
	case err == nil && slices.Contains(when.IfNoneMatch, "*"), err != nil && len(when.IfMatch) > 0:
		return space.ErrPrecondition
	case here.uid() == uid:
		return nil
	case here.uid() != "" && c.Kind == Calendar: // address books of phones give a card a UID of their own
		return &UIDError{name}
	}
	return o.free(ctx, files, c, uid, name)
}

// Remove removes an item, and the older files of its UID, which would else show in its place.
func (o *Organizer) Remove(ctx context.Context, files *space.FS, c Collection, name string, ifMatch []string) (space.Answer, error) {
	it, all, err := o.find(ctx, files, c, name)
	if err != nil {
		return space.Answer{}, err
	}
	a, err := files.Remove(ctx, it.Path, space.WriteOptions{IfMatch: ifMatch})
	if err != nil {
		return a, err
	}
	return a, removeOlder(ctx, files, it, all)
}

// find returns the item of a name, and all of its folder.
func (o *Organizer) find(ctx context.Context, files *space.FS, c Collection, name string) (Item, []Item, error) {
	all, err := o.scan(ctx, files, c)
	if err != nil {
		return Item{}, nil, err
	}
	path, _ := space.Clean(space.Join(c.Path, name))
	if i := slices.IndexFunc(all, func(it Item) bool { return it.Path == path }); i >= 0 {
		return all[i], all, nil
	}
	return Item{}, nil, space.ErrNotFound
}

func removeOlder(ctx context.Context, files *space.FS, it Item, all []Item) error {
	for _, twin := range all {
		if it.uid() != "" && twin.uid() == it.uid() && byAge(twin, it) < 0 {
			if _, err := files.Remove(ctx, twin.Path, space.WriteOptions{}); unless(err, space.ErrNotFound) != nil {
				return err
			}
		}
	}
	return nil
}

// Place is where an item is, or is to be.
type Place struct {
	In   Collection
	Name string
}

// Move gives an item another place among the collections of its kind; its history goes with it.
func (o *Organizer) Move(ctx context.Context, files *space.FS, from, to Place, opt space.MoveOptions) (space.Answer, error) {
	if from.In.Kind != to.In.Kind || !to.In.Holds(to.Name) {
		return space.Answer{}, space.ErrBadName
	}
	it, all, err := o.find(ctx, files, from.In, from.Name)
	if err != nil {
		return space.Answer{}, err
	}
	if len(opt.IfMatch) > 0 && !slices.Contains(opt.IfMatch, "*") && !slices.Contains(opt.IfMatch, it.ETag()) {
		return space.Answer{}, space.ErrPrecondition
	}
	target := space.Join(to.In.Path, to.Name)
	if there, err := files.Stat(ctx, target); err == nil && there.Dir {
		return space.Answer{}, space.ErrIsDirectory
	}
	if from.In.Path != to.In.Path {
		if err := o.free(ctx, files, to.In, it.uid(), to.Name); err != nil {
			return space.Answer{}, err
		}
	}
	a, err := files.Move(ctx, it.Path, target, opt)
	if err != nil {
		return a, err
	}
	return a, removeOlder(ctx, files, it, slices.DeleteFunc(all, func(twin Item) bool { return twin.Path == a.Info.Path }))
}
