package boot

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/account"
	"redhen/appliance/account/cookie"
	"redhen/appliance/core"
	"redhen/appliance/docs"
	"redhen/appliance/files/integrity"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/apiserver"
	"redhen/appliance/frontend/api/ops"
	"redhen/appliance/frontend/dav"
	"redhen/appliance/frontend/hostguard"
	"redhen/appliance/frontend/relaypause"
	"redhen/appliance/frontend/web"
	"redhen/appliance/frontend/web/passkey"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
)

// Timeouts and limits of the HTTP servers. There is no timeout for a whole request body, because an
// upload over a slow connection may take a day.
const (
	readHeaderTimeout     = 15 * time.Second
	httpIdleTimeout       = 2 * time.Minute
	maxRequestHeaderBytes = 64 << 10
	maxHTTPConns          = 2048
	maxHTTP2Streams       = 100             // a browser queues further requests, which would exceed its share
	shutdownGracePeriod   = 5 * time.Second // how long requests in progress may run after a stop

	// codelessClaimDuration is how long after startup someone on the local network can become the
	// keeper of a new box without entering its claim code, the code that proves ownership. It
	// applies only if nobody is known to have the code.
	codelessClaimDuration = 15 * time.Minute
)

// frontends serves the local API and the network. It implements [core.Frontends].
type frontends struct {
	*machine
	core       *core.Core
	condition  *condition
	names      localNames
	features   *features
	operations *ops.Registry

	webServer *web.Server    // nil if HTTP is disabled
	routes    *http.ServeMux // set when serving begins; HTTP and HTTPS have the same routes
}

// openFrontends opens the local API socket and creates the web UI. No request is answered before the
// box runs.
func (a *Appliance) openFrontends() (err error) {
	if a.socketListener, err = a.cfg.ListenAPISocket(a.cfg.StateDir); err != nil {
		return fmt.Errorf("open %s: %w", api.SocketName, err)
	}
	if !a.cfg.ServesHTTP() {
		return nil
	}
	cfg := a.frontends.webConfig(a.isValidClaimCode)
	if a.frontends.webServer, err = web.New(cfg, a.features.pages()...); err != nil {
		return fmt.Errorf("listen for the web UI: %w", err)
	}
	return nil
}

// run serves the local API and the network frontends until ctx is done. It then lets the
// requests in progress finish. The workers count as such requests.
func (f *frontends) run(ctx context.Context, workers []core.Worker, hasOwnKeeper func() bool) error {
	group, ctx := errgroup.WithContext(ctx)
	serve := func(l net.Listener, h http.Handler) {
		group.Go(func() error { return f.serveListener(ctx, l, h) })
	}
	serve(f.socketListener, f.delayUntilCaughtUp(integrity.Handler(f.apiServer().SocketHandler()), readsDataOverSocket))
	if f.httpListener != nil {
		plain, handler := f.newNetworkHandler(ctx), f.newNetworkHandler(ctx)
		serve(f.httpListener, f.withCaptivePortal(plain, hasOwnKeeper))
		tlsListener := f.core.Gateway.TLSListener()
		group.Go(func() error { return f.serveWithHeaderLimit(ctx, tlsListener, handler, cookie.ServerMaxHeaderBytes) })
		group.Go(func() error { return f.webServer.Run(ctx) })
	}
	startWorkers(ctx, ctx, group, workers)
	return group.Wait()
}

// newNetworkHandler returns the handler for requests from the network. Anyone on the local network
// can reach it, and so can anyone on the internet once remote access is set up. It builds the chain
// from the inside out, so a request passes these lines from the last to the first.
func (f *frontends) newNetworkHandler(ctx context.Context) http.Handler {
	davHandler := f.newDAVHandler()
	f.routes = f.newRoutes(ctx, davHandler)
	handler := routeDAVDiscovery(davHandler, docs.WithManual(f.routes))
	handler = f.features.wrap(core.StageRoutes, handler)
	handler = integrity.Handler(handler)
	handler = f.features.wrap(core.StageApps, handler)
	// The earlier stages come before the refusal. They accept no account password, and browsers use
	// them at custom domains and at the names of reverse proxies.
	handler = hostguard.RefuseBrowsers(handler)
	handler = f.withSiteIsolation(handler)
	handler = f.features.wrap(core.StageDevices, handler)
	handler = account.IdentifyDevices(handler)
	handler = f.core.Authenticator.RecheckPasswords(handler)
	handler = f.core.Gateway.RouteByHost(handler, http.HandlerFunc(f.webServer.ServeComingSoon), f.isAppRequest)
	handler = f.features.wrap(core.StageRaw, handler)
	handler = f.names.own().MarkForeign(handler)
	handler = f.delayUntilLogApplied(ctx, handler)
	handler = relaypause.Handler(handler, f.core.RelayUsage.PauseWith)
	return f.gateNetworkHandler(handler)
}

func (f *frontends) newDAVHandler() http.Handler {
	return dav.NewHandler(dav.Config{
		Auth:                f.newPasswordAuthenticator(),
		SpaceProvider:       f.core.Spaces,
		Hooks:               f.features.davHooks(),
		LanguagePrefs:       f.core.Languages,
		Logger:              f.log,
		IsCircleStateBehind: func() bool { return f.core.Node.IsBehind(ident.CircleShard) },
	})
}

