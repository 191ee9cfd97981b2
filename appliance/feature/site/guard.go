package site

import (
	"context"
	"io"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/manifest"
)

// guard is the space of a site, for one maker.
type guard struct {
	files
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
