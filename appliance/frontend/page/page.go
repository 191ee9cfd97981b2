// Package page is the framework for all web pages of a box. It provides the page layout, forms and
// their validation errors, user-facing error messages, flash messages, and fragments that update
// automatically. Other packages, such as filesui, add the pages themselves.
package page

import (
	"bytes"
	"context"
	"embed"
	"errors"
	"fmt"
	"html/template"
	"io"
	"io/fs"
	"log/slog"
	"net/http"
	"path"
	"strings"
	"sync"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/api"
	"redhen/appliance/health/degraded"
	"redhen/appliance/i18n"
	"redhen/appliance/media/filetype"
	"redhen/provision/ident"
	"redhen/provision/roster"
)

//go:embed templates static
var embeddedFiles embed.FS

type readCloser = io.ReadCloser

// Config holds the dependencies of a Renderer. All fields are required, except for DegradedReason,
// HasUnreadActivity, Sidebar, CollectParts and UserNames.
type Config struct {
	BoxID  ident.BoxID
	Circle interface {
		IsClaimed() bool
		Roster() *roster.State
	}
	HostNames  func() []string // host names of this box, in order of preference
	Operations api.Runner
	// Login checks a password; see [account.Authenticator.Login].
	Login func(ctx context.Context, name, password string) (string, account.Session, error)
	// HasPasskey and UseConfirmation let a passkey stand in for the password; see
	// [account.Authenticator.UseConfirmation]. Both may be nil.
	HasPasskey      func(ident.AccountID) bool
	UseConfirmation func(code string, id ident.AccountID) bool

	LookupSession func(*Request) (account.Session, bool)
	PublicDomain  func() string // the circle's public host[:port]; empty until it works
	Logger        *slog.Logger
	Now           func() time.Time // clock for the dates on pages
	MonotonicNow  func() time.Time // clock for the expiry of in-memory entries
	// Languages are the languages that a browser may choose from. The first is the fallback.
	Languages []*i18n.Translator
	// DegradedReason returns the reason why the box cannot operate normally and only lets users
	// view files. The field is nil if the box is fully functional, which templates test with the
	// "works" function.
	DegradedReason func() degraded.Reason
	// HasUnreadActivity reports whether the Shared tab has news for the logged-in user. It is called for
	// every page, so it must not wait. It may be nil.
	HasUnreadActivity func(*Request) bool
	// Sidebar returns the groups of links of the sidebar and the tab bar, for a page with the given
	// [Page.ActiveTab]. It is called for every page of a logged-in user, so it must not wait. It may
	// be nil.
	Sidebar func(q *Request, activeTab string) [][]SidebarEntry
	// CollectParts returns what all packages show at a slot. It may be nil; see [Request.PartsAt].
	CollectParts func(*Request, Slot) []Part
	// UserNames returns the display name of each account. It may be nil.
	UserNames func() map[ident.AccountID]string
	// DescribeOtherHouses returns the value of [Page.OtherHouses]. It must not wait, and may be nil.
	DescribeOtherHouses func(*Request) string
	// IsPartitioned reports whether this box reaches no majority of its circle. It may be nil.
	IsPartitioned func() bool
	// TakeoverSigners returns the keepers who can sign a takeover at this box. It may be nil.
	TakeoverSigners func() []ident.AccountID
	// IsCatchingUp reports whether this box is still fetching changes that it has missed. It may be
	// nil.
	IsCatchingUp func() bool
	// IsRestorePaused reports whether some files are only in a backup that cannot be read. It may be nil.
	IsRestorePaused func(context.Context) bool
	// FindLostNodes returns the set of the node IDs of the lost files in all spaces. It may be nil.
	FindLostNodes func(context.Context) map[[16]byte]bool
	// IsPagePath reports whether the box serves a page at a path. If it is nil, every page counts as
	// served.
	IsPagePath func(path string) bool
	// MayOpen reports whether the user of a request may open the page at a path. If it is nil, messages
	// have no links.
	MayOpen func(q *Request, path string) bool
}

