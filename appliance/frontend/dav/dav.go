// Package dav is the WebDAV door (RFC 4918, classes 1 and 2): the own files of an
// account at /dav/NAME/…, and beside them each album under its title. It only translates to package space.
package dav

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"strconv"
	"strings"
	"time"

	"redhen/appliance/account/langpref"
	"redhen/appliance/files/space"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
)

const (
	// keptHeader is on every answer to a write: the houses that have it on disk. 1
	// means: kept in this house, on its way to the others.
	keptHeader = "Redhen-Kept"
	// besideHeader is the path inside the space of what a write became, when what it
	// meant had been changed by someone else meanwhile.
	besideHeader = "Redhen-Beside"
	// insistHeader of a request is the number of houses without which it is to be refused.
	insistHeader = "Redhen-Insist"
	// staleHeader is "1" on the answers of a box that cannot tell whether other houses have newer data.
	staleHeader = "Redhen-Stale"
	// freshHeader of a request is "required" if it wants 503 instead of such an answer.
	freshHeader = "Redhen-Fresh"

	// maxBody bounds the XML of a request, in bytes.
	maxBody = 256 << 10
)

// Authenticator tells whose request it is.
type Authenticator interface {
	// Authenticate returns the account whose name and password r carries. If it
	// carries none, or wrong ones, it adds its challenges (WWW-Authenticate) to
	// answer and returns account.ErrWrong. Other errors say that it cannot tell now.
	Authenticate(answer http.Header, r *http.Request) (ident.AccountID, error)
}

// Spaces finds the spaces that an account may see.
type Spaces interface {
	// Names returns their names, which are the folders under /dav/.
	Names(ctx context.Context, account ident.AccountID) ([]string, error)
	// Space returns the account's view of one, space.ErrNotFound when it has none of that name.
	Space(ctx context.Context, account ident.AccountID, name string) (*space.FS, error)
}

// Config is what the door needs.
type Config struct {
	// Auth and Spaces are required.
	Auth   Authenticator
	Spaces Spaces
	// Albums has the folders beside those of Spaces, which gives the views of these, too; nil means none.
	Albums Albums
	// Sites has more such folders, for their makers; nil means none.
	Sites Sites
	// Tongues are the languages that people chose; nil leaves it to their programs.
	Tongues *langpref.Tongues
	// Prefix is the path at which the handler is mounted; "" means "/dav".
	Prefix string
	// MaxTree is the most entries that a PROPFIND of infinite depth may list; 0 means 10,000.
	MaxTree int
	// Now is the clock; nil means time.Now.
	Now func() time.Time
	// Logger hears of faults of this box; nil means none.
	Logger *slog.Logger
}

// Handler is the door. It may be used from many goroutines.
type Handler struct{ cfg Config }

var _ http.Handler = (*Handler)(nil)

// New returns the door.
func New(cfg Config) *Handler {
	if cfg.Prefix == "" {
		cfg.Prefix = "/dav"
	}
	if cfg.MaxTree == 0 {
		cfg.MaxTree = 10_000
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	return &Handler{cfg}
}

// A request is one request on its way through the door.
type request struct {
	h       *Handler
	w       http.ResponseWriter
	r       *http.Request
	account ident.AccountID
	mount   *Mount // nil below the door's own prefix
	spot
}

// ServeHTTP answers one request.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	q := &request{h: h, w: w, r: r}
	if r.Method == http.MethodOptions { // Windows asks before it has a password
		q.options()
		return
	}
	var err error
	if q.account, err = h.cfg.Auth.Authenticate(w.Header(), r); err != nil {
		Refuse(w, q.words(), err, "dav.login")
		return
	}
	if err := q.serve(); err != nil {
		q.fail(err)
	}
}

func (q *request) serve() (err error) {
	if q.spot, err = q.resolve(q.r.URL.Path); err != nil {
		return err
	}
	if q.atTop() && strings.HasPrefix(q.r.UserAgent(), "gvfs/") { // GNOME opens the highest folder that answers
		return space.ErrNotFound
	}
	if q.fs != nil && q.mount == nil { // whoever mounts this handler has done it
		if err := CatchUp(q.w, q.r, q.fs); err != nil {
			return err
		}
	}
	switch q.r.Method {
	case "PROPFIND":
		return q.propfind()
	case http.MethodGet, http.MethodHead:
		return q.get()
	}
	if err := q.refuseAtTop(); err != nil {
		return err
	}
	switch q.r.Method {
	case http.MethodPut:
		return q.put()
	case "MKCOL":
		return q.mkcol()
	case http.MethodDelete:
		return q.remove()
	case "COPY":
		return q.copy()
	case "MOVE":
		return q.move()
	case "PROPPATCH":
		return q.proppatch()
	case "LOCK":
		return q.lock()
	case "UNLOCK":
		return q.unlock()
	}
	return &refusal{http.StatusMethodNotAllowed, errMethod}
}

// CatchUp has a request wait briefly for a box that lags, and marks the answer if it still may. It
// returns space.ErrBehind if the request refuses such an answer.
func CatchUp(w http.ResponseWriter, r *http.Request, files *space.FS) error {
	reads := r.Method == http.MethodGet || r.Method == http.MethodHead || r.Method == "PROPFIND"
	if files.CatchUp(r.Context(), reads) {
		return nil
	}
	if w.Header().Set(staleHeader, "1"); r.Header.Get(freshHeader) == "required" {
		return space.ErrBehind
	}
	return nil
}

