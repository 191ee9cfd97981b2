package web

import (
	"errors"
	"slices"

	"redhen/appliance/feature/devices/connectui"
	"redhen/appliance/feature/files/filesui"
	"redhen/appliance/feature/losthouse"
	"redhen/appliance/feature/photos/photosui"
	"redhen/appliance/frontend/page"
	"redhen/appliance/system/disklock"
	"redhen/provision/ident"
)

// Features holds the pages that other packages serve. This package builds on the four that it names,
// which are required. The others contribute to its pages through the hooks of [page.Routes].
type Features struct {
	FilePages     *filesui.Pages // closed when [Server.Run] returns
	PhotoPages    *photosui.Pages
	ConnectPages  *connectui.Pages
	RecoveryPages *losthouse.Pages
	Routes        []page.Routes
	// ResetWarning returns a message about the credentials that were created since the user's password
	// was reset, if there are any. It may be nil.
	ResetWarning func(*page.Request) (page.Flash, bool)
}

// validate checks that the required fields are set.
func (f Features) validate() error {
	if f.FilePages == nil || f.PhotoPages == nil || f.ConnectPages == nil || f.RecoveryPages == nil {
		return errors.New("web: incomplete config")
	}
	return nil
}

// hasUnread reports whether the Shared tab has news for the current user.
func (s *Server) hasUnread(q *page.Request) bool {
	return slices.ContainsFunc(s.featureRoutes, func(r page.Routes) bool { return r.HasUnread != nil && r.HasUnread(q) })
}

// hasPage reports whether this box offers the page at path.
func (s *Server) hasPage(path string) bool { return s.routeAccess["GET "+path] != "" }

// section returns the template data that a feature provides for s. It is zero without the feature.
func section[T any](q *request, s page.Section[T]) (data T) {
	for _, r := range q.featureRoutes {
		if provide := r.Sections[string(s)]; provide != nil {
			return provide(q.Request).(T)
		}
	}
	return data
}

// removalNotices says what the removal of an account does to the things that it owns.
func (q *request) removalNotices(who ident.AccountID) (list []string) {
	for _, r := range q.featureRoutes {
		if r.RemovalNotice != nil {
			list = append(list, r.RemovalNotice(q.Request, who))
		}
	}
	return list
}

// encryptionStatus returns the state of disk encryption in the circle.
func (s *Server) encryptionStatus() disklock.Status {
	if s.cfg.DiskLock == nil {
		return disklock.Status{}
	}
	return s.cfg.DiskLock.Status()
}

// isOutOfCircle reports whether this box has split from its circle, or has been declared stolen.
func (s *Server) isOutOfCircle() bool { return s.cfg.Splits != nil && s.cfg.Splits.Exclusion() != nil }

func (f Features) resetWarning(q *page.Request) (page.Flash, bool) {
	if f.ResetWarning == nil {
		return page.Flash{}, false
	}
	return f.ResetWarning(q)
}
