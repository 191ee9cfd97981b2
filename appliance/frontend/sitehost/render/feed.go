package render

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/xml"
	"fmt"
	"time"
)

const maxFed = 20 // dated pages; those of more than maxKept bytes come without their text

// atomFeed is a feed as RFC 4287 has it.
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

// feed answers with the newest dated pages. A site that has none has no feed.
func (e *edition) feed(ctx context.Context) (answer, error) {
	o, err := e.outline(ctx)
	if err != nil {
		return answer{}, err
	}
	pages := o.dated("")
	if len(pages) == 0 {
		return e.missing(ctx)
	}
	top, title := e.visit.Origin+e.visit.Base, cmp.Or(o.home.Title, e.visit.Site.Title)
	b, err := fromLists(e, key{what: "feed", of: e.top.tag, at: top + "\x00" + title}, func() (*body, error) {
		f := atomFeed{Lang: o.langOf(pages[0].Summary), ID: e.idOf(""), Title: title, Subtitle: o.home.Description, Author: title,
			Updated: pages[0].Date.Format(time.RFC3339), Links: []atomLink{{"alternate", top}, {"self", top + feedName}}}
		for _, l := range pages[:min(len(pages), maxFed)] {
			entry, err := e.feedEntry(ctx, l, top, o.langOf(l.Summary))
			if err != nil {
				return nil, err
			}
			f.Entries = append(f.Entries, entry)
		}
		text, err := xml.MarshalIndent(f, "", " ")
		return made(mediaAtom, append([]byte(xml.Header), text...)), err
	})
	return answer{body: b}, err
}

func (e *edition) feedEntry(ctx context.Context, l listed, top, lang string) (atomEntry, error) {
	date := l.Date.Format(time.RFC3339)
	entry := atomEntry{ID: e.idOf(l.address), Title: l.Title, Published: date, Updated: date,
		Link: atomLink{"alternate", top + escaped(l.address)}, Summary: l.Description}
	if !l.file.isMarkdown() || l.file.bytes > maxKept {
		return entry, nil
	}
	a, err := e.article(ctx, l.file, top, lang)
	if err == nil && a.Size() <= 2*maxKept {
		entry.Content = &atomHTML{"html", a.Before + a.Head + a.Rest}
	}
	return entry, err
}

// idOf names a page alike at every house and under every name of the site, so that no reader shows it
// twice: a UUID of version 8 (RFC 9562).
func (e *edition) idOf(address string) string {
	b := sha256.Sum256(fmt.Appendf(nil, "%d/%s", uint64(e.visit.Site.ID), address))
	b[6], b[8] = b[6]&0x0f|0x80, b[8]&0x3f|0x80
	return fmt.Sprintf("urn:uuid:%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:16])
}
