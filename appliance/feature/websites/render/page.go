package render

import (
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"html"
	"html/template"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"redhen/appliance/feature/websites/markdown"
	"redhen/appliance/i18n"
)

// A headline is shown in a smaller font if it has more than longHeadlineChars characters, or
// contains a word of more than longWordChars characters.
const longHeadlineChars, longWordChars = 28, 13

const (
	maxMenuItems     = 7 // pages that the menu shows at once
	maxHomeNewsItems = 3 // dated pages from other folders that the home page shows
)

//go:embed page.html
var layoutSource string

func newLayout() *template.Template { return template.Must(template.New("page").Parse(layoutSource)) }

// pageData is the data of the page layout template.
type pageData struct {
	Translator                               *i18n.Translator
	Lang, ColourClass                        string
	SiteTitle, Title, Description            string
	StyleURL, IconURL, FeedURL               string
	CanonicalURL, PreviewImageURL            string // absolute URLs for link previews in messaging apps
	Menu, OverflowMenu                       []linkItem
	DateItem                                 linkItem
	HTMLAboveHeadline, Headline, Intro, Body template.HTML
	HasLongHeadline                          bool // the headline needs a smaller font
	IsSubpage                                bool // the page is not the home page
	IsEditorPreview                          bool // the page is shown in the editor, where its links lead nowhere
	IsDraft                                  bool // the front matter hides the page from visitors
	ListTitle                                string
	ListedPages                              []linkItem
	OlderNewsLink                            linkItem
}

// linkItem is a link in the menu or in a list of pages.
type linkItem struct {
	Href, Title, Description string
	// DisplayDate is the date for readers, and ISODate is the machine-readable date.
	DisplayDate, ISODate string
	IsCurrent            bool
}

// respondWithPage responds with a Markdown file rendered as a page, or with the list of pages in a
// folder.
func (sv *siteView) respondWithPage(ctx context.Context, n dirEntry, urlPath string) (response, error) {
	if !n.isDir && n.size > markdown.MaxSourceBytes {
		return sv.respondWithPlainText(ctx, n)
	}
	v := sv.visit
	b, err := getOrComputeFromListings(sv, cacheKey{kind: "page", version: sv.root.version, path: v.Origin + v.BasePath + "\x00" + n.path + "\x00" + v.Site.Title}, func() (*responseBody, error) {
		s, err := sv.buildPageData(ctx, n, urlPath)
		if err != nil {
			return nil, err
		}
		return sv.executeLayout(s), nil
	})
	return response{responseBody: b}, err
}

// respondWithPlainText responds with a Markdown file as plain text. It is for files that are too
// large to be read into memory.
func (sv *siteView) respondWithPlainText(ctx context.Context, n dirEntry) (response, error) {
	a, err := sv.respondWithFile(ctx, n)
	if err == nil {
		b := *a.responseBody
		_, coding, _ := strings.Cut(b.mediaType, ";")
		b.mediaType, a.responseBody = "text/plain;"+coding, &b
	}
	return a, err
}

// executeLayout renders s with the layout template.
func (p *Renderer) executeLayout(s *pageData) *responseBody {
	s.HasLongHeadline = utf8.RuneCountInString(s.Title) > longHeadlineChars ||
		slices.ContainsFunc(strings.Fields(s.Title), func(word string) bool { return utf8.RuneCountInString(word) > longWordChars })
	s.Headline = cmp.Or(s.Headline, template.HTML(html.EscapeString(s.Title)))
	var b bytes.Buffer
	if err := p.layout.Execute(&b, s); err != nil {
		panic(fmt.Errorf("render: execute page layout: %w", err))
	}
	return newGeneratedBody(mediaTypeHTML, b.Bytes())
}

func (sv *siteView) buildPageData(ctx context.Context, n dirEntry, urlPath string) (*pageData, error) {
	if n.isDir {
		return sv.pageDataFor(ctx, markdown.Summary{}, urlPath)
	}
	own, err := sv.loadSummary(ctx, n)
	if err != nil {
		return nil, err
	}
	s, err := sv.pageDataFor(ctx, own, urlPath)
	if err != nil {
		return nil, err
	}
	a, err := sv.loadArticle(ctx, n, sv.visit.BasePath, s.Lang)
	if err != nil {
		return nil, err
	}
	s.setArticle(a, sv.visit.Origin)
	return s, nil
}

