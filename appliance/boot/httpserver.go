package boot

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/account"
	"redhen/appliance/account/audit"
	"redhen/appliance/account/cookie"
	"redhen/appliance/account/langpref"
	"redhen/appliance/docs"
	"redhen/appliance/feature/apps/nextcloud"
	"redhen/appliance/feature/backups/usb"
	"redhen/appliance/feature/buckets/s3"
	"redhen/appliance/feature/maintenance"
	"redhen/appliance/feature/services/email"
	"redhen/appliance/feature/services/hosting"
	"redhen/appliance/feature/services/oidc"
	"redhen/appliance/feature/services/program"
	"redhen/appliance/feature/services/servicehost"
	"redhen/appliance/feature/services/tunnel"
	"redhen/appliance/feature/sharing/activity"
	"redhen/appliance/feature/sharing/activity/dailymail"
	"redhen/appliance/feature/sharing/sharelink"
	"redhen/appliance/feature/sitehost/access"
	"redhen/appliance/files/integrity"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/frontend/api/ops"
	"redhen/appliance/frontend/dav"
	"redhen/appliance/frontend/hostguard"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web"
	"redhen/appliance/frontend/web/passkey"
	"redhen/appliance/health/alert"
	"redhen/appliance/i18n"
	"redhen/appliance/system/firstboot"
	"redhen/board/panel"
	"redhen/images/layout"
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

// frontends holds the HTTP frontends and the services that only they use.
type frontends struct {
	claimCode        string          // code that a user enters to prove ownership of the box, to become its keeper or reset a forgotten password
	languagePrefs    *langpref.Store // each user's preferred language
	alertNotifier    *alert.Notifier
	auditLog         *audit.Log
	activityService  *activity.Service
	oidcProvider     *oidc.Provider
	serviceHost      *servicehost.Host
	programHost      *hosting.Host
	programManager   *program.Manager
	serviceEmails    *email.Addresses
	dailyMail        *dailymail.Mailer
	dataDisks        *dataDiskManager    // nil unless the box runs from an SD card
	usbDisks         *usb.Disks          // for backups; nil unless the box runs from an SD card
	frontendServices sharedServices      // used by both the web UI and the Nextcloud frontend
	nextcloudHandler *nextcloud.Frontend // only served if HTTP is enabled
	s3Handler        *s3.Handler
	claimGuard       page.ClaimGuard // decides who may become the keeper of a new box

	// openFeatures collects these fields from the features.
	operations       *ops.Registry
	pages            web.Features
	featureServices  []service
	featureJobs      []func(context.Context) error
	maintenancePages *maintenance.Pages

	// The remaining fields are nil if HTTP is disabled.
	webServer  *web.Server
	siteGate   *access.Gate
	shareLinks *sharelink.Manager
}

// openFrontends opens the local API socket and creates the HTTP frontends. No request is answered
// before serveFrontends runs.
func (a *Appliance) openFrontends() (err error) {
	a.claimCode = newClaimCode()
	if _, ok := a.cfg.UpdateConfig.SDCardInstallTarget(); ok {
		a.dataDisks = a.newDataDiskManager()
	}
	a.usbDisks = a.newUSBDisks()
	a.hasDisplay = a.cfg.ScreenAndLight.Screen != nil && panel.IsDisplayConnected(a.cfg.MachineFS)
	if a.socketListener, err = a.cfg.ListenAPISocket(a.cfg.StateDir); err != nil {
		return fmt.Errorf("open %s: %w", api.SocketName, err)
	}
	a.languagePrefs = langpref.New(a.spaceProvider, time.Now)
	a.alertNotifier = a.newAlerter()
	a.openOIDCProvider()
	a.openSharedServices()
	a.openActivityFeed()
	a.nextcloudHandler = a.newNextcloudHandler()
	a.s3Handler = s3.NewHandler(s3.Config{Node: a.raftNode, Box: a.boxIdentity.ID, Buckets: a.Buckets(), IsOwnHost: a.isOwnHost, ThrottleVisitor: a.gateway.VisitorBandwidthShaper.Throttle, Logger: a.log})
	a.serviceHost = a.newServiceHost()
	a.programHost = a.newProgramHost()
	a.programManager = a.newProgramManager()
	a.claimGuard = web.NewClaimPolicy("", a.codelessClaimWindow(), nil).WithAltCode(a.isValidClaimCode)
	a.openFeatures()
	if !a.servesHTTP() {
		return nil
	}
	if a.webServer, err = web.New(a.webConfig(), a.pages); err != nil {
		return fmt.Errorf("listen for the web UI: %w", err)
	}
	return nil
}

