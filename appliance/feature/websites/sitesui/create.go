package sitesui

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"

	"redhen/appliance/circle/sharedspace"
	"redhen/appliance/feature/files/filesui"
	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/feature/websites/draft"
	"redhen/appliance/feature/websites/templates"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/catalog"
)

// createPageData is the template data for the page on which the user chooses the initial content of
// a site.
type createPageData struct {
	// PageURL is the address of this page, and ActionURL is where its form is posted.
	PageURL, ActionURL string
	Site               *siteHeader // the site, if it already exists but is empty; otherwise nil
	UnavailableReason  string
	NeedsBoxUpdate     bool // no site can be created until a box is updated
	StarterTemplates   []templates.Starter
	ChosenStarter      *templates.Starter // the template whose questions are shown; nil while the user chooses one
	UploadForm         uploadFormData

	FolderPath, FolderName string             // the user's folder that the site will be a copy of
	SitesCopiedFromFolder  []filesui.SiteLink // the sites that were already created from that folder
	FolderNotes            []string           // say whose files the folder holds
	FolderHasNoPages       bool               // the folder contains no Markdown or HTML file
}

func (q *request) handleCreatePage() error {
	return q.renderCreateForm(q.createFormFromQuery())
}

// createFormFromQuery returns the form for a new site with the values from the URL. Choosing a
// starter template that has questions submits the form with GET, so that the browser's back button
// works.
func (q *request) createFormFromQuery() *page.Form {
	query, values := q.R.URL.Query(), map[string]string{}
	for _, name := range []string{"folder", "title", "starter"} {
		if query.Has(name) {
			values[name] = query.Get(name)
		}
	}
	return q.NewFormWithValues(values)
}

func (q *request) renderCreateForm(f *page.Form) error {
	readyErr := q.Sites.CheckCanCommit()
	b := createPageData{PageURL: "/sites/new", ActionURL: "/sites/new", ChosenStarter: starterToAsk(f), NeedsBoxUpdate: errors.Is(readyErr, space.ErrBoxOutdated), StarterTemplates: templates.Starters(), UnavailableReason: q.unavailableReason(readyErr),
		UploadForm: uploadFormData{ActionURL: "/sites/drop", IdempotencyKey: cmp.Or(f.Get("key"), rand.Text()), AsksForTitle: true}}
	title := q.Translate("sites.new")
	if f.Get("folder") != "" {
		userFS, dir, err := q.findUserFolder(f.Values["folder"])
		if err != nil {
			return err
		}
		title, b.FolderPath, b.FolderName, b.SitesCopiedFromFolder = q.Translate("sites.folder"), dir.Path, collation.DisplayName(dir.Name), q.sitesCopiedFrom(userFS, dir)
		b.FolderHasNoPages = hasNoPages(q.R.Context(), userFS, dir)
		b.FolderNotes = q.FilePages.DescribeOthersFiles(q.Request, userFS, dir)
		if _, typed := f.Values["title"]; !typed {
			f.Values["title"] = sharedspace.TruncateTitle(dir.Name)
		}
	}
	return q.Render("site-new", page.Page{Title: title, ActiveTab: "more", Form: f, Body: b, ExtraStylesheet: stylesheetName})
}

// hasNoPages reports whether dir is known to contain no Markdown or HTML page.
func hasNoPages(ctx context.Context, userFS *space.FS, dir space.Info) bool {
	for range userFS.Find(ctx, dir.Path, catalog.FileQuery{Extensions: []string{".md", ".markdown", ".html", ".htm"}}) {
		return false
	}
	return true
}

// handleStarterImage serves the image from the front page of a starter template.
func (q *request) handleStarterImage() error {
	all, err := templates.RenderFiles(q.R.PathValue("starter"), "", q.Translator)
	var svg []byte
	if err == nil {
		svg, err = fs.ReadFile(all, "picture.svg")
	}
	if err != nil {
		return space.ErrNotFound
	}
	q.W.Header().Set("Content-Type", "image/svg+xml")
	q.W.Header().Set("Cache-Control", "private, max-age=86400")
	q.W.Write(svg) // ignore the error: the browser may have disconnected
	return nil
}

func (q *request) openUserSpace() (*space.FS, error) {
	return q.SpaceOpener.Space(q.R.Context(), q.UserSession.Account, q.UserSession.LoginName)
}

// findUserFolder looks up a folder in the user's own space. It rejects the root folder.
func (q *request) findUserFolder(path string) (userFS *space.FS, dir space.Info, err error) {
	if userFS, err = q.openUserSpace(); err == nil {
		dir, err = userFS.Stat(q.R.Context(), path)
	}
	if err == nil && (!dir.IsDir || dir.Path == "/") {
		err = space.ErrNotFound
	}
	return userFS, dir, err
}

