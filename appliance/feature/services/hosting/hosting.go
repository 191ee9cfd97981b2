// Package hosting runs the programs of hosted services on this box.
//
// The box's keeper consents to each service. For each consent, a worker keeps the image unpacked and
// the data up to date, and competes for the service's lease like an external runner. While it holds
// the lease, it runs the program in a container and saves snapshots of the volumes.
//
// Managers only change the service's [circlestate.Program]. The workers follow that record, so an
// update or a request to go back survives the loss of any box.
package hosting

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"redhen/appliance/feature/services/lease"
	"redhen/appliance/feature/services/objects"
	"redhen/appliance/feature/services/service"
	"redhen/appliance/feature/services/tunnel"
	"redhen/appliance/public/peerhttp"
	"redhen/board/container"
	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/sleep"
	"redhen/provision/slots"
)

// Config holds the dependencies of a Host. All fields are required.
type Config struct {
	Box     ident.BoxID
	DataDir string // the directory of the box's encrypted files
	Machine Machine
	Network *p2p.Host

	Registry      service.Registry
	CircleChanged func() <-chan struct{}
	// CircleBarrier waits until Registry shows everything that the circle has decided.
	CircleBarrier func(context.Context) error
	Keeper        func() ident.AccountID
	Store         func(ident.ShardID) objects.Store
	// LastLockout returns a number that changes with each theft and split.
	LastLockout func() uint64
	// Attach makes this box a runner of a service.
	Attach func(Attachment) Runner
	// Addresses returns the origin of a service and the OpenID Connect issuer.
	Addresses func(service.Service) (origin, issuer string, err error)
	// IsAbandonedName reports whether a host name was the issuer of a service, and is no longer the
	// circle's. The program's DNS then leads to the box instead of to the name's next owner.
	IsAbandonedName func(s service.Service, name string) bool

	ProgramNetwork container.NetworkConfig
	// ServeHTTPS serves a program's connections to the circle's own names until ctx is done.
	ServeHTTPS func(ctx context.Context, l net.Listener) error
	Logger     *slog.Logger
}

// Attachment is what a [Runner] needs from the worker of a service.
type Attachment struct {
	Service   func() service.Service
	Dial      func(context.Context) (net.Conn, error) // connects a visitor to the program
	IsUnsaved func() bool                             // the newest snapshot is older than MaxUnsavedTime
	// RunsNoProgram says that the runner takes the lease only to edit the saved data.
	RunsNoProgram bool
}

// MaxUnsavedTime is how long the changes of a program may stay unsaved before that is a fault.
const MaxUnsavedTime = 10 * time.Minute

// Runner connects a hosted program to the lease and the bucket of its service.
type Runner interface {
	Call(context.Context, lease.Request) (tunnel.Reply, error)
	// ETag returns the ETag that the lease has during a run.
	ETag(runID string) string
	// ServeS3 serves the S3 requests of the current run until ctx is done.
	ServeS3(ctx context.Context, l net.Listener) error
	Close()
}

// Host runs hosted services on one box. It is safe for concurrent use.
type Host struct {
	cfg     Config
	started time.Time
	wake    chan struct{} // makes Run compare the workers with the consents

	commands slots.Counter[ident.ShardID]

	lastTargets map[ident.ShardID]target // at the last call of removeUnusedDisks; used only by Run

	mu       sync.Mutex
	consents []consent // the oldest first
	workers  map[ident.ShardID]*worker
	logs     map[ident.ShardID]*logBuffer // outlive the workers, so that a stopped service has its log
	pauses   map[ident.ShardID]int        // the number of open requests to pause each program
	tasks    map[ident.ShardID]*task
}

// New returns a Host and registers its endpoint for other boxes.
func New(cfg Config) *Host {
	h := &Host{cfg: cfg, wake: make(chan struct{}, 1), workers: map[ident.ShardID]*worker{}, logs: map[ident.ShardID]*logBuffer{}}
	h.started = time.Now()
	h.pauses = map[ident.ShardID]int{}
	h.tasks = map[ident.ShardID]*task{}
	h.consents = h.readConsents()
	mux := http.NewServeMux()
	handle(mux, statusCall, h.localStatus)
	handle(mux, logCall, h.localLog)
	handle(mux, execCall, h.localExec)
	handle(mux, pauseCall, h.localPause)
	mux.HandleFunc("POST "+execInputCall, h.serveCommand)
	peerhttp.Handle(cfg.Network, peerEndpoint, mux)
	return h
}

// Run keeps a worker running for each service that this box may host. When ctx is done, it stops the
// programs and saves their data.
func (h *Host) Run(ctx context.Context) error {
	var workers sync.WaitGroup
	closeRuntime := func() {
		if err := h.cfg.Machine.Runtime.Close(); err != nil {
			h.cfg.Logger.Warn("cannot remove the remains of containers", "err", err)
		}
	}
	closeRuntime() // containers outlive a process that was killed
	defer closeRuntime()
	defer h.extendRetention()
	defer workers.Wait()
	for isDue := true; ; {
		changed := h.cfg.CircleChanged()
		if isDue || slices.ContainsFunc(h.currentConsents(), func(c consent) bool { return !c.IsDeclined }) {
			h.reconcile(ctx, &workers)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
			isDue = false
		case <-h.wake:
			isDue = true
		}
	}
}

// reconcile starts, updates and stops workers, and deletes the disks that no consent covers.
func (h *Host) reconcile(ctx context.Context, workers *sync.WaitGroup) {
	targets, _, err := h.targets()
	if err != nil {
		return // the box has no circle yet, or cannot read its state
	}
	defer h.removeUnusedDisks(targets) // without h.mu, because it waits while another disk is formatted
	h.mu.Lock()
	defer h.mu.Unlock()
	for id, w := range h.workers {
		t, isWanted := targets[id]
		var task *task
		if isWanted {
			isWanted, task = h.plan(t)
		}
		w.isUnwanted.Store(!isWanted)
		if !isWanted || w.task != task || w.lockout != h.cfg.LastLockout() {
			w.stop() // after a lockout, a new worker starts, with an S3 secret that the other box never had
		} else {
			w.setTarget(t)
		}
	}
	var reserved int64
	for id, t := range targets {
		isWanted, task := h.plan(t)
		if isWanted || t.shouldRun() {
			reserved += int64(t.MemoryMiB) << 20
		}
		if isWanted && h.workers[id] == nil && ctx.Err() == nil {
			h.startWorker(ctx, workers, t, task)
		}
	}
	h.cfg.Machine.ReserveMemory(reserved)
}

// startWorker must be called with h.mu held.
func (h *Host) startWorker(ctx context.Context, workers *sync.WaitGroup, t target, task *task) {
	id := t.Service.ID
	if h.logs[id] == nil {
		h.logs[id] = &logBuffer{}
	}
	w := newWorker(ctx, &h.cfg, t, h.logs[id])
	w.task = task
	w.statuses = func(ctx context.Context) []BoxStatus { return h.Statuses(ctx, id) }
	h.workers[id] = w
	workers.Go(func() {
		w.run()
		h.mu.Lock()
		defer h.mu.Unlock()
		delete(h.workers, id)
		task.finish()
		sleep.Wake(h.wake) // the service may have been started again meanwhile
	})
}
