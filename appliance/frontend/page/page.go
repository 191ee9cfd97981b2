// Package page is what all pages of a box stand on: the frame, forms and what is wrong
// with them, words for errors, what is kept for the next page, parts that change by
// themselves. The nouns beside it, such as web/care, add pages.
package page

import (
	"bytes"
	"context"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"errors"
	"fmt"
	"html/template"
	"io"
	"io/fs"
	"log/slog"
	"net/http"
	"path"
	"regexp"
	"strings"
	"sync"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/files/space"
	"redhen/appliance/health/degraded"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/roster"
)

//go:embed templates static
var embedded embed.FS

type readCloser = io.ReadCloser

// Config is what the pages stand on; all fields but the last are needed.
type Config struct {
	Box    ident.BoxID
	Circle interface {
		Claimed() bool
		Roster() *roster.State
	}
	Names   func() []string // of this box, the best one first
	Session func(*Request) (account.Session, bool)
	Domain  func() string // the public name of the circle, empty without one
	Logger  *slog.Logger
	Now     func() time.Time // for the dates on pages
	Ran     func() time.Time // by which things in memory end
	// Languages are those that a browser may choose from, the first for all others.
	Languages []*i18n.Words
	// OnlyShows says why the box does nothing but show its files; nil: it does all. Templates ask by "works".
	OnlyShows func() degraded.Reason
}

// Site makes pages. It is safe for concurrent use.
type Site struct {
	Config
	Shelf *Shelf

	sets   map[*i18n.Words]pageSet
	assets map[string][]byte        // by name
	packed map[string]func() []byte // the same with gzip, but for pictures
	hash   string                   // of all assets
	typed  *Shelf                   // passwords that were typed; see typed
	live   streams                  // of pieces that are kept up to date

	errands chan func(context.Context)
}

// Page is what every page shows, and its own Body.
type Page struct {
	Title string
	Tab   string
	Form  *Form
	Body  any
	// Live pages change by themselves; without JavaScript they have a link that looks again.
	Live bool
	// Wide lets the page have more than the width of a letter.
	Wide bool
	// Style names a stylesheet that few pages need, beside that of all.
	Style string

	Lang   string // set by Show, as are the others below
	Circle string
	Who    string
	Sent   bool // it answers a form
	Note   *Note
	Fresh  bool // the box is not claimed
	Clear  bool // nothing locks what the browser sends, and it may say so
	Domain func() string
	// Others are languages that somebody who is not logged in may choose.
	Others []*i18n.Words
}

// Message is a page of its own with one thing to say.
type Message struct {
	Title, Text, Lost, Link, LinkText string
	// Restarts: the box does, and the page goes on to Link when it is back.
	Restarts bool
}

// Note is what just happened, for the top of the next page.
type Note struct {
	Text string
	Bad  bool
	// Lines tell more.
	Lines []string
	// Link leads on to something that may be left to do.
	Link, LinkText string
	// Undo takes it back: a form for Action with these fields.
	Action string
	Fields map[string]string
	Label  string
}

// UndoBy gives the note a button that takes it back.
func (n *Note) UndoBy(action, label string, pairs ...string) {
	n.Action, n.Label, n.Fields = action, label, map[string]string{}
	for i := 0; i+1 < len(pairs); i += 2 {
		n.Fields[pairs[i]] = pairs[i+1]
	}
}

// comments are lines of scripts and stylesheets that are for us alone: browsers get none.
var comments = regexp.MustCompile(`(?m)^[ \t]*(//.*|/\*[^*]*\*/)\n`)

