// Package templates is what a new site may begin with, and the one style of all of it.
//
// A starter is a folder here. What lies in its folder en or de is there in that language alone. In
// Markdown, HTML and TOML, {{title}} stands for the title of the site, and {{lang}} for the language's
// code; {{today}} and {{yesterday}} in a name stand for those dates. One with an index.html gets a
// copy of the style as style.css, so that it opens anywhere.
package templates

import (
	"embed"
	"fmt"
	"html"
	"io/fs"
	"path"
	"slices"
	"strings"
	"testing/fstest"
	"time"

	"redhen/appliance/i18n"
)

//go:embed */*
var starterFS embed.FS

//go:embed style.css
var defaultCSS string

// DefaultStylesheet returns the stylesheet of the starters, and of every site that has none.
func DefaultStylesheet() string { return defaultCSS }

// Starter is one beginning of a site.
type Starter struct {
	// ID is the name of its folder.
	ID string
	// TitleKey and About are keys of words: what it is called, and a line about it.
	TitleKey, DescriptionKey string
}

// Starters returns the starters in the order in which they are offered.
func Starters() []Starter {
	return slices.Concat(markdownStarters(), appStarters(), []Starter{{"empty", "starter.empty", "starter.empty.about"}})
}

// RenderFiles returns the files of a starter for a site of a title; fs.ErrNotExist for an id that All has not.
func RenderFiles(id, title string, w *i18n.Translator) (fs.FS, error) {
	if !slices.ContainsFunc(Starters(), func(s Starter) bool { return s.ID == id }) {
		return nil, fmt.Errorf("starter %q: %w", id, fs.ErrNotExist)
	}
	lang := w.Lang()
	if _, err := fs.Stat(starterFS, path.Join(id, lang)); err != nil {
		lang = i18n.English().Lang()
	}
	now, files := time.Now(), fstest.MapFS{}
	dates := strings.NewReplacer("{{today}}", now.Format(time.DateOnly), "{{yesterday}}", now.AddDate(0, 0, -1).Format(time.DateOnly))
	err := fs.WalkDir(starterFS, id, func(from string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		name := strings.TrimPrefix(from, id+"/")
		if first, rest, _ := strings.Cut(name, "/"); first == lang {
			name = rest
		} else if i18n.ForLanguage(first) != nil {
			return nil
		}
		b, err := starterFS.ReadFile(from)
		files[dates.Replace(name)] = &fstest.MapFile{Data: fillPlaceholders(name, b, title, lang), ModTime: now}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("starter %s: %w", id, err)
	}
	if files["index.html"] != nil {
		files["style.css"] = &fstest.MapFile{Data: []byte(defaultCSS), ModTime: now}
	}
	addSharedAppFiles(files)
	return files, nil
}

// fillPlaceholders puts the title into a file, so that it reads there as it was typed.
func fillPlaceholders(name string, b []byte, title, lang string) []byte {
	title = strings.Join(strings.Fields(title), " ")
	switch path.Ext(name) {
	case ".md":
		title = escapeMarkdown(title)
	case ".html":
		title = html.EscapeString(title)
	case ".toml":
		title = strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(title)
	default:
		return b
	}
	return []byte(strings.NewReplacer("{{title}}", title, "{{lang}}", lang).Replace(string(b)))
}

// escapeMarkdown escapes what would mean something within a line, and no more: people edit the result.
func escapeMarkdown(text string) string {
	var b strings.Builder
	for i, r := range text {
		if strings.ContainsRune("\\`*_[]<>#|~", r) || r == '&' && strings.Contains(text[i:], ";") {
			b.WriteByte('\\')
		}
		b.WriteRune(r)
	}
	return b.String()
}
