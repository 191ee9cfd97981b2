package page

import (
	"fmt"
	"strings"

	"golang.org/x/net/html"
	"golang.org/x/net/html/atom"

	"redhen/appliance/i18n"
)

// LinkTargets returns the URL of each page that a message can name as {link:NAME}, by that name.
func LinkTargets() map[string]string {
	return map[string]string{
		"settings":        "/settings",
		"account":         "/me",
		"only-at-home":    "/me#only-at-home",
		"storage":         "/storage",
		"emergency-sheet": "/me/card",
		"connect":         "/connect",
		"devices":         "/devices",
		"people":          "/circle",
		"houses":          "/circle#houses",
		"invite-box":      "/invite/box",
		"gift":            "/invite/gift",
		"remote-access":   "/circle/name",
		"encryption":      "/circle/encryption",
		"merge":           "/circle/join",
		"limits":          "/box",
		"network":         "/circle/addresses",
		"maintenance":     "/box/care",
		"diagnostics":     "/box/log",
		"backups":         "/backups",
		"drill":           "/circle/drill",
	}
}

// TranslateWithLinks is like [Request.Translate], for a message that names a page. Only a template may
// show the result; see [i18n.Translator.WithLinks].
func (request *Request) TranslateWithLinks(key string, args ...any) string {
	return request.Translator.WithLinks().Translate(key, args...)
}

// resolveLinks replaces the marks of [i18n.Translator.WithLinks] in rendered HTML. A mark becomes a
// link where HTML allows one. In an attribute, a button or another link, it becomes the path through
// Settings.
func (request *Request) resolveLinks(markup string) string {
	if !i18n.HasLinks(markup) {
		return markup
	}
	var out strings.Builder
	depth := 0 // the number of open elements that cannot contain a link
	tokens := html.NewTokenizer(strings.NewReader(markup))
	for kind := tokens.Next(); kind != html.ErrorToken; kind = tokens.Next() {
		replace := request.escapedSettingsPath
		if kind == html.TextToken && depth == 0 {
			replace = request.linkTo
		}
		out.WriteString(i18n.ReplaceLinks(string(tokens.Raw()), replace))
		name, _ := tokens.TagName()
		if !excludesLinks(atom.Lookup(name)) {
			continue
		}
		switch kind {
		case html.StartTagToken:
			depth++
		case html.EndTagToken:
			depth--
		}
	}
	return out.String()
}

// excludesLinks reports whether an element reacts to clicks itself, or holds no HTML elements.
func excludesLinks(element atom.Atom) bool {
	switch element {
	case atom.A, atom.Button, atom.Label, atom.Summary, atom.Select, atom.Textarea, atom.Title, atom.Script, atom.Svg:
		return true
	}
	return false
}

// linkTo returns the HTML of a link to the named page. A reader who may not open that page gets the
// path through Settings instead, to pass on to someone who may.
func (request *Request) linkTo(name string) string {
	target := LinkTargets()[name]
	path, _, _ := strings.Cut(target, "#")
	if request.MayOpen == nil || !request.MayOpen(request, path) {
		return request.escapedSettingsPath(name)
	}
	label := html.EscapeString(request.Translator.LinkLabel(name))
	return fmt.Sprintf(`<a class="page-link" href="%s" title="%s">%s</a>`, target, request.escapedSettingsPath(name), label)
}

func (request *Request) escapedSettingsPath(name string) string {
	return html.EscapeString(request.Translator.SettingsPath(name))
}
