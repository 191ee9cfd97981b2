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
	// copiesHeader is on every answer to a write: the houses that have it on disk. 1
	// means: kept in this house, on its way to the others.
	copiesHeader = "Redhen-Kept"
	// conflictCopyHeader is the path inside the space of what a write became, when what it
	// meant had been changed by someone else meanwhile.
	conflictCopyHeader = "Redhen-Beside"
	// minCopiesHeader of a request is the number of houses without which it is to be refused.
	minCopiesHeader = "Redhen-Insist"
	// staleHeader is "1" on the answers of a box that cannot tell whether other houses have newer data.
	staleHeader = "Redhen-Stale"
	// requireFreshHeader of a request is "required" if it wants 503 instead of such an answer.
	requireFreshHeader = "Redhen-Fresh"

	// maxXMLBodyBytes bounds the XML of a request, in bytes.
	maxXMLBodyBytes = 256 << 10
)

// Authenticator tells whose request it is.
type Authenticator interface {
	// Authenticate returns the account whose name and password r carries. If it
	// carries none, or wrong ones, it adds its challenges (WWW-Authenticate) to
	// answer and returns account.ErrWrongCredentials. Other errors say that it cannot tell now.
	Authenticate(respHeader http.Header, r *http.Request) (ident.AccountID, error)
}

// SpaceProvider finds the spaces that an account may see.
type SpaceProvider interface {
	// SpaceNames returns their names, which are the folders under /dav/.
	SpaceNames(ctx context.Context, account ident.AccountID) ([]string, error)
	// Space returns the account's view of one, space.ErrNotFound when it has none of that name.
	Space(ctx context.Context, account ident.AccountID, name string) (*space.FS, error)
}

// Config is what the door needs.
type Config struct {
	// Auth and Spaces are required.
	Auth   Authenticator
	Spaces SpaceProvider
	// Albums has the folders beside those of Spaces, which gives the views of these, too; nil means none.
	Albums AlbumLister
	// Sites has more such folders, for their makers; nil means none.
	Sites SiteLister
	// LanguagePrefs are the languages that people chose; nil leaves it to their programs.
	LanguagePrefs *langpref.Store
	// Prefix is the path at which the handler is mounted; "" means "/dav".
	Prefix string
	// MaxTreeEntries is the most entries that a PROPFIND of infinite depth may list; 0 means 10,000.
	MaxTreeEntries int
	// Now is the clock; nil means time.Now.
	Now func() time.Time
	// Logger hears of faults of this box; nil means none.
	Logger *slog.Logger
}

// Handler is the door. It may be used from many goroutines.
type Handler struct{ cfg Config }

var _ http.Handler = (*Handler)(nil)

