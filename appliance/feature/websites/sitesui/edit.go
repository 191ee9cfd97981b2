package sitesui

import (
	"cmp"
	"errors"
	"net/url"
	"strconv"
	"strings"
	"time"

	"redhen/appliance/circle/sharedspace"
	"redhen/appliance/feature/sitehost/access"
	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/feature/websites/markdown"
	"redhen/appliance/files/space"
	"redhen/appliance/files/thumbnail"
	"redhen/appliance/frontend/page"
	"redhen/provision/text/translit"
	"redhen/raftnode/fsm/catalog"
)

// maxSlugBytes is the maximum length, in bytes, of the part of a page's URL that is derived from
// its heading.
const maxSlugBytes = 48

// editFormData is the template data for the form that edits one file.
type editFormData struct {
	siteHeader
	PageName, ActionURL, Text string
	// BaseFingerprint identifies the text from which the user started, so that conflicting edits
	// can be detected. It is empty for a new page.
	BaseFingerprint string
	// BrowserStorageKey is the key under which the browser stores unsaved text.
	// SavedBrowserStorageKey is the key of a text that has been saved, which the browser may
	// discard.
	BrowserStorageKey, SavedBrowserStorageKey string
	IsMarkdown, AllowsImages                  bool
	IsLoggedOut                               bool // no user is logged in
	HasConflict                               bool // another editor saved ConflictingText first
	ConflictingText                           string

	// ShowsSource is true if the user chose to edit a Markdown page as source text.
	// CanEditWithFields is true if the page can instead be edited in separate form fields with
	// formatted text. Fields holds those form fields when they are in use.
	ShowsSource, CanEditWithFields bool
	Fields                         *pageFieldsData
	// PreviewURL is where the script gets the live preview. It is empty if there is none.
	PreviewURL string
	file       string
}

// newEditFormData returns the data for the form that edits file, prefilled with text. The argument
// base is the fingerprint of the text from which the user started. The function reads nothing from
// the site, because the form is also shown to users whose session has expired.
func (q *request) newEditFormData(file, text, base string) editFormData {
	name := q.R.PathValue("site")
	b := editFormData{
		PageName: q.displayName(file), ActionURL: "/site/" + url.PathEscape(name) + "/edit?file=" + url.QueryEscape(file), Text: text, BaseFingerprint: base,
		IsMarkdown: isMarkdown(file), AllowsImages: isPage(file), IsLoggedOut: q.UserSession.Account == "", BrowserStorageKey: q.browserStorageKey(file), SavedBrowserStorageKey: q.savedStorageKey(),
	}
	b.Name, b.Title, b.URL, b.file = name, name, "/site/"+url.PathEscape(name), file
	if b.IsMarkdown {
		b.ShowsSource, b.PreviewURL = q.R.URL.Query().Has("source"), b.URL+"/preview?file="+url.QueryEscape(file)
	}
	return b
}

func (q *request) browserStorageKey(file string) string {
	if q.UserSession.Account == "" {
		return ""
	}
	return string(q.UserSession.Account) + " " + q.R.PathValue("site") + "/" + file
}

// savedStorageKey returns the key under which the browser stored the unsaved text of the file that
// the "saved" query parameter names. That file has just been saved, so the browser may discard its
// copy. The result is "" if the parameter is missing.
func (q *request) savedStorageKey() string {
	if file := q.R.URL.Query().Get("saved"); file != "" {
		return q.browserStorageKey(file)
	}
	return ""
}

// handleEditPage shows the edit form for an existing file or for a new page. The site has no draft
// until the user saves.
func (s *siteRequest) handleEditPage() error {
	query := s.R.URL.Query()
	if heading := sharedspace.TruncateTitle(query.Get("heading")); heading != "" {
		return s.renderNewPageForm(heading, query.Has("news"))
	}
	file, err := cleanSitePath(query.Get("file"))
	if err != nil {
		return err
	}
	t, err := s.readTextFile(file)
	switch {
	case errors.Is(err, errNotEditable):
		s.RedirectFlash(s.overviewURL()+"/pages", page.Flash{IsError: true, Text: s.Translate("sites.page.large", "most", s.Translator.FormatBytes(maxTextBytes))})
		return nil
	case err != nil:
		return err
	}
	return s.renderEditForm(s.NewForm(), s.newEditFormData(file, t.content, t.contentFingerprint()))
}

