// Package nextcloud is the door for the apps that people have already: those of Nextcloud and ownCloud, and the
// calendars and address books of phones and computers. It answers what they ask for, and becomes no Nextcloud:
// all else is refused in a form that they survive. It only translates to package space.
//
// DESIGN.md has the addresses, and the table of programs and what was tried with each.
package nextcloud

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"path"
	"strings"
	"sync"
	"time"

	"redhen/appliance/account/langpref"
	"redhen/appliance/feature/organizer"
	"redhen/appliance/feature/thumbnail"
	"redhen/appliance/files/space"
	"redhen/appliance/files/upload"
	"redhen/appliance/frontend/caldav"
	"redhen/appliance/frontend/dav"
	"redhen/appliance/frontend/nextcloud/chunked"
	"redhen/appliance/frontend/nextcloud/mounts"
	"redhen/appliance/frontend/nextcloud/syncguard"
	"redhen/appliance/health/status"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
)

// User is whose request it is.
type User struct {
	ID              ident.AccountID
	Login, FullName string
	// FormerLogin is the login name of before their circle joined another, if the app still knows them by that.
	FormerLogin string
	// Space is their own, Files their view of it, and Marks how much of it this box knows.
	Space     ident.ShardID
	Files     *space.FS
	ReadState syncguard.ReadState
	// Albums stand in their top folder; nil means none.
	Albums mounts.AlbumSource
	// LossHistory changes whenever their space or one of the albums may have lost writes, as in a takeover
	// or a restore. Nil, or an empty text, means that this has never happened.
	LossHistory func() string
}

// dataFingerprint adds the history to the fingerprint of a visit. A desktop app that was restarted has
// no cookie that tells what it has seen, and would delete its own copies of what was lost.
func (p User) dataFingerprint(base string) string {
	// mutant: the fingerprint ignores lost history
	if p.LossHistory == nil {
		return base
	}
	return base + p.LossHistory()
}

// urlLogin is the name by which the app knows the person.
func (p User) urlLogin() string { return cmp.Or(p.FormerLogin, p.Login) }

// Authenticator says who asks.
type Authenticator interface {
	// Authenticate returns whose password it is, with the errors of account.Authenticator.CheckPassword.
	Authenticate(ctx context.Context, name, password string) (User, error)
}

// AppPasswordStore are the passwords of apps; *circle.Circle has them.
type AppPasswordStore interface {
	IssueAppPasswordForClient(ctx context.Context, login, userAgent string) (password string, err error)
	RevokeAppPasswordBySecret(ctx context.Context, login, password string) error
}

// Config is what the door stands on. All but the last group is needed.
type Config struct {
	Authenticator Authenticator
	AppPasswords  AppPasswordStore
	Uploads       *upload.Manager
	Thumbnails    *thumbnail.Generator
	Organizer     *organizer.Organizer
	// Notices returns what a person must know, in the language of the request's context.
	Notices func(r *http.Request, user ident.AccountID, login string) ([]status.Notification, error)
	// Purge removes a removed thing for good, or all of them for catalog.Root.
	Purge func(ctx context.Context, user User, node catalog.NodeID) error

	LanguagePrefs *langpref.Store  // nil leaves the language to the apps
	Now           func() time.Time // nil: time.Now
	Logger        *slog.Logger     // hears of faults of this box; nil: none
}

// Frontend is the door. It is safe for concurrent use.
type Frontend struct {
	cfg               Config
	dav               *dav.Handler
	caldav            *caldav.Handler
	chunkedUploads    *chunked.Registry
	appMarkedAccounts sync.Map // the accounts whose spaces have space.AppUploadedProp
}

// New returns the door.
func New(cfg Config) *Frontend {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	return &Frontend{cfg: cfg, dav: dav.NewHandler(dav.Config{LanguagePrefs: cfg.LanguagePrefs, Logger: cfg.Logger}), caldav: caldav.NewHandler(cfg.Organizer), chunkedUploads: chunked.New(cfg.Uploads)}
}

// Middleware returns a handler that answers the apps, and leaves all other requests to next.
func (d *Frontend) Middleware(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		q := &request{Frontend: d, w: w, r: r, path: path.Clean("/" + r.URL.Path)}
		handler := q.route()
		if handler == nil {
			next.ServeHTTP(w, r)
			return
		}
		if strings.Contains(r.URL.Path, "//") { // apps put addresses together as they were typed
			r.URL.Path, r.URL.RawPath = entryHref(q.path, strings.HasSuffix(r.URL.Path, "/")), ""
		}
		w.Header().Set("X-Content-Type-Options", "nosniff")
		w.Header().Set("Cache-Control", "no-store")
		if err := handler(); err != nil {
			q.writeError(err)
		}
	})
}

// route returns what answers the request, nil when it is not for this door.
func (q *request) route() func() error {
	switch {
	case q.path == "/status.php":
		return q.serveStatus
	case q.path == "/.well-known/caldav", q.path == "/.well-known/carddav":
		return q.redirectHandler(davRoot+"/", http.StatusMovedPermanently)
	case q.isBelow("/remote.php"), q.isBelow("/principals"), q.isPrincipalDiscovery():
		return q.serveDAV
	case q.isBelow("/ocs"):
		return q.serveOCS
	case q.isBelow("/index.php") && !q.isBelow("/index.php/login/v2"): // those are pages
		return q.serveIndexPHP
	}
	return nil
}

// errNotSupported is for what redhen does not have.
var errNotSupported = errors.New("cloud: not here")

// serveIndexPHP answers below /index.php.
func (q *request) serveIndexPHP() error {
	switch rest := strings.TrimPrefix(q.path, "/index.php"); {
	case rest == "/204": // without it Android believes to be behind a hotel's log-in page, and sends nothing
		q.w.WriteHeader(http.StatusNoContent)
		return nil
	case rest == "":
		return q.redirectHandler("/", http.StatusFound)()
	case space.IsWithin(rest, "/settings"): // ownCloud sends people there for a password
		return q.redirectHandler("/me", http.StatusFound)()
	case rest == "/core/preview", rest == "/core/preview.png", space.IsWithin(rest, thumbnailPath):
		return q.withAuth(q.serveThumbnail)
	}
	return errNotSupported
}

func (q *request) redirectHandler(to string, status int) func() error {
	return func() error {
		http.Redirect(q.w, q.r, to, status)
		return nil
	}
}
