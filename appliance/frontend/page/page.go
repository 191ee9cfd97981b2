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
var embeddedFiles embed.FS

type readCloser = io.ReadCloser

// Config is what the pages stand on; all fields but the last are needed.
type Config struct {
	BoxID  ident.BoxID
	Circle interface {
		IsClaimed() bool
		Roster() *roster.State
	}
	HostNames     func() []string // of this box, the best one first
	LookupSession func(*Request) (account.Session, bool)
	PublicDomain  func() string // the public name of the circle, empty without one
	Logger        *slog.Logger
	Now           func() time.Time // for the dates on pages
	MonotonicNow  func() time.Time // by which things in memory end
	// Languages are those that a browser may choose from, the first for all others.
	Languages []*i18n.Translator
	// DegradedReason says why the box does nothing but show its files; nil: it does all. Templates ask by "works".
	DegradedReason func() degraded.Reason
}

// Renderer makes pages. It is safe for concurrent use.
type Renderer struct {
	Config
	Flashes *FlashStore

	templatesByLang map[*i18n.Translator]templateSet
	assets          map[string][]byte        // by name
	gzippedAssets   map[string]func() []byte // the same with gzip, but for pictures
	assetHash       string                   // of all assets
	savedPasswords  *FlashStore              // passwords that were typed; see typed
	liveStreams     streamSet                // of pieces that are kept up to date

	jobQueue chan func(context.Context)
}

// Page is what every page shows, and its own Body.
type Page struct {
	Title     string
	ActiveTab string
	Form      *Form
	Body      any
	// AutoUpdates pages change by themselves; without JavaScript they have a link that looks again.
	AutoUpdates bool
	// Wide lets the page have more than the width of a letter.
	Wide bool
	// ExtraStylesheet names a stylesheet that few pages need, beside that of all.
	ExtraStylesheet string

	Lang           string // set by Show, as are the others below
	Circle         string
	Who            string
	IsFormResponse bool // it answers a form
	Flash          *Flash
	IsUnclaimed    bool // the box is not claimed
	IsUnencrypted  bool // nothing locks what the browser sends, and it may say so
	PublicDomain   func() string
	// OtherLanguages are languages that somebody who is not logged in may choose.
	OtherLanguages []*i18n.Translator
}

// Message is a page of its own with one thing to say.
type Message struct {
	Title, Text, DataLoss, Link, LinkText string
	// AwaitsRestart: the box does, and the page goes on to Link when it is back.
	AwaitsRestart bool
}

// Flash is what just happened, for the top of the next page.
type Flash struct {
	Text    string
	IsError bool
	// Details tell more.
	Details []string
	// Link leads on to something that may be left to do.
	Link, LinkText string
	// Undo takes it back: a form for Action with these fields.
	UndoAction string
	UndoFields map[string]string
	Label      string
}

// SetUndo gives the note a button that takes it back.
func (n *Flash) SetUndo(action, label string, pairs ...string) {
	n.UndoAction, n.Label, n.UndoFields = action, label, map[string]string{}
	for i := 0; i+1 < len(pairs); i += 2 {
		n.UndoFields[pairs[i]] = pairs[i+1]
	}
}

// commentLinePattern are lines of scripts and stylesheets that are for us alone: browsers get none.
var commentLinePattern = regexp.MustCompile(`(?m)^[ \t]*(//.*|/\*[^*]*\*/)\n`)

