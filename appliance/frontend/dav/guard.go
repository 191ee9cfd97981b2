package dav

import (
	"redhen/appliance/files/space"
	"redhen/raftnode/storage/manifest"
)

// guardOf returns the guard for the space of loc, or nil if nothing in that space is protected.
func (rs *requestState) guardOf(loc location) FileGuard {
	if loc.isAlbum || loc.isSite || rs.handler.cfg.Guard == nil {
		return nil
	}
	return rs.handler.cfg.Guard(loc.fs)
}

// checkNotProtected returns an error if loc is, or contains, a protected folder.
func (rs *requestState) checkNotProtected(loc location) error {
	guard := rs.guardOf(loc)
	if guard == nil {
		return nil
	}
	return guard.CheckChange(rs.r.Context(), loc.path)
}

// checkGuardedDeletion returns an error if a DELETE would remove a protected folder.
func (rs *requestState) checkGuardedDeletion() error {
	guard := rs.guardOf(rs.location)
	if guard == nil {
		return nil
	}
	if err := guard.UndoEmptying(rs.r.Context(), rs.path, rs.handler.cfg.Now()); err != nil {
		return err
	}
	return guard.CheckChange(rs.r.Context(), rs.path)
}

// checkGuardedDestination returns an error if a COPY or MOVE would overwrite a protected folder, or
// corrupt one of its items.
func (rs *requestState) checkGuardedDestination(to location) error {
	guard := rs.guardOf(to)
	if guard == nil {
		return nil
	}
	if err := guard.CheckChange(rs.r.Context(), to.path); err != nil {
		return err
	}
	return guard.CheckWriteFrom(rs.r.Context(), to.path, rs.fs, rs.path)
}

// putStaged creates the requested file from staged content, unless that would corrupt or hide a
// protected item.
func (rs *requestState) putStaged(c manifest.Content, opt space.PutOptions) (space.WriteResult, error) {
	ctx := rs.r.Context()
	if guard := rs.guardOf(rs.location); guard != nil {
		content := rs.fs.OpenStaged(ctx, c)
		defer content.Close()
		if err := guard.CheckWrite(ctx, rs.path, content, c.Size); err != nil {
			return space.WriteResult{}, err
		}
	}
	return rs.fs.PutStaged(ctx, rs.path, c, opt)
}
