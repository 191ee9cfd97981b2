package web

import (
	"slices"
	"strings"

	"redhen/appliance/frontend/page"
)

// moreBody is the template data of the More tab, which links to everything that has no tab.
type moreBody struct {
	UserName string
	Groups   [][]page.MenuEntry // an entry without a path is only a hint
	HomeLink *homeLink
}

func (q *request) handleMorePage() error {
	body := moreBody{q.userDisplayNames()[q.UserSession.Account], q.menuGroups(true), q.findHomeLink()}
	return q.Render("more", page.Page{Title: q.Translate("nav.more"), ActiveTab: "more", Body: body})
}

// handleAdvancedPage lists the pages that most users never need.
func (q *request) handleAdvancedPage() error {
	_, _, advanced := q.featureMenuEntries()
	return q.Render("advanced", page.Page{Title: q.Translate("nav.advanced"), ActiveTab: "more", Body: advanced})
}

// menuGroups returns the links of the More tab, or those of the sidebar if isMoreTab is false. The
// sidebar is on every page, so it omits what takes time to look up.
func (q *request) menuGroups(isMoreTab bool) [][]page.MenuEntry {
	content, other, advanced := q.featureMenuEntries()
	var advancedLabels []string
	for _, e := range advanced {
		advancedLabels = append(advancedLabels, e.Label)
	}
	account := []page.MenuEntry{
		{Path: "/storage", Label: q.Translate("storage.title"), Icon: "storage"},
		{Path: "/me", Label: q.Translate("nav.me"), Detail: q.Translate("more.settings"), Icon: "me"},
		{
			Path: "/advanced", Label: q.Translate("nav.advanced"), Detail: q.Translator.JoinList(advancedLabels), Icon: "advanced",
			IsCurrent: slices.ContainsFunc(advanced, q.isBelowEntry),
		},
	}
	if isMoreTab {
		account[0].Detail = q.featureRoutes.describeStorage(q.Request)
		account = append(account, page.MenuEntry{Path: "/help/", Label: q.Translate("foot.manual"), Icon: "help"})
	}
	groups := [][]page.MenuEntry{content, append(q.circleMenuEntries(isMoreTab), other...), account}
	return slices.DeleteFunc(groups, func(group []page.MenuEntry) bool { return len(group) == 0 })
}

// circleMenuEntries returns the links to the user's phone, circle and box.
func (q *request) circleMenuEntries(isMoreTab bool) []page.MenuEntry {
	list := []page.MenuEntry{{Path: "/connect", Label: q.Translate("checklist.phone"), Icon: "phone"}}
	if q.IsKeeper() {
		list = append(list, page.MenuEntry{Path: "/invite/person", Label: q.Translate("more.invite"), Icon: "invite"})
	} else if isMoreTab {
		list = append(list, page.MenuEntry{Label: q.Translate("more.invite"), Detail: q.Translate("invite.ask", "keepers", q.KeepersToAsk()), Icon: "invite"})
	}
	list = append(list, page.MenuEntry{Path: "/circle", Label: q.Translate("nav.circle"), Detail: q.Translate("more.circle"), Icon: "circle"})
	if q.IsKeeper() && q.cfg.DomainManager != nil {
		list = append(list, page.MenuEntry{Path: "/circle/name", Label: q.Translate("name.title"), Icon: "remote"})
	}
	if r := q.cfg.Circle.Roster(); r != nil {
		if box, _ := r.Box(q.cfg.BoxID); box.KeeperID == q.UserSession.Account {
			list = append(list, page.MenuEntry{Path: "/box", Label: q.Translate("more.box"), Icon: "box"})
		}
	}
	return list
}

// featureMenuEntries returns the links that features add, by the place where they are listed.
func (q *request) featureMenuEntries() (content, other, advanced []page.MenuEntry) {
	for _, r := range q.featureRoutes {
		if r.ContentEntries != nil {
			content = append(content, r.ContentEntries(q.Request)...)
		}
		if r.MenuEntry == nil {
			continue
		}
		switch entry, ok := r.MenuEntry(q.Request); {
		case !ok:
		case entry.IsAdvanced:
			advanced = append(advanced, entry)
		default:
			other = append(other, entry)
		}
	}
	return content, other, append(advanced, page.MenuEntry{Path: "/licenses", Label: q.Translate("licenses.title"), Icon: "licenses"})
}

// sidebar returns the links of the sidebar. It marks the one that is closest to the requested page.
func (s *Server) sidebar(r *page.Request) [][]page.MenuEntry {
	q, current := &request{s, r}, &page.MenuEntry{}
	groups := q.menuGroups(false)
	for _, group := range groups {
		for i, e := range group {
			if q.isBelowEntry(e) && len(e.Path) > len(current.Path) {
				current = &group[i]
			}
		}
	}
	current.IsCurrent = true
	return groups
}

// isBelowEntry reports whether the requested page is that of e, or a page below it.
func (q *request) isBelowEntry(e page.MenuEntry) bool {
	return strings.HasPrefix(q.R.URL.Path+"/", e.Path+"/")
}
