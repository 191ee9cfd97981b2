package staticexport

import (
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/net/html"
)

// linkRewriter rewrites the links of one page or stylesheet so that they refer to the exported
// files.
type linkRewriter struct {
	basePath    string
	source      exportItem
	resolveFile func(name string) string
}

// rewriteLink returns link as a relative path to an exported file. External and broken links are
// returned unchanged.
func (l linkRewriter) rewriteLink(link string) string {
	u, err := url.Parse(strings.TrimSpace(link))
	if err != nil || u.Scheme != "" || u.Host != "" || u.Path == "" {
		return link
	}
	filePath := l.resolveFile(l.sitePath(u))
	if filePath == "" {
		return link
	}
	dir, up := path.Dir(l.source.filePath), ""
	for ; dir != "." && !strings.HasPrefix(filePath, dir+"/"); dir = path.Dir(dir) {
		up += "../"
	}
	return (&url.URL{Path: up + strings.TrimPrefix(filePath, dir+"/"), RawQuery: u.RawQuery, Fragment: u.Fragment}).String()
}

// sitePath returns the target of a link as a path relative to the root of the site.
func (l linkRewriter) sitePath(u *url.URL) string {
	if name, ok := strings.CutPrefix(u.Path, l.basePath); ok {
		u = &url.URL{Path: "/" + name}
	}
	return strings.TrimPrefix((&url.URL{Path: "/" + l.source.urlPath}).ResolveReference(u).Path, "/")
}

var cssLinkPattern = regexp.MustCompile(`(url\(\s*["']?|@import\s+["'])([^"')\s]+)`)

func (l linkRewriter) rewriteCSS(text string) string {
	return cssLinkPattern.ReplaceAllStringFunc(text, func(all string) string {
		part := cssLinkPattern.FindStringSubmatch(all)
		return part[1] + l.rewriteLink(part[2])
	})
}

// rewriteHTML rewrites the tags of an HTML page that contain links, and preserves all other bytes.
func (l linkRewriter) rewriteHTML(text string) string {
	var out strings.Builder
	if needsBOM(text) {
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
			if style = tag.Data == "style"; l.rewriteTag(&tag) {
				raw = tag.String()
			}
		case html.TextToken:
			if style {
				raw = l.rewriteCSS(raw)
			}
		default:
			style = false
		}
		out.WriteString(raw)
	}
}

// needsBOM reports whether a page needs a byte order mark because it is UTF-8 but does not declare
// so. A file on disk has no Content-Type header.
func needsBOM(text string) bool {
	head := strings.ToLower(text[:min(len(text), 1024)])
	return utf8.ValidString(text) && utf8.RuneCountInString(text) < len(text) && !strings.HasPrefix(text, "\ufeff") && !strings.Contains(head, "charset")
}

// rewriteTag rewrites the links in the attributes of a tag, and reports whether it changed any.
func (l *linkRewriter) rewriteTag(tag *html.Token) (changed bool) {
	for i, a := range tag.Attr {
		to := a.Val
		switch {
		case tag.Data == "base" && a.Key == "href":
			if u, err := url.Parse(a.Val); err == nil && u.Host == "" { // later links are resolved against this base
				l.source.urlPath, to = l.sitePath(u), ""
			}
		case a.Key == "href", a.Key == "src", a.Key == "poster":
			to = l.rewriteLink(a.Val)
		case a.Key == "style":
			to = l.rewriteCSS(a.Val)
		case a.Key == "srcset" && !strings.Contains(a.Val, "data:"):
			to = l.rewriteSrcset(a.Val)
		}
		changed, tag.Attr[i].Val = changed || to != a.Val, to
	}
	return removeCORSAttributes(tag) || changed
}

// removeCORSAttributes removes integrity and crossorigin from a tag that refers to an exported file,
// because browsers do not load a file from disk with either. It reports whether it changed the tag.
func removeCORSAttributes(tag *html.Token) bool {
	count := len(tag.Attr)
	if !slices.ContainsFunc(tag.Attr, func(a html.Attribute) bool {
		return (a.Key == "href" || a.Key == "src") && strings.Contains(a.Val, "//")
	}) {
		tag.Attr = slices.DeleteFunc(tag.Attr, func(a html.Attribute) bool { return a.Key == "integrity" || a.Key == "crossorigin" })
	}
	return len(tag.Attr) < count
}

// rewriteSrcset rewrites a srcset value such as "a.jpg 1x, b.jpg 2x".
func (l linkRewriter) rewriteSrcset(set string) string {
	all := strings.Split(set, ",")
	for i, one := range all {
		if fields := strings.Fields(one); len(fields) > 0 {
			all[i] = strings.Replace(one, fields[0], l.rewriteLink(fields[0]), 1)
		}
	}
	return strings.Join(all, ",")
}
