// Package render answers visitors with the files of a site: as they are, or, from Markdown, as pages
// with a menu, lists and a feed.
package render

import (
	"context"
	"errors"
	"html/template"
	"net/http"

	"redhen/appliance/feature/site"
	"redhen/appliance/feature/site/templates"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/sitehost/markdown"
)

// Files gives the space of a site to read. site.Sites is one.
type Files interface {
	Shown(site.Site) *space.FS
}

// Press is a site.Server for what lies in Visit.Top. It may be used from many goroutines.
type Press struct {
	files    Files
	cache    *cache
	markdown *markdown.Reader
	layout   *template.Template
	style    *body
	// A large file is in memory only while it has a place in reading; Markdown is parsed only with one in parsing.
	reading, parsing places
}

var _ site.Server = (*Press)(nil)

const (
	cacheBytes = 16 << 20
	// A request begins anew when the space changed under it. After strictTries it is enough that
	// nobody has published meanwhile: a file manager or an app may go on writing for hours.
	strictTries, maxTries = 3, 100
)

// New returns a press. One serves all sites of a box.
func New(files Files) *Press {
	return &Press{
		files: files, cache: newCache(cacheBytes), markdown: markdown.New(), layout: newLayout(),
		style: made(mediaCSS, []byte(templates.Style())), reading: make(places, 2), parsing: make(places, 1),
	}
}

// ServeSite implements site.Server.
func (p *Press) ServeSite(w http.ResponseWriter, r *http.Request, v site.Visit) {
	a, err := p.answer(r, v)
	if err != nil {
		w.Header().Set("Retry-After", "10")
		a = p.notice(v, http.StatusServiceUnavailable, notice{Title: v.Words.Say("press.away"), Text: v.Words.Say("press.away.text")})
	}
	defer a.close()
	a.send(w, r, v)
}

// answer makes the answer from one version of the site.
func (p *Press) answer(r *http.Request, v site.Visit) (answer, error) {
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		return p.notice(v, http.StatusMethodNotAllowed, notice{Title: v.Words.Say("press.form"), Text: v.Words.Say("press.form.text"), Home: true}), nil
	}
	if v.Path == "/"+ourStyle {
		return answer{body: p.style, lasting: r.URL.Query().Get("v") == p.style.tag}, nil
	}
	ctx, fs := r.Context(), p.files.Shown(v.Site)
	for try := 0; try < maxTries && ctx.Err() == nil; try++ {
		e, err := p.open(ctx, fs, v)
		if err != nil {
			return answer{}, err
		}
		a, err := e.answer(ctx, r)
		if err == nil {
			err = e.confirm(ctx, try < strictTries)
		}
		if err == nil {
			return a, nil
		}
		if a.close(); !errors.Is(err, errChanged) {
			return answer{}, err
		}
	}
	return answer{}, errChanged
}

// places bounds how many do one thing at a time.
type places chan struct{}

func (p places) take(ctx context.Context) error {
	select {
	case p <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (p places) leave() { <-p }
