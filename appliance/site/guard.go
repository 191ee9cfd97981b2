package site

import (
	"context"
	"io"
	"slices"

	"redhen/appliance/space"
	"redhen/provision/ident"
	"redhen/raftnode/catalog"
	"redhen/raftnode/manifest"
)

// page is how many names are read at once.
const page = 1000

// guard is the space of a site, for one maker.
type guard struct {
	space.Store
	shard ident.ShardID
	// may asks the records whether the person is a maker still.
	may   func() error
	apart func() bool
}

var _ space.Holder = guard{}

// Shard tells which space it is.
func (g guard) Shard() ident.ShardID { return g.shard }

// Holds implements space.Holder.
func (g guard) Holds(ctx context.Context, c manifest.Content) bool {
	h, ok := g.Store.(space.Holder)
	return ok && h.Holds(ctx, c)
}

func (g guard) allowed(ctx context.Context) error {
	err := g.may()
	if err == nil && publishing(ctx) && g.apart() {
		return &space.Refusal{Is: space.ErrNeedsHouse, Code: "site-apart"}
	}
	return err
}

// Upload implements space.Store.
func (g guard) Upload(ctx context.Context, r io.Reader) (manifest.Content, error) {
	if err := g.allowed(ctx); err != nil {
		return manifest.Content{}, err
	}
	if working(ctx) {
		return g.Store.Upload(ctx, r)
	}
	// One byte too many is enough for the refusal, which comes with the name.
	return g.Store.Upload(ctx, space.Expect(io.LimitReader(r, MaxBytes+1), space.Expected(r)))
}

// Write implements space.Store.
func (g guard) Write(ctx context.Context, author ident.AccountID, op catalog.Op, insist int) (catalog.Outcome, int, error) {
	err := g.allowed(ctx)
	if err == nil && !working(ctx) {
		err = g.fits(ctx, op)
	}
	if err == nil && !working(ctx) && op.Kind == catalog.Mkdir && op.Dir == catalog.Root && isWork("/"+op.Name) {
		err = space.ErrBadName
	}
	if err != nil {
		return catalog.Outcome{}, 0, err
	}
	return g.Store.Write(ctx, author, op, insist)
}

// List leaves out what publishing keeps.
func (g guard) List(ctx context.Context, dir, from string, limit int) (shown []catalog.Entry, err error) {
	if dir != "" || working(ctx) {
		return g.Store.List(ctx, dir, from, limit)
	}
	for {
		want := limit - len(shown)
		list, err := g.Store.List(ctx, dir, from, want)
		for _, e := range list {
			if from = e.Name; !isWork("/" + e.Name) {
				shown = append(shown, e)
			}
		}
		if err != nil || len(list) < want || len(shown) >= limit {
			return shown, err
		}
	}
}

// Search leaves out what publishing keeps.
func (g guard) Search(ctx context.Context, text string, limit int) ([]catalog.Found, bool, error) {
	found, more, err := g.Store.Search(ctx, text, limit)
	return slices.DeleteFunc(found, func(f catalog.Found) bool { return isWork(f.Path) && !working(ctx) }), more, err
}

// Removed leaves out what publishing has put away.
func (g guard) Removed(ctx context.Context, from string, limit int) ([]catalog.Removed, error) {
	return g.removed(ctx, from, limit, func(r catalog.Removed) bool { return working(ctx) || !PutAway(r) })
}

// PutAway reports whether something was removed by publishing, and not by a person.
func PutAway(r catalog.Removed) bool {
	_, replaced := r.Entry.Props[ReplacedProp]
	return replaced || isWork(r.Path)
}

func (g guard) removed(ctx context.Context, from string, limit int, wanted func(catalog.Removed) bool) (rows []catalog.Removed, err error) {
	for {
		list, err := g.Store.Removed(ctx, from, page)
		for _, r := range list {
			if from = r.Cursor; len(rows) < limit && wanted(r) {
				rows = append(rows, r)
			}
		}
		if err != nil || len(list) < page || len(rows) >= limit {
			return rows, err
		}
	}
}