// Renderer renders web pages and serves their static files. It is safe for concurrent use.
type Renderer struct {
	Config
	FlashStore *FlashStore

	templatesByLang map[*i18n.Translator]templateSet
	staticFiles
	savedPasswords *FlashStore    // passwords from rejected forms; see savedPassword
	liveStreams    eventStreamSet // event streams of live fragments

	jobQueue chan func(context.Context)
	// qrDecodeSlot lets one photo of a QR code be decoded at a time, because that takes much memory.
	qrDecodeSlot chan struct{}
}

// Page is the template data of a page. It has the fields that all pages share, and a page-specific
// Body.
type Page struct {
	Title     string
	ActiveTab string // "photos", "shared", "files", or "more" for Settings
	Form      *Form
	Body      any
	// AutoUpdates marks a page that updates automatically. Without JavaScript, such a page has a
	// reload link.
	AutoUpdates bool
	// IsWide lets the page be wider than the usual text column.
	IsWide bool
	// ExtraStylesheet names an additional stylesheet that only a few pages need.
	ExtraStylesheet string

	Lang              string // Render sets this field and those below
	Circle            string
	LoginName         string // the logged-in user; empty if nobody is logged in
	HasUnreadActivity bool   // the user has unread activity, which the Shared tab indicates with a dot
	IsFormResponse    bool   // the page responds to a form submission
	Flash             *Flash
	SidebarGroups     [][]SidebarEntry
	IsCatchingUp      bool // the page may lack recent changes, which the box is still fetching
	IsUnclaimed       bool // the box does not belong to a circle yet
	IsUnencrypted     bool // the connection is unencrypted, and the page may warn about it
	PublicDomain      func() string
	CanUsePasskey     func() bool // the user can confirm with a passkey
	// OtherHouses says where else the user can log in. Scripts show it when the box stops responding.
	OtherHouses string
	// WithTakeoverAdvice is [Request.WithTakeoverAdvice].
	WithTakeoverAdvice func(text string) string
	// OtherLanguages are the languages that a user who is not logged in can switch to.
	OtherLanguages []*i18n.Translator
}

// Message is the body of a page that shows a single message.
type Message struct {
	// Title and Text are the message, and Link and LinkText are its button. DataLossText tells the
	// user whether any data was lost.
	Title, Text, DataLossText, Link, LinkText string
	// AwaitsRestart means that the box is restarting. The page follows Link when the box is back.
	AwaitsRestart bool
}

// Flash is a message about what just happened, shown at the top of the next page.
type Flash struct {
	Text    string
	IsError bool
	// Details are further lines of detail.
	Details []string
	// IsInline puts the message at the top of the page instead of into a toast. It is for
	// instructions that are so long that a toast would cover a phone's screen.
	IsInline bool
	// Link leads to a page on which the user may still have something to do. LinkText is its label.
	Link, LinkText string
	// UndoURL is the URL of a form that undoes the change. UndoFields are the hidden fields of that
	// form, and [Flash.Label] is the text of its button.
	UndoURL    string
	UndoFields map[string]string
	Label      string
}

// SetUndo adds an undo button to the message. pairs are the names and values of its form fields.
func (f *Flash) SetUndo(action, label string, pairs ...string) {
	f.UndoURL, f.Label, f.UndoFields = action, label, map[string]string{}
	for i := 0; i+1 < len(pairs); i += 2 {
		f.UndoFields[pairs[i]] = pairs[i+1]
	}
}

// New returns a Renderer for the files in folders, each of which has the layout of
// [Routes.Templates]. It fails if two pages, two fragments or two assets have the same name.
func New(cfg Config, folders ...fs.FS) (*Renderer, error) {
	s := &Renderer{Config: cfg, FlashStore: NewFlashStore(cfg.MonotonicNow), savedPasswords: NewFlashStore(cfg.MonotonicNow), templatesByLang: map[*i18n.Translator]templateSet{}, jobQueue: make(chan func(context.Context))}
	s.qrDecodeSlot = make(chan struct{}, 1)
	var err error
	if s.staticFiles, err = loadStaticFiles(folders); err != nil {
		return nil, fmt.Errorf("page: %w", err)
	}
	for _, w := range cfg.Languages {
		if s.templatesByLang[w], err = s.loadTemplates(w, folders); err != nil {
			return nil, fmt.Errorf("page: %w", err)
		}
	}
	return s, nil
}

// templateSet holds the page templates of one language, by name. Each template is parsed on first
// use. Every template has its own copy of the shared templates, so parsing all of them would take
// most of the memory that an idle box uses.
type templateSet map[string]func() (*template.Template, error)

