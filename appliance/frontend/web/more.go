package web

import "redhen/appliance/frontend/page"

// moreBody is the template data of the More tab, which links to everything that has no tab.
type moreBody struct {
	UserName     string
	StorageText  string // the used and free storage, or "" if they are unknown
	HasSites     bool
	HasBuckets   bool
	KeepersToAsk string // who can invite, if the user cannot
	KeepsThisBox bool
	CanSetDomain bool
	HasServices  bool
	HomeLink     *homeLink
}

func (q *request) handleMorePage() error {
	box, _ := q.cfg.Circle.Roster().Box(q.cfg.BoxID)
	body := moreBody{
		UserName: q.userDisplayNames()[q.UserSession.Account], HasSites: q.features.SitePages != nil,
		HasBuckets:   q.features.BucketPages != nil && q.features.BucketPages.IsListedFor(q.Request),
		KeepersToAsk: q.KeepersToAsk(), KeepsThisBox: box.KeeperID == q.UserSession.Account,
		StorageText:  q.features.FilePages.DescribeStorage(q.Request),
		CanSetDomain: q.IsKeeper() && q.cfg.DomainManager != nil, HomeLink: q.findHomeLink(), HasServices: q.features.ServicePages != nil,
	}
	return q.Render("more", page.Page{Title: q.Translate("nav.more"), ActiveTab: "more", Body: body})
}
