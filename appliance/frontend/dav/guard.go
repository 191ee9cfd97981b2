package dav

import (
	"redhen/appliance/feature/calendars/organizer"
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

// checkNotCalendarData returns an error if loc is, or contains, a calendar or an address book.
func (rs *requestState) checkNotCalendarData(loc location) error {
	return rs.calendarGuard(loc).CheckChange(rs.r.Context(), loc.path)
}

// checkCalendarDestination returns an error if a COPY or MOVE would overwrite a calendar or an
// address book, or corrupt one of their items.
func (rs *requestState) checkCalendarDestination(to location) error {
	if err := rs.checkNotCalendarData(to); err != nil {
		return err
	}
	return rs.calendarGuard(to).CheckWriteFrom(rs.r.Context(), to.path, rs.fs, rs.path)
}

// putStaged creates the requested file from staged content, unless that would corrupt or hide an
// event or contact.
func (rs *requestState) putStaged(c manifest.Content, opt space.PutOptions) (space.WriteResult, error) {
	ctx := rs.r.Context()
	content := rs.fs.OpenStaged(ctx, c)
	defer content.Close()
	if err := rs.calendarGuard(rs.location).CheckWrite(ctx, rs.path, content, c.Size); err != nil {
		return space.WriteResult{}, err
	}
	return rs.fs.PutStaged(ctx, rs.path, c, opt)
}
