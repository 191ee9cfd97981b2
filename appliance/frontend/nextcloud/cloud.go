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

// Person is whose request it is.
type Person struct {
	ID              ident.AccountID
	Login, FullName string
	// Was is the login name of before their circle joined another, if the app still knows them by that.
	Was string
	// Space is their own, Files their view of it, and Marks how much of it this box knows.
	Space ident.ShardID
	Files *space.FS
	Marks syncguard.Space
	// Albums stand in their top folder; nil means none.
	Albums mounts.Albums
	// History changes whenever their space or one of the albums may have lost writes, as in a takeover
	// or a restore. Nil, or an empty text, means that this has never happened.
	History func() string
}

// fingerprint adds the history to the fingerprint of a visit. A desktop app that was restarted has
// no cookie that tells what it has seen, and would delete its own copies of what was lost.
func (p Person) fingerprint(ofVisit string) string {
	// mutant: the fingerprint ignores lost history
	if p.History == nil {
		return ofVisit
	}
	return ofVisit + p.History()
}

// inPaths is the name by which the app knows the person.
func (p Person) inPaths() string { return cmp.Or(p.Was, p.Login) }

// People says who asks.
type People interface {
	// Person returns whose password it is, with the errors of account.Accounts.CheckPassword.
	Person(ctx context.Context, name, password string) (Person, error)
}

// Devices are the passwords of apps; *circle.Circle has them.
type Devices interface {
	LetAppIn(ctx context.Context, login, userAgent string) (password string, err error)
	EndDevice(ctx context.Context, login, password string) error
}

// Config is what the door stands on. All but the last group is needed.
type Config struct {
	People    People
	Devices   Devices
	Uploads   *upload.Uploads
	Previews  *thumbnail.Maker
	Organizer *organizer.Organizer
	// Notices returns what a person must know, in the language of the request's context.
	Notices func(r *http.Request, who ident.AccountID, login string) ([]status.Notice, error)
	// Purge removes a removed thing for good, or all of them for catalog.Root.
	Purge func(ctx context.Context, who Person, node catalog.NodeID) error

	Tongues *langpref.Tongues // nil leaves the language to the apps
	Now     func() time.Time  // nil: time.Now
	Logger  *slog.Logger      // hears of faults of this box; nil: none
}

// Door is the door. It is safe for concurrent use.
type Door struct {
	cfg    Config
	dav    *dav.Handler
	caldav *caldav.Door
	parts  *chunked.Files
	noted  sync.Map // the accounts whose spaces have space.AppProp
}

// New returns the door.
func New(cfg Config) *Door {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	return &Door{cfg: cfg, dav: dav.New(dav.Config{Tongues: cfg.Tongues, Logger: cfg.Logger}), caldav: caldav.New(cfg.Organizer), parts: chunked.New(cfg.Uploads)}
}

// Before returns a handler that answers the apps, and leaves all other requests to next.
func (d *Door) Before(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		q := &request{Door: d, w: w, r: r, path: path.Clean("/" + r.URL.Path)}
		answer := q.route()
		if answer == nil {
			next.ServeHTTP(w, r)
			return
		}
		if strings.Contains(r.URL.Path, "//") { // apps put addresses together as they were typed
			r.URL.Path, r.URL.RawPath = hrefOf(q.path, strings.HasSuffix(r.URL.Path, "/")), ""
		}
		w.Header().Set("X-Content-Type-Options", "nosniff")
		w.Header().Set("Cache-Control", "no-store")
		if err := answer(); err != nil {
			q.fail(err)
		}
	})
}

// route returns what answers the request, nil when it is not for this door.
func (q *request) route() func() error {
	switch {
	case q.path == "/status.php":
		return q.status
	case q.path == "/.well-known/caldav", q.path == "/.well-known/carddav":
		return q.leadTo(davRoot+"/", http.StatusMovedPermanently)
	case q.below("/remote.php"), q.below("/principals"), q.asksForPrincipal():
		return q.remote
	case q.below("/ocs"):
		return q.ocs
	case q.below("/index.php") && !q.below("/index.php/login/v2"): // those are pages
		return q.index
	}
	return nil
}

// errUnknown is for what redhen does not have.
var errUnknown = errors.New("cloud: not here")

// index answers below /index.php.
func (q *request) index() error {
	switch rest := strings.TrimPrefix(q.path, "/index.php"); {
	case rest == "/204": // without it Android believes to be behind a hotel's log-in page, and sends nothing
		q.w.WriteHeader(http.StatusNoContent)
		return nil
	case rest == "":
		return q.leadTo("/", http.StatusFound)()
	case space.Within(rest, "/settings"): // ownCloud sends people there for a password
		return q.leadTo("/me", http.StatusFound)()
	case rest == "/core/preview", rest == "/core/preview.png", space.Within(rest, thumbnails):
		return q.loggedIn(q.preview)
	}
	return errUnknown
}

func (q *request) leadTo(to string, status int) func() error {
	return func() error {
		http.Redirect(q.w, q.r, to, status)
		return nil
	}
}