// New reads the templates: a page is a file NAME.html, in one of the folders.
func New(cfg Config, folders ...fs.FS) (*Site, error) {
	s := &Site{Config: cfg, Shelf: NewShelf(cfg.Ran), typed: NewShelf(cfg.Ran), sets: map[*i18n.Words]pageSet{}, assets: map[string][]byte{}, errands: make(chan func(context.Context))}
	files, err := embedded.ReadDir("static")
	if err != nil {
		return nil, fmt.Errorf("pages: %w", err)
	}
	s.packed = map[string]func() []byte{}
	sum := sha256.New() // one for all: scripts name each other
	for _, f := range files {
		data, err := embedded.ReadFile("static/" + f.Name())
		if err != nil {
			return nil, fmt.Errorf("pages: %w", err)
		}
		if !strings.HasSuffix(f.Name(), ".png") {
			data = comments.ReplaceAll(data, nil)
			s.packed[f.Name()] = sync.OnceValue(func() []byte { return pack(data) })
		}
		sum.Write(data) // it never fails
		s.assets[f.Name()] = data
	}
	s.hash = hex.EncodeToString(sum.Sum(nil)[:6])
	for _, w := range cfg.Languages {
		if s.sets[w], err = s.parse(w, folders); err != nil {
			return nil, fmt.Errorf("pages: %w", err)
		}
	}
	return s, nil
}

// pageSet has the pages of one language by name. Each is read when it is first shown: it has its own
// copy of all that pages share, and together they would be most of what an idle box has in memory.
type pageSet map[string]func() (*template.Template, error)

// parse finds all templates for one language.
func (s *Site) parse(w *i18n.Words, folders []fs.FS) (pageSet, error) {
	base, err := template.New("base").Funcs(s.funcs(w)).ParseFS(embedded, "templates/*.html")
	if err != nil {
		return nil, err
	}
	set := pageSet{}
	for _, folder := range folders {
		names, err := fs.Glob(folder, "templates/*.html")
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			page := strings.TrimSuffix(path.Base(name), ".html")
			if set[page] != nil {
				return nil, fmt.Errorf("two pages are called %s", page)
			}
			set[page] = sync.OnceValues(func() (*template.Template, error) { return template.Must(base.Clone()).ParseFS(folder, name) })
		}
	}
	return set, nil
}

// Check reads every page, and returns what is wrong with any.
func (s *Site) Check() (err error) {
	for _, read := range s.sets[s.Languages[0]] {
		_, bad := read()
		err = errors.Join(err, bad)
	}
	return err
}

// render writes a part of a page.
func (q *Request) render(w io.Writer, name, part string, data any) error {
	t, err := q.sets[q.Words][name]()
	if err != nil {
		return err
	}
	return t.ExecuteTemplate(w, part, data)
}

func (s *Site) funcs(w *i18n.Words) template.FuncMap {
	return template.FuncMap{
		"say":     w.Say,
		"picture": w.Picture,
		"field":   func(f *Form, name string, options ...string) (Field, error) { return field(w, f, name, options...) },
		"bytes":   w.Bytes,
		"lead":    lead,
		"works":   func() bool { return s.OnlyShows == nil },
		"asset": func(name string) (string, error) {
			if s.assets[name] == nil {
				return "", fmt.Errorf("no asset %q", name)
			}
			return s.asset(name), nil
		},
	}
}

// Assets returns the addresses of the stylesheet, the scripts and the icons.
func (s *Site) Assets() (list []string) {
	for name := range s.assets {
		list = append(list, s.asset(name))
	}
	return list
}

