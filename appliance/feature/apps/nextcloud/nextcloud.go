// Package nextcloud is the HTTP frontend for clients that users already have: the Nextcloud and
// ownCloud apps, and the calendars and address books of phones and computers.
//
// The package implements only what these clients request, not all of Nextcloud. It rejects all
// other requests in a form that the clients tolerate. It merely translates requests into calls to
// package space. A space is a replicated file tree, such as the files of one user or of an album.
//
// DESIGN.md lists the URLs, the clients, and what was tested with each client.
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
	"redhen/appliance/feature/apps/nextcloud/chunked"
	"redhen/appliance/feature/apps/nextcloud/mounts"
	"redhen/appliance/feature/apps/nextcloud/syncguard"
	"redhen/appliance/feature/devices/device"
	"redhen/appliance/files/integrity"
	"redhen/appliance/files/space"
	"redhen/appliance/files/thumbnail"
	"redhen/appliance/files/upload"
	"redhen/appliance/frontend/dav"
	"redhen/appliance/health/status"
	"redhen/provision/ident"
	"redhen/provision/lru"
	"redhen/raftnode/fsm/catalog"
)

// User is the authenticated user of a request.
type User struct {
	ID              ident.AccountID
	Login, FullName string
	// FormerLogin is the login name that the user had before their circle merged into another. It
	// is set only if the app still uses that name.
	FormerLogin string
	// SpaceID is the ID of the user's own space. Files is the user's view of that space, and
	// ReadState reports how up to date this box is with it.
	SpaceID   ident.ShardID
	Files     *space.FS
	ReadState syncguard.ReadState
	// AlbumSource lists the albums that appear in the user's root folder. Nil means that there are
	// none.
	AlbumSource mounts.AlbumSource
	// LossHistory returns when the user's files may have lost writes. Nil means never.
	LossHistory func() LossHistory
	// BeforeReupload is [syncguard.Guard.BeforeReupload]. It may be nil.
	BeforeReupload func(context.Context) error
}

// urlLogin returns the login name that the app uses for the user in URL paths.
func (p User) urlLogin() string { return cmp.Or(p.FormerLogin, p.Login) }

// Authenticator authenticates the users of apps.
type Authenticator interface {
	// Authenticate returns the user with the given login name and password. Its errors are those of
	// [account.Authenticator.CheckPassword].
	Authenticate(ctx context.Context, name, password string) (User, error)
}

// AppPasswordStore creates and revokes app passwords. [circle.Circle] implements it.
type AppPasswordStore interface {
	IssueAppPasswordForClient(ctx context.Context, login, userAgent string) (password string, err error)
	RevokeAppPasswordBySecret(ctx context.Context, login, password string) error
}

// Config holds the dependencies of a Frontend. All fields are required, except for those of the last
// group.
type Config struct {
	Authenticator      Authenticator
	AppPasswords       AppPasswordStore
	Tickets            TicketIssuer
	Shares             ShareSource
	UploadManager      *upload.Manager
	ThumbnailGenerator *thumbnail.Generator
	// ListNotifications returns the notifications that a user's app must show, in the language of the
	// request's context.
	ListNotifications func(r *http.Request, user ident.AccountID, login string) ([]status.Notification, error)
	// PurgeTrash takes an item out of the trash listing. If node is [catalog.RootNodeID], it empties the
	// trash.
	PurgeTrash func(ctx context.Context, user User, node catalog.NodeID) error

	ActivitySource ActivitySource   // nil means that apps are not notified of activity
	FormatLevel    func() uint64    // returns the circle's format level; nil means 1
	LanguagePrefs  *langpref.Store  // nil means the language that the app requests
	Now            func() time.Time // nil means time.Now
	Logger         *slog.Logger     // logs internal errors; nil disables logging
}

// Frontend serves the Nextcloud, CalDAV and CardDAV requests of apps. It is safe for concurrent
// use.
type Frontend struct {
	cfg                    Config
	davHandler             *dav.Handler
	calendars              CalendarServer // nil unless [Frontend.ServeCalendars] was called
	chunkedUploads         *chunked.Registry
	albumSummaries         *lru.Cache[albumSummaryKey, *albumSummary]
	accountsWithAppUploads sync.Map // set of accounts whose spaces have [space.AppHasUploadedProp]
}

