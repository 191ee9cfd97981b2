package access

import (
	"bytes"
	_ "embed" // for the script
	"regexp"
	"strings"

	"golang.org/x/net/html"
)

// rebaseScript does for what scripts ask for what rebasePage does for what stands in a page.
//
//go:embed rebase.js
var rebaseScript string

var (
	attribute = regexp.MustCompile(`([^\s"'<>/=]+)\s*=\s*("[^"]*"|'[^']*'|[^\s>]+)`)
	// Each of these ends with the first slash of an address, and the letter after it.
	inValue = regexp.MustCompile(`^["']?\s*/(?s:.|$)`)
	inList  = regexp.MustCompile(`(?:^["']?|,\s)\s*/(?s:.|$)`)
	inStyle = regexp.MustCompile(`(?i)(?:url\(\s*(?:["']|&quot;)?|@import\s*["'])/(?s:.|$)`)
	inDelay = regexp.MustCompile(`(?i)^["']?\s*\d+\s*;\s*url=['"]?/(?s:.|$)`)
)

// rebase puts base in the place of each slash that a pattern finds, but for //host and /~site.
func rebase(text []byte, at *regexp.Regexp, base string) []byte {
	return at.ReplaceAllFunc(text, func(found []byte) []byte {
		before, after, _ := bytes.Cut(found, []byte("/"))
		if bytes.ContainsAny(after, `/\~`) {
			return found
		}
		return bytes.Join([][]byte{before, after}, []byte(base))
	})
}

// rebaseStyle returns a stylesheet whose addresses from the top begin with base.
func rebaseStyle(css []byte, base string) []byte { return rebase(css, inStyle, base) }

// rebasePage is rebaseStyle for a page. All other bytes stay, whatever their encoding.
func rebasePage(page []byte, base string) []byte {
	out := make([]byte, 0, len(page))
	z := html.NewTokenizer(bytes.NewReader(page))
	var within string
	for scripted := false; ; {
		kind := z.Next()
		raw := bytes.Clone(z.Raw()) // TagName writes into it
		switch {
		case kind == html.ErrorToken:
			return append(out, raw...)
		case kind == html.StartTagToken || kind == html.SelfClosingTagToken:
			name, _ := z.TagName()
			if within = string(name); !scripted && (within == "script" || bytes.Contains(raw, []byte("modulepreload"))) {
				out, scripted = append(out, scripts(page, base)...), true
			}
			if within == "noscript" {
				z.NextIsNotRawText()
			}
			raw = attribute.ReplaceAllFunc(raw, func(a []byte) []byte { return rebaseAttribute(a, base) })
		case kind == html.TextToken && within == "style":
			raw = rebaseStyle(raw, base)
		default:
			within = ""
		}
		out = append(out, raw...)
	}
}

func rebaseAttribute(a []byte, base string) []byte {
	at := attribute.FindSubmatchIndex(a)
	var pattern *regexp.Regexp
	switch strings.ToLower(string(a[:at[3]])) {
	case "href", "src", "action", "formaction", "poster", "data", "xlink:href":
		pattern = inValue
	case "srcset", "imagesrcset":
		pattern = inList
	case "style":
		pattern = inStyle
	case "content":
		pattern = inDelay
	default:
		return a
	}
	return append(bytes.Clone(a[:at[4]]), rebase(a[at[4]:], pattern, base)...)
}

// scripts is what comes before the first script of a page. Older browsers take one map of imports, so a page that has one gets none.
func scripts(page []byte, base string) string {
	text := `<script data-base="` + base + `">` + rebaseScript + `</script>`
	if !bytes.Contains(page, []byte("importmap")) {
		text += `<script type="importmap">{"imports":{"/":"` + base + `","` + base + `":"` + base + `"}}</script>`
	}
	return text
}
