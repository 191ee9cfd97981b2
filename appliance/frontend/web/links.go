package web

import (
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
)

// mayOpen reports whether the user of q gets the page at path, and not a refusal or the login page.
func (s *Server) mayOpen(q *page.Request, path string) bool {
	// A browser without a session may be a guest's, or use a host name that has no Settings.
	if q.UserSession.Account == "" {
		return false
	}
	// Such a box replaces most of its pages with one that explains its state.
	if q.DegradedReason != nil || s.isOutOfCircle() {
		return false
	}
	switch s.routeAccess["GET "+path] {
	case "user":
		return true
	case "keeper":
		return q.IsKeeper()
	case "box-keeper":
		return q.IsKeeperOfThisBox()
	}
	return false
}

// statusReportWithLinks is like [request.statusReport], for a page that shows the report's advice.
func (q *request) statusReportWithLinks() (status.Report, bool) {
	return q.loadStatusReport(i18n.NewContext(q.R.Context(), q.Translator.WithLinks()))
}
