package sitesui

import (
	"errors"
	"slices"

	"redhen/appliance/feature/site"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// keeperSiteEntry is a site as a keeper is asked about it.
type keeperSiteEntry struct {
	Name, Title, Description string
	Disabled                 bool
}

// visibleTitle is the title of a site, for those who may see it.
func (q *request) visibleTitle(s site.Site) string {
	if s.IsVisibleTo(q.User.Account) {
		return s.Title
	}
	return q.Translate("sites.box.unshown")
}

func (q *request) handleBoxSitesPage() error {
	if !q.IsKeeperOfThisBox() {
		return q.RenderNotYourBox()
	}
	all, err := q.Sites.List()
	if err != nil {
		return err
	}
	var list []keeperSiteEntry
	names := q.userNames()
	for _, s := range all {
		if s.DeletedAt.IsZero() {
			list = append(list, keeperSiteEntry{s.Name, q.visibleTitle(s), q.editorsByline(s, names) + " · " + q.Translate(audienceInfos()[s.Audience].statusKey), s.DisabledHere})
		}
	}
	return q.Render("sites-box", page.Page{Title: q.Translate("sites.box"), ActiveTab: "me", Body: list, ExtraStylesheet: stylesheet})
}

// handleToggleSite switches a site off at this box, or on.
func (q *request) handleToggleSite() error {
	if !q.IsKeeperOfThisBox() {
		return q.RenderNotYourBox()
	}
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	s, err := q.Sites.ByName(f.Get("site"))
	if err != nil {
		return err
	}
	all, err := q.Sites.List()
	if err != nil {
		return err
	}
	off, messageKey := f.Get("what") == "off", "sites.box.on.done"
	if off {
		messageKey = "sites.box.off.done"
	}
	err = q.BoxSettings.UpdateBoxSettings(q.R.Context(), q.User.Account, func(b *circlestate.BoxSettings) {
		b.HiddenSites = slices.DeleteFunc(slices.Clone(b.HiddenSites), func(id ident.ShardID) bool {
			return id == s.ID || !slices.ContainsFunc(all, func(existing site.Site) bool { return existing.ID == id })
		})
		if off {
			b.HiddenSites = append(b.HiddenSites, s.ID)
		}
	})
	return q.redirectWithResult(err, "/box/sites", "/box/sites", page.Flash{Text: q.Translate(messageKey, "title", q.visibleTitle(s))})
}

// disabledNotice tells the makers at which boxes a site is off; empty: at none.
func (q *siteRequest) disabledNotice() string {
	r := q.Circle.Roster()
	var places []string
	err := q.Sites.Circle.ViewCircleState(func(v circlestate.View) error {
		for _, b := range r.Members() {
			if house, _ := r.House(b.House); slices.Contains(v.BoxSettings(b.ID).HiddenSites, q.site.ID) {
				places = append(places, q.Translator.FormatPlace(b.Name, house.Name))
			}
		}
		return nil
	})
	switch {
	case err != nil || len(places) == 0:
		return ""
	case len(places) == len(r.Members()):
		return q.Translate("sites.off.all")
	}
	return q.Translate("sites.off", "places", q.Translator.JoinList(places))
}

// OrphanCount counts the sites that have no maker left. Keepers are asked about them at OrphansPath.
func (p *Pages) OrphanCount() int {
	list, _ := p.Sites.OrphanedSpaces() // they stay, and are asked about at the next look
	return len(list)
}

// orphansPageData asks who takes over the sites that have no maker left.
type orphansPageData struct {
	Sites       []keeperSiteEntry
	Users       []userEntry
	CurrentUser ident.AccountID
}

func (q *request) handleOrphansPage() error {
	if !q.IsKeeper() {
		return q.RenderKeepersOnly()
	}
	list, err := q.Sites.OrphanedSpaces()
	if err != nil {
		return err
	}
	users, err := q.Sites.Users()
	if err != nil {
		return err
	}
	b := orphansPageData{CurrentUser: q.User.Account}
	for _, sp := range list {
		b.Sites = append(b.Sites, keeperSiteEntry{Name: sp.Name, Title: sp.Title, Description: q.Translate("orphan.whose", "name", users.DisplayNames[sp.Owner]) + " " + q.Translate(audienceInfos()[sp.Site.Audience].statusKey)})
	}
	for _, id := range users.ActiveIDs {
		b.Users = append(b.Users, userEntry{ID: id, Name: users.DisplayNames[id]})
	}
	return q.Render("sites-left", page.Page{Title: q.Translate("sites.left"), ActiveTab: "home", Body: b, ExtraStylesheet: stylesheet})
}

// handleResolveOrphan gives a site to somebody. One that is to end becomes the keeper's first, so that it can be brought back.
func (q *request) handleResolveOrphan() error {
	if !q.IsKeeper() {
		return q.RenderKeepersOnly()
	}
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	sp, err := q.Sites.LookupOrphan(f.Get("site"))
	if errors.Is(err, space.ErrNotFound) {
		q.RedirectFlash(OrphansPath, page.Flash{Text: q.Translate("orphan.answered")})
		return nil
	}
	if err != nil {
		return err
	}
	ctx := q.R.Context()
	if f.Get("what") == "end" {
		if err = q.Sites.AssignOrphan(ctx, sp.Name, q.User.Account); err == nil {
			err = q.Sites.SoftDelete(ctx, q.User.Account, sp.Name)
		}
		return q.redirectWithResult(err, OrphansPath, OrphansPath, page.Flash{Text: q.Translate("album.end.done", "title", sp.Title)})
	}
	newOwner, name, err := q.lookupUser(f.Get("heir"))
	if err == nil {
		err = q.Sites.AssignOrphan(ctx, sp.Name, newOwner)
	}
	return q.redirectWithResult(err, OrphansPath, OrphansPath, page.Flash{Text: q.Translate("orphan.given", "title", sp.Title, "name", name)})
}

// AccountClosureNotice says what becomes of somebody's sites when their account ends; empty when they make none.
func (p *Pages) AccountClosureNotice(r *page.Request, user ident.AccountID) string {
	q := &request{p, r}
	all, _ := p.Sites.List() // nothing can be ended without the records either
	var shared, soleEditor []string
	for _, s := range all {
		switch {
		case !s.DeletedAt.IsZero() || !s.HasEditor(user):
		case len(s.Editors) > 1:
			shared = append(shared, q.visibleTitle(s))
		default:
			soleEditor = append(soleEditor, q.visibleTitle(s))
		}
	}
	if len(shared)+len(soleEditor) == 0 {
		return ""
	}
	text := q.Translate("sites.after")
	if len(shared) > 0 {
		text += " " + q.Translate("sites.after.shared", "titles", q.Translator.FormatFileNames(shared, 0))
	}
	if len(soleEditor) > 0 {
		text += " " + q.Translate("sites.after.alone", "titles", q.Translator.FormatFileNames(soleEditor, 0))
	}
	return text
}