// New returns a Frontend with the given configuration.
func New(cfg Config) *Frontend {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	if cfg.FormatLevel == nil {
		cfg.FormatLevel = func() uint64 { return 1 }
	}
	return &Frontend{
		cfg:            cfg,
		davHandler:     newDAVHandler(cfg, nil),
		chunkedUploads: chunked.New(cfg.UploadManager),
		albumSummaries: lru.New[albumSummaryKey, *albumSummary](maxCachedAlbumSummaries),
	}
}

// newDAVHandler returns the handler to which the frontend passes requests for files. guard may be nil.
func newDAVHandler(cfg Config, guard dav.Guard) *dav.Handler {
	return dav.NewHandler(dav.Config{
		Hooks:         dav.Hooks{Guard: guard, Uploads: iPhoneIDMarker{uploadObserver{}, cfg.FormatLevel}},
		LanguagePrefs: cfg.LanguagePrefs,
		Now:           cfg.Now,
		Logger:        cfg.Logger,
	})
}

// Middleware returns a handler that serves the requests of apps and passes all other requests to
// next.
func (f *Frontend) Middleware(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		q := &request{Frontend: f, w: w, r: r, path: path.Clean("/" + r.URL.Path)}
		handler := q.route()
		if handler == nil {
			next.ServeHTTP(w, r)
			return
		}
		if strings.Contains(r.URL.Path, "//") { // apps append paths to a server URL that may end in a slash
			r.URL.Path, r.URL.RawPath = entryHref(q.path, strings.HasSuffix(r.URL.Path, "/")), ""
		}
		if device.IsIPhoneApp(r.UserAgent()) {
			r = r.WithContext(context.WithValue(r.Context(), fromIPhoneKey{}, true))
		}
		if q.isBelow(uploadsRoot) { // package chunked verifies the whole file
			q.r = integrity.VerifyRequest(r, integrity.Body)
		} else {
			q.r = integrity.VerifyRequest(r, integrity.Body|integrity.File)
		}
		w.Header().Set("X-Content-Type-Options", "nosniff")
		w.Header().Set("Cache-Control", "no-store")
		if err := handler(); err != nil {
			q.writeError(err)
		}
	})
}

// Handles reports whether [Frontend.Middleware] would serve the request itself.
func (f *Frontend) Handles(r *http.Request) bool {
	q := &request{Frontend: f, r: r, path: path.Clean("/" + r.URL.Path)}
	return q.route() != nil
}

// route returns the handler for the request, or nil if the request is not for this frontend.
func (q *request) route() func() error {
	switch {
	case q.path == "/status.php":
		return q.serveStatus
	case q.hasCalendars() && (q.path == "/.well-known/caldav" || q.path == "/.well-known/carddav"):
		return q.redirectHandler(davRoot+"/", http.StatusMovedPermanently)
	case q.isBelow(streamRoot):
		return q.serveStream
	case q.isBelow("/remote.php"), q.hasCalendars() && (q.isBelow("/principals") || q.isPrincipalDiscovery()):
		return q.serveDAV
	case q.isBelow("/ocs"):
		return q.serveOCS
	case q.isBelow("/index.php") && !q.isBelow("/index.php/login/v2"): // the web frontend serves the login flow
		return q.serveIndexPHP
	}
	return nil
}

// errNotSupported is returned for Nextcloud endpoints and resources that redhen does not have.
var errNotSupported = errors.New("nextcloud: not supported")

// serveIndexPHP serves the paths below /index.php.
func (q *request) serveIndexPHP() error {
	switch rest := strings.TrimPrefix(q.path, "/index.php"); {
	case rest == "/204": // Android's connectivity check; without a 204 it assumes a captive portal and uploads nothing
		q.w.WriteHeader(http.StatusNoContent)
		return nil
	case rest == "":
		return q.redirectHandler("/", http.StatusFound)()
	case space.IsWithin(rest, "/settings"): // the ownCloud app sends users there to create an app password
		return q.redirectHandler("/me", http.StatusFound)()
	case rest == "/core/preview", rest == "/core/preview.png", space.IsWithin(rest, thumbnailPath):
		return q.withAuth(q.serveThumbnail)
	}
	return errNotSupported
}

// redirectHandler returns a handler that redirects to the given URL.
func (q *request) redirectHandler(to string, status int) func() error {
	return func() error {
		http.Redirect(q.w, q.r, to, status)
		return nil
	}
}