// New reads the templates: a page is a file NAME.html, in one of the folders.
func New(cfg Config, folders ...fs.FS) (*Renderer, error) {
	s := &Renderer{Config: cfg, Flashes: NewFlashStore(cfg.MonotonicNow), savedPasswords: NewFlashStore(cfg.MonotonicNow), templatesByLang: map[*i18n.Translator]templateSet{}, assets: map[string][]byte{}, jobQueue: make(chan func(context.Context))}
	files, err := embeddedFiles.ReadDir("static")
	if err != nil {
		return nil, fmt.Errorf("pages: %w", err)
	}
	s.gzippedAssets = map[string]func() []byte{}
	sum := sha256.New() // one for all: scripts name each other
	for _, f := range files {
		data, err := embeddedFiles.ReadFile("static/" + f.Name())
		if err != nil {
			return nil, fmt.Errorf("pages: %w", err)
		}
		if !strings.HasSuffix(f.Name(), ".png") {
			data = commentLinePattern.ReplaceAll(data, nil)
			s.gzippedAssets[f.Name()] = sync.OnceValue(func() []byte { return gzipBytes(data) })
		}
		sum.Write(data) // it never fails
		s.assets[f.Name()] = data
	}
	s.assetHash = hex.EncodeToString(sum.Sum(nil)[:6])
	for _, w := range cfg.Languages {
		if s.templatesByLang[w], err = s.loadTemplates(w, folders); err != nil {
			return nil, fmt.Errorf("pages: %w", err)
		}
	}
	return s, nil
}

// templateSet has the pages of one language by name. Each is read when it is first shown: it has its own
// copy of all that pages share, and together they would be most of what an idle box has in memory.
type templateSet map[string]func() (*template.Template, error)