// NewHandler returns the door.
func NewHandler(cfg Config) *Handler {
	if cfg.Prefix == "" {
		cfg.Prefix = "/dav"
	}
	if cfg.MaxTreeEntries == 0 {
		cfg.MaxTreeEntries = 10_000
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
type requestState struct {
	handler *Handler
	w       http.ResponseWriter
	r       *http.Request
	account ident.AccountID
	mount   *Mount // nil below the door's own prefix
	location
}

// ServeHTTP answers one request.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	q := &requestState{handler: h, w: w, r: r}
	if r.Method == http.MethodOptions { // Windows asks before it has a password
		q.handleOptions()
		return
	}
	var err error
	if q.account, err = h.cfg.Auth.Authenticate(w.Header(), r); err != nil {
		WriteAuthError(w, q.translator(), err, "dav.login")
		return
	}
	if err := q.serve(); err != nil {
		q.writeError(err)
	}
}

func (q *requestState) serve() (err error) {
	if q.location, err = q.resolvePath(q.r.URL.Path); err != nil {
		return err
	}
	if q.isServerRoot() && strings.HasPrefix(q.r.UserAgent(), "gvfs/") { // GNOME opens the highest folder that answers
		return space.ErrNotFound
	}
	if q.fs != nil && q.mount == nil { // whoever mounts this handler has done it
		if err := WaitForFreshData(q.w, q.r, q.fs); err != nil {
			return err
		}
	}
	switch q.r.Method {
	case "PROPFIND":
		return q.handlePropfind()
	case http.MethodGet, http.MethodHead:
		return q.handleGet()
	}
	if err := q.checkMethodAllowedAtRoot(); err != nil {
		return err
	}
	switch q.r.Method {
	case http.MethodPut:
		return q.handlePut()
	case "MKCOL":
		return q.handleMkcol()
	case http.MethodDelete:
		return q.handleDelete()
	case "COPY":
		return q.handleCopy()
	case "MOVE":
		return q.handleMove()
	case "PROPPATCH":
		return q.handleProppatch()
	case "LOCK":
		return q.handleLock()
	case "UNLOCK":
		return q.handleUnlock()
	}
	return &statusError{http.StatusMethodNotAllowed, errUnknownMethod}
}

// WaitForFreshData has a request wait briefly for a box that lags, and marks the answer if it still may. It
// returns space.ErrBoxBehindClient if the request refuses such an answer.
func WaitForFreshData(w http.ResponseWriter, r *http.Request, files *space.FS) error {
	isRead := r.Method == http.MethodGet || r.Method == http.MethodHead || r.Method == "PROPFIND"
	if files.CatchUp(r.Context(), isRead) {
		return nil
	}
	if w.Header().Set(staleHeader, "1"); r.Header.Get(requireFreshHeader) == "required" {
		return space.ErrBoxBehindClient
	}
	return nil
}

// isServerRoot reports whether it is about the top of the server, where Windows begins.
func (q *requestState) isServerRoot() bool { return q.r.URL.Path == "/" }

// resolvePath finds the space and the path inside it that a URL path names.
func (q *requestState) resolvePath(urlPath string) (location, error) {
	if q.mount != nil {
		p, err := q.mount.RelativePath(urlPath)
		if err != nil {
			return location{}, err
		}
		return q.mount.resolve(p)
	}
	if urlPath == "/" {
		return location{path: "/"}, nil
	}
	rest, ok := strings.CutPrefix(urlPath, q.handler.cfg.Prefix)
	if !ok || (rest != "" && rest[0] != '/') {
		return location{}, space.ErrNotFound
	}
	rest, err := space.Clean(rest)
	if err != nil || rest == "/" {
		return location{path: "/"}, err
	}
	folder, p, _ := strings.Cut(rest[1:], "/")
	return q.resolveInFolder(folder, "/"+p)
}

// handleOptions answers what the door can do, whoever asks.
func (q *requestState) handleOptions() {
	header := q.w.Header()
	header.Set("Allow", "OPTIONS, GET, HEAD, PUT, DELETE, MKCOL, COPY, MOVE, PROPFIND, PROPPATCH, LOCK, UNLOCK")
	header.Set("DAV", "1, 2")
	header.Set("MS-Author-Via", "DAV") // Windows
	header.Set("Accept-Ranges", "bytes")
	q.w.WriteHeader(http.StatusOK)
}

var (
	errUnknownMethod = errors.New("dav: method not known")
	errBadRequest    = errors.New("dav: not a valid request")
	errTreeTooLarge  = errors.New("dav: too many entries for an infinite depth")
)

// A refusal is an error for which WebDAV wants another status than the table of package space has.
type statusError struct {
	status int
	err    error
}

func (e *statusError) Error() string { return e.err.Error() }
func (e *statusError) Unwrap() error { return e.err }

// ExplainError returns the words for an error of this door, and the status that WebDAV has for it.
func ExplainError(w *i18n.Translator, err error) space.UserError {
	if errors.Is(err, errAlbumRootProtected) {
		return space.UserErrorForCode(w, http.StatusForbidden, "album-stays")
	}
	t := space.ExplainErrorIn(w, err)
	if e, ok := errors.AsType[*statusError](err); ok {
		if t.Status == http.StatusInternalServerError {
			t = space.UserError{Problem: w.Translate("trouble.program.what"), DataLoss: w.Translate("trouble.unchanged"), Advice: w.Translate("trouble.program.do")}
		}
		t.Status = e.status
	}
	return t
}

// writeError answers an error in words.
func (q *requestState) writeError(err error) {
	t := ExplainError(q.translator(), err)
	if t.Status == http.StatusInternalServerError {
		q.handler.cfg.Logger.Error("webdav request", "method", q.r.Method, "err", err)
	}
	if t.Status == http.StatusServiceUnavailable {
		q.w.Header().Set("Retry-After", "30")
	}
	header := q.w.Header()
	header.Set("X-Content-Type-Options", "nosniff")
	if errors.Is(err, errTreeTooLarge) {
		q.writeXML(t.Status, `<D:error xmlns:D="DAV:"><D:propfind-finite-depth/></D:error>`)
		return
	}
	http.Error(q.w, t.String(), t.Status)
}

// translator are in the language that the person chose, else in that for which the program asks.
func (q *requestState) translator() *i18n.Translator {
	return q.handler.cfg.LanguagePrefs.ForRequest(q.r, q.account)
}

// writeXML answers a document of ours.
func (q *requestState) writeXML(status int, body string) {
	q.w.Header().Set("Content-Type", "application/xml; charset=utf-8")
	q.w.WriteHeader(status)
	io.WriteString(q.w, `<?xml version="1.0" encoding="utf-8"?>`+"\n"+body+"\n")
}

// options of a write that its headers carry.
func (q *requestState) parseWriteOptions() (space.WriteOptions, error) {
	s := q.r.Header.Get(minCopiesHeader)
	if s == "" {
		return space.WriteOptions{}, nil
	}
	n, err := strconv.Atoi(s)
	if err != nil || n < 0 || n > 64 {
		return space.WriteOptions{}, &statusError{http.StatusBadRequest, errBadRequest}
	}
	return space.WriteOptions{MinCopies: n}, nil
}

// setWriteHeaders puts what became of a write into the headers.
func (q *requestState) setWriteHeaders(a space.WriteResult) {
	header := q.w.Header()
	header.Set(copiesHeader, strconv.Itoa(a.Copies))
	if a.IsConflictCopy { // the ETag would be that of another file than the one asked for
		header.Set(conflictCopyHeader, escapePath(a.Info.Path))
	} else if tag := a.Info.ETag(); tag != "" {
		header.Set("ETag", tag)
	}
}

// respondToWrite answers a write that was meant for a path: 201 when it made something, else 204.
func (q *requestState) respondToWrite(requestedPath string, a space.WriteResult, created bool) error {
	q.setWriteHeaders(a)
	if q.mount != nil {
		if err := q.mount.OnWrite(requestedPath, a); err != nil {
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
