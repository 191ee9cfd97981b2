// Package servicehost is the part of a box that hosts services. It accepts the connections of
// runners, serves their lease and S3 requests, and proxies visitors to the runner that holds the
// lease, through another box if necessary. Package lease defines runners and runs.
package servicehost

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"redhen/appliance/feature/buckets/bucket"
	"redhen/appliance/feature/buckets/s3"
	"redhen/appliance/feature/services/lease"
	"redhen/appliance/feature/services/service"
	"redhen/appliance/feature/services/tunnel"
	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/public/peerhttp"
	"redhen/provision/ident"
	"redhen/provision/p2p"
)

const (
	// MaxRunners limits the runners that are connected to one box. One service may have half.
	MaxRunners = 16
	// MaxRequests limits the visitors' requests, including open WebSockets, that a box passes to
	// its own runners at once.
	MaxRequests = 192
	// MaxForwardedRequests limits those that it passes to other boxes. Each takes a stream of a
	// connection that replication also uses.
	MaxForwardedRequests = 64

	maxHeaderBytes = 64 << 10
)

var (
	errHidden         = errors.New("the keeper of this box has hidden the service")
	errTooManyRunners = errors.New("too many runners are connected to this box")
	errExcluded       = errors.New("this box has left the circle")
)

// Config holds the dependencies of a Host. All fields are required.
type Config struct {
	BoxKey   ident.Key
	Network  *p2p.Host
	Registry service.Registry
	Sites    site.Sites // must include services
	Bucket   func(ident.ShardID) lease.Bucket
	// UsesHeartbeats implements [lease.Heartbeats.IsEnabled].
	UsesHeartbeats func() bool
	// S3ForRun returns the S3 handler that accepts the key of one run and fences its writes.
	S3ForRun func(s3.Run) http.Handler
	// PublishRun makes every box accept the key of a run. It is cheap to repeat.
	PublishRun func(context.Context, s3.Run) error
	// Serve serves HTTP on l until ctx is done, with the box's timeouts and memory budget.
	Serve func(ctx context.Context, l net.Listener, h http.Handler) error
	// PublicOrigin returns the origin of a service, and Issuer returns the OpenID Connect issuer.
	// Both return "" if the circle has no public name.
	PublicOrigin func(site.Site) string
	Issuer       func() string
	// CheckPublicName returns an error while the box cannot tell what the public name is.
	CheckPublicName func() error
	// IsExcluded reports whether the box knows that it has split off or was declared stolen.
	IsExcluded func() bool
	// HasBlockedChanges implements [hosting.Host.HasBlockedChanges].
	HasBlockedChanges func(ident.ShardID) bool
	// Identify returns what a service is told about a user.
	Identify func(service.Service, ident.AccountID) (Identity, error)
	// Throttle waits until n more bytes for a visitor may use this house's uplink.
	Throttle func(ctx context.Context, visitor netip.Addr, n int) error
	Logger   *slog.Logger
}

// Host hosts services at one box. It is safe for concurrent use.
type Host struct {
	cfg                        Config
	box                        ident.BoxID
	runnerSlots                *semaphore.Weighted
	localSlots, forwardedSlots *visitorPool

	mu      sync.Mutex
	runners []*connectedRunner // the most recent connection first
}

// New returns a Host and registers its endpoints for other boxes.
func New(cfg Config) *Host {
	h := &Host{
		cfg: cfg, box: cfg.BoxKey.BoxID(), runnerSlots: semaphore.NewWeighted(MaxRunners),
		localSlots: newVisitorPool(MaxRequests), forwardedSlots: newVisitorPool(MaxForwardedRequests),
	}
	peerhttp.Handle(cfg.Network, visitorEndpoint, http.HandlerFunc(h.serveForwardedVisitor))
	peerhttp.Handle(cfg.Network, controlEndpoint, http.HandlerFunc(h.serveControl))
	return h
}

// connectedRunner is the box's state for one tunnel or one hosted service.
type connectedRunner struct {
	credentials tunnel.Credentials
	service     ident.ShardID
	agent       *lease.Agent
	program     http.RoundTripper
	run         atomic.Pointer[s3.Run] // the last run that was confirmed; nil before the first
	isUnsaved   func() bool            // nil for a tunnel
}

// ServeRunner handles a request for [tunnel.Path]. It returns when the runner disconnects or the
// request's context is done.
func (h *Host) ServeRunner(w http.ResponseWriter, r *http.Request) {
	var runner *connectedRunner
	conn, err := tunnel.Upgrade(w, r, h.cfg.BoxKey, func(c tunnel.Credentials) (err error) {
		runner, err = h.admit(c)
		return err
	})
	if runner != nil {
		defer h.runnerSlots.Release(1)
	}
	if err != nil {
		h.cfg.Logger.Debug("runner not accepted", "err", err)
		return
	}
	log := h.cfg.Logger.With("service", runner.credentials.Service, "runner", runner.agent.RunnerID)
	log.Info("runner connected")
	log.Info("runner disconnected", "reason", h.serveTunnel(r.Context(), runner, conn))
}