// newRoutes returns the routes of WebDAV, the features' protocols, the API and the pages.
func (f *frontends) newRoutes(ctx context.Context, davHandler http.Handler) *http.ServeMux {
	mux := http.NewServeMux()
	mux.Handle("/dav", davHandler)
	mux.Handle("/dav/", davHandler)
	f.features.mount(ctx, mux)
	if keys, err := passkey.New(f.passkeyConfig()); err != nil {
		f.log.Error("cannot set up passkeys", "err", err)
	} else {
		mux.Handle("/passkey", keys)
		mux.Handle("/passkey/", keys)
	}
	mux.HandleFunc("GET /healthz", f.handleHealthz)
	mux.Handle("/live/", core.CancelRequestsOnDone(ctx, f.webServer)) // these long-lived requests would delay shutdown
	mux.Handle("/", f.withAPI(f.webServer))
	return mux
}

// HasRoute implements [core.Frontends].
func (f *frontends) HasRoute(r *http.Request) bool {
	announced := *r // a preflight belongs to the frontend of the request that will follow it
	if r.Method == http.MethodOptions {
		announced.Method = r.Header.Get("Access-Control-Request-Method")
	}
	_, pattern := f.routes.Handler(&announced)
	return pattern != "/" || f.isAppRequest(r) || strings.HasPrefix(r.URL.Path+"/", docs.URLPrefix) || f.webServer.HasPage(r)
}

// IsOwnHost implements [core.Frontends].
func (f *frontends) IsOwnHost(host string) bool {
	return f.webServer == nil || f.webServer.IsOwnHost(host)
}

// Serve implements [core.Frontends].
func (f *frontends) Serve(ctx context.Context, l net.Listener, h http.Handler) error {
	return f.serveListener(ctx, l, h)
}

func (f *frontends) apiServer() apiserver.Server {
	return apiserver.Server{Operations: f.operations, Logger: f.log, LoginTokens: f.core.Authenticator, BoxKey: f.core.Key}
}

// isAppRequest reports whether a request is for an interface that programs use, as opposed to a page.
func (f *frontends) isAppRequest(r *http.Request) bool {
	first, _, _ := strings.Cut(strings.TrimLeft(r.URL.Path, "/"), "/")
	switch first {
	case "dav", "v1", "metrics", "update", "healthz":
		return true
	}
	return f.features.isAppRequest(r)
}

// routeDAVDiscovery sends OPTIONS and PROPFIND requests to the WebDAV handler, whatever their path.
// Windows queries the root of the server before it mounts a folder below the root.
func routeDAVDiscovery(davHandler, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodOptions || r.Method == "PROPFIND" {
			davHandler.ServeHTTP(w, r)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// handleHealthz responds once the node, on which the frontends depend, has answered a status query.
// If a component hangs, the handler does not respond, and the supervisor that polls it restarts the
// box.
func (f *frontends) handleHealthz(w http.ResponseWriter, r *http.Request) {
	if _, err := f.core.Node.Status(r.Context()); err != nil {
		return // the client has stopped waiting
	}
	io.WriteString(w, "ok\n")
}

// logReplayTimeout is the longest time that requests wait for the node to apply its log after
// startup.
const logReplayTimeout = 10 * time.Second

// delayUntilLogApplied holds back requests that arrive right after startup until the node has
// applied its log and knows all its accounts again. Otherwise a user could be told that a correct
// password is wrong after a power cut. If the peers are offline, the wait times out and the box
// answers from the state that it has. Requests also wait for the box to catch up.
func (f *frontends) delayUntilLogApplied(ctx context.Context, h http.Handler) http.Handler {
	h = f.delayUntilCaughtUp(h, func(r *http.Request) bool { return r.URL.Path != "/healthz" })
	replayCtx, cancel := context.WithTimeout(ctx, logReplayTimeout)
	go func() { // ends at the timeout at the latest
		defer cancel()
		if err := f.core.Node.WaitCircleStateApplied(replayCtx); err != nil && ctx.Err() == nil {
			f.log.Warn("serving requests before the raft log is fully applied", "err", err)
		}
	}()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case <-replayCtx.Done():
			h.ServeHTTP(w, r)
		case <-r.Context().Done():
		}
	})
}

// Notifications implements [core.Frontends].
func (f *frontends) Notifications(r *http.Request, who ident.AccountID, login string) ([]status.Notification, error) {
	list, err := f.webServer.AppNotifications(r, who, login)
	reminder := f.core.Alerts.LastReminder(who)
	for i := range list {
		if list[i].Path == status.FaultsPath {
			list[i].Reminder = reminder
		}
	}
	return append(list, f.core.Alerts.ResolvedNotices(who, i18n.FromContext(r.Context()))...), err
}

func (f *frontends) newPasswordAuthenticator() *dav.PasswordAuthenticator {
	return dav.NewPasswordAuthenticator(f.core.Authenticator, account.DigestRealm, nil)
}

// passkeyConfig returns the configuration for passkey logins at the public name.
func (f *frontends) passkeyConfig() passkey.Config {
	return passkey.Config{
		Store:                f.core.Circle,
		SessionVerifier:      f.core.Authenticator,
		PasskeyAuthenticator: f.core.Authenticator.NewPasskeyAuthenticator(),
		LanguagePrefs:        f.core.Languages,
		Logger:               f.log,
		RelyingParty:         f.core.Gateway.RelyingParty,
		ExplainErrorTo:       f.webServer.ExplainErrorTo,
	}
}