// loadTemplates parses the shared templates and finds all page templates for one language.
func (s *Renderer) loadTemplates(w *i18n.Translator, folders []fs.FS) (templateSet, error) {
	base, err := parseSharedTemplates(s.templateFuncs(w), folders)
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

// CheckTemplates parses every page template and returns all errors.
func (s *Renderer) CheckTemplates() (err error) {
	for _, read := range s.templatesByLang[s.Languages[0]] {
		_, parseErr := read()
		err = errors.Join(err, parseErr)
	}
	return err
}

// executeTemplate executes the template named part from the page with the given name.
func (request *Request) executeTemplate(w io.Writer, name, part string, data any) error {
	t, err := request.templatesByLang[request.Translator][name]()
	if err != nil {
		return err
	}
	var markup strings.Builder
	if err := t.ExecuteTemplate(&markup, part, data); err != nil {
		return err
	}
	_, err = io.WriteString(w, request.resolveLinks(markup.String()))
	return err
}

// link is the template data of a back link.
type link struct{ URL, Label string }

func (s *Renderer) templateFuncs(w *i18n.Translator) template.FuncMap {
	return template.FuncMap{
		"say":     w.WithLinks().Translate,
		"picture": w.PairingPictureName,
		"field":   func(f *Form, name string, options ...string) (Field, error) { return newField(w, f, name, options...) },
		"bytes":   w.FormatBytes,
		"nobreak": JoinSizeUnits,
		"lead":    remedyLinkFor,
		"link":    func(url, label string) link { return link{url, label} },
		"split":   strings.SplitAfter,
		"works":   func() bool { return s.DegradedReason == nil },
		"hasPage": s.HasPage,
		"include": func(p Part) (template.HTML, error) { return s.include(w, p) },
		"asset": func(name string) (string, error) {
			if s.assets[name] == nil {
				return "", fmt.Errorf("no asset %q", name)
			}
			return s.assetURL(name), nil
		},
		"photoFileTypes": photoFileTypes,
	}
}

// photoFileTypes returns the accept attribute of a picker for photos and videos. It lists every
// extension, because "image/*" and "video/*" cover only the formats that the device knows.
var photoFileTypes = sync.OnceValue(func() string {
	types := "image/*,video/*"
	for _, ext := range filetype.Extensions(func(string) bool { return true }) {
		if filetype.FormatOf(ext).Kind.IsPhotoOrVideo() {
			types += "," + ext
		}
	}
	return types
})

// Render responds with the named page. If the page's form has errors, the status is 422, or 429 if
// the user must wait.
func (request *Request) Render(name string, p Page) error {
	p.Lang, p.IsFormResponse, p.CanUsePasskey = request.Translator.Lang(), request.R.Method == http.MethodPost, request.canUsePasskey
	if r := request.Circle.Roster(); r != nil {
		p.Circle = r.Name()
	} else {
		p.IsUnclaimed = true
	}
	p.WithTakeoverAdvice = request.WithTakeoverAdvice
	p.IsCatchingUp = request.IsCatchingUp != nil && request.IsCatchingUp()
	p.IsUnencrypted, p.PublicDomain = request.R.TLS == nil && NormalizeHost(request.R.Host) != "localhost", request.PublicDomain
	if request.UserSession.Account != "" {
		p.LoginName, p.HasUnreadActivity = request.UserSession.LoginName, request.HasUnreadActivity != nil && request.HasUnreadActivity(request)
		if request.Sidebar != nil && request.DegradedReason == nil {
			p.SidebarGroups = request.Sidebar(request, p.ActiveTab)
		}
		if request.DescribeOtherHouses != nil {
			p.OtherHouses = request.DescribeOtherHouses(request)
		}
		if n, ok := GetFlash[Flash](request.FlashStore, request.UserSession.Account, request.R.URL.Query().Get("m")); ok {
			p.Flash = &n
		}
	} else {
		p.OtherLanguages = request.OtherLanguages()
	}
	if request.DegradedReason != nil {
		reason := request.DegradedReason()
		p.Flash = &Flash{IsError: true, Text: reason.Heading(request.Translator), Details: []string{reason.Fault(request.Translator).Description}, Link: "/", LinkText: request.Translate("nothing.link")}
	}
	if p.Form.Failed() {
		if err := request.locateFormErrors(name, &p); err != nil {
			return err
		}
	}
	request.shortenMajorityMessages(&p)
	var b bytes.Buffer
	if err := request.executeTemplate(&b, name, "page", p); err != nil {
		return fmt.Errorf("page %s: %w", name, err)
	}
	request.W.Header().Set("Content-Type", "text/html; charset=utf-8")
	if p.Form.Failed() && account.SetRetryAfter(request.W.Header(), p.Form.lastErr) {
		request.W.WriteHeader(http.StatusTooManyRequests)
	} else if p.Form.Failed() {
		request.W.WriteHeader(http.StatusUnprocessableEntity)
	}
	_, err := request.W.Write(b.Bytes())
	if err != nil {
		return nil // the browser disconnected
	}
	return nil
}

// locateFormErrors renders the page once and discards the output, to learn which of the form's
// errors the template displays. In the final rendering, the first invalid field then gets the
// focus, and errors that the template does not display are shown at the top of the page.
func (request *Request) locateFormErrors(name string, p *Page) error {
	if err := request.executeTemplate(io.Discard, name, "page", *p); err != nil {
		return fmt.Errorf("page %s: %w", name, err)
	}
	p.Title = request.Translate("wrong.title", "title", p.Title)
	if undisplayed := p.Form.undisplayedErrors(); len(undisplayed) > 0 {
		p.Flash = &Flash{Text: undisplayed[0], Details: undisplayed[1:], IsError: true}
	}
	return nil
}

// RenderFragment renders the template part of the page with the given name.
func (request *Request) RenderFragment(name, part string, data any) (string, error) {
	var b bytes.Buffer
	err := request.executeTemplate(&b, name, part, data)
	return b.String(), err
}

// RedirectFlash redirects to a page that shows the flash message.
func (request *Request) RedirectFlash(to string, n Flash) {
	base, _, _ := strings.Cut(to, "#") // browsers do not send the fragment
	sep := "?"
	if strings.Contains(base, "?") {
		sep = "&"
	}
	request.Redirect(base + sep + "m=" + request.FlashStore.Put(request.UserSession.Account, n, time.Hour) + to[len(base):])
}

// RedirectWithMessage ends a handler that has succeeded: it redirects to a page that shows text. It
// always returns nil.
func (request *Request) RedirectWithMessage(to, text string) error {
	request.RedirectFlash(to, Flash{Text: text})
	return nil
}

// RenderError responds with an error page, for an error that no form displays. The user never sees
// the Go error itself.
func (request *Request) RenderError(err error) {
	userErr := space.ExplainErrorIn(request.Translator.WithLinks(), err)
	if _, text, ok := request.explainError(err); ok {
		userErr = space.UserError{Status: http.StatusBadRequest, Problem: request.Translate("problem.title"), Advice: text} // the text is too long for a heading
	}
	if errors.Is(err, space.ErrLimitExceeded) {
		userErr.Status = http.StatusBadRequest // the pages and their scripts take 507 for a lack of space
	}
	if account.SetRetryAfter(request.W.Header(), err) {
		userErr.Status = http.StatusTooManyRequests
	}
	if errors.Is(err, space.ErrContentInBackup) {
		request.W.Header().Set("Retry-After", "30")
	}
	if userErr.Status == http.StatusInternalServerError && !errors.Is(err, request.R.Context().Err()) {
		request.Logger.Error("cannot serve page", "route", request.R.Pattern, "err", err) // the path may contain a login code or a private file name
	}
	request.W.WriteHeader(userErr.Status)
	body := Message{Title: userErr.Problem, DataLossText: userErr.DataLossText, Text: userErr.Advice, Link: "/", LinkText: request.Translate("nothing.link")}
	if userErr.Status == http.StatusInsufficientStorage && request.UserSession.Account != "" {
		body.Link, body.LinkText = "/storage", request.Translate("home.do.room")
	}
	if err := request.Render("message", Page{Title: request.Translate("problem.title"), Body: body}); err != nil {
		request.Logger.Error("cannot serve page", "err", err)
	}
}

// CopyableText is the data of the template "copy", which shows a text with a Copy button.
type CopyableText struct{ Label, Text string }