// serveFrontends serves the local API and the network frontends until ctx is done. It then lets the
// requests in progress finish.
func (a *Appliance) serveFrontends(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	serve := func(l net.Listener, h http.Handler) {
		group.Go(func() error { return a.serveListener(ctx, l, h) })
	}
	serve(a.socketListener, a.delayUntilCaughtUp(integrity.Handler(a.apiServer().SocketHandler()), readsDataOverSocket))
	if a.httpListener != nil {
		serve(a.httpListener, a.withCaptivePortal(a.newNetworkHandler(ctx), a.hasOwnKeeper))
		tlsListener, handler := a.gateway.TLSListener(), a.newNetworkHandler(ctx)
		group.Go(func() error { return a.serveWithHeaderLimit(ctx, tlsListener, handler, cookie.ServerMaxHeaderBytes) })
		group.Go(func() error { return a.webServer.Run(ctx) })
	}
	for _, run := range a.featureJobs {
		group.Go(func() error { return run(ctx) })
	}
	return group.Wait()
}

// cancelRequestsOnDone wraps h so that its requests are also cancelled when ctx is done.
func cancelRequestsOnDone(ctx context.Context, h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requestCtx, cancel := context.WithCancel(r.Context())
		defer cancel()
		defer context.AfterFunc(ctx, cancel)()
		h.ServeHTTP(w, r.WithContext(requestCtx))
	})
}

// newNetworkHandler returns the handler for requests from the network. Anyone on the local network
// can reach it, and so can anyone on the internet once remote access is set up.
func (a *Appliance) newNetworkHandler(ctx context.Context) http.Handler {
	mux := http.NewServeMux()
	davHandler := dav.NewHandler(dav.Config{
		Auth:          a.newPasswordAuthenticator(),
		SpaceProvider: a.spaceProvider, AlbumLister: a.Albums(), SiteLister: a.Sites(), Organizer: a.frontendServices.organizer, LanguagePrefs: a.languagePrefs, Logger: a.log,
		IsCircleStateBehind: func() bool { return a.raftNode.IsBehind(ident.CircleShard) },
	})
	mux.Handle("/dav", davHandler)
	mux.Handle("/dav/", davHandler)
	a.oidcProvider.Register(mux)
	if keys, err := passkey.New(a.passkeyConfig()); err != nil {
		a.log.Error("cannot set up passkeys", "err", err)
	} else {
		mux.Handle("/passkey", keys)
		mux.Handle("/passkey/", keys)
	}
	mux.Handle("GET "+tunnel.Path, cancelRequestsOnDone(ctx, http.HandlerFunc(a.serviceHost.ServeRunner)))
	mux.HandleFunc("GET /healthz", a.handleHealthz)
	mux.Handle("/live/", cancelRequestsOnDone(ctx, a.webServer)) // these long-lived requests would delay shutdown
	mux.Handle("/", a.withAPI(a.webServer))
	handler := a.nextcloudHandler.Middleware(integrity.Handler(oidc.WithPreflight(routeDAVDiscovery(davHandler, docs.WithManual(mux)))))
	// Sites and S3 come before the refusal. They accept no account password, and browsers use them at
	// custom domains and at the names of reverse proxies.
	handler = a.withSiteIsolation(hostguard.RefuseBrowsers(handler))
	handler = a.frontendServices.devices.Middleware(handler)
	handler = account.IdentifyDevices(handler)
	handler = a.routeS3(mux, a.gateway.RouteByHost(handler, http.HandlerFunc(a.webServer.ServeComingSoon), a.isAppRequest))
	return a.gateNetworkHandler(a.delayUntilLogApplied(ctx, a.ownNames().MarkForeign(handler)))
}

