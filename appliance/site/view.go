package site

import (
	"redhen/appliance/space"
	"redhen/provision/ident"
	"redhen/raftnode/directory"
)

// View returns a maker's view of all that is in a site.
func (s Sites) View(maker ident.AccountID, name string) (*space.FS, error) {
	sp, err := s.InUse(maker, name, directory.Care)
	if err != nil {
		return nil, err
	}
	return s.Guarded(sp, maker), nil
}

// Guarded is View by the record. Every door gets a maker's view here. It does not read the Circle itself.
func (s Sites) Guarded(sp directory.Space, maker ident.AccountID) *space.FS {
	return space.New(s.cfg.Whole(sp, maker))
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
