package docs

import (
	"cmp"
	"io/fs"
	"net/http"
	"strings"

	"redhen/appliance/i18n"
)

// edition is the part of the manual that exists in one language.
type edition struct {
	*i18n.Translator
	// IndexPath is the URL path of the edition's index. Its other pages are below that path.
	IndexPath string

	loadIndex func() *editionIndex // returns the search index
}

// findEditions returns the English edition, followed by one for each language that has a folder.
func findEditions() []*edition {
	editions := []*edition{{Translator: i18n.English(), IndexPath: URLPrefix}}
	for _, tr := range i18n.Languages() {
		index := tr.Lang() + "/README.md"
		if _, err := fs.Stat(embeddedManualFiles, index); err == nil {
			editions = append(editions, &edition{Translator: tr, IndexPath: urlPath(index)})
		}
	}
	return editions
}

func (e *edition) isEnglish() bool { return e.IndexPath == URLPrefix }

// englishPath returns the URL path of the English page that corresponds to a path of this edition.
func (e *edition) englishPath(address string) string {
	return URLPrefix + strings.TrimPrefix(address, e.IndexPath)
}

// editionAt returns the edition to which a URL path belongs.
func (m *parsedManual) editionAt(address string) *edition {
	for _, e := range m.editions[1:] {
		if strings.HasPrefix(address, e.IndexPath) {
			return e
		}
	}
	return m.editions[0]
}

// pageIn returns the page of e that corresponds to a URL path of any edition, or nil if e lacks it.
func (m *parsedManual) pageIn(e *edition, address string) *page {
	return m.pages[e.IndexPath+strings.TrimPrefix(address, m.editionAt(address).IndexPath)]
}

// otherLanguages returns, for each edition but that of the URL path, the corresponding page or else
// the index.
func (m *parsedManual) otherLanguages(address string) (pages []*page) {
	for _, e := range m.editions {
		if e != m.editionAt(address) {
			pages = append(pages, cmp.Or(m.pageIn(e, address), m.pages[e.IndexPath]))
		}
	}
	return pages
}

// redirectTarget returns the page to which a request for a URL path is redirected, or nil.
//
// A typed or bookmarked English address leads to the translation that the browser prefers. A link
// does not, because the web pages link to the language of the user's account, which may differ from
// the browser's, and because readers must be able to switch to English.
func (m *parsedManual) redirectTarget(r *http.Request, address string) *page {
	if present := presentPath(address); present != address {
		return m.pages[present]
	}
	if index := m.pages[address+"/"]; index != nil {
		return index
	}
	if r.Referer() != "" || !m.editionAt(address).isEnglish() {
		return nil
	}
	preferred := i18n.ForRequest(r)
	for _, e := range m.editions[1:] {
		if e.Translator == preferred {
			return m.pageIn(e, address)
		}
	}
	return nil
}
