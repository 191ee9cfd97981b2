package websites

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"redhen/appliance/account/audit"
	"redhen/appliance/circle"
	"redhen/appliance/circle/sharedspace"
	"redhen/appliance/feature/sitehost/access"
	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/feature/websites/draft"
	"redhen/appliance/feature/websites/render"
	"redhen/appliance/feature/websites/siteapi"
	"redhen/appliance/feature/websites/sitecheck"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/ops"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// Sites publishes websites.
type Sites struct {
	Circle *circle.Circle
	Sites  site.Sites
	Audit  *audit.Log
}

// Operations returns the operations of this family.
func (s Sites) Operations() []ops.Operation {
	return []ops.Operation{
		ops.Bind(siteapi.ListSites, s.list),
		ops.Bind(siteapi.PublishSite, s.publish),
		ops.Bind(siteapi.UndoSitePublish, s.undoPublish),
		ops.Bind(siteapi.SetSiteAudience, s.setAudience),
		ops.BindAction(siteapi.DeleteSite, s.delete),
		ops.BindRaw(siteapi.GetSitePage, s.pageReader()),
	}
}

func (s Sites) list(_ context.Context, by api.Caller, _ api.None) ([]siteapi.Site, error) {
	all, err := s.editableSites(by)
	list := []siteapi.Site{}
	for _, st := range all {
		list = append(list, s.toAPISite(st))
	}
	return list, err
}

func (s Sites) editableSites(by api.Caller) ([]site.Site, error) {
	all, err := s.Sites.List()
	return slices.DeleteFunc(all, func(st site.Site) bool {
		return !st.DeletedAt.IsZero() || !by.IsAtMachine() && !st.HasEditor(by.Account)
	}), err
}

func (s Sites) toAPISite(st site.Site) siteapi.Site {
	logins, _ := ops.LoginNamesByID(s.Circle) // unlikely to fail: the site's record was just read from the same replicated state
	out := siteapi.Site{Name: st.Name, Title: st.Title, Audience: siteapi.AudienceNames()[min(st.Audience, circlestate.AudiencePublic)], EditorLogins: []string{}, Path: access.SitePath(st.Name)}
	for _, id := range st.EditorIDs {
		if logins[id] != "" {
			out.EditorLogins = append(out.EditorLogins, logins[id])
		}
	}
	return out
}

// findSite returns the site that a request refers to by name or title, and the user on whose behalf
// the request acts. That user is the one with the login name as, or otherwise the site's first
// editor. If there is no such site, the returned site's ID is zero. For a caller on the network,
// the sites of other people do not exist.
func (s Sites) findSite(by api.Caller, nameOrTitle, as string) (found site.Site, user ident.AccountID, err error) {
	if as != "" {
		acc, err := s.Circle.Account(as)
		if user = acc.ID; err != nil {
			return found, "", err
		}
	}
	all, err := s.editableSites(by)
	i := slices.IndexFunc(all, func(st site.Site) bool { return st.Name == nameOrTitle })
	if i < 0 {
		i = slices.IndexFunc(all, func(st site.Site) bool {
			return strings.EqualFold(st.Title, nameOrTitle) && (user == "" || st.HasEditor(user))
		})
	}
	if i < 0 {
		return found, user, err
	}
	if found, user = all[i], cmp.Or(user, all[i].EditorIDs[0]); !found.HasEditor(user) {
		err = i18n.Refusal("no-maker", "sites.error.not-editor", "name", found.Name)
	}
	return found, user, err
}

// findExistingSite is like findSite but returns an error if the site does not exist.
func (s Sites) findExistingSite(by api.Caller, nameOrTitle, as string) (site.Site, ident.AccountID, error) {
	found, user, err := s.findSite(by, nameOrTitle, as)
	if err == nil && found.ID == 0 {
		err = i18n.Refusal("no-site", "sites.error.unknown", "name", nameOrTitle)
	}
	return found, user, err
}

// publish replaces the pages of a site with the ZIP archive in the request body. It first
// creates the site if necessary.
func (s Sites) publish(ctx context.Context, by api.Caller, in siteapi.PublishRequest) (siteapi.PublishResult, error) {
	found, user, err := s.findSite(by, in.Site, in.As)
	if err != nil {
		return siteapi.PublishResult{}, err
	}
	if !slices.Contains([]draft.UnlinkedPolicy{"", draft.UnlinkedPrivate, draft.UnlinkedPublic, draft.UnlinkedAsk}, in.Unlinked) {
		return siteapi.PublishResult{}, i18n.Refusal(api.CodeBadRequest, "sites.error.unlinked-policy")
	}
	body := bufio.NewReader(in.Content)
	if head, _ := body.Peek(2); string(head) != "PK" && found.ID == 0 { // do not create an empty site for a file that is not a ZIP
		return siteapi.PublishResult{}, &space.CodedError{Cause: catalog.ErrInvalidWrite, Code: "site-no-zip"}
	}
	if found.ID == 0 {
		if found, err = s.createSite(ctx, in.As, in.Site); err != nil {
			return siteapi.PublishResult{}, err
		}
		user = found.EditorIDs[0]
	}
	result, err := s.applySiteChange(ctx, by.Translator, found, user, func(d draft.Publisher) (draft.Result, error) {
		src := draft.FromZip(space.WithSizeHint(body, in.Size))
		src.Unlinked = in.Unlinked
		return d.PublishSource(ctx, src)
	})
	if wanted := site.NameForTitle(in.Site); strings.TrimRight(found.Name, "0123456789") == wanted+"-" {
		result.Warnings = slices.Insert(result.Warnings, 0, by.Translator.Translate("sites.name-taken", "wanted", wanted, "name", found.Name))
	}
	return result, err
}

