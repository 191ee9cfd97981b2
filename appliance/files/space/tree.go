package space

import (
	"context"
	"errors"
	"sync"

	"golang.org/x/sync/errgroup"

	"redhen/raftnode/fsm/catalog"
)

// Move gives a file or directory another name or place. No byte is copied.
func (f *FS) Move(ctx context.Context, from, to string, opt MoveOptions) (Answer, error) {
	src, err := f.existing(ctx, from)
	if err != nil {
		return Answer{}, err
	}
	dst, err := f.slot(ctx, to)
	if err != nil {
		return Answer{}, err
	}
	if err := allowed(src, dst, opt.Overwrite); err != nil {
		return Answer{}, err
	}
	if dst.other != nil && dst.other.Node == src.entry.Node { // only the case changes
		dst.other = nil
	}
	if err := dst.free(); err != nil {
		return Answer{}, err
	}
	op := catalog.Op{Kind: catalog.Move, Dir: src.dir.Node, Name: src.name, Node: src.entry.Node, Base: src.entry.Placed,
		ToDir: dst.dir.Node, ToName: dst.name, Overwrite: opt.Overwrite, Over: &catalog.WriteID{}}
	if dst.entry != nil {
		op.Over = &dst.entry.Version
	}
	return f.writeAt(ctx, dst, op, opt.Insist, src.path, dst.path)
}

// allowed refuses what a move or copy cannot mean.
func allowed(src, dst slot, overwrite bool) error {
	switch {
	case src.path == dst.path:
		return ErrExists
	case src.entry.IsDir && Within(dst.path, src.path), Within(src.path, dst.path):
		return ErrCycle
	case dst.entry != nil && !overwrite:
		return ErrExists
	}
	return nil
}

// Copy gives the bytes of a file, or of all files of a directory, a second name.
// No byte is copied. It is not one step: if it breaks off, a part of a directory is there.
func (f *FS) Copy(ctx context.Context, from, to string, opt CopyOptions) (Answer, error) {
	src, err := f.existing(ctx, from)
	if err != nil {
		return Answer{}, err
	}
	dst, err := f.slot(ctx, to)
	if err != nil {
		return Answer{}, err
	}
	if err := allowed(src, dst, opt.Overwrite); err != nil {
		return Answer{}, err
	}
	return f.copyOver(ctx, src.path, *src.entry, dst, opt)
}

// copyOver copies an entry in the place of what stands at dst.
func (f *FS) copyOver(ctx context.Context, from string, e catalog.Entry, dst slot, opt CopyOptions) (Answer, error) {
	if err := dst.free(); err != nil {
		return Answer{}, err
	}
	if dst.entry != nil && !f.MayChange(dst.entry.Author) { // before any byte is fetched
		return Answer{}, ErrNotOwn
	}
	locks, err := f.Locks(ctx)
	if err != nil {
		return Answer{}, err
	}
	created := dst.entry == nil
	if !created && (dst.entry.IsDir || e.IsDir) {
		if _, err := f.Remove(ctx, dst.path, opt.WriteOptions); err != nil && !errors.Is(err, ErrNotFound) {
			return Answer{}, err
		}
		dst.entry = nil
	}
	a, err := f.copyTo(ctx, from, e, dst, opt)
	a.Created = created
	if err == nil {
		f.leaveLocks(ctx, locks, dst.path)
	}
	return a, err
}

// copyTo copies one entry and what is below it.
func (f *FS) copyTo(ctx context.Context, from string, e catalog.Entry, dst slot, opt CopyOptions) (Answer, error) {
	a, err := f.copyOne(ctx, from, e, dst, opt)
	if err != nil || !e.IsDir || opt.Shallow {
		return a, err
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(SideBySide)
	c := &copying{to: f, opt: opt, group: group}
	c.least.add(a.Kept)
	group.Go(func() error { return c.into(ctx, from, a.Info) })
	err = group.Wait()
	a.Kept = c.least.n
	return a, err
}

// copyOne copies a file, or a directory without what is in it.
func (f *FS) copyOne(ctx context.Context, from string, e catalog.Entry, dst slot, opt CopyOptions) (Answer, error) {
	if e.IsDir {
		return f.mkdir(ctx, dst, opt.props(e), opt.WriteOptions)
	}
	e, err := opt.source(f).stat(ctx, from) // a list has no contents
	if err == nil && opt.from != nil {
		e.Content, err = f.fetch(ctx, opt.from, e.Content)
	}
	if err != nil {
		return Answer{}, err
	}
	op := catalog.Op{Kind: catalog.Put, Dir: dst.dir.Node, Name: dst.name, Content: &e.Content, ModTime: e.ModTime, Props: opt.props(e)}
	if dst.entry != nil {
		op.Node, op.Base = dst.entry.Node, dst.entry.Version
	}
	return f.write(ctx, dst, op, opt.Insist)
}

// copying is the copy of a tree: its files and directories go side by side, each behind the directory that it is in.
type copying struct {
	to    *FS
	opt   CopyOptions
	group *errgroup.Group
	least fewest // houses that have one of them
}

// into copies the members of a directory. It does not wait for those that it finds a goroutine for.
func (c *copying) into(ctx context.Context, from string, dir Info) error {
	return c.opt.source(c.to).each(ctx, from, func(e catalog.Entry) error {
		one := func() error {
			dst := slot{path: Join(dir.Path, e.Name), name: e.Name, dir: catalog.Entry{Node: dir.Node, IsDir: true}}
			a, err := c.to.copyOne(ctx, Join(from, e.Name), e, dst, c.opt)
			if err != nil {
				return err
			}
			if c.least.add(a.Kept); !e.IsDir {
				return nil
			}
			return c.into(ctx, Join(from, e.Name), a.Info)
		}
		if ctx.Err() != nil || c.group.TryGo(one) {
			return ctx.Err()
		}
		return one()
	})
}

// fewest is the smallest of the numbers added, 0 before the first.
type fewest struct {
	mu sync.Mutex
	n  int
}

func (f *fewest) add(n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.n == 0 || n < f.n {
		f.n = n
	}
}
