// Package docs holds the manual and serves it at /help/. The pages are the Markdown files of this
// folder, embedded in the program, so they work offline and match the running release.
//
// The manual is in English. A folder that is named after a language code, such as de, holds a
// translation of the user guide, with the same file names and an index of its own.
package docs

import (
	"bytes"
	"embed"
	"html/template"
	"io/fs"
	"net/http"
	"net/url"
	"path"
	"strings"
	"sync"
)

// URLPrefix is the URL path below which the manual is served.
const URLPrefix = "/help/"

//go:embed *.md de guide operator reference images layout.html manual.css
var embeddedManualFiles embed.FS

// parsedManual holds the parsed manual.
type parsedManual struct {
	layout   *template.Template
	pages    map[string]*page // of all editions, by URL path
	editions []*edition       // English comes first
}

// loadManual parses the manual on first use. It can fail only if the embedded files are invalid,
// which the tests rule out.
var loadManual = sync.OnceValues(func() (*parsedManual, error) {
	layout, err := template.ParseFS(embeddedManualFiles, "layout.html")
	if err != nil {
		return nil, err
	}
	m := &parsedManual{layout: layout, pages: map[string]*page{}, editions: findEditions()}
	for _, e := range m.editions {
		if err := m.parseEdition(e); err != nil {
			return nil, err
		}
	}
	m.prepareSearch()
	return m, nil
})

// parseEdition parses the pages of one edition. The English pages must have been parsed before those
// of a translation.
func (m *parsedManual) parseEdition(e *edition) error {
	return fs.WalkDir(embeddedManualFiles, ".", func(name string, _ fs.DirEntry, err error) error {
		address := urlPath(name)
		if err != nil || path.Ext(name) != ".md" || m.editionAt(address) != e {
			return err
		}
		original := m.pages[e.englishPath(address)] // nil while the English pages are parsed
		m.pages[address], err = parsePage(name, e, original)
		return err
	})
}

// layoutData is the data of the layout template.
type layoutData struct {
	*page
	TableOfContents []chapter
	OtherLanguages  []*page // in each other edition, this page or else the index
	SearchQuery     string
	SearchResults   []searchResult
}

// serve answers a GET request for a path below [URLPrefix]. It needs no login, and reveals nothing about
// the box. The query parameter q searches the manual.
func serve(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Security-Policy", "default-src 'none'; style-src 'self' 'unsafe-inline'; img-src 'self'; form-action 'self'; frame-ancestors 'none'")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set("Cache-Control", "no-cache")
	name := strings.TrimPrefix(r.URL.Path, URLPrefix)
	if name == "manual.css" || path.Dir(name) == "images" && path.Ext(name) != "" {
		http.ServeFileFS(w, r, embeddedManualFiles, name)
		return
	}
	m, err := loadManual()
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	address := urlPath(name)
	if target := m.redirectTarget(r, address); target != nil {
		location := url.URL{Path: target.URLPath, RawQuery: r.URL.RawQuery}
		http.Redirect(w, r, location.String(), http.StatusFound)
		return
	}
	data, code := m.layoutFor(address, strings.TrimSpace(r.URL.Query().Get("q")))
	var html bytes.Buffer
	if err := m.layout.Execute(&html, data); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(code)
	w.Write(html.Bytes())
}

// layoutFor returns what to show at a URL path, and the HTTP status. If query is not empty, that is
// the result of the search.
func (m *parsedManual) layoutFor(address, query string) (data layoutData, code int) {
	e := m.editionAt(address)
	data = layoutData{
		page:            m.pages[address],
		TableOfContents: m.pages[e.IndexPath].chapters,
		OtherLanguages:  m.otherLanguages(address),
		SearchQuery:     query,
	}
	switch {
	case query != "":
		data.page = &page{Edition: e, Title: e.Translate("manual.search.title")}
		data.SearchResults = m.search(query, e)
	case data.page == nil:
		text := template.HTMLEscapeString(e.Translate("manual.missing.text"))
		data.page = &page{Edition: e, Title: e.Translate("manual.missing.title"), Body: template.HTML("<p>" + text + "</p>")}
		return data, http.StatusNotFound
	}
	return data, http.StatusOK
}

// WithManual returns a handler that serves the manual below [URLPrefix], and passes every other request
// to next.
func WithManual(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch isRead := r.Method == http.MethodGet || r.Method == http.MethodHead; {
		case isRead && strings.HasPrefix(r.URL.Path, URLPrefix):
			serve(w, r)
		case isRead && r.URL.Path+"/" == URLPrefix:
			http.Redirect(w, r, URLPrefix, http.StatusFound)
		default:
			next.ServeHTTP(w, r)
		}
	})
}

// urlPath returns the URL path of a file of the manual. An index page is served at its folder.
func urlPath(name string) string {
	if folder, file := path.Split(name); file == "README.md" {
		return URLPrefix + folder
	}
	return URLPrefix + strings.TrimSuffix(name, ".md")
}