// Show answers with a page.
func (q *Request) Show(name string, p Page) error {
	p.Lang, p.Sent = q.Words.Lang(), q.R.Method == http.MethodPost
	if r := q.Circle.Roster(); r != nil {
		p.Circle = r.Name()
	} else {
		p.Fresh = true
	}
	p.Clear, p.Domain = q.R.TLS == nil && HostOf(q.R.Host) != "localhost", q.Domain
	if q.Who.Account != "" {
		p.Who = q.Who.Name
		if n, ok := Take[Note](q.Shelf, q.Who.Account, q.R.URL.Query().Get("m")); ok {
			p.Note = &n
		}
	} else {
		p.Others = q.OtherLanguages()
	}
	if q.OnlyShows != nil {
		why := q.OnlyShows()
		p.Note = &Note{Bad: true, Text: why.Head(q.Words), Lines: []string{why.Fault(q.Words).What}, Link: "/", LinkText: q.Say("nothing.link")}
	}
	if p.Form.Failed() {
		if err := q.placeWrongs(name, &p); err != nil {
			return err
		}
	}
	var b bytes.Buffer
	if err := q.render(&b, name, "page", p); err != nil {
		return fmt.Errorf("page %s: %w", name, err)
	}
	q.W.Header().Set("Content-Type", "text/html; charset=utf-8")
	if p.Form.Failed() && account.RetryAfter(q.W.Header(), p.Form.blamed) {
		q.W.WriteHeader(http.StatusTooManyRequests)
	} else if p.Form.Failed() {
		q.W.WriteHeader(http.StatusUnprocessableEntity)
	}
	_, err := q.W.Write(b.Bytes())
	if err != nil {
		return nil // the browser left
	}
	return nil
}

// placeWrongs renders a page to see where on it something is wrong: the first such field is
// where the person goes on. What has no place there stands at the top.
func (q *Request) placeWrongs(name string, p *Page) error {
	if err := q.render(io.Discard, name, "page", *p); err != nil {
		return fmt.Errorf("page %s: %w", name, err)
	}
	p.Title = q.Say("wrong.title", "title", p.Title)
	if lost := p.Form.unplaced(); len(lost) > 0 {
		p.Note = &Note{Text: lost[0], Lines: lost[1:], Bad: true}
	}
	return nil
}

// Part renders a piece of a page, for those that are kept up to date.
func (q *Request) Part(name, part string, data any) (string, error) {
	var b bytes.Buffer
	err := q.render(&b, name, part, data)
	return b.String(), err
}

// Tell leads on to a page that says what happened.
func (q *Request) Tell(to string, n Note) {
	sep := "?"
	if strings.Contains(to, "?") {
		sep = "&"
	}
	q.Redirect(to + sep + "m=" + q.Shelf.Put(q.Who.Account, n, time.Hour))
}

// Fail answers for an error that no form shows. A person never sees the error itself.
func (q *Request) Fail(err error) {
	trouble := space.ExplainIn(q.Words, err)
	if _, text, ok := Blame(q.Words, err); ok {
		trouble = space.Trouble{Status: http.StatusBadRequest, What: text}
	}
	if account.RetryAfter(q.W.Header(), err) {
		trouble.Status = http.StatusTooManyRequests
	}
	if trouble.Status == http.StatusInternalServerError && !errors.Is(err, q.R.Context().Err()) {
		q.Logger.Error("page", "path", path.Clean(q.R.URL.Path), "err", err)
	}
	q.W.WriteHeader(trouble.Status)
	body := Message{Title: trouble.What, Lost: trouble.Lost, Text: trouble.Do, Link: "/", LinkText: q.Say("nothing.link")}
	if err := q.Show("message", Page{Title: q.Say("trouble.title"), Body: body}); err != nil {
		q.Logger.Error("page", "err", err)
	}
}

// Static serves a stylesheet, a script or the icon, for ever.
func (s *Site) Static(w http.ResponseWriter, r *http.Request) {
	name := r.PathValue("name")
	data := s.assets[name]
	if data == nil || s.hash != r.PathValue("hash") {
		http.NotFound(w, r)
		return
	}
	w.Header().Set("Cache-Control", "public, max-age=31536000, immutable")
	w.Header().Set("Content-Type", map[string]string{
		".css": "text/css; charset=utf-8", ".mjs": "text/javascript; charset=utf-8", ".svg": "image/svg+xml", ".png": "image/png",
	}[path.Ext(name)])
	w.Header().Set("Vary", "Accept-Encoding")
	if packed := s.packed[name]; packed != nil && takesGzip(r) {
		w.Header().Set("Content-Encoding", "gzip")
		data = packed()
	}
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(data))
}
