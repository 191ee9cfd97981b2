package sitesui

import (
	"errors"
	"slices"

	"redhen/appliance/circle/sharedspace"
	"redhen/appliance/feature/sitehost/hostnames"
	"redhen/appliance/feature/sitehost/site"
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

func (s *siteRequest) handleSettingsPage() error { return s.renderSettings(s.NewForm()) }

func (s *siteRequest) renderSettings(f *page.Form) error {
	users, err := s.Sites.Users()
	if err != nil {
		return err
	}
	b := settingsPageData{siteHeader: s.newSiteHeader(), NoDomainNotice: s.missingDomainNotice()}
	for i, id := range s.site.EditorIDs {
		b.Editors = append(b.Editors, userEntry{id, users.DisplayNames[id], i == 0 && len(s.site.EditorIDs) > 1, i > 0 && id != s.UserSession.Account})
	}
	for _, id := range users.ActiveIDs {
		if !slices.Contains(s.site.EditorIDs, id) {
			b.EditorCandidates = append(b.EditorCandidates, userEntry{ID: id, Name: users.DisplayNames[id]})
		}
	}
	for _, name := range s.site.CustomDomains {
		statusText, advice := s.HostnameManager.DomainState(name).Translate(s.Translator.WithLinks(), s.Now())
		b.Domains = append(b.Domains, customDomain{name, hostnames.DisplayDomain(name), statusText, advice})
	}
	return s.renderSitePage("site-more", s.Translate("sites.more"), f, b)
}

// handleSettingsAction handles the forms of the settings page.
func (s *siteRequest) handleSettingsAction(f *page.Form) error {
	ctx, user, name, pageURL := s.R.Context(), s.UserSession.Account, s.site.Name, s.overviewURL()+"/more"
	switch f.Get("what") {
	case "add":
		return s.setEditorAccess(f, circlestate.PermissionManage, "sites.makers.added")
	case "out":
		return s.setEditorAccess(f, circlestate.PermissionNone, "sites.makers.out.done")
	case "rename":
		err := s.Sites.Rename(ctx, user, name, f.Get("title"))
		if errors.Is(err, sharedspace.ErrInvalidTitle) {
			f.AddError("title", "album.title.wrong", "most", sharedspace.MaxTitleLength)
			return s.renderSettings(f)
		}
		return s.redirectWithResult(err, pageURL, s.overviewURL(), page.Flash{Text: s.Translate("album.rename.done")})
	case "domain":
		return s.addDomain(f)
	case "drop-domain":
		err := s.Sites.RemoveDomain(ctx, user, name, f.Get("which"))
		return s.redirectWithResult(err, pageURL, pageURL, page.Flash{Text: s.Translate("sites.domain.dropped", "domain", hostnames.DisplayDomain(f.Get("which")))})
	case "leave":
		err := s.Sites.Leave(ctx, user, name)
		if errors.Is(err, sharedspace.ErrNoSuccessor) {
			s.RedirectFlash(pageURL, page.Flash{IsError: true, Text: s.Translate("sites.leave.alone")})
			return nil
		}
		return s.redirectWithResult(err, pageURL, "/sites", page.Flash{Text: s.Translate("album.leave.done", "title", s.site.Title)})
	case "end":
		return s.redirectWithResult(s.Sites.SoftDelete(ctx, user, name), pageURL, "/sites", s.siteDeletedFlash(name, s.site.Title))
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
func (s *siteRequest) setEditorAccess(f *page.Form, right circlestate.Permission, messageKey string) error {
	pageURL := s.overviewURL() + "/more"
	id, name, err := s.lookupUser(f.Get("who"))
	if err == nil && id != s.UserSession.Account {
		err = s.Sites.SetMemberPermission(s.R.Context(), s.UserSession.Account, s.site.Name, circlestate.SpaceMember{Account: id, Permission: right})
	}
	if errors.Is(err, sharedspace.ErrOwnerPermissionImmutable) || id == s.UserSession.Account { // the page never offers to change the owner or oneself, so the form is stale
		s.Redirect(pageURL)
		return nil
	}
	return s.redirectWithResult(err, pageURL, pageURL, page.Flash{Text: s.Translate(messageKey, "name", name)})
}

func (s *siteRequest) addDomain(f *page.Form) error {
	name, err := s.HostnameManager.ParseDomain(f.Get("domain"))
	if err == nil {
		err = s.Sites.AddDomain(s.R.Context(), s.UserSession.Account, s.site.Name, name)
	}
	switch refusal, refused := errors.AsType[*i18n.Error](err); {
	case refused:
		f.FieldErrors["domain"] = refusal.Translate(s.Translator)
	case errors.Is(err, site.ErrDomainTaken):
		f.AddError("domain", "sites.domain.taken")
	case errors.Is(err, space.ErrLimitExceeded):
		f.AddError("domain", "sites.domain.many", "most", circlestate.MaxDomainsPerSite)
	default:
		pageURL := s.overviewURL() + "/more"
		n := page.Flash{Text: s.Translate("sites.domain.added", "domain", hostnames.DisplayDomain(name))}
		if _, advice := s.HostnameManager.DomainState(name).Translate(s.Translator.WithLinks(), s.Now()); advice != "" {
			n.Details = []string{advice}
		}
		return s.redirectWithResult(err, pageURL, pageURL, n)
	}
	return s.renderSettings(f)
}
