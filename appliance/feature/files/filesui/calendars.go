package filesui

import (
	"errors"
	"net/http"
	"strings"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
)

// checkNotCalendarData returns an error if the entry at filePath is, or contains, a calendar or an
// address book.
func (p pathRequest) checkNotCalendarData(filePath string) error {
	filePath, err := space.Clean(filePath)
	if err != nil || p.album != nil || p.site != nil {
		return err
	}
	return p.cfg.Organizer.FileGuard(p.fs).CheckChange(p.R.Context(), filePath)
}

// checkIncoming returns an error if writing the file from of source to the path to would corrupt an
// event or contact.
func (p pathRequest) checkIncoming(source pathRequest, from, to string) error {
	to, err := space.Clean(to)
	if err != nil || p.album != nil || p.site != nil {
		return err
	}
	return p.cfg.Organizer.FileGuard(p.fs).CheckWriteFrom(p.R.Context(), to, source.fs, from)
}

// moveEntry moves or renames a file or folder, unless it is a calendar or address book.
func (p pathRequest) moveEntry(from, to string) (space.WriteResult, error) {
	if err := p.checkNotCalendarData(from); err != nil {
		return space.WriteResult{}, err
	}
	return p.fs.Move(p.R.Context(), from, to, space.MoveOptions{})
}

// removeEntry deletes a file or folder, unless it is a calendar or address book.
func (p pathRequest) removeEntry(filePath string) (space.WriteResult, error) {
	if err := p.checkNotCalendarData(filePath); err != nil {
		return space.WriteResult{}, err
	}
	return p.fs.Remove(p.R.Context(), filePath, space.WriteOptions{})
}

// isCalendarDataError reports whether err is the refusal of checkNotCalendarData.
func isCalendarDataError(err error) bool {
	coded, ok := errors.AsType[*space.CodedError](err)
	return ok && coded.Code == "calendar-protected"
}

// renderDeleteRefused explains that calendars and contacts cannot be deleted as files, and links to
// the page that manages them.
func (p pathRequest) renderDeleteRefused() error {
	body := page.Message{Title: p.Translate("files.protected.title"), Text: p.Translate("trouble.calendar-protected.what"),
		Link: "/calendar", LinkText: p.Translate("files.protected.calendar")}
	if top, _, _ := strings.Cut(strings.TrimPrefix(p.path, "/"), "/"); strings.EqualFold(top, string(organizer.KindAddressBook)) {
		body.Link, body.LinkText = "/contacts", p.Translate("files.protected.contacts")
	}
	p.W.WriteHeader(http.StatusForbidden)
	return p.Render("message", page.Page{Title: body.Title, ActiveTab: "files", Body: body})
}
