package ical

import (
	"slices"
	"strings"

	"golang.org/x/net/html"

	"redhen/appliance/feature/calendars/organizer/contentline"
)

// plainNotes returns the DESCRIPTION of a component as plain text. Google Calendar writes HTML
// there without declaring it, and mixes it with ordinary line breaks.
func plainNotes(p *contentline.Component) string {
	text := p.FirstProperty("DESCRIPTION").Text()
	if !containsHTML(text) {
		return text
	}
	var w plainTextWriter
	tokens := html.NewTokenizer(strings.NewReader(text))
	for tokens.Next() != html.ErrorToken {
		raw := string(tokens.Raw())
		w.writeToken(tokens.Token(), raw)
	}
	w.text.Write(tokens.Raw()) // an unfinished tag, as in "a<b"
	return strings.TrimSpace(strings.NewReplacer("\u00a0", " ", "\r", "").Replace(w.text.String()))
}

var (
	blockElements  = strings.Fields("p div ul ol li table tr blockquote pre hr h1 h2 h3 h4 h5 h6")
	inlineElements = strings.Fields("a b i u s em strong span font code small sub sup wbr img td th tbody thead html head meta body html-blob o:p")
)

// containsHTML reports whether text has a line break tag or a known end tag. Angle brackets alone,
// as around an email address, do not count.
func containsHTML(text string) bool {
	_, rest, _ := strings.Cut(text, "<")
	for part := range strings.SplitSeq(strings.ToLower(rest), "<") {
		tag, _, isClosed := strings.Cut(part, ">")
		name, isEnd := strings.CutPrefix(strings.TrimRight(tag, " /"), "/")
		if isClosed && (name == "br" || isEnd && (slices.Contains(blockElements, name) || slices.Contains(inlineElements, name))) {
			return true
		}
	}
	return false
}

// plainTextWriter converts HTML tokens to text. It keeps line breaks, list items and link targets.
type plainTextWriter struct {
	text       strings.Builder
	linkTarget string
	linkStart  int // the offset in text at which the current link begins
	isHidden   bool
}

func (w *plainTextWriter) writeToken(t html.Token, raw string) {
	switch {
	case t.Type == html.CommentToken || t.Type == html.DoctypeToken:
	case t.Type == html.TextToken:
		if !w.isHidden {
			w.text.WriteString(t.Data)
		}
	case t.Data == "style" || t.Data == "script" || t.Data == "title":
		w.isHidden = t.Type == html.StartTagToken
	case t.Data == "br":
		w.text.WriteByte('\n')
	case t.Data == "a":
		w.writeLinkTag(t)
	case (t.Data == "td" || t.Data == "th") && t.Type == html.EndTagToken:
		w.text.WriteByte(' ')
	case slices.Contains(blockElements, t.Data):
		if text := w.text.String(); !strings.HasSuffix(text, "\n") && !strings.HasSuffix(text, "• ") {
			w.text.WriteByte('\n')
		}
		if t.Data == "li" && t.Type == html.StartTagToken {
			w.text.WriteString("• ")
		}
	case t.DataAtom == 0 && !slices.Contains(inlineElements, t.Data):
		w.text.WriteString(raw)
	}
}

// writeLinkTag appends the target of a link that ends, unless the link's text already shows it.
func (w *plainTextWriter) writeLinkTag(t html.Token) {
	if !strings.Contains(w.text.String()[w.linkStart:], strings.TrimSuffix(w.linkTarget, "/")) {
		w.text.WriteString(" (" + w.linkTarget + ")")
	}
	w.linkTarget, w.linkStart = "", w.text.Len()
	for _, a := range t.Attr {
		if a.Key == "href" {
			w.linkTarget = strings.TrimPrefix(strings.TrimPrefix(a.Val, "mailto:"), "tel:")
		}
	}
}
