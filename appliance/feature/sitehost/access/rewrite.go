package access

import (
	"bytes"
	_ "embed" // for the script
	"regexp"
	"strings"

	"golang.org/x/net/html"
)

// rebaseScript rewrites the URLs that scripts request, as rebasePage does for the URLs in the HTML.
//
//go:embed rebase.js
var rebaseScript string

var (
	attributePattern = regexp.MustCompile(`([^\s"'<>/=]+)\s*=\s*("[^"]*"|'[^']*'|[^\s>]+)`)
	// These patterns find root-relative URLs. Each match ends with the leading slash of the URL.
	attrURLPattern        = regexp.MustCompile(`^["']?\s*/`)
	srcsetURLPattern      = regexp.MustCompile(`(?:^["']?|,\s)\s*/`)
	cssURLPattern         = regexp.MustCompile(`(?i)(?:url\(\s*(?:["']|&quot;)?|@import\s*["'])/`)
	importMapURLPattern   = regexp.MustCompile(`:\s*"/`)
	metaRefreshURLPattern = regexp.MustCompile(`(?i)^["']?\s*\d+\s*;\s*url=['"]?/`)
)

// rebaseMatches prefixes the root-relative URLs that pattern finds in text with the path base, by
// replacing their leading slash. A URL that starts with the site's own /~NAME/ gets the credential
// in base. URLs of other hosts and other sites are unchanged.
func rebaseMatches(text []byte, pattern *regexp.Regexp, base string) []byte {
	out, root := make([]byte, 0, len(text)), []byte(withoutCredential(base))
	copied := 0
	for _, match := range pattern.FindAllIndex(text, -1) {
		slash := match[1] - 1
		rest, isOwn := bytes.CutPrefix(text[slash:], root)
		if !isOwn {
			rest = rest[1:]
		}
		next := rest[:min(len(rest), 1)]
		if isOwn && string(next) == "=" || !isOwn && bytes.ContainsAny(next, `/\~`) {
			continue
		}
		out, copied = append(append(out, text[copied:slash]...), base...), len(text)-len(rest)
	}
	return append(out, text[copied:]...)
}

// withoutCredential returns the /~NAME/ with which the base path of a site starts.
func withoutCredential(base string) string {
	root, _, _ := strings.Cut(base, "=")
	return root
}

// rebaseStyle returns the stylesheet with its root-relative URLs prefixed by base.
func rebaseStyle(css []byte, base string) []byte { return rebaseMatches(css, cssURLPattern, base) }

// rebasePage returns an HTML page with its root-relative URLs prefixed by base. If the page has
// scripts, it inserts one that does the same for the URLs that they request. It also applies
// adaptIntegrity. All other bytes are preserved, whatever their encoding.
func rebasePage(page []byte, base string) []byte {
	out := make([]byte, 0, len(page))
	z := html.NewTokenizer(bytes.NewReader(page))
	var currentTag string
	var isImportMap bool
	for injected := false; ; {
		kind := z.Next()
		raw := bytes.Clone(z.Raw()) // TagName modifies the raw bytes
		switch {
		case kind == html.ErrorToken:
			return append(out, raw...)
		case kind == html.StartTagToken || kind == html.SelfClosingTagToken:
			name, _ := z.TagName()
			if currentTag = string(name); !injected && (currentTag == "script" || bytes.Contains(raw, []byte("modulepreload"))) {
				out, injected = append(out, injectedScripts(page, base)...), true
			}
			if currentTag == "noscript" {
				z.NextIsNotRawText()
			}
			raw = attributePattern.ReplaceAllFunc(raw, func(a []byte) []byte { return rebaseAttribute(a, base) })
			if currentTag == "script" || currentTag == "link" {
				raw = adaptIntegrity(raw, base)
			}
			isImportMap = currentTag == "script" && bytes.Contains(raw, []byte("importmap"))
		case kind == html.TextToken && currentTag == "script" && isImportMap:
			raw = rebaseMatches(raw, importMapURLPattern, base)
		case kind == html.TextToken && currentTag == "style":
			raw = rebaseStyle(raw, base)
		default:
			currentTag = ""
		}
		out = append(out, raw...)
	}
}

func rebaseAttribute(a []byte, base string) []byte {
	at := attributePattern.FindSubmatchIndex(a)
	var pattern *regexp.Regexp
	switch strings.ToLower(string(a[:at[3]])) {
	case "href", "src", "action", "formaction", "poster", "data", "xlink:href":
		pattern = attrURLPattern
	case "srcset", "imagesrcset":
		pattern = srcsetURLPattern
	case "style":
		pattern = cssURLPattern
	case "content":
		pattern = metaRefreshURLPattern
	default:
		return a
	}
	return append(bytes.Clone(a[:at[4]]), rebaseMatches(a[at[4]:], pattern, base)...)
}

// injectedScripts returns the HTML to insert before the first script of a page: a script and an
// import map that prefix root-relative URLs with base. Older browsers accept only one import map,
// so none is added to a page that has its own.
func injectedScripts(page []byte, base string) string {
	text := `<script data-base="` + base + `">` + rebaseScript + `</script>`
	if !bytes.Contains(page, []byte("importmap")) {
		text += `<script type="importmap">{"imports":{"/":"` + base + `","` + withoutCredential(base) + `":"` + base + `","` + base + `":"` + base + `"}}</script>`
	}
	return text
}