// pageDataFor returns the template data of the page at urlPath, except for its article. own is the
// metadata of that page.
func (sv *siteView) pageDataFor(ctx context.Context, own markdown.Summary, urlPath string) (*pageData, error) {
	s, o, err := sv.basePageData(ctx, own, urlPath)
	if err != nil {
		return nil, err
	}
	s.Title, s.Description, s.CanonicalURL = cmp.Or(own.Title, s.SiteTitle), own.Description, sv.visit.Origin+sv.visit.BasePath+escapePath(urlPath)
	if s.IsSubpage = urlPath != ""; s.IsSubpage {
		name := strings.TrimSuffix(urlPath[len(outlineEntry{urlPath: urlPath}.parentPath()):], "/")
		if s.Title = cmp.Or(own.Title, markdown.TitleFromName(name)); own.Date.IsZero() {
			own.Date = markdown.DateFromName(name)
		}
	}
	s.DateItem, s.IsDraft = sv.newLinkItem(s, outlineEntry{Summary: own}), own.IsDraft
	sv.fillPageList(s, o, urlPath)
	return s, nil
}

// setArticle copies an article into the page data. Its HTML is trusted, because the Markdown
// renderer sanitizes the HTML in the source.
func (d *pageData) setArticle(a *markdown.Article, origin string) {
	d.HTMLAboveHeadline, d.Headline, d.Intro, d.Body = template.HTML(a.HTMLAboveHeadline), template.HTML(a.Headline), template.HTML(a.Intro), template.HTML(a.Body)
	if a.IsRawSource {
		d.Intro = template.HTML(`<p class="note">` + html.EscapeString(d.Translator.Translate("site-page.typed")) + "</p>")
	}
	if d.PreviewImageURL = a.PreviewImageURL; strings.HasPrefix(a.PreviewImageURL, "/") && !strings.HasPrefix(a.PreviewImageURL, "//") {
		d.PreviewImageURL = origin + a.PreviewImageURL
	}
}

// basePageData returns template data with the parts that all pages of the site share, such as the
// menu and the stylesheet, and the list of the site's pages. own is the metadata of the page being
// rendered, and urlPath is its path within the site.
func (sv *siteView) basePageData(ctx context.Context, own markdown.Summary, urlPath string) (*pageData, *siteOutline, error) {
	o, err := sv.loadOutline(ctx)
	if err != nil {
		return nil, nil, err
	}
	if urlPath == "" { // in a preview, own is newer than the stored home page
		o = &siteOutline{homeSummary: own, pages: o.pages}
	}
	top, err := sv.listFolder(ctx, sv.root)
	if err != nil {
		return nil, nil, err
	}
	base := sv.visit.BasePath
	s := &pageData{Lang: o.pageLang(own), ColourClass: cmp.Or(own.Colour, o.homeSummary.Colour), SiteTitle: cmp.Or(o.homeSummary.Title, sv.visit.Site.Title), StyleURL: sv.defaultStyleURL(base)}
	s.Translator = markdown.TranslatorFor(s.Lang)
	if n, ok := top.firstFile("style.css"); ok {
		s.StyleURL = base + escapePath(n.name())
	}
	if n, ok := top.firstFile("favicon.svg", "favicon.png", "favicon.ico", "icon.svg", "icon.png"); ok {
		s.IconURL = base + escapePath(n.name())
	}
	if _, own := top.firstFile(feedFileName); own || len(o.datedPages("")) > 0 {
		s.FeedURL = base + feedFileName
	}
	sv.fillMenu(s, o, urlPath)
	return s, o, nil
}

// defaultStyleURL returns the versioned URL of the default stylesheet below base.
func (p *Renderer) defaultStyleURL(base string) string {
	return base + defaultStylePath + "?v=" + p.defaultStyle.etag
}

