package space

import (
	"context"
	"errors"

	"redhen/raftnode/fsm/catalog"
)

// StarProp is the property by which apps and pages mark a favourite. It is one person's, and goes to no other space.
const StarProp = "{http://owncloud.org/ns}favorite"

// Same reports whether two views are of one space of a circle.
func (f *FS) Same(o *FS) bool {
	shard := f.Identity().Shard
	return f == o || shard != 0 && shard == o.Identity().Shard
}

// CopyFrom is Copy for what stands in another space, which may be all of it. Bytes that are at this box are not copied.
func (f *FS) CopyFrom(ctx context.Context, from *FS, src, dst string, opt CopyOptions) (Answer, error) {
	src, err := Clean(src)
	if err != nil {
		return Answer{}, err
	}
	e, err := from.stat(ctx, src)
	if err != nil {
		return Answer{}, err
	}
	to, err := f.slot(ctx, dst)
	if err != nil {
		return Answer{}, err
	}
	if to.entry != nil && !opt.Overwrite {
		return Answer{}, ErrExists
	}
	opt.from = from
	return f.copyOver(ctx, src, e, to, opt)
}

// MoveFrom is Move for what stands in another space: it is copied, and then removed there, from where it can come back
// for 30 days. If it was changed meanwhile, both stay, and the error is ErrPrecondition.
func (f *FS) MoveFrom(ctx context.Context, from *FS, src, dst string, opt MoveOptions) (Answer, error) {
	s, err := from.existing(ctx, src)
	if err != nil {
		return Answer{}, err
	}
	e, err := from.stat(ctx, s.path) // with its digest
	if err != nil {
		return Answer{}, err
	}
	if err := from.mayRemove(ctx, s.path, e); err != nil {
		return Answer{}, err
	}
	a, err := f.CopyFrom(ctx, from, s.path, dst, CopyOptions{WriteOptions: opt.WriteOptions, Overwrite: opt.Overwrite})
	if err != nil {
		return a, err
	}
	removed, err := from.Remove(ctx, s.path, WriteOptions{Insist: opt.Insist, IfMatch: []string{infoOf(s.path, e).ETag()}})
	if errors.Is(err, ErrNotFound) {
		return a, nil
	}
	a.Kept = min(a.Kept, removed.Kept)
	return a, err
}

// mayRemove refuses what is, or has in it, what the account may not change.
func (f *FS) mayRemove(ctx context.Context, p string, e catalog.Entry) error {
	switch {
	case f.cfg.ReadOnly:
		return ErrReadOnly
	case !f.MayChange(e.Author):
		return ErrNotOwn
	case !e.IsDir || !f.cfg.OwnOnly:
		return nil
	}
	return f.each(ctx, p, func(e catalog.Entry) error { return f.mayRemove(ctx, Join(p, e.Name), e) })
}

// source is the space from which a copy into f is made.
func (o CopyOptions) source(f *FS) *FS {
	if o.from != nil {
		return o.from
	}
	return f
}

// props returns the properties of a copy.
func (o CopyOptions) props(e catalog.Entry) map[string][]byte {
	if o.from == nil {
		return e.Props
	}
	return changed(e.Props, map[string][]byte{StarProp: nil, AppProp: nil})
}
