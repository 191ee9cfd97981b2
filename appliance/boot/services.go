package boot

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/docs"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/frontend/gateway"
	"redhen/appliance/frontend/hostguard"
	"redhen/appliance/frontend/web/updateonly"
)

// service is a long-running part of a box. An error from run stops the box.
type service struct {
	name            string // prefixes the error
	run             func(context.Context) error
	restrictedModes restrictedModeSet // the modes in which the service runs, besides normal operation

	// outlivesRequests keeps the service running during shutdown until the frontends have finished
	// the requests in progress, which may need it.
	outlivesRequests bool
}

// restrictedModeSet is a set of the restricted modes in which a box can run.
type restrictedModeSet int

const (
	// modeKeyless is the mode of a box that has lost its key. The box does not connect to its peers,
	// and only serves its files for reading.
	modeKeyless restrictedModeSet = 1 << iota
	// modeUpdateOnly is the mode of a box whose release is too old for its circle. The Raft node does
	// not run, because it would misread the stored data.
	modeUpdateOnly

	modeAny = modeKeyless | modeUpdateOnly
)

// services lists the services on which the whole box depends, followed by those of its features.
func (a *Appliance) services() []service {
	list := []service{
		{name: "Raft node", run: a.raftNode.Run, restrictedModes: modeKeyless, outlivesRequests: true},
		{name: "disk", run: a.stateDisk.watch, restrictedModes: modeAny},
		{name: "peer list", run: a.circle.SyncHostMembers, restrictedModes: modeUpdateOnly, outlivesRequests: true},
		{name: "first boot", run: a.runFirstBoot, outlivesRequests: true},
		{name: "Wi-Fi", run: a.wifiController.Run, restrictedModes: modeAny, outlivesRequests: true},
		{name: "Wi-Fi settings from USB", run: a.wifiController.ImportFromUSB, restrictedModes: modeKeyless, outlivesRequests: true},
		{name: "format level", run: a.releaseManager.WatchFormatLevel, outlivesRequests: true},
		{name: "identity record", run: a.maintainIdentityRecord},
		{name: "replacement name", run: a.circle.AdoptReplacedBoxName},
		{name: "shared networks", run: a.recordPartedBoxes},
		{name: "key repair report", run: a.reportKeyRepair},
		{name: "hang report", run: a.reportPreviousHang},
		{name: "screen", run: a.newScreenPresenter(a.screenState, a.raftNode.CircleChanged).Run, restrictedModes: modeAny},
		{name: "reset", run: a.waitForReset, restrictedModes: modeKeyless},
		{name: "reset by SD card", restrictedModes: modeKeyless, run: func(ctx context.Context) error {
			return a.handleSDCardResetRequest(ctx, a.DegradedReason)
		}},
		{name: "mDNS", restrictedModes: modeAny, run: func(ctx context.Context) error {
			return a.runMDNSResponder(ctx, a.advertisedMDNSLabels, a.raftNode.CircleChanged)
		}},
	}
	if a.cfg.ClockSync != nil {
		list = append(list, service{name: "clock", run: func(ctx context.Context) error {
			return a.cfg.ClockSync.Run(ctx, a.raftNode, a.circle.IsClaimed, a.log)
		}})
	}
	return append(list, a.featureServices...)
}

// servicesInMode returns the services that run in a restricted mode.
func (a *Appliance) servicesInMode(mode restrictedModeSet) []service {
	return slices.DeleteFunc(a.services(), func(s service) bool { return s.restrictedModes&mode == 0 })
}

// Run runs the box until ctx is done. It then closes the frontends, transfers Raft leadership to
// boxes in other houses, and shuts everything down safely. If the box stops on its own, Run returns
// the reason.
func (a *Appliance) Run(ctx context.Context) error {
	defer a.close()
	a.runningSince = time.Now()
	group, ctx := errgroup.WithContext(ctx)
	requestsCtx, requestsDone := context.WithCancel(context.WithoutCancel(ctx))
	defer requestsDone()
	frontends := service{name: "frontends", run: func(ctx context.Context) error {
		defer requestsDone()
		return a.serveFrontends(ctx)
	}}
	switch {
	case a.releaseManager.IsReleaseTooOld:
		startServices(ctx, ctx, group, append(a.servicesInMode(modeUpdateOnly), a.updateOnlyFrontends()...))
	case a.boxIdentity.IsKeyless:
		startServices(ctx, requestsCtx, group, append(a.servicesInMode(modeKeyless), frontends, service{name: "key file", run: a.waitForKeyFileChange}))
	default:
		startServices(ctx, requestsCtx, group, append(a.services(), frontends))
		a.log.Info("box started", "box", a.boxIdentity.ID, "port", a.p2pHost.Port())
	}
	return group.Wait()
}

// updateOnlyFrontends returns the frontends of a box that waits for an update.
func (a *Appliance) updateOnlyFrontends() []service {
	list := []service{a.httpService(a.socketListener, a.apiServer().SocketHandler())}
	if a.httpListener != nil {
		auth := a.newPasswordAuthenticator()
		pages := a.apiServer().NetworkHandler(auth, docs.WithManual(updateonly.NewHandler(a.releaseManager.Updater, a.apiServer().Guard(auth, api.Declaration(boxapi.InstallUpdate)), a.log)))
		pages = a.ownNames().MarkForeign(hostguard.RefuseBrowsers(pages))
		list = append(list, a.httpService(a.httpListener, gateway.RejectInternetPlaintext(a.withCaptivePortal(pages, a.circle.WasEverClaimed))))
	}
	return list
}

// httpService returns a service that serves h on l.
func (m *machine) httpService(l net.Listener, h http.Handler) service {
	return service{name: "frontends", run: func(ctx context.Context) error { return m.serveListener(ctx, l, h) }}
}

// startServices starts each service in group. A service that outlives requests runs until requestsCtx
// is done, and any other until ctx is done.
func startServices(ctx, requestsCtx context.Context, group *errgroup.Group, list []service) {
	for _, s := range list {
		until := ctx
		if s.outlivesRequests {
			until = requestsCtx
		}
		group.Go(func() error {
			if err := s.run(until); err != nil {
				return fmt.Errorf("%s: %w", s.name, err)
			}
			return nil
		})
	}
}
