package sitesui

import (
	"errors"
	"slices"

	"redhen/appliance/feature/sharedspace"
	"redhen/appliance/feature/site"
	"redhen/appliance/feature/site/hostnames"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// settingsPageData is the template data for the settings page, which lists a site's editors and
// domains and offers actions on the whole site.
type settingsPageData struct {
	siteHeader
	Editors, EditorCandidates []userEntry // the current editors, and the users who could be added
	Domains                   []customDomain
	NoDomainNotice            *noDomainNotice
}

type userEntry struct {
	ID                     ident.AccountID
	Name                   string
	ShowAsOwner, Removable bool
}

// customDomain is a custom domain of the site, with its status and what the user should do about
// it.
type customDomain struct{ Name, DisplayName, StatusText, Advice string }

func (q *siteRequest) handleSettingsPage() error { return q.renderSettings(q.NewForm()) }

func (q *siteRequest) renderSettings(f *page.Form) error {
	users, err := q.Sites.Users()
	if err != nil {
		return err
	}
	b := settingsPageData{siteHeader: q.newSiteHeader(), NoDomainNotice: q.missingDomainNotice()}
	for i, id := range q.site.EditorIDs {
		b.Editors = append(b.Editors, userEntry{id, users.DisplayNames[id], i == 0 && len(q.site.EditorIDs) > 1, i > 0 && id != q.UserSession.Account})
	}
	for _, id := range users.ActiveIDs {
		if !slices.Contains(q.site.EditorIDs, id) {
			b.EditorCandidates = append(b.EditorCandidates, userEntry{ID: id, Name: users.DisplayNames[id]})
		}
	}
	for _, name := range q.site.CustomDomains {
		statusText, advice := q.HostnameManager.DomainState(name).Translate(q.Translator, q.Now())
		b.Domains = append(b.Domains, customDomain{name, hostnames.DisplayDomain(name), statusText, advice})
	}
	return q.renderSitePage("site-more", q.Translate("sites.more"), f, b)
}

// handleSettingsAction handles the forms of the settings page.
func (q *siteRequest) handleSettingsAction() error {
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	ctx, user, name, pageURL := q.R.Context(), q.UserSession.Account, q.site.Name, q.overviewURL()+"/more"
	switch f.Get("what") {
	case "add":
		return q.setEditorAccess(f, circlestate.PermissionManage, "sites.makers.added")
	case "out":
		return q.setEditorAccess(f, circlestate.PermissionNone, "sites.makers.out.done")
	case "rename":
		err := q.Sites.Rename(ctx, user, name, f.Get("title"))
		if errors.Is(err, sharedspace.ErrInvalidTitle) {
			f.AddError("title", "album.title.wrong", "most", sharedspace.MaxTitleLength)
			return q.renderSettings(f)
		}
		return q.redirectWithResult(err, pageURL, q.overviewURL(), page.Flash{Text: q.Translate("album.rename.done")})
	case "domain":
		return q.addDomain(f)
	case "drop-domain":
		err := q.Sites.RemoveDomain(ctx, user, name, f.Get("which"))
		return q.redirectWithResult(err, pageURL, pageURL, page.Flash{Text: q.Translate("sites.domain.dropped", "domain", hostnames.DisplayDomain(f.Get("which")))})
	case "leave":
		err := q.Sites.Leave(ctx, user, name)
		if errors.Is(err, sharedspace.ErrNoSuccessor) {
			q.RedirectFlash(pageURL, page.Flash{IsError: true, Text: q.Translate("sites.leave.alone")})
			return nil
		}
		return q.redirectWithResult(err, pageURL, "/sites", page.Flash{Text: q.Translate("album.leave.done", "title", q.site.Title)})
	case "end":
		return q.redirectWithResult(q.Sites.SoftDelete(ctx, user, name), pageURL, "/sites", q.siteDeletedFlash(name, q.site.Title))
	}
	return space.ErrNotFound
}

func (q *request) siteDeletedFlash(name, title string) page.Flash {
	n := page.Flash{Text: q.Translate("album.end.done", "title", title)}
	n.SetUndo("/sites/back", q.Translate("album.back"), "site", name)
	return n
}

// setEditorAccess gives the user whom the form f names the permission right on the site, which adds
// or removes that user as an editor. On success it shows the message for messageKey.
func (q *siteRequest) setEditorAccess(f *page.Form, right circlestate.Permission, messageKey string) error {
	pageURL := q.overviewURL() + "/more"
	id, name, err := q.lookupUser(f.Get("who"))
	if err == nil && id != q.UserSession.Account {
		err = q.Sites.SetMemberPermission(q.R.Context(), q.UserSession.Account, q.site.Name, circlestate.SpaceMember{Account: id, Permission: right})
	}
	if errors.Is(err, sharedspace.ErrOwnerPermissionImmutable) || id == q.UserSession.Account { // the page never offers to change the owner or oneself, so the form is stale
		q.Redirect(pageURL)
		return nil
	}
	return q.redirectWithResult(err, pageURL, pageURL, page.Flash{Text: q.Translate(messageKey, "name", name)})
}

func (q *siteRequest) addDomain(f *page.Form) error {
	name, err := q.HostnameManager.ParseDomain(f.Get("domain"))
	if err == nil {
		err = q.Sites.AddDomain(q.R.Context(), q.UserSession.Account, q.site.Name, name)
	}
	switch refusal, refused := errors.AsType[*i18n.Error](err); {
	case refused:
		f.FieldErrors["domain"] = refusal.Translate(q.Translator)
	case errors.Is(err, site.ErrDomainTaken):
		f.AddError("domain", "sites.domain.taken")
	case errors.Is(err, space.ErrLimitExceeded):
		f.AddError("domain", "sites.domain.many", "most", circlestate.MaxDomainsPerSite)
	default:
		pageURL := q.overviewURL() + "/more"
		n := page.Flash{Text: q.Translate("sites.domain.added", "domain", hostnames.DisplayDomain(name))}
		if _, advice := q.HostnameManager.DomainState(name).Translate(q.Translator, q.Now()); advice != "" {
			n.Details = []string{advice}
		}
		return q.redirectWithResult(err, pageURL, pageURL, n)
	}
	return q.renderSettings(f)
}
