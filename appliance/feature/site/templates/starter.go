// Package templates provides the starter templates from which a new site can be created, and the
// stylesheet that they all use.
//
// Each starter is a folder in this package. The files in its subfolders en and de are used only for
// that language. In Markdown, HTML and TOML files, {{title}} is replaced by the title of the site
// and {{lang}} by the language code. In file names, {{today}} and {{yesterday}} are replaced by
// those dates. A starter that has an index.html gets a copy of the stylesheet as style.css, so that
// it can be opened anywhere.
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

// DefaultStylesheet returns the stylesheet of the starter templates for new sites. It also applies
// to every site that has no stylesheet of its own.
func DefaultStylesheet() string { return defaultCSS }

// Starter describes a template from which a new site can be created.
type Starter struct {
	// ID is the name of the folder that holds the template's files.
	ID string
	// TitleKey and DescriptionKey are the translation keys of the template's name and of its
	// one-line description.
	TitleKey, DescriptionKey string
}

// Starters returns the templates for new sites in the order in which they are offered to users.
func Starters() []Starter {
	return slices.Concat(markdownStarters(), appStarters(), []Starter{{"empty", "starter.empty", "starter.empty.about"}})
}

// RenderFiles returns the files of the starter template id, filled in for a site with the given
// title and in the language of w. It returns [fs.ErrNotExist] if id is not the ID of a template in
// [Starters].
func RenderFiles(id, title string, w *i18n.Translator) (fs.FS, error) {
	if !slices.ContainsFunc(Starters(), func(s Starter) bool { return s.ID == id }) {
		return nil, fmt.Errorf("site template %q: %w", id, fs.ErrNotExist)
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
		return nil, fmt.Errorf("site template %s: %w", id, err)
	}
	if files["index.html"] != nil {
		files["style.css"] = &fstest.MapFile{Data: []byte(defaultCSS), ModTime: now}
	}
	addSharedAppFiles(files)
	return files, nil
}

// fillPlaceholders substitutes the title and the language in a file. It escapes the title for the
// file's format, so that the title appears as the user typed it.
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

// escapeMarkdown escapes the characters that have an inline meaning in Markdown. It escapes nothing
// else, because users edit the resulting Markdown source and it should stay readable.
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
