package staticexport

import (
	"net/url"
	"path"
	"regexp"
	"strings"
	"unicode/utf8"

	"golang.org/x/net/html"
)

// links leads the links of one page or style to files.
type links struct {
	base    string
	from    thing
	placeOf func(name string) string
}

// to returns a link from file to file. One that leaves the site, or leads to nothing, stays.
func (l links) to(link string) string {
	u, err := url.Parse(strings.TrimSpace(link))
	if err != nil || u.Scheme != "" || u.Host != "" || u.Path == "" {
		return link
	}
	place := l.placeOf(l.nameOf(u))
	if place == "" {
		return link
	}
	dir, up := path.Dir(l.from.place), ""
	for ; dir != "." && !strings.HasPrefix(place, dir+"/"); dir = path.Dir(dir) {
		up += "../"
	}
	return (&url.URL{Path: up + strings.TrimPrefix(place, dir+"/"), RawQuery: u.RawQuery, Fragment: u.Fragment}).String()
}

// nameOf returns the path from the top of the site that a link means.
func (l links) nameOf(u *url.URL) string {
	if name, ok := strings.CutPrefix(u.Path, l.base); ok {
		u = &url.URL{Path: "/" + name}
	}
	return strings.TrimPrefix((&url.URL{Path: "/" + l.from.address}).ResolveReference(u).Path, "/")
}

var styleLink = regexp.MustCompile(`(url\(\s*["']?|@import\s+["'])([^"')\s]+)`)

func (l links) inStyle(text string) string {
	return styleLink.ReplaceAllStringFunc(text, func(all string) string {
		part := styleLink.FindStringSubmatch(all)
		return part[1] + l.to(part[2])
	})
}

// inPage changes the tags that have links, and leaves every other byte.
func (l links) inPage(text string) string {
	var out strings.Builder
	if needsMark(text) {
		out.WriteString("\ufeff")
	}
	tokens, style := html.NewTokenizer(strings.NewReader(text)), false
	for {
		kind := tokens.Next()
		raw := string(tokens.Raw())
		switch kind {
		case html.ErrorToken:
			return out.String() + raw
		case html.StartTagToken, html.SelfClosingTagToken:
			tag := tokens.Token()
			if style = tag.Data == "style"; l.inTag(&tag) {
				raw = tag.String()
			}
		case html.TextToken:
			if style {
				raw = l.inStyle(raw)
			}
		default:
			style = false
		}
		out.WriteString(raw)
	}
}

// needsMark reports whether a page is in UTF-8 and does not say so: a disk sends no header.
func needsMark(text string) bool {
	head := strings.ToLower(text[:min(len(text), 1024)])
	return utf8.ValidString(text) && utf8.RuneCountInString(text) < len(text) && !strings.HasPrefix(text, "\ufeff") && !strings.Contains(head, "charset")
}

// inTag reports whether it has changed a link.
func (l *links) inTag(tag *html.Token) (changed bool) {
	for i, a := range tag.Attr {
		to := a.Val
		switch {
		case tag.Data == "base" && a.Key == "href":
			if u, err := url.Parse(a.Val); err == nil && u.Host == "" { // the links that follow are led from there
				l.from.address, to = l.nameOf(u), ""
			}
		case a.Key == "href", a.Key == "src", a.Key == "poster":
			to = l.to(a.Val)
		case a.Key == "style":
			to = l.inStyle(a.Val)
		case a.Key == "srcset" && !strings.Contains(a.Val, "data:"):
			to = l.inSet(a.Val)
		}
		changed, tag.Attr[i].Val = changed || to != a.Val, to
	}
	return changed
}

// inSet changes a list such as "a.jpg 1x, b.jpg 2x".
func (l links) inSet(set string) string {
	all := strings.Split(set, ",")
	for i, one := range all {
		if fields := strings.Fields(one); len(fields) > 0 {
			all[i] = strings.Replace(one, fields[0], l.to(fields[0]), 1)
		}
	}
	return strings.Join(all, ",")
}