// atTop reports whether it is about the top of the server, where Windows begins.
func (q *request) atTop() bool { return q.r.URL.Path == "/" }

// resolve finds the space and the path inside it that a URL path names.
func (q *request) resolve(urlPath string) (spot, error) {
	if q.mount != nil {
		p, err := q.mount.Inside(urlPath)
		if err != nil {
			return spot{}, err
		}
		return q.mount.find(p)
	}
	if urlPath == "/" {
		return spot{path: "/"}, nil
	}
	rest, ok := strings.CutPrefix(urlPath, q.h.cfg.Prefix)
	if !ok || (rest != "" && rest[0] != '/') {
		return spot{}, space.ErrNotFound
	}
	rest, err := space.Clean(rest)
	if err != nil || rest == "/" {
		return spot{path: "/"}, err
	}
	folder, p, _ := strings.Cut(rest[1:], "/")
	return q.inFolder(folder, "/"+p)
}

// options answers what the door can do, whoever asks.
func (q *request) options() {
	head := q.w.Header()
	head.Set("Allow", "OPTIONS, GET, HEAD, PUT, DELETE, MKCOL, COPY, MOVE, PROPFIND, PROPPATCH, LOCK, UNLOCK")
	head.Set("DAV", "1, 2")
	head.Set("MS-Author-Via", "DAV") // Windows
	head.Set("Accept-Ranges", "bytes")
	q.w.WriteHeader(http.StatusOK)
}

var (
	errMethod      = errors.New("dav: method not known")
	errBadRequest  = errors.New("dav: not a valid request")
	errFiniteDepth = errors.New("dav: too many entries for an infinite depth")
)

// A refusal is an error for which WebDAV wants another status than the table of package space has.
type refusal struct {
	status int
	err    error
}

func (e *refusal) Error() string { return e.err.Error() }
func (e *refusal) Unwrap() error { return e.err }

// Explain returns the words for an error of this door, and the status that WebDAV has for it.
func Explain(w *i18n.Words, err error) space.Trouble {
	if errors.Is(err, errAlbumStays) {
		return space.Said(w, http.StatusForbidden, "album-stays")
	}
	t := space.ExplainIn(w, err)
	if e, ok := errors.AsType[*refusal](err); ok {
		if t.Status == http.StatusInternalServerError {
			t = space.Trouble{What: w.Say("trouble.program.what"), Lost: w.Say("trouble.unchanged"), Do: w.Say("trouble.program.do")}
		}
		t.Status = e.status
	}
	return t
}

// fail answers an error in words.
func (q *request) fail(err error) {
	t := Explain(q.words(), err)
	if t.Status == http.StatusInternalServerError {
		q.h.cfg.Logger.Error("webdav request", "method", q.r.Method, "err", err)
	}
	if t.Status == http.StatusServiceUnavailable {
		q.w.Header().Set("Retry-After", "30")
	}
	head := q.w.Header()
	head.Set("X-Content-Type-Options", "nosniff")
	if errors.Is(err, errFiniteDepth) {
		q.xml(t.Status, `<D:error xmlns:D="DAV:"><D:propfind-finite-depth/></D:error>`)
		return
	}
	http.Error(q.w, t.String(), t.Status)
}

// words are in the language that the person chose, else in that for which the program asks.
func (q *request) words() *i18n.Words { return q.h.cfg.Tongues.For(q.r, q.account) }

// xml answers a document of ours.
func (q *request) xml(status int, body string) {
	q.w.Header().Set("Content-Type", "application/xml; charset=utf-8")
	q.w.WriteHeader(status)
	io.WriteString(q.w, `<?xml version="1.0" encoding="utf-8"?>`+"\n"+body+"\n")
}

// options of a write that its headers carry.
func (q *request) write() (space.WriteOptions, error) {
	s := q.r.Header.Get(insistHeader)
	if s == "" {
		return space.WriteOptions{}, nil
	}
	n, err := strconv.Atoi(s)
	if err != nil || n < 0 || n > 64 {
		return space.WriteOptions{}, &refusal{http.StatusBadRequest, errBadRequest}
	}
	return space.WriteOptions{Insist: n}, nil
}

// kept puts what became of a write into the headers.
func (q *request) kept(a space.Answer) {
	head := q.w.Header()
	head.Set(keptHeader, strconv.Itoa(a.Kept))
	if a.Beside { // the ETag would be that of another file than the one asked for
		head.Set(besideHeader, escapePath(a.Info.Path))
	} else if tag := a.Info.ETag(); tag != "" {
		head.Set("ETag", tag)
	}
}

// done answers a write that was meant for a path: 201 when it made something, else 204.
func (q *request) done(at string, a space.Answer, created bool) error {
	q.kept(a)
	if q.mount != nil {
		if err := q.mount.Wrote(at, a); err != nil {
			return err
		}
	}
	if created {
		q.w.WriteHeader(http.StatusCreated)
	} else {
		q.w.WriteHeader(http.StatusNoContent)
	}
	return nil
}
