package web

import "redhen/appliance/frontend/page"

// moreBody is the template data of the More tab, which links to everything that has no tab.
type moreBody struct {
	UserName     string
	StorageText  string // the used and free storage, or "" if they are unknown
	KeepersToAsk string // who can invite, if the user cannot
	KeepsThisBox bool
	CanSetDomain bool
	Entries      []page.MenuEntry // the links that features add
	HomeLink     *homeLink
}

func (q *request) handleMorePage() error {
	box, _ := q.cfg.Circle.Roster().Box(q.cfg.BoxID)
	body := moreBody{
		UserName:     q.userDisplayNames()[q.UserSession.Account],
		KeepersToAsk: q.KeepersToAsk(), KeepsThisBox: box.KeeperID == q.UserSession.Account,
		StorageText:  q.features.FilePages.DescribeStorage(q.Request),
		CanSetDomain: q.IsKeeper() && q.cfg.DomainManager != nil, HomeLink: q.findHomeLink(),
	}
	for _, r := range q.featureRoutes {
		if r.MenuEntry == nil {
			continue
		}
		if entry, ok := r.MenuEntry(q.Request); ok {
			body.Entries = append(body.Entries, entry)
		}
	}
	return q.Render("more", page.Page{Title: q.Translate("nav.more"), ActiveTab: "more", Body: body})
}
