package render

import (
	"context"
	"fmt"
	"html"
	"html/template"
	"net/http"

	"redhen/appliance/feature/site"
	"redhen/appliance/frontend/sitehost/markdown"
)

// notice is a page of our own, in the visitor's language.
type notice struct {
	Title, Text string
	// Home offers the way to the first page.
	Home bool
}

func (p *Press) notice(v site.Visit, status int, n notice) answer {
	return answer{body: p.print(n.on(&sheet{Site: v.Site.Title, Style: p.styleAt(v.Base)}, v)), status: status}
}

func (n notice) on(s *sheet, v site.Visit) *sheet {
	s.Words, s.Lang, s.Title = v.Words, v.Words.Lang(), n.Title
	head := `<p class="lead">` + html.EscapeString(n.Text) + "</p>\n"
	if n.Home {
		head += fmt.Sprintf(`<p class="buttons"><a class="button" href="%s">%s</a></p>`, html.EscapeString(v.Base), html.EscapeString(v.Words.Say("press.home")))
	}
	s.Head = template.HTML(head)
	return s
}

// missing answers for an address that has nothing: with the site's page for that, or with ours.
func (e *edition) missing(ctx context.Context) (a answer, err error) {
	top, err := e.list(ctx, e.top)
	if err != nil {
		return a, err
	}
	if own, ok := top.page("404"); ok {
		a, err = e.fileOrPage(ctx, own, top.address(own))
		a.status = http.StatusNotFound
		return a, err
	}
	v := e.visit
	a.body, err = fromLists(e, key{what: "missing " + v.Words.Lang(), of: e.top.tag, at: v.Base + "\x00" + v.Site.Title}, func() (*body, error) {
		s := &sheet{Site: v.Site.Title, Style: e.styleAt(v.Base)}
		if index, _ := top.index(); index.isMarkdown() { // a style of another kind of site does not know our page
			var err error
			if s, _, err = e.frame(ctx, markdown.Summary{}, "404"); err != nil {
				return nil, err
			}
		}
		return e.print(notice{Title: v.Words.Say("press.missing"), Text: v.Words.Say("press.missing.text"), Home: true}.on(s, v)), nil
	})
	a.status = http.StatusNotFound
	return a, err
}

// noIndex answers for a site without a first page, with the pages that it has.
func (e *edition) noIndex(ctx context.Context) (answer, error) {
	o, err := e.outline(ctx)
	if err != nil {
		return answer{}, err
	}
	v := e.visit
	n := notice{Title: v.Site.Title, Text: v.Words.Say("press.soon")}
	if len(o.pages) > 0 {
		n.Text = v.Words.Say("press.pages")
	}
	s := n.on(&sheet{Site: v.Site.Title, Style: e.styleAt(v.Base)}, v)
	if v.Draft || v.Who != "" && v.Site.MadeBy(v.Who) {
		advice := v.Words.Say("press.no-index")
		if e.top.path == "" && !v.Draft {
			advice = v.Words.Say("press.unpublished")
		}
		s.Rest = template.HTML(`<p class="note">` + html.EscapeString(advice) + "</p>")
	}
	for _, l := range o.pages {
		if l.within() == "" {
			s.List = append(s.List, e.item(s, l))
		}
	}
	return answer{body: e.print(s), status: http.StatusNotFound}, nil
}