// sitesCopiedFrom returns the user's sites that were copied from dir, as far as they can be
// determined within siteReadTimeout.
func (q *request) sitesCopiedFrom(userFS *space.FS, dir space.Info) (list []filesui.SiteLink) {
	ctx, cancel := context.WithTimeout(q.R.Context(), siteReadTimeout)
	defer cancel()
	all, _ := q.Sites.List() // ignore the error here; the user sees it on trying to create the site
	for _, s := range all {
		siteReq, err := q.openSiteAsEditor(s.Name)
		if err != nil {
			continue
		}
		state, _ := siteReq.draftPublisher.State(ctx) // on error, skip the site; its overview page reports the error
		if o := state.SourceFolder; o != nil && o.Space == userFS.Identity().Shard && o.NodeID == dir.NodeID.String() {
			list = append(list, newSiteLink(s))
		}
	}
	return list
}

// handleCreate creates a site from a starter template or a folder, and publishes it.
func (q *request) handleCreate(f *page.Form) error {
	title, err := sharedspace.CleanTitle(f.Get("title"))
	if err != nil {
		f.AddError("title", "album.title.wrong", "most", sharedspace.MaxTitleLength)
	}
	answers := readAnswers(f)
	if f.Failed() {
		return q.renderCreateForm(f)
	}
	src, err := q.initialContent(f, title, answers)
	if err != nil {
		return err
	}
	siteReq, err := q.createEmptySite(title, f.Get("key"), f.Get("starter")+f.Get("folder")+fmt.Sprint(answers))
	if err != nil {
		if f.Error = q.Translate("sites.waits"); q.unavailableReason(err) == "" {
			f.Error = q.ErrorMessage(err)
		}
		return q.renderCreateForm(f)
	}
	return siteReq.publishInitialContent(f, src)
}

// createEmptySite creates an empty site. key is the form's idempotency key. It is combined with
// title and sourceName, so that submitting the same form with other values creates another site.
func (q *request) createEmptySite(title, key, sourceName string) (*siteRequest, error) {
	if key != "" {
		key += "\n" + title + "\n" + sourceName
	}
	s, err := q.Sites.Create(q.R.Context(), q.UserSession.Account, site.CreateOptions{Title: title, IdempotencyKey: key})
	if err != nil {
		return nil, err
	}
	return q.openSiteAsEditor(s.Name)
}

// initialContent returns the initial content that f selects: one of the user's folders, or a
// starter template.
func (q *request) initialContent(f *page.Form, title string, answers templates.Answers) (draft.Source, error) {
	if f.Get("folder") != "" {
		userFS, dir, err := q.findUserFolder(f.Values["folder"])
		return draft.FromFolder(userFS, dir.Path), err
	}
	starter, err := templates.Find(f.Get("starter"))
	if err != nil {
		return draft.FromFS(nil), space.ErrNotFound
	}
	all, err := starter.Render(title, answers, q.Translator)
	return draft.FromFS(all), err
}

// publishInitialContent publishes the first files of a site. If the site already has files, the
// form was submitted twice and the site is left unchanged.
func (s *siteRequest) publishInitialContent(f *page.Form, src draft.Source) error {
	state, err := s.draftPublisher.State(s.R.Context())
	r := draft.Result{HasIndexPage: true}
	if err == nil && state.PublishedFileCount == 0 {
		r, err = s.draftPublisher.PublishSource(s.R.Context(), src)
	}
	messageKey := "sites.created"
	if f.Get("folder") != "" {
		messageKey = "sites.made"
	}
	return s.redirectWithResult(err, s.overviewURL(), s.overviewURL(), s.publishResultFlash(messageKey, r))
}

// renderEmptySite renders the overview page of a site that has no files yet.
func (s *siteRequest) renderEmptySite(f *page.Form) error {
	a := s.newSiteHeader()
	return s.Render("site-new", page.Page{Title: a.Title, ActiveTab: "more", Form: f, ExtraStylesheet: stylesheetName, Body: createPageData{
		PageURL: a.URL, ActionURL: a.URL + "/begin", ChosenStarter: starterToAsk(f), Site: &a, UnavailableReason: a.UnavailableReason, StarterTemplates: templates.Starters(), UploadForm: uploadFormData{ActionURL: a.URL + "/drop"}}})
}

// handleInitializeSite fills an existing empty site with the content that the form selects.
func (s *siteRequest) handleInitializeSite(f *page.Form) error {
	answers := readAnswers(f)
	if f.Failed() {
		return s.renderEmptySite(f)
	}
	src, err := s.initialContent(f, s.site.Title, answers)
	if err != nil {
		return err
	}
	return s.publishInitialContent(f, src)
}