func (s *siteRequest) renderEditForm(f *page.Form, b editFormData) error {
	b.siteHeader = s.newSiteHeader()
	s.fillPageFields(&b)
	if b.Fields != nil {
		b.Fields.Images, b.Fields.Pages, b.Fields.HasMoreImages = s.listLinkTargets(b.file)
	}
	s.DraftPreparer.Prepare(s.R.Context(), s.draftPublisher)
	return s.renderSitePage("site-edit", b.PageName, f, b)
}

// renderNewPageForm shows the edit form for a new page that contains only its heading. It chooses a
// file name that is not in use. If news is true, the name starts with today's date and the file
// goes in the site's folder for news pages.
func (s *siteRequest) renderNewPageForm(heading string, news bool) error {
	slug := strings.Join(translit.ASCIIWords(heading), "-")
	baseName := cmp.Or(strings.TrimRight(slug[:min(len(slug), maxSlugBytes)], "-"), "page")
	if news {
		baseName = s.newsFolderPrefix() + s.Now().Format(time.DateOnly) + "-" + baseName
	}
	name := baseName
	for n := 2; ; n++ {
		taken, err := s.isPageNameTaken(name)
		if err != nil {
			return err
		}
		if !taken {
			return s.renderEditForm(s.NewForm(), s.newEditFormData(name+".md", markdown.Headline(heading), ""))
		}
		name = baseName + "-" + strconv.Itoa(n)
	}
}

// newsFolderPrefix returns the path prefix for dated news pages. That is the folder that already
// contains such pages, or else a new folder.
func (s *siteRequest) newsFolderPrefix() string {
	root, _ := s.draftOrPublishedRoot(s.R.Context()) // the caller repeats this lookup in isPageNameTaken and reports the error
	for info, err := range s.spaceFS.Find(s.R.Context(), root, catalog.FileQuery{Extensions: []string{".md"}}) {
		if _, parseErr := time.Parse(time.DateOnly, info.Name[:min(len(info.Name), len(time.DateOnly))]); err == nil && parseErr == nil {
			return strings.TrimSuffix(strings.TrimPrefix(info.Path, root+"/"), info.Name)
		}
	}
	return s.Translate("sites.page.news.folder") + "/"
}

// isPageNameTaken reports whether the site already has a page or file at the URL path name.
func (s *siteRequest) isPageNameTaken(name string) (bool, error) {
	root, err := s.draftOrPublishedRoot(s.R.Context())
	if err != nil {
		return false, err
	}
	for _, ext := range []string{".md", ".html", ".htm", ""} {
		if _, err := s.spaceFS.Stat(s.R.Context(), root+"/"+name+ext); !errors.Is(err, space.ErrNotFound) {
			return true, err
		}
	}
	return false, nil
}

// handleSave saves the submitted text. If the text cannot be saved, the response shows the form
// again with the text in it. The same happens, without saving, if the user only switches between
// fields and source text.
func (q *request) handleSave() error {
	file, err := cleanSitePath(q.R.URL.Query().Get("file"))
	if err != nil {
		return err
	}
	p, text, err := q.readEditForm(file)
	if err != nil {
		return err
	}
	f, b := q.NewFormWithValues(p.fields), q.newEditFormData(file, text, p.fields["base"])
	_, sentSource := p.fields["text"]
	what := f.Get("what")
	b.ShowsSource = b.IsMarkdown && (what == "source" || sentSource && what != "fields")
	siteReq, err := q.openSiteAsEditor(q.R.PathValue("site"))
	switch {
	case b.IsLoggedOut:
		f.Error = q.Translate("sites.out")
	case errors.Is(err, space.ErrNotFound):
		f.Error = q.Translate("sites.unsaved") + " " + q.Translate("sites.unsaved.gone")
	case err != nil:
		f.Error = q.Translate("sites.unsaved") + " " + q.errorText(err)
	case p.hasInvalidDate:
		f.Error = q.Translate("sites.unsaved") + " " + q.Translate("site-template.wrong.date")
		return siteReq.renderEditForm(f, b)
	case what == "source" || what == "fields":
		return siteReq.renderEditForm(f, b)
	default:
		return siteReq.saveToDraft(file, f, b, p)
	}
	q.fillPageFields(&b)
	return q.Render("site-edit", page.Page{Title: b.PageName, ActiveTab: "more", Form: f, Body: b, ExtraStylesheet: stylesheetName})
}

