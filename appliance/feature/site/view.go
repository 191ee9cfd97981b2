package site

import (
	"context"
	"errors"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// View returns a maker's view of all that is in a site.
func (s Sites) View(maker ident.AccountID, name string) (*space.FS, error) {
	sp, err := s.InUse(maker, name, circlestate.Care)
	if err != nil {
		return nil, err
	}
	return s.Guarded(sp, maker), nil
}

// Guarded is View by the record. Every door gets a maker's view here. Each write asks the records
// anew, for a view may be older than a change of the makers, and is held to the limits of a site.
// It does not read the Circle itself.
func (s Sites) Guarded(sp circlestate.Space, maker ident.AccountID) *space.FS {
	cfg := s.cfg.Whole(sp, maker)
	may := func() error {
		_, err := s.InUse(maker, sp.Name, circlestate.Care)
		return err
	}
	cfg.Store = guard{files: files{cfg.Store}, shard: sp.ID, may: may, apart: s.Circle.Apart}
	room := cfg.Fits
	cfg.Fits = func(ctx context.Context, size int64) error {
		if err := Fits(0, size); room == nil || err != nil && !working(ctx) {
			return err
		}
		return room(ctx, size)
	}
	if count := cfg.Usage; count != nil {
		cfg.Usage = func(ctx context.Context) (space.Usage, error) { return usage(ctx, cfg.Store, count) }
	}
	return space.New(cfg)
}

// usage is the room of a site as its makers think of it: what is published, and how much more may be.
func usage(ctx context.Context, store space.Store, whole func(context.Context) (space.Usage, error)) (space.Usage, error) {
	u, err := whole(ctx)
	if err != nil {
		return u, err
	}
	if u.Used, err = store.Size(ctx, Public[1:]); errors.Is(err, catalog.ErrNotFound) {
		err = nil
	}
	u.Available = max(min(u.Available, MaxBytes-u.Used), 0)
	return u, err
}

// Shown returns a view of a site that only reads, and is nobody's.
func (s Sites) Shown(site Site) *space.FS {
	cfg := s.cfg.Whole(site.record, "")
	cfg.ReadOnly = true
	return space.New(cfg)
}

// Records returns the view in which a visitor's records are written, under their own account. Its
// caller names no path outside Data.
func (s Sites) Records(site Site, who ident.AccountID) *space.FS {
	return space.New(s.cfg.Whole(site.record, who))
}