// admit authenticates a new runner and takes one of runnerSlots for it.
func (h *Host) admit(c tunnel.Credentials) (*connectedRunner, error) {
	s, token, err := h.authenticate(c)
	if err != nil {
		return nil, err
	}
	if len(h.localRunners(s.ID)) >= MaxRunners/2 || !h.runnerSlots.TryAcquire(1) {
		return nil, errTooManyRunners
	}
	agent := h.newAgent(s.ID, token.ID, token.Owner)
	return &connectedRunner{credentials: c, service: s.ID, agent: agent}, nil
}

func (h *Host) authenticate(c tunnel.Credentials) (s site.Site, token service.Runner, err error) {
	registered, token, err := h.cfg.Registry.AuthenticateRunner(c.Token)
	if errors.Is(err, service.ErrInvalidToken) || err == nil && !registered.IsKnownAs(c.Service) {
		return s, token, tunnel.ErrRefused
	}
	if err == nil {
		s, err = h.cfg.Sites.ByName(registered.Name)
	}
	if s.IsDisabledOnThisBox {
		err = errHidden
	}
	return s, token, err
}

func (h *Host) serveTunnel(ctx context.Context, runner *connectedRunner, conn *tunnel.Conn) error {
	var s3Server sync.WaitGroup
	defer s3Server.Wait()
	defer conn.Close()
	runner.program = programTransport(conn.Open)
	defer h.register(runner)()
	s3Server.Go(func() { _ = h.cfg.Serve(ctx, conn, h.s3Handler(runner)) }) // closes conn when ctx is done
	return conn.ServeCalls(func(req lease.Request) (tunnel.Reply, error) {
		s, _, err := h.authenticate(runner.credentials)
		if err != nil {
			return tunnel.Reply{}, tunnel.ErrRefused // ends the connection
		}
		return h.handleLeaseRequest(ctx, runner, s, runner.agent.Owner, req)
	})
}

// programTransport waits for a response as long as the visitor does. The health check ends a program
// that hangs, and with it the waiting requests.
func programTransport(dial func(context.Context) (net.Conn, error)) http.RoundTripper {
	return &http.Transport{
		DialContext:        func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx) },
		DisableCompression: true, MaxResponseHeaderBytes: maxHeaderBytes, MaxIdleConnsPerHost: 8,
		IdleConnTimeout: time.Second, // shorter than that of common servers, so that a POST meets no closing connection
	}
}

// handleLeaseRequest also activates the S3 key of a run that holds the lease. That key acts for
// keyOwner.
func (h *Host) handleLeaseRequest(ctx context.Context, runner *connectedRunner, s site.Site, keyOwner ident.AccountID, req lease.Request) (tunnel.Reply, error) {
	// The circle that this box has left starts the program elsewhere, although the local replica may
	// still count as a voter. An error lets the lease expire, and keeps the run's unsaved changes.
	if h.cfg.IsExcluded() {
		return tunnel.Reply{}, errExcluded
	}
	if req.Op == lease.OpAcquire { // a program keeps the URL and the issuer with which it starts
		if err := h.cfg.CheckPublicName(); err != nil {
			return tunnel.Reply{}, fmt.Errorf("read the circle's public name: %w", err)
		}
	}
	reply, err := runner.agent.Handle(ctx, req)
	if !reply.IsHeld {
		return tunnel.Reply{}, err
	}
	key := bucket.Key{ID: req.RunID, Secret: req.Secret, Account: keyOwner, Bucket: s.ID}
	runner.run.Store(&s3.Run{ID: runner.agent.ETag(req.RunID), Key: key})
	h.publishRun(ctx, runner)
	return tunnel.Reply{Lease: reply, URL: h.cfg.PublicOrigin(s), Issuer: h.cfg.Issuer()}, nil
}

// publishRun does not fail the lease request, because the next renewal calls it again.
func (h *Host) publishRun(ctx context.Context, runner *connectedRunner) {
	run := *runner.run.Load()
	if runner.credentials.Token != "" {
		run.TokenID = runner.agent.RunnerID
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	if err := h.cfg.PublishRun(ctx, run); err != nil {
		h.cfg.Logger.Debug("cannot publish the key of a run", "err", err)
	}
}

func (h *Host) s3Handler(runner *connectedRunner) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if run := runner.run.Load(); run != nil {
			h.cfg.S3ForRun(*run).ServeHTTP(w, r)
		} else { // the runner has just reconnected; SDKs retry after this status
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
}

func (h *Host) register(runner *connectedRunner) (unregister func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.runners = slices.Insert(h.runners, 0, runner)
	return func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.runners = slices.DeleteFunc(h.runners, func(r *connectedRunner) bool { return r == runner })
	}
}

// localRunners returns the runners of a service that are connected to this box.
func (h *Host) localRunners(id ident.ShardID) []*connectedRunner {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(h.runners), func(r *connectedRunner) bool { return r.service != id })
}