// saveToDraft writes an editor's text to file in the site's unpublished draft, together with the
// image that was submitted with it, if any.
func (s *siteRequest) saveToDraft(file string, f *page.Form, b editFormData, p *streamingForm) error {
	if len(b.Text) > maxTextBytes {
		f.Error = s.Translate("sites.long", "most", s.Translator.FormatBytes(maxTextBytes))
		return s.renderEditForm(f, b)
	}
	unmark := f.Get("what") == "unmark"
	if unmark {
		b.Text, _ = markdown.RemoveDraftMark(b.Text) // the site's page warns about a mark that remains
	}
	n, keepEditing := page.Flash{Text: s.Translate("sites.saved")}, f.Get("what") == "picture"
	if p.firstFile != nil && b.AllowsImages {
		keepEditing = true
		b.Text, n = s.addImage(p, file, b.Text)
	}
	a, err := s.writeTextFile(file, b.Text, b.BaseFingerprint, !keepEditing && cmp.Or(f.Get("what"), "save") == "save")
	if c, isConflict := errors.AsType[*editConflictError](err); isConflict {
		f.Error, b.HasConflict, b.ConflictingText, b.BaseFingerprint = s.Translate("sites.clash"), true, c.current.content, c.current.contentFingerprint()
		return s.renderEditForm(f, b)
	}
	if err != nil {
		f.Error = s.Translate("sites.unsaved") + " " + s.errorText(err)
		return s.renderEditForm(f, b)
	}
	switch saved := "saved=" + url.QueryEscape(file); {
	case a.IsConflictCopy:
		s.RedirectFlash(s.overviewURL()+"/pages", page.Flash{IsError: true, Text: s.Translate("sites.saved.beside", "name", a.Info.Name)})
	case (f.Get("what") == "publish" || unmark) && !n.IsError:
		r, err := s.draftPublisher.Publish(s.R.Context())
		return s.redirectAfterPublishTo(s.overviewURL()+"?"+saved, r, err)
	case f.Get("what") == "photos" && !keepEditing:
		s.Redirect(b.photoPickerURL() + "&at=" + url.QueryEscape(f.Get("at")) + "&" + saved)
	case keepEditing && b.ShowsSource:
		s.RedirectFlash(b.ActionURL+"&source&"+saved, n)
	case keepEditing:
		s.RedirectFlash(b.ActionURL+"&"+saved, n)
	case f.Get("what") == "look":
		return s.redirectToPreview(file, b.IsMarkedAsDraft())
	default:
		if a.DurableCopyCount == 1 && s.Sites.CircleState.Partitioned() {
			n.Details = []string{s.Translate("kept", "n", 1)}
		}
		s.RedirectFlash(s.overviewURL()+"?"+saved, n)
	}
	return nil
}

// addImage stores the image from the form p in the site's unpublished draft. It returns text, the
// content of the page file, with the image inserted. It also returns the message to show after that
// text has been saved.
func (s *siteRequest) addImage(p *streamingForm, file, text string) (string, page.Flash) {
	img, err := s.storeImage(p.firstFile)
	switch {
	case errors.Is(err, thumbnail.ErrNoThumbnail):
		return text, page.Flash{IsError: true, Text: s.Translate("sites.picture.none", "most", s.Translator.FormatBytes(maxImageBytes))}
	case err != nil:
		return text, page.Flash{IsError: true, Text: s.Translate("sites.picture.not"), Details: []string{s.errorText(err)}}
	}
	line, _ := strconv.Atoi(p.fields["at"]) // without a valid line number, the image goes at the end
	return img.insertInto(text, file, line, s.Translate("sites.picture.word")), page.Flash{Text: s.Translate("sites.picture.done")}
}

// redirectToPreview redirects to the preview of a page in the draft. If file is not a page, it
// redirects to the front page.
func (s *siteRequest) redirectToPreview(file string, isMarkedAsDraft bool) error {
	root, err := s.draftOrPublishedRoot(s.R.Context())
	if err != nil {
		return err
	}
	to := access.DraftPath(s.site.Name)
	if root != site.DraftDir && !isMarkedAsDraft {
		to = access.SitePath(s.site.Name)
	}
	if isPage(file) && !isFrontPage(file) {
		to += escapePath(trimExtension(file))
	}
	s.Redirect(to)
	return nil
}