// isAppRequest reports whether a request is for an interface that programs use, as opposed to a page.
func (a *Appliance) isAppRequest(r *http.Request) bool {
	first, _, _ := strings.Cut(strings.TrimLeft(r.URL.Path, "/"), "/")
	switch first {
	case "dav", "v1", "metrics", "update", "healthz":
		return true
	}
	return a.nextcloudHandler.Handles(r)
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
func (a *Appliance) handleHealthz(w http.ResponseWriter, r *http.Request) {
	if _, err := a.raftNode.Status(r.Context()); err != nil {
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
func (a *Appliance) delayUntilLogApplied(ctx context.Context, h http.Handler) http.Handler {
	h = a.delayUntilCaughtUp(h, func(r *http.Request) bool { return r.URL.Path != "/healthz" })
	replayCtx, cancel := context.WithTimeout(ctx, logReplayTimeout)
	go func() { // ends at the timeout at the latest
		defer cancel()
		if err := a.raftNode.WaitCircleStateApplied(replayCtx); err != nil && ctx.Err() == nil {
			a.log.Warn("serving requests before the raft log is fully applied", "err", err)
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

// BoxInfo returns the identity, addresses and setup state of this box.
func (a *Appliance) BoxInfo() boxapi.BoxInfo {
	b := boxapi.BoxInfo{ID: a.boxIdentity.ID, WebAddress: a.Addr(), PeerPort: a.p2pHost.Port(), PeerAddresses: a.p2pHost.Addrs(), MaxFormatLevel: layout.FormatLevel, DegradedReason: a.DegradedReason()}
	if !b.DegradedReason.IsZero() {
		return b
	}
	b.ClaimCode, b.HasPrintedClaimCode, b.FirstBoot = a.claimCode, a.firstBoot.HasClaimCode(), boxapi.NewFirstBootStatus(i18n.English(), a.firstBoot.State())
	if a.firstBoot.IsGift() {
		b.ClaimCode = "" // a box prepared as a gift accepts only its printed code, not this one
	}
	b.CircleFormatLevel, _, _ = a.circle.FormatLevels() // zero if unknown
	r := a.circle.Roster()
	if r == nil {
		return b
	}
	me, _ := r.Box(b.ID)
	h, _ := r.House(me.House)
	b.IsGift, b.HasLeftCircle = me.IsUnclaimedGift, a.circle.HasRetired()
	if !b.IsGift && !b.HasLeftCircle && b.FirstBoot.Phase != firstboot.StageAwaitingNewPassword {
		b.ClaimCode = ""
	}
	b.IsClaimed, b.CircleName, b.Name, b.HouseName = r.IsActive(b.ID) || me.Status.IsLockedOut(), r.Name(), me.Name, h.Name
	return b
}

// errWebUINotServing means that the box's own web UI did not answer a health check.
var errWebUINotServing = errors.New("the web UI is not responding")

// checkWebUIServing returns an error if the box is degraded or its web UI does not answer /healthz. It
// uses the IP address, because not every Linux system resolves the name localhost.
func (a *Appliance) checkWebUIServing(ctx context.Context) error {
	if why := a.DegradedReason(); !why.IsZero() {
		return fmt.Errorf("the box is degraded: %s", why.Code)
	}
	if a.httpListener != nil && boxapi.CheckWebServer(ctx, a.Addr()) != nil {
		return errWebUINotServing
	}
	return nil
}