// pageLang returns the language of a page, or "" if it cannot be determined.
func (o *siteOutline) pageLang(page markdown.Summary) string {
	return cmp.Or(page.Lang, o.homeSummary.Lang, page.GuessedLang, o.homeSummary.GuessedLang)
}

// fillMenu fills in the menu with the home page and the top-level pages and folders. A site with a
// single page has no menu.
func (sv *siteView) fillMenu(s *pageData, o *siteOutline, urlPath string) {
	others := o.undatedPages("")
	if len(others) == 0 && urlPath == "" {
		return
	}
	s.Menu = []linkItem{{Href: sv.visit.BasePath, Title: cmp.Or(o.homeSummary.MenuLabel, s.Translator.Translate("site-page.first")), IsCurrent: urlPath == ""}}
	for _, l := range others {
		current := urlPath == l.urlPath || strings.HasPrefix(urlPath, strings.TrimSuffix(l.urlPath, "/")+"/")
		s.Menu = append(s.Menu, linkItem{Href: sv.visit.BasePath + escapePath(l.urlPath), Title: cmp.Or(l.MenuLabel, l.Title), IsCurrent: current})
	}
	if len(s.Menu) > maxMenuItems {
		s.Menu, s.OverflowMenu = s.Menu[:maxMenuItems-1], s.Menu[maxMenuItems-1:]
	}
}

// fillPageList fills in s.List, the links that are shown on the page at urlPath. A page such as
// "news" lists the pages in the folder of the same name. The home page lists the newest dated
// pages, and all dated pages that appear in no other list.
func (sv *siteView) fillPageList(s *pageData, o *siteOutline, urlPath string) {
	if urlPath != "" {
		dir := strings.TrimSuffix(urlPath, "/") + "/"
		for _, l := range slices.Concat(o.datedPages(dir), o.undatedPages(dir)) {
			s.ListedPages = append(s.ListedPages, sv.newLinkItem(s, l))
		}
		return
	}
	s.ListTitle = s.Translator.Translate("site-page.news")
	for i, l := range o.datedPages("") {
		if i < maxHomeNewsItems || l.parentPath() == "" {
			s.ListedPages = append(s.ListedPages, sv.newLinkItem(s, l))
		} else if first, _, _ := strings.Cut(l.urlPath, "/"); s.OlderNewsLink.Href == "" {
			s.OlderNewsLink = linkItem{Href: sv.visit.BasePath + escapePath(first+"/"), Title: s.Translator.Translate("site-page.news.older")}
		}
	}
}

func (sv *siteView) newLinkItem(s *pageData, l outlineEntry) linkItem {
	it := linkItem{Href: sv.visit.BasePath + escapePath(l.urlPath), Title: l.Title, Description: l.Description}
	if !l.Date.IsZero() {
		it.ISODate = l.Date.Format(time.DateOnly)
		if it.DisplayDate = it.ISODate; s.Lang == "" || strings.HasPrefix(s.Lang, s.Translator.Lang()) {
			it.DisplayDate = s.Translator.FormatLongDate(l.Date)
		}
	}
	return it
}

// loadArticle returns a Markdown file rendered as HTML, with links that start with baseURL.
func (sv *siteView) loadArticle(ctx context.Context, n dirEntry, baseURL, lang string) (*markdown.Article, error) {
	k, sem := cacheKey{kind: "article " + lang, version: n.version, path: baseURL + "\x00" + n.path}, semaphore(nil)
	if n.size > maxCachedFileBytes {
		sem = sv.largeFileReadSlots
	}
	return getOrComputeFromFile(ctx, sv, k, sem, func() (*markdown.Article, error) {
		source, err := sv.readText(ctx, n, markdown.MaxSourceBytes)
		if err == nil {
			err = sv.parseSlots.acquire(ctx)
		}
		if err != nil {
			return nil, err
		}
		defer sv.parseSlots.release()
		return sv.markdownRenderer.RenderArticle(source, lang, markdown.LinkResolver{BaseURL: baseURL, SourcePath: n.path}), nil
	})
}
