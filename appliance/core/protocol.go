package core

import (
	"context"
	"net"
	"net/http"

	"redhen/appliance/frontend/dav"
	"redhen/appliance/health/status"
	"redhen/provision/ident"
)

// Protocol is what a feature serves over HTTP besides its pages and operations. It must authenticate
// each request itself. Each field may be nil.
type Protocol struct {
	// Mount registers routes. It is called once for HTTP and once for HTTPS. ctx is done when the box
	// begins to shut down.
	Mount func(ctx context.Context, mux *http.ServeMux)
	// Middleware wraps the handlers of all later stages. It is called as often as Mount.
	Middleware map[Stage]func(next http.Handler) http.Handler
	// IsAppRequest selects the requests of programs that cannot follow a redirect to another name.
	IsAppRequest func(*http.Request) bool
	// WebDAV extends the WebDAV server at /dav/. One feature at most sets each hook.
	WebDAV dav.Hooks
}

// Stage is a place in the chain of handlers. A request passes the stages in the order of their
// declaration, and the features of one stage in the order of the list.
type Stage int

const (
	// StageRaw sees a request before anything redirects it or cleans its path.
	StageRaw Stage = iota
	// StageDevices follows the checks for HTTPS. The request's context records which device logs in.
	StageDevices
	// StageSites takes the requests for hosted sites, at any host name. It must not accept the
	// password of an account.
	StageSites
	// StageApps sees only the requests for the box itself, and no browser's at a foreign host name.
	StageApps
	// StageRoutes is the last stage. After it, WebDAV takes all OPTIONS and PROPFIND requests, and the
	// routes take the others.
	StageRoutes
)

// Frontends is the HTTP side of the running box.
type Frontends interface {
	// IsOwnHost reports whether host is an IP address or a name of this box or its circle.
	IsOwnHost(host string) bool
	// HasRoute reports whether a page, the API, the manual or a mounted protocol would answer r.
	HasRoute(r *http.Request) bool
	// Notifications returns the notifications that a user's apps display.
	Notifications(r *http.Request, who ident.AccountID, login string) ([]status.Notification, error)
	// Serve serves h on another listener, with the box's timeouts and limits, until ctx is done.
	Serve(ctx context.Context, l net.Listener, h http.Handler) error
}

// CancelRequestsOnDone wraps h so that its requests are also cancelled when ctx is done.
func CancelRequestsOnDone(ctx context.Context, h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requestCtx, cancel := context.WithCancel(r.Context())
		defer cancel()
		defer context.AfterFunc(ctx, cancel)()
		h.ServeHTTP(w, r.WithContext(requestCtx))
	})
}
