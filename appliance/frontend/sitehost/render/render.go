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

// SiteFiles gives the space of a site to read. site.Sites is one.
type SiteFiles interface {
	ReadOnlyView(site.Site) *space.FS
}

// Renderer is a site.Server for what lies in Visit.Top. It may be used from many goroutines.
type Renderer struct {
	files        SiteFiles
	cache        *lruCache
	markdown     *markdown.Renderer
	layout       *template.Template
	defaultStyle *responseBody
	// A large file is in memory only while it has a place in reading; Markdown is parsed only with one in parsing.
	readSlots, parseSlots semaphore
}

var _ site.Server = (*Renderer)(nil)

const (
	maxCacheBytes = 16 << 20
	// A request begins anew when the space changed under it. After strictAttempts it is enough that
	// nobody has published meanwhile: a file manager or an app may go on writing for hours.
	strictAttempts, maxAttempts = 3, 100
)

// New returns a press. One serves all sites of a box.
func New(files SiteFiles) *Renderer {
	return &Renderer{
		files: files, cache: newLRUCache(maxCacheBytes), markdown: markdown.New(), layout: newLayout(),
		defaultStyle: newGeneratedBody(mediaTypeCSS, []byte(templates.DefaultStylesheet())), readSlots: make(semaphore, 2), parseSlots: make(semaphore, 1),
	}
}

// ServeSite implements site.Server.
func (p *Renderer) ServeSite(w http.ResponseWriter, r *http.Request, v site.Visit) {
	a, err := p.buildResponse(r, v)
	if err != nil {
		w.Header().Set("Retry-After", "10")
		a = p.noticeResponse(v, http.StatusServiceUnavailable, noticePage{Title: v.Translator.Translate("press.away"), Text: v.Translator.Translate("press.away.text")})
	}
	defer a.close()
	a.send(w, r, v)
}

// buildResponse makes the answer from one version of the site.
func (p *Renderer) buildResponse(r *http.Request, v site.Visit) (response, error) {
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		return p.noticeResponse(v, http.StatusMethodNotAllowed, noticePage{Title: v.Translator.Translate("press.form"), Text: v.Translator.Translate("press.form.text"), ShowHomeLink: true}), nil
	}
	if v.Path == "/"+defaultStylePath {
		return response{responseBody: p.defaultStyle, immutable: r.URL.Query().Get("v") == p.defaultStyle.etag}, nil
	}
	ctx, fs := r.Context(), p.files.ReadOnlyView(v.Site)
	for attempt := 0; attempt < maxAttempts && ctx.Err() == nil; attempt++ {
		e, err := p.openView(ctx, fs, v)
		if err != nil {
			return response{}, err
		}
		a, err := e.route(ctx, r)
		if err == nil {
			err = e.validate(ctx, attempt < strictAttempts)
		}
		if err == nil {
			return a, nil
		}
		if a.close(); !errors.Is(err, errSiteChanged) {
			return response{}, err
		}
	}
	return response{}, errSiteChanged
}

// semaphore bounds how many do one thing at a time.
type semaphore chan struct{}

func (p semaphore) acquire(ctx context.Context) error {
	select {
	case p <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (p semaphore) release() { <-p }
