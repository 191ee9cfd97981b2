package site

import (
	"context"
	"errors"
	"path"
	"strings"

	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/catalog"
)

// The limits of a site. Public has them, Next has them again, and so has all else at the top
// together. In Data only bytes count.
const (
	MaxFiles = 5000
	MaxBytes = 1 << 30
)

// Fits returns a refusal in words when a site cannot have so many files and bytes.
func Fits(files int, bytes int64) error {
	switch {
	case files > MaxFiles:
		return &space.Refusal{Is: space.ErrTooMany, Code: "site-files"}
	case bytes > MaxBytes:
		return &space.Refusal{Is: space.ErrTooMany, Code: "site-bytes"}
	}
	return nil
}

// load is what something weighs against the limits.
type load struct {
	files int
	bytes int64
}

// partOf returns the part of a site whose limits hold for a path: Public, Next, Data, or "/" for the rest.
func partOf(p string) string {
	for _, part := range []string{Public, Next, Data} {
		if space.Within(p, part) {
			return part
		}
	}
	return "/"
}

// fits refuses a write that would take a part of the site past its limits. Writes of one moment do not know of each other.
func (g guard) fits(ctx context.Context, op catalog.Op) error {
	switch op.Kind {
	case catalog.Put:
		return g.fitsPut(ctx, op)
	case catalog.Move:
		return g.fitsMove(ctx, op)
	case catalog.Restore:
		return g.fitsBack(ctx, op.Node)
	}
	return nil
}

func (g guard) fitsPut(ctx context.Context, op catalog.Op) error {
	dir, err := g.Locate(ctx, op.Dir[:])
	if errors.Is(err, catalog.ErrNotFound) { // it was replaced just now
		dir.Path, err = Public, nil
	}
	if err != nil {
		return err
	}
	more := load{1, op.Content.Size}
	if op.Node != catalog.Root {
		if old, err := g.Locate(ctx, op.Node[:]); err == nil {
			more = load{0, more.bytes - old.Entry.Size}
		}
	}
	return g.takes(ctx, path.Join("/", dir.Path, op.Name), more)
}

func (g guard) fitsMove(ctx context.Context, op catalog.Op) error {
	from, errFrom := g.Locate(ctx, op.Node[:])
	dir, errTo := g.Locate(ctx, op.ToDir[:])
	if err := errors.Join(errFrom, errTo); err != nil {
		return err
	}
	to := path.Join("/", dir.Path, op.ToName)
	if partOf(to) == partOf(from.Path) && !isWork(to) {
		return nil
	}
	more := load{1, from.Entry.Size}
	if from.Entry.IsDir {
		var err error
		if more, err = g.weigh(ctx, from.Path, true); err != nil {
			return err
		}
	}
	if to == Public || to == Next {
		return Fits(more.files, more.bytes)
	}
	if old, err := g.Stat(ctx, to[1:]); err == nil && op.Overwrite && !old.IsDir {
		more = load{more.files - 1, more.bytes - old.Size}
	}
	return g.takes(ctx, to, more)
}

// fitsBack counts a removed folder as one file: what is in it cannot be read before it is back.
func (g guard) fitsBack(ctx context.Context, node catalog.NodeID) error {
	if _, err := g.Locate(ctx, node[:]); err == nil {
		return nil
	}
	rows, err := g.removed(ctx, "", 1, func(r catalog.Removed) bool { return r.Entry.Node == node })
	if err != nil || len(rows) == 0 {
		return err
	}
	return g.takes(ctx, path.Join("/", rows[0].Path), load{1, rows[0].Entry.Size})
}

// takes refuses more at a path than its part of the site has room for.
func (g guard) takes(ctx context.Context, p string, more load) error {
	if isWork(p) {
		return space.ErrBadName
	}
	part := partOf(p)
	if more.files <= 0 && more.bytes <= 0 || g.farFromFull(ctx, more) {
		return nil
	}
	count := more.files > 0 && part != Data
	has, err := g.weigh(ctx, part, count)
	if err != nil && !errors.Is(err, catalog.ErrNotFound) {
		return err
	}
	return Fits(has.files+more.files, has.bytes+more.bytes)
}

// farFromFull reports whether the whole space, with all its removed folders, would be within the limits. It reads no names.
func (g guard) farFromFull(ctx context.Context, more load) bool {
	counter, ok := g.Store.(interface {
		Stats(context.Context) (catalog.Stats, error)
	})
	if !ok {
		return false
	}
	all, err := counter.Stats(ctx)
	return err == nil && Fits(int(all.Files)+more.files, all.Bytes+more.bytes) == nil
}

// weigh adds up a folder; for the top, what is in no part of its own. Without count, files may be too few.
func (g guard) weigh(ctx context.Context, dir string, count bool) (sum load, err error) {
	if !count && dir != "/" {
		sum.bytes, err = g.Size(ctx, dir[1:])
		return sum, err
	}
	for from, more := "", true; more; {
		list, err := g.List(ctx, strings.TrimPrefix(dir, "/"), from, page)
		if err != nil {
			return sum, err
		}
		for _, e := range list {
			one, p := load{1, e.Size}, space.Join(dir, e.Name)
			if from = e.Name; dir == "/" && partOf(p) != "/" {
				continue
			}
			if e.IsDir {
				if one, err = g.weigh(ctx, p, count); err != nil {
					return sum, err
				}
			}
			sum = load{sum.files + one.files, sum.bytes + one.bytes}
		}
		more = len(list) == page
	}
	return sum, nil
}
