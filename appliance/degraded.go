package appliance

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/web"
	"redhen/appliance/health/degraded"
	"redhen/provision/ident"
	"redhen/raftnode"
)

// A box that has lost its key or its circle state still runs, so that it can recover or serve its
// files for reading. A gate in front of each frontend tells clients what is missing.

// DegradedReason returns the reason why the box cannot operate normally, or the zero value if it
// can.
func (a *Appliance) DegradedReason() degraded.Reason {
	if why := a.fallbackReason.Load(); why != nil {
		return *why
	}
	switch lacks := a.circle.IsStateMissing(); {
	case a.isKeyless && lacks:
		return degraded.Reason{Code: degraded.CodeNoBoxKeyOrCircleState}
	case a.isKeyless && len(a.circle.Roster().Members()) == 1:
		return degraded.Reason{Code: degraded.CodeNoBoxKeySoleBox}
	case a.isKeyless:
		return degraded.Reason{Code: degraded.CodeNoBoxKey}
	case !lacks:
		return degraded.Reason{}
	}
	switch known := a.knownBoxes(); {
	case len(known) == 0:
		return degraded.Reason{Code: degraded.CodeNoCircleStatePeersUnknown}
	case slices.Equal(known, []ident.BoxID{a.id}):
		return degraded.Reason{Code: degraded.CodeNoCircleStateSoleBox}
	}
	return degraded.Reason{Code: degraded.CodeNoCircleState}
}

// waitForCircleState blocks while the box lacks its circle state. It returns false if ctx is done
// first.
func (a *Appliance) waitForCircleState(ctx context.Context) bool {
	for {
		changed := a.node.CircleChanged()
		if !a.circle.IsStateMissing() {
			return true
		}
		select {
		case <-ctx.Done():
			return false
		case <-changed:
		}
	}
}

// runFirstBoot applies the settings on the SD card, once the box knows whether it belongs to a
// circle and to which.
func (a *Appliance) runFirstBoot(ctx context.Context) error {
	if !a.waitForCircleState(ctx) {
		return nil
	}
	return a.firstBoot.Run(ctx)
}

// logReplayGracePeriod is how long after startup a box may take to recover its circle state from its
// log before clients are told that the box is degraded.
const logReplayGracePeriod = 2 * time.Second

// gateWhenDegraded returns a handler that normally passes requests to open. While the box is
// degraded, it uses the handler that whenDegraded returns instead.
func (a *Appliance) gateWhenDegraded(open http.Handler, whenDegraded func(degraded.Reason) http.Handler) http.Handler {
	replayDeadline := time.Now().Add(logReplayGracePeriod)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if a.node != nil && time.Now().Before(replayDeadline) {
			ctx, cancel := context.WithDeadline(r.Context(), replayDeadline)
			a.waitForCircleState(ctx)
			cancel()
		}
		// mutant: leave the doors of a stuck box open
		if why := a.DegradedReason(); !why.IsZero() {
			whenDegraded(why).ServeHTTP(w, r)
			return
		}
		open.ServeHTTP(w, r)
	})
}

// gateLocalAPI puts the gate for degraded mode in front of the local API.
func (a *Appliance) gateLocalAPI(open http.Handler) http.Handler {
	return a.gateWhenDegraded(open, api.DegradedAPI{BoxInfo: a.BoxInfo, Reset: a.ArchiveAndReset, FullAPI: open, Logger: a.log}.Handler)
}

// gateNetworkHandler puts the gate for degraded mode in front of the frontends for users and their
// clients.
func (a *Appliance) gateNetworkHandler(open http.Handler) http.Handler {
	pages := sync.OnceValues(a.newDegradedPages) // most boxes never need these pages
	return a.gateWhenDegraded(open, func(why degraded.Reason) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			// mutant: take writes without a key
			switch degradedPages, err := pages(); {
			case a.node != nil && r.URL.Path == "/healthz":
				a.handleHealthz(w, r)
			case why.CanReadFiles() && isReadOrLoginRequest(r):
				open.ServeHTTP(w, r)
			case err != nil:
				a.log.Error("pages", "err", err)
				http.Error(w, why.FullText(nil), http.StatusServiceUnavailable)
			default:
				rejectInternetPlaintext(degradedPages.Handler(why)).ServeHTTP(w, r)
			}
		})
	})
}

func (a *Appliance) newDegradedPages() (*web.DegradedServer, error) {
	cfg := web.DegradedConfig{BoxName: a.identity.Load().Name, BootsFromSDCard: a.cfg.BootDir != "", Logger: a.log}
	if a.wifiControl != nil {
		cfg.Wifi = a.wifiControl
	}
	return web.NewDegradedServer(cfg)
}

// isReadOrLoginRequest reports whether a request is one that users need in order to log in, log out
// or read files.
func isReadOrLoginRequest(r *http.Request) bool {
	top, _, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	switch r.Method {
	case http.MethodOptions, "PROPFIND":
		return true
	case http.MethodGet, http.MethodHead:
		return slices.Contains([]string{"dav", "login", "files", "get", "small", "zip", "live"}, top)
	}
	return r.Method == http.MethodPost && (top == "login" || top == "logout")
}

// runKeyless runs only the services that are needed to read files. The box has no key, so it does
// not connect to its peers.
func (a *Appliance) runKeyless(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	nodeCtx, stopNode := context.WithCancel(context.WithoutCancel(ctx))
	group.Go(func() error { return wrapServiceError("node", a.node.Run(nodeCtx)) })
	group.Go(func() error {
		defer stopNode()
		return wrapServiceError("doors", a.serveFrontends(ctx))
	})
	group.Go(func() error { return wrapServiceError("key", a.waitForKeyFileChange(ctx)) })
	group.Go(func() error { return wrapServiceError("old life", a.waitForReset(ctx)) })
	a.startDegradedModeServices(ctx, group)
	return group.Wait()
}

// startDegradedModeServices starts the services that let a keeper find a degraded box and repair it.
func (a *Appliance) startDegradedModeServices(ctx context.Context, group *errgroup.Group) {
	group.Go(func() error { return wrapServiceError("wifi", a.runWifi(ctx)) })
	group.Go(func() error { return wrapServiceError("stick", a.importWifiFromUSB(ctx)) })
	group.Go(func() error { return wrapServiceError("panel", a.runPanel(ctx)) })
	group.Go(func() error { return wrapServiceError("names", a.runMDNSResponder(ctx)) })
	group.Go(func() error { return wrapServiceError("card", a.handleSDCardResetRequest(ctx)) })
}

// waitForKeyFileChange returns [raftnode.ErrRestartRequired] when someone has replaced the key
// file, or nil when ctx is done.
func (a *Appliance) waitForKeyFileChange(ctx context.Context) error {
	for !a.keyFiles.HasChanged() {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(a.cfg.RetryDelay):
		}
	}
	return raftnode.ErrRestartRequired
}
