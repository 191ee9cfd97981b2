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

// A box that lacks its key or its circle's records runs, so that it can heal or show its files. One gate
// stands before each of its doors, and says what it lacks.

// Stuck says why the box cannot do its work now; zero: it can.
func (a *Appliance) Stuck() degraded.Reason {
	if why := a.halted.Load(); why != nil {
		return *why
	}
	switch lacks := a.circle.Lacks(); {
	case a.keyless && lacks:
		return degraded.Reason{Code: degraded.KeyAndRecords}
	case a.keyless && len(a.circle.Roster().Members()) == 1:
		return degraded.Reason{Code: degraded.KeyAlone}
	case a.keyless:
		return degraded.Reason{Code: degraded.Key}
	case !lacks:
		return degraded.Reason{}
	}
	switch known := a.knownBoxes(); {
	case len(known) == 0:
		return degraded.Reason{Code: degraded.RecordsUnknown}
	case slices.Equal(known, []ident.BoxID{a.id}):
		return degraded.Reason{Code: degraded.RecordsAlone}
	}
	return degraded.Reason{Code: degraded.Records}
}

// awaitRecords waits while the box lacks its circle's records, and reports whether that ended before ctx did.
func (a *Appliance) awaitRecords(ctx context.Context) bool {
	for {
		news := a.node.News()
		if !a.circle.Lacks() {
			return true
		}
		select {
		case <-ctx.Done():
			return false
		case <-news:
		}
	}
}

// followCard does what the card asks for, once the box knows whose it is.
func (a *Appliance) followCard(ctx context.Context) error {
	if !a.awaitRecords(ctx) {
		return nil
	}
	return a.start.Run(ctx)
}

// replayFor is how long after its start a box is given to find its records in its log, before anybody is alarmed.
const replayFor = 2 * time.Second

// gate has shut answer in the place of open while the box is stuck.
func (a *Appliance) gate(open http.Handler, shut func(degraded.Reason) http.Handler) http.Handler {
	replayed := time.Now().Add(replayFor)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if a.node != nil && time.Now().Before(replayed) {
			ctx, end := context.WithDeadline(r.Context(), replayed)
			a.awaitRecords(ctx)
			end()
		}
		// mutant: leave the doors of a stuck box open
		if why := a.Stuck(); !why.IsZero() {
			shut(why).ServeHTTP(w, r)
			return
		}
		open.ServeHTTP(w, r)
	})
}

// localGate stands before the door of commands.
func (a *Appliance) localGate(open http.Handler) http.Handler {
	return a.gate(open, api.Stuck{Box: a.About, Anew: a.SetAside, Files: open, Logger: a.log}.Handler)
}

// publicGate stands before the doors of people and their programs.
func (a *Appliance) publicGate(open http.Handler) http.Handler {
	pages := sync.OnceValues(a.stuckPages) // most boxes never need them
	return a.gate(open, func(why degraded.Reason) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			// mutant: take writes without a key
			switch shut, err := pages(); {
			case a.node != nil && r.URL.Path == "/healthz":
				a.signOfLife(w, r)
			case why.Readable() && fetchesFiles(r):
				open.ServeHTTP(w, r)
			case err != nil:
				a.log.Error("pages", "err", err)
				http.Error(w, why.Sentence(nil), http.StatusServiceUnavailable)
			default:
				homeOnly(shut.Handler(why)).ServeHTTP(w, r)
			}
		})
	})
}

func (a *Appliance) stuckPages() (*web.Stuck, error) {
	cfg := web.StuckConfig{Name: a.plate.Load().Name, Card: a.cfg.Boot != "", Logger: a.log}
	if a.air != nil {
		cfg.Wifi = a.air
	}
	return web.NewStuck(cfg)
}

// fetchesFiles reports whether a request is one of those by which people log in and read.
func fetchesFiles(r *http.Request) bool {
	top, _, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	switch r.Method {
	case http.MethodOptions, "PROPFIND":
		return true
	case http.MethodGet, http.MethodHead:
		return slices.Contains([]string{"dav", "login", "files", "get", "small", "zip", "live"}, top)
	}
	return r.Method == http.MethodPost && (top == "login" || top == "logout")
}

// showFiles runs no more of a box than reading needs. It has no key, so it meets nobody.
func (a *Appliance) showFiles(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	inner, doorsClosed := context.WithCancel(context.WithoutCancel(ctx))
	group.Go(func() error { return ended("node", a.node.Run(inner)) })
	group.Go(func() error {
		defer doorsClosed()
		return ended("doors", a.serveDoors(ctx))
	})
	group.Go(func() error { return ended("key", a.awaitKey(ctx)) })
	group.Go(func() error { return ended("old life", a.awaitAnew(ctx)) })
	a.beFound(ctx, group)
	return group.Wait()
}

// beFound runs what lets its keeper find a box that is stuck, and help it.
func (a *Appliance) beFound(ctx context.Context, group *errgroup.Group) {
	group.Go(func() error { return ended("wifi", a.keepWifi(ctx)) })
	group.Go(func() error { return ended("stick", a.readSticks(ctx)) })
	group.Go(func() error { return ended("panel", a.showPanel(ctx)) })
	group.Go(func() error { return ended("names", a.answerNames(ctx)) })
	group.Go(func() error { return ended("card", a.heedCard(ctx)) })
}

// awaitKey returns raftnode.ErrAnew when somebody has put another key file there.
func (a *Appliance) awaitKey(ctx context.Context) error {
	for !a.keys.Changed() {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(a.cfg.TryAgain):
		}
	}
	return raftnode.ErrAnew
}
