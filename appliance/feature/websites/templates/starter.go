// Package templates provides the starter templates from which a new site can be created, and the
// stylesheet that they all use.
//
// Each starter is a folder in this package. The files in its subfolders en and de are used only for
// that language. Markdown, HTML and TOML files are [text/template] templates: {{title}} is the title
// of the site, {{lang}} is the language code, and in Markdown {{.name}} is the answer to a
// [Question]. In file names, {{today}} is replaced by the date. A starter that has an index.html
// gets a copy of the stylesheet as style.css, so that it can be opened anywhere.
//
// A new site is published at once, so starters contain no sample text. They leave out every part
// that has no answer, and a file that comes out blank is not created.
package templates

import (
	"embed"
	"fmt"
	"html"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing/fstest"
	"text/template"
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
	// Questions are asked before the site is created.
	Questions []Question
}

// Starters returns the templates for new sites in the order in which they are offered to users.
func Starters() []Starter {
	return slices.Concat(markdownStarters(), appStarters(), []Starter{{"empty", "site-template.empty", "site-template.empty.about", nil}})
}

// Find returns the starter template with the given ID. It returns [fs.ErrNotExist] if [Starters]
// has none.
func Find(id string) (Starter, error) {
	for _, s := range Starters() {
		if s.ID == id {
			return s, nil
		}
	}
	return Starter{}, fmt.Errorf("site template %q: %w", id, fs.ErrNotExist)
}

// RenderFiles is like [Starter.Render] without answers, for the template that [Find] returns.
func RenderFiles(id, title string, w *i18n.Translator) (fs.FS, error) {
	s, err := Find(id)
	if err != nil {
		return nil, err
	}
	return s.Render(title, nil, w)
}

// Render returns the files of a site with the given title and answers, in the language of w.
func (s Starter) Render(title string, answers Answers, w *i18n.Translator) (fs.FS, error) {
	id, values := s.ID, map[string]string{}
	for _, q := range s.Questions {
		values[q.Name] = q.Kind.markdown(answers[q.Name], w)
	}
	lang := w.Lang()
	if _, err := fs.Stat(starterFS, path.Join(id, lang)); err != nil {
		lang = i18n.English().Lang()
	}
	now, files := time.Now(), fstest.MapFS{}
	dates := strings.NewReplacer("{{today}}", now.Format(time.DateOnly))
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
		if err == nil {
			b, err = fillFile(name, b, title, lang, values)
		}
		if b != nil {
			files[dates.Replace(name)] = &fstest.MapFile{Data: b, ModTime: now}
		}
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

// blankLinesPattern matches the consecutive blank lines that remain where a part was left out.
var blankLinesPattern = regexp.MustCompile(`\n{3,}`)

// fillFile executes the template in the file name, and returns nil if the result is blank. It
// escapes the title for the file's format, so that the title appears as the user typed it. Files in
// other formats are returned unchanged.
func fillFile(name string, source []byte, title, lang string, values map[string]string) ([]byte, error) {
	title = singleLine(title)
	switch path.Ext(name) {
	case ".md":
		title = escapeMarkdown(title)
	case ".html":
		title = html.EscapeString(title)
	case ".toml":
		title = strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(title)
	default:
		return source, nil
	}
	funcs := template.FuncMap{"title": func() string { return title }, "lang": func() string { return lang }}
	t, err := template.New(name).Funcs(funcs).Option("missingkey=error").Parse(string(source))
	if err != nil {
		return nil, err
	}
	var out strings.Builder
	err = t.Execute(&out, values)
	text := strings.TrimSpace(out.String())
	if err != nil || text == "" {
		return nil, err
	}
	return []byte(blankLinesPattern.ReplaceAllString(text, "\n\n") + "\n"), nil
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
