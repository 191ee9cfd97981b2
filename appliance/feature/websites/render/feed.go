package render

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/xml"
	"fmt"
	"time"
)

const maxFeedEntries = 20 // entries in the feed; a page above maxCachedFileBytes appears without its content

// atomFeed is an Atom feed as defined in RFC 4287.
type atomFeed struct {
	XMLName  xml.Name    `xml:"http://www.w3.org/2005/Atom feed"`
	Lang     string      `xml:"xml:lang,attr,omitempty"`
	ID       string      `xml:"id"`
	Title    string      `xml:"title"`
	Subtitle string      `xml:"subtitle,omitempty"`
	Updated  string      `xml:"updated"`
	Author   string      `xml:"author>name"`
	Links    []atomLink  `xml:"link"`
	Entries  []atomEntry `xml:"entry"`
}

type atomLink struct {
	Rel  string `xml:"rel,attr"`
	Href string `xml:"href,attr"`
}

type atomEntry struct {
	ID        string    `xml:"id"`
	Title     string    `xml:"title"`
	Published string    `xml:"published"`
	Updated   string    `xml:"updated"`
	Link      atomLink  `xml:"link"`
	Summary   string    `xml:"summary,omitempty"`
	Content   *atomHTML `xml:"content"`
}

type atomHTML struct {
	Type string `xml:"type,attr"`
	HTML string `xml:",chardata"`
}

// respondWithFeed responds with a feed of the newest dated pages. A site without dated pages has no
// feed.
func (sv *siteView) respondWithFeed(ctx context.Context) (response, error) {
	o, err := sv.loadOutline(ctx)
	if err != nil {
		return response{}, err
	}
	pages := o.datedPages("")
	if len(pages) == 0 {
		return sv.respondNotFound(ctx)
	}
	baseURL, title := sv.visit.Origin+sv.visit.BasePath, cmp.Or(o.homeSummary.Title, sv.visit.Site.Title)
	b, err := getOrComputeFromListings(sv, cacheKey{kind: "feed", version: sv.root.version, path: baseURL + "\x00" + title}, func() (*responseBody, error) {
		f := atomFeed{Lang: o.pageLang(pages[0].Summary), ID: sv.atomID(""), Title: title, Subtitle: o.homeSummary.Description, Author: title,
			Updated: pages[0].Date.Format(time.RFC3339), Links: []atomLink{{"alternate", baseURL}, {"self", baseURL + feedFileName}}}
		for _, l := range pages[:min(len(pages), maxFeedEntries)] {
			entry, err := sv.feedEntry(ctx, l, baseURL, o.pageLang(l.Summary))
			if err != nil {
				return nil, err
			}
			f.Entries = append(f.Entries, entry)
		}
		text, err := xml.MarshalIndent(f, "", " ")
		return newGeneratedBody(mediaTypeAtom, append([]byte(xml.Header), text...)), err
	})
	return response{responseBody: b}, err
}

func (sv *siteView) feedEntry(ctx context.Context, l outlineEntry, baseURL, lang string) (atomEntry, error) {
	date := l.Date.Format(time.RFC3339)
	entry := atomEntry{ID: sv.atomID(l.urlPath), Title: l.Title, Published: date, Updated: date,
		Link: atomLink{"alternate", baseURL + escapePath(l.urlPath)}, Summary: l.Description}
	if !l.sourceFile.isMarkdown() || l.sourceFile.size > maxCachedFileBytes {
		return entry, nil
	}
	a, err := sv.loadArticle(ctx, l.sourceFile, baseURL, lang)
	if err == nil && a.Size() <= 2*maxCachedFileBytes {
		entry.Content = &atomHTML{"html", a.HTMLAboveHeadline + a.Intro + a.Body}
	}
	return entry, err
}

// atomID returns the Atom ID of a page, a version 8 UUID (RFC 9562). The ID is the same at every
// house and under every host name of the site, so that feed readers do not show a page twice.
func (sv *siteView) atomID(urlPath string) string {
	b := sha256.Sum256(fmt.Appendf(nil, "%d/%s", uint64(sv.visit.Site.ID), urlPath))
	b[6], b[8] = b[6]&0x0f|0x80, b[8]&0x3f|0x80
	return fmt.Sprintf("urn:uuid:%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:16])
}