// loadTemplates finds all templates for one language.
func (s *Renderer) loadTemplates(w *i18n.Translator, folders []fs.FS) (templateSet, error) {
	base, err := template.New("base").Funcs(s.templateFuncs(w)).ParseFS(embeddedFiles, "templates/*.html")
	if err != nil {
		return nil, err
	}
	set := templateSet{}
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

// CheckTemplates reads every page, and returns what is wrong with any.
func (s *Renderer) CheckTemplates() (err error) {
	for _, read := range s.templatesByLang[s.Languages[0]] {
		_, parseErr := read()
		err = errors.Join(err, parseErr)
	}
	return err
}

// executeTemplate writes a part of a page.
func (q *Request) executeTemplate(w io.Writer, name, part string, data any) error {
	t, err := q.templatesByLang[q.Translator][name]()
	if err != nil {
		return err
	}
	return t.ExecuteTemplate(w, part, data)
}

func (s *Renderer) templateFuncs(w *i18n.Translator) template.FuncMap {
	return template.FuncMap{
		"say":     w.Translate,
		"picture": w.PairingPictureName,
		"field":   func(f *Form, name string, options ...string) (Field, error) { return newField(w, f, name, options...) },
		"bytes":   w.FormatBytes,
		"lead":    remedyLinkFor,
		"works":   func() bool { return s.DegradedReason == nil },
		"asset": func(name string) (string, error) {
			if s.assets[name] == nil {
				return "", fmt.Errorf("no asset %q", name)
			}
			return s.assetURL(name), nil
		},
	}
}

// AssetURLs returns the addresses of the stylesheet, the scripts and the icons.
func (s *Renderer) AssetURLs() (list []string) {
	for name := range s.assets {
		list = append(list, s.assetURL(name))
	}
	return list
}

// Render answers with a page.
func (q *Request) Render(name string, p Page) error {
	p.Lang, p.IsFormResponse = q.Translator.Lang(), q.R.Method == http.MethodPost
	if r := q.Circle.Roster(); r != nil {
		p.Circle = r.Name()
	} else {
		p.IsUnclaimed = true
	}
	p.IsUnencrypted, p.PublicDomain = q.R.TLS == nil && NormalizeHost(q.R.Host) != "localhost", q.PublicDomain
	if q.User.Account != "" {
		p.Who = q.User.LoginName
		if n, ok := GetFlash[Flash](q.Flashes, q.User.Account, q.R.URL.Query().Get("m")); ok {
			p.Flash = &n
		}
	} else {
		p.OtherLanguages = q.OtherLanguages()
	}
	if q.DegradedReason != nil {
		reason := q.DegradedReason()
		p.Flash = &Flash{IsError: true, Text: reason.Heading(q.Translator), Details: []string{reason.Fault(q.Translator).Description}, Link: "/", LinkText: q.Translate("nothing.link")}
	}
	if p.Form.Failed() {
		if err := q.locateFormErrors(name, &p); err != nil {
			return err
		}
	}
	var b bytes.Buffer
	if err := q.executeTemplate(&b, name, "page", p); err != nil {
		return fmt.Errorf("page %s: %w", name, err)
	}
	q.W.Header().Set("Content-Type", "text/html; charset=utf-8")
	if p.Form.Failed() && account.SetRetryAfter(q.W.Header(), p.Form.lastErr) {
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

// locateFormErrors renders a page to see where on it something is wrong: the first such field is
// where the person goes on. What has no place there stands at the top.
func (q *Request) locateFormErrors(name string, p *Page) error {
	if err := q.executeTemplate(io.Discard, name, "page", *p); err != nil {
		return fmt.Errorf("page %s: %w", name, err)
	}
	p.Title = q.Translate("wrong.title", "title", p.Title)
	if undisplayed := p.Form.undisplayedErrors(); len(undisplayed) > 0 {
		p.Flash = &Flash{Text: undisplayed[0], Details: undisplayed[1:], IsError: true}
	}
	return nil
}

// RenderFragment renders a piece of a page, for those that are kept up to date.
func (q *Request) RenderFragment(name, part string, data any) (string, error) {
	var b bytes.Buffer
	err := q.executeTemplate(&b, name, part, data)
	return b.String(), err
}

// RedirectFlash leads on to a page that says what happened.
func (q *Request) RedirectFlash(to string, n Flash) {
	sep := "?"
	if strings.Contains(to, "?") {
		sep = "&"
	}
	q.Redirect(to + sep + "m=" + q.Flashes.Put(q.User.Account, n, time.Hour))
}

// RenderError answers for an error that no form shows. A person never sees the error itself.
func (q *Request) RenderError(err error) {
	userErr := space.ExplainErrorIn(q.Translator, err)
	if _, text, ok := FormErrorMessage(q.Translator, err); ok {
		userErr = space.UserError{Status: http.StatusBadRequest, Problem: text}
	}
	if account.SetRetryAfter(q.W.Header(), err) {
		userErr.Status = http.StatusTooManyRequests
	}
	if userErr.Status == http.StatusInternalServerError && !errors.Is(err, q.R.Context().Err()) {
		q.Logger.Error("page", "path", path.Clean(q.R.URL.Path), "err", err)
	}
	q.W.WriteHeader(userErr.Status)
	body := Message{Title: userErr.Problem, DataLoss: userErr.DataLoss, Text: userErr.Advice, Link: "/", LinkText: q.Translate("nothing.link")}
	if err := q.Render("message", Page{Title: q.Translate("trouble.title"), Body: body}); err != nil {
		q.Logger.Error("page", "err", err)
	}
}

// ServeStatic serves a stylesheet, a script or the icon, for ever.
func (s *Renderer) ServeStatic(w http.ResponseWriter, r *http.Request) {
	name := r.PathValue("name")
	data := s.assets[name]
	if data == nil || s.assetHash != r.PathValue("hash") {
		http.NotFound(w, r)
		return
	}
	w.Header().Set("Cache-Control", "public, max-age=31536000, immutable")
	w.Header().Set("Content-Type", map[string]string{
		".css": "text/css; charset=utf-8", ".mjs": "text/javascript; charset=utf-8", ".svg": "image/svg+xml", ".png": "image/png",
	}[path.Ext(name)])
	w.Header().Set("Vary", "Accept-Encoding")
	if packed := s.gzippedAssets[name]; packed != nil && acceptsGzip(r) {
		w.Header().Set("Content-Encoding", "gzip")
		data = packed()
	}
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(data))
}
