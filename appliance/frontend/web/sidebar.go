package web

import (
	"slices"
	"strings"

	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
)

// sidebar returns the two groups of the sidebar: the user's content, and then the status and Settings.
// It marks the entry to which the requested page belongs.
func (s *Server) sidebar(r *page.Request, activeTab string) [][]page.SidebarEntry {
	q := &request{s, r}
	entries := append(q.contentEntries(), page.SidebarEntry{Path: settingsPath, Label: q.Translate("settings.title"), Icon: "settings"})
	current := findEntryForPath(entries, q.R.URL.Path)
	if current == nil {
		current = findEntryForPath(entries, tabPaths[activeTab])
	}
	if current != nil {
		current.IsCurrent = true
	}
	last := len(entries) - 1
	return [][]page.SidebarEntry{entries[:last], {q.statusEntry(), entries[last]}}
}

// statusEntry returns the link to the status, which warns if the user's files are not safe. It asks no
// other box, so it never calls them protected: that would stop being known with every write.
func (q *request) statusEntry() page.SidebarEntry {
	entry := page.SidebarEntry{Path: "/circle", Label: q.Translate("nav.status"), Icon: "status"}
	report := q.cfg.StatusReporter.LastReport(q.R.Context(), q.UserSession.LoginName)
	if report.Time.IsZero() || q.isOutOfCircle() {
		return entry
	}
	level, isWarning := report.WarningFor(q.UserSession.LoginName)
	if !isWarning {
		return entry
	}
	switch level {
	case status.LevelCritical:
		entry.Label, entry.Icon = q.Translate("nav.status.critical"), "status-critical"
	case status.LevelUncertain:
		entry.Label, entry.Icon = q.Translate("nav.status.uncertain"), "status-uncertain"
	}
	return entry
}

// tabPaths holds the entry for each [page.Page.ActiveTab]. It counts for a page whose path is below
// no entry.
var tabPaths = map[string]string{"photos": "/photos", "shared": "/shared", "files": "/files", "more": settingsPath}

// contentEntries returns the links to the user's content. Those that every user has come first, unless
// the box was built without their feature.
func (q *request) contentEntries() []page.SidebarEntry {
	list := []page.SidebarEntry{
		{Path: "/", Label: q.Translate("photos.title"), Icon: "photos", IsTab: true, OtherPaths: []string{"/photos"}},
		{Path: "/albums", Label: q.Translate("albums.title"), Icon: "albums", IsTab: true},
		{Path: "/photos/favourites", Label: q.Translate("photos.favourites"), Icon: "favourites"},
		{Path: "/shared", Label: q.Translate("nav.shared"), Icon: "shared", IsTab: true},
		{Path: "/files", Label: q.Translate("nav.files"), Icon: "files", IsTab: true},
		{Path: "/calendar", Label: q.Translate("agenda.title"), Icon: "calendar", OtherPaths: []string{"/import"}},
		{Path: "/contacts", Label: q.Translate("contacts.title"), Icon: "contacts"},
		{Path: "/removed", Label: q.Translate("removed.title"), Icon: "trash"},
	}
	list = slices.DeleteFunc(list, func(e page.SidebarEntry) bool { return e.Path != "/" && !q.hasPage(e.Path) })
	for _, r := range q.featureRoutes {
		if r.Sidebar != nil {
			list = append(list, r.Sidebar(q.Request)...)
		}
	}
	return list
}

// findEntryForPath returns the entry that is closest above path, or nil if there is none.
func findEntryForPath(entries []page.SidebarEntry, path string) (found *page.SidebarEntry) {
	longest := 0
	for i, e := range entries {
		for _, prefix := range append([]string{e.Path}, e.OtherPaths...) {
			if len(prefix) > longest && strings.HasPrefix(path+"/", prefix+"/") {
				found, longest = &entries[i], len(prefix)
			}
		}
	}
	return found
}
