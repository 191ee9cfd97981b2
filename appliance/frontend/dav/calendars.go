package dav

import (
	"errors"

	"redhen/appliance/feature/organizer"
	"redhen/appliance/files/space"
	"redhen/raftnode/storage/manifest"
)

// calendarGuard returns the guard for the calendars and address books in the space of loc.
func (rs *requestState) calendarGuard(loc location) organizer.FileGuard {
	if loc.isAlbum || loc.isSite {
		return organizer.FileGuard{}
	}
	return rs.handler.cfg.Organizer.FileGuard(loc.fs)
}

// checkNotCalendarData returns an error if loc is, or contains, calendar or address book data.
func (rs *requestState) checkNotCalendarData(loc location) error {
	return rs.calendarGuard(loc).CheckChange(rs.r.Context(), loc.path)
}

// checkCalendarDestination returns an error if a COPY or MOVE would overwrite calendar or address
// book data.
func (rs *requestState) checkCalendarDestination(to location) error {
	guard := rs.calendarGuard(to)
	if err := rs.checkNotCalendarData(to); err != nil || !guard.MayBeItem(to.path) {
		return err
	}
	source, err := rs.fs.Open(rs.r.Context(), rs.path)
	if errors.Is(err, space.ErrIsDirectory) {
		return nil
	}
	if err != nil {
		return err
	}
	defer source.Close()
	return guard.CheckNewFile(rs.r.Context(), to.path, source, source.Info().Size)
}

// putStaged creates the requested file from staged content, unless the content would take the place
// of an event or contact.
func (rs *requestState) putStaged(c manifest.Content, opt space.PutOptions) (space.WriteResult, error) {
	ctx := rs.r.Context()
	content := rs.fs.OpenStaged(ctx, c)
	defer content.Close()
	if err := rs.calendarGuard(rs.location).CheckNewFile(ctx, rs.path, content, c.Size); err != nil {
		return space.WriteResult{}, err
	}
	return rs.fs.PutStaged(ctx, rs.path, c, opt)
}
