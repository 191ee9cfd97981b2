package render

import (
	"context"
	"fmt"
	"html"
	"html/template"
	"net/http"

	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/feature/websites/markdown"
)

// noticePage is a message page that the renderer generates, in the visitor's language.
type noticePage struct {
	Title, Text string
	// ShowHomeLink adds a link to the home page.
	ShowHomeLink bool
}

func (p *Renderer) noticeResponse(v site.Visit, status int, n noticePage) response {
	return response{responseBody: p.executeLayout(n.applyTo(&pageData{SiteTitle: v.Site.Title, StyleURL: p.defaultStyleURL(v.BasePath)}, v)), errorStatus: status}
}

// applyTo fills in the template data s with the title and text of n, in the language of the visitor
// v. It returns s.
func (n noticePage) applyTo(s *pageData, v site.Visit) *pageData {
	s.Translator, s.Lang, s.Title = v.Translator, v.Translator.Lang(), n.Title
	head := `<p class="lead">` + html.EscapeString(n.Text) + "</p>\n"
	if n.ShowHomeLink {
		head += fmt.Sprintf(`<p class="buttons"><a class="button" href="%s">%s</a></p>`, html.EscapeString(v.BasePath), html.EscapeString(v.Translator.Translate("site-page.home")))
	}
	s.Intro = template.HTML(head)
	return s
}

// respondNotFound responds to a path that does not exist, with the site's own 404 page or else with
// a generated one.
func (sv *siteView) respondNotFound(ctx context.Context) (a response, err error) {
	root, err := sv.listFolder(ctx, sv.root)
	if err != nil {
		return a, err
	}
	custom, ok, err := sv.findVisibleFile(ctx, root, "404")
	if err != nil {
		return a, err
	}
	if ok {
		a, err = sv.respondWithFileOrPage(ctx, custom, root.canonicalPath(custom))
		a.errorStatus = http.StatusNotFound
		return a, err
	}
	v := sv.visit
	a.responseBody, err = getOrComputeFromListings(sv, cacheKey{kind: "missing " + v.Translator.Lang(), version: sv.root.version, path: v.BasePath + "\x00" + v.Site.Title}, func() (*responseBody, error) {
		s := &pageData{SiteTitle: v.Site.Title, StyleURL: sv.defaultStyleURL(v.BasePath)}
		if index, _ := root.findIndex(); index.isMarkdown() { // use the site's own style only for a Markdown site; other stylesheets do not fit the generated page
			var err error
			if s, _, err = sv.basePageData(ctx, markdown.Summary{}, "404"); err != nil {
				return nil, err
			}
		}
		return sv.executeLayout(noticePage{Title: v.Translator.Translate("site-page.missing"), Text: v.Translator.Translate("site-page.missing.text"), ShowHomeLink: true}.applyTo(s, v)), nil
	})
	a.errorStatus = http.StatusNotFound
	return a, err
}

// respondNoHomePage responds for a site that has no home page, with a list of the pages that it
// has.
func (sv *siteView) respondNoHomePage(ctx context.Context) (response, error) {
	o, err := sv.loadOutline(ctx)
	if err != nil {
		return response{}, err
	}
	v := sv.visit
	n := noticePage{Title: v.Site.Title, Text: v.Translator.Translate("site-page.soon")}
	if len(o.pages) > 0 {
		n.Text = v.Translator.Translate("site-page.pages")
	}
	s := n.applyTo(&pageData{SiteTitle: v.Site.Title, StyleURL: sv.defaultStyleURL(v.BasePath)}, v)
	if v.IsDraft || v.UserID != "" && v.Site.HasEditor(v.UserID) {
		advice := v.Translator.Translate("site-page.no-index")
		if sv.root.path == "" && !v.IsDraft {
			advice = v.Translator.Translate("site-page.unpublished")
		}
		s.Body = template.HTML(`<p class="note">` + html.EscapeString(advice) + "</p>")
	}
	for _, l := range o.pages {
		if l.parentPath() == "" {
			s.ListedPages = append(s.ListedPages, sv.newLinkItem(s, l))
		}
	}
	return response{responseBody: sv.executeLayout(s), errorStatus: http.StatusNotFound}, nil
}
