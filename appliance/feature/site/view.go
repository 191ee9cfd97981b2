package site

import (
	"context"
	"errors"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// EditorView returns a maker's view of all that is in a site.
func (s Sites) EditorView(editor ident.AccountID, name string) (*space.FS, error) {
	sp, err := s.LookupActiveSpace(editor, name, circlestate.PermissionManage)
	if err != nil {
		return nil, err
	}
	return s.GuardedView(sp, editor), nil
}

// GuardedView is View by the record. Every door gets a maker's view here. Each write asks the records
// anew, for a view may be older than a change of the makers, and is held to the limits of a site.
// It does not read the Circle itself.
func (s Sites) GuardedView(sp circlestate.Space, editor ident.AccountID) *space.FS {
	cfg := s.cfg.UnrestrictedView(sp, editor)
	checkEditor := func() error {
		_, err := s.LookupActiveSpace(editor, sp.Name, circlestate.PermissionManage)
		return err
	}
	cfg.Store = guardedStore{workFilter: workFilter{cfg.Store}, shard: sp.ID, checkEditor: checkEditor, isPartitioned: s.Circle.Partitioned}
	checkFreeSpace := cfg.CheckFreeSpace
	cfg.CheckFreeSpace = func(ctx context.Context, size int64) error {
		if err := CheckLimits(0, size); checkFreeSpace == nil || err != nil && !hasWorkAccess(ctx) {
			return err
		}
		return checkFreeSpace(ctx, size)
	}
	if spaceUsage := cfg.Usage; spaceUsage != nil {
		cfg.Usage = func(ctx context.Context) (space.Usage, error) { return publishedUsage(ctx, cfg.Store, spaceUsage) }
	}
	return space.New(cfg)
}

// publishedUsage is the room of a site as its makers think of it: what is published, and how much more may be.
func publishedUsage(ctx context.Context, store space.Store, spaceUsage func(context.Context) (space.Usage, error)) (space.Usage, error) {
	u, err := spaceUsage(ctx)
	if err != nil {
		return u, err
	}
	if u.Used, err = store.Size(ctx, PublicDir[1:]); errors.Is(err, catalog.ErrNotFound) {
		err = nil
	}
	u.Available = max(min(u.Available, MaxBytes-u.Used), 0)
	return u, err
}

// ReadOnlyView returns a view of a site that only reads, and is nobody's.
func (s Sites) ReadOnlyView(site Site) *space.FS {
	cfg := s.cfg.UnrestrictedView(site.record, "")
	cfg.ReadOnly = true
	return space.New(cfg)
}

// VisitorDataView returns the view in which a visitor's records are written, under their own account. Its
// caller names no path outside Data.
func (s Sites) VisitorDataView(site Site, user ident.AccountID) *space.FS {
	return space.New(s.cfg.UnrestrictedView(site.record, user))
}