func (s Sites) createSite(ctx context.Context, as, title string) (site.Site, error) {
	if _, err := sharedspace.CleanTitle(title); err != nil {
		return site.Site{}, i18n.Refusal(api.CodeBadRequest, "sites.error.name", "most", sharedspace.MaxTitleLength)
	}
	user, err := ops.ActingUser(s.Circle, as, "")
	if err != nil {
		return site.Site{}, err
	}
	return s.Sites.Create(ctx, user, site.CreateOptions{Title: title})
}

func (s Sites) undoPublish(ctx context.Context, by api.Caller, in siteapi.SiteRequest) (siteapi.PublishResult, error) {
	found, user, err := s.findExistingSite(by, in.Site, in.As)
	if err != nil {
		return siteapi.PublishResult{}, err
	}
	return s.applySiteChange(ctx, by.Translator, found, user, func(d draft.Publisher) (draft.Result, error) { return d.UndoPublish(ctx, "") })
}

func (s Sites) applySiteChange(ctx context.Context, tr *i18n.Translator, found site.Site, user ident.AccountID, change func(draft.Publisher) (draft.Result, error)) (siteapi.PublishResult, error) {
	files, err := s.Sites.EditorView(user, found.Name)
	if err != nil {
		return siteapi.PublishResult{}, err
	}
	r, err := change(draft.NewPublisher(files))
	if e, ok := errors.AsType[*draft.UnlinkedError](err); ok {
		shown := min(len(e.Names), sitecheck.MaxUnlinkedNames)
		names := tr.FormatFileNames(e.Names[:shown], len(e.Names)-shown)
		return siteapi.PublishResult{}, i18n.Refusal(siteapi.CodeUnlinkedFiles, "sites.error.unlinked", "names", names)
	} else if err != nil {
		return siteapi.PublishResult{}, err
	}
	warnings, unlinked := s.siteWarnings(ctx, tr, found)
	return siteapi.PublishResult{
		Site:                       s.toAPISite(found),
		Unchanged:                  r.Unchanged,
		DurableCopyCount:           r.HousesWithCopyCount,
		FileCount:                  r.FileCount,
		Bytes:                      r.Bytes,
		HasFrontPage:               r.HasIndexPage,
		RestoredVisitorRecordCount: r.RestoredVisitorRecordCount,
		SkippedFiles:               r.SkippedHidden,
		Warnings:                   warnings,
		UnlinkedFiles:              unlinked,
	}, nil
}

// siteWarnings explains which parts of a published site visitors cannot see or use. It also returns
// the unlinked files.
func (s Sites) siteWarnings(ctx context.Context, tr *i18n.Translator, st site.Site) (texts, unlinked []string) {
	report, err := render.New(s.Sites).Check(ctx, st)
	if err != nil {
		return []string{tr.Translate("sites.check.failed")}, nil
	}
	for _, w := range report.Warnings(tr, st.CustomDomains) {
		if w.Kind == sitecheck.UnlinkedFiles {
			w.Text += " " + tr.Translate("sites.check.unlinked.flag")
		}
		texts = append(texts, w.Text)
	}
	if sandbox := report.SandboxWarnings(tr); len(sandbox) > 0 {
		texts = append(texts, tr.Translate("sites.check.sandbox", "path", access.SitePath(st.Name)))
		texts = append(append(texts, sandbox...), tr.Translate("sites.check.sandbox.remedy"))
	}
	return texts, report[sitecheck.UnlinkedFiles]
}

func (s Sites) setAudience(ctx context.Context, by api.Caller, in siteapi.SetAudienceRequest) (siteapi.Site, error) {
	audience := slices.Index(siteapi.AudienceNames(), in.Audience)
	if audience < 0 {
		return siteapi.Site{}, i18n.Refusal(api.CodeBadRequest, "sites.error.audience", "name", in.Audience, "names", strings.Join(siteapi.AudienceNames(), ", "))
	}
	found, user, err := s.findExistingSite(by, in.Site, in.As)
	if err != nil {
		return siteapi.Site{}, err
	}
	found.Audience = circlestate.SiteAudience(audience)
	err = s.Sites.SetAudience(ctx, user, found.Name, found.Audience)
	ops.AuditFor(s.Audit, by, user).RecordCommand(err, user, audit.AccessChanged, found.Title)
	return s.toAPISite(found), err
}

func (s Sites) delete(ctx context.Context, by api.Caller, in siteapi.SiteRequest) error {
	found, user, err := s.findExistingSite(by, in.Site, in.As)
	if err != nil {
		return err
	}
	if found.Name != in.Site { // it was found by its title
		return i18n.Refusal("no-site", "sites.error.unknown", "name", in.Site)
	}
	err = s.Sites.SoftDelete(ctx, user, found.Name)
	ops.AuditFor(s.Audit, by, user).RecordCommand(err, user, audit.AccessChanged, found.Title)
	return err
}

// pageReader returns the operation that serves pages. All its calls share one renderer.
func (s Sites) pageReader() func(context.Context, api.Caller, siteapi.SitePageRequest) (http.Handler, error) {
	pages := render.New(s.Sites)
	return func(_ context.Context, by api.Caller, in siteapi.SitePageRequest) (http.Handler, error) {
		found, err := s.Sites.ByName(in.Site)
		if err != nil || !by.IsAtMachine() && !found.HasEditor(by.Account) {
			return nil, cmp.Or(err, space.ErrNotFound)
		}
		ops.AuditRead(s.Audit, by, found.Name)
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			ops.PreventDisplay(w.Header())
			pages.ServeSite(w, r, site.Visit{Site: found, Path: "/" + in.Path, BasePath: siteapi.SitePagesPath(found.Name), Translator: by.Translator})
		}), nil
	}
}
