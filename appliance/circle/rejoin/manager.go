// Package rejoin brings a box back to a circle that went on without it. Such a box can
// reach others and hears nothing from them: it was given up as lost, or its friends
// had to go on in a new era. It asks one of them for the news, checks the signatures,
// and asks to be let in again; somebody at the other box says yes. Then it takes a new
// place in the circle, and what only it has comes along by itself.
//
// Only a box that is apart listens. One that is in touch with most of the others
// belongs to those, whoever else has gone on without them. But where this side went on
// alone, it looks for those that it gave up: if most of the circle as it was is there, it
// comes home to them; if they went on alone, too, a person picks (Keep).
//
// A box gets as much of the chain as it reads: one that is too old learns that it is out,
// and the rest when it is updated. One that has retired, or parted as a friend, learns
// that, and asks nobody to let it in.
package rejoin

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/roster"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// ErrNoSuchRequest says that no such box asks to come home.
var ErrNoSuchRequest = errors.New("no such box asks to come home")

// Host is what Home needs of the box's host; *p2p.Host is one.
type Host interface {
	Open(ctx context.Context, to ident.BoxID, protocol string) (p2p.Stream, error)
	// ConnectDeparted connects to a box that left the circle, where it was heard of last.
	ConnectDeparted(ctx context.Context, to ident.BoxID) error
	Handle(protocol string, who p2p.Access, fn func(ctx context.Context, from ident.BoxID, s p2p.Stream))
}

// Node is what Home needs of the box's node; *raftnode.Node is one.
type Node interface {
	ViewCircleState(fn func(circlestate.View) error) error
	Rejoin(ctx context.Context, id ident.ReplicaID, boxes []ident.BoxID) error
	MergeInto(ctx context.Context, id ident.ReplicaID, boxes []ident.BoxID) error
	Partitioned() bool
	// HasQuorumWithout reports whether most of the circle's houses are in touch with this
	// box, one left out.
	HasQuorumWithout(box ident.BoxID) bool
}

var (
	_ Host = (*p2p.Host)(nil)
	_ Node = (*raftnode.Node)(nil)
)

// Config is what a Home stands on.
type Config struct {
	Key              ident.Key
	Dir              string // where it is kept which side was picked
	Host             Host
	Node             Node
	SetPendingRoster func(*roster.State)                                // told of a roster that the directory here will have
	Admit            func(context.Context, roster.Change, uint64) error // has the circle decide about a box that reads a level
	SupportedLevel   func() uint64                                      // the level of formats that this box is sure to read
	Logger           *slog.Logger
	PollInterval     time.Duration    // between two tries; 0: 5 seconds
	Now              func() time.Time // nil: time.Now
}

// Manager is one box's part in it: the one that comes home, or the one that lets others
// in. Its methods are safe for concurrent use.
type Manager struct {
	cfg Config
	log *slog.Logger

	mu       sync.Mutex // guards what follows
	requests map[ident.BoxID]Request
	removal  *Removal
	fork     *Fork
}

// Request is a box that was given up and asks to come home.
type Request struct {
	Box         ident.BoxID
	Name        string
	House       string
	Since       time.Time
	TooOld      bool // it does not read what the circle keeps by now, and is to be updated first
	formatLevel uint64
	lastSeen    time.Time
	admission   roster.Change // signed by that box
}

// Removal says that this box was given up by the others.
type Removal struct {
	Since      time.Time // when, by the clock of whoever said so
	Box, House string    // that told, and where somebody has to say yes
	TooOld     bool      // this box is to be updated before that
}

// New returns a Home that answers others at once, and looks for its own way while Run runs.
func New(cfg Config) *Manager {
	cfg.PollInterval = cmp.Or(cfg.PollInterval, 5*time.Second)
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	h := &Manager{cfg: cfg, log: cfg.Logger, requests: map[ident.BoxID]Request{}}
	cfg.Host.Handle(rejoinProtocol, p2p.AllowDeparted, h.serve)
	return h
}

// Run looks for the way home whenever this box is apart, until ctx ends.
func (h *Manager) Run(ctx context.Context) error {
	tick := time.NewTicker(h.cfg.PollInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		poll := h.pollMembers
		if !h.cfg.Node.Partitioned() {
			h.setRemoval(nil)
			poll = h.pollLostBoxes
		}
		if err := poll(ctx); err != nil && ctx.Err() == nil {
			h.log.Debug("way home", "err", err)
		}
	}
}

// PendingRequests lists the boxes that ask to come home, by name.
func (h *Manager) PendingRequests() []Request {
	h.mu.Lock()
	defer h.mu.Unlock()
	var list []Request
	for id, r := range h.requests {
		if h.cfg.Now().Sub(r.lastSeen) > pendingRequestTTL {
			delete(h.requests, id)
			continue
		}
		list = append(list, r)
	}
	slices.SortFunc(list, func(a, b Request) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Box, b.Box)) })
	return list
}

// Removal tells whether this box was given up, nil when it was not.
func (h *Manager) Removal() *Removal {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.removal
}

func (h *Manager) setRemoval(o *Removal) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.removal = o
}

// Approve has the circle admit a box that asks to come home.
func (h *Manager) Approve(ctx context.Context, box ident.BoxID) error {
	h.mu.Lock()
	r, ok := h.requests[box]
	h.mu.Unlock()
	if !ok {
		return ErrNoSuchRequest
	}
	if err := h.cfg.Admit(ctx, roster.AddSignature(r.admission, h.cfg.Key), r.formatLevel); err != nil {
		return err
	}
	h.dropRequest(box)
	h.log.Info("box comes home", "box", box.Short())
	return nil
}

// Reject forgets that a box asks. It will ask again.
func (h *Manager) Reject(box ident.BoxID) error {
	h.mu.Lock()
	_, ok := h.requests[box]
	h.mu.Unlock()
	if !ok {
		return ErrNoSuchRequest
	}
	h.dropRequest(box)
	return nil
}

func (h *Manager) dropRequest(box ident.BoxID) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.requests, box)
}

// roster is who belongs to the circle by the directory here, nil without one.
func (h *Manager) roster() (r *roster.State) {
	_ = h.cfg.Node.ViewCircleState(func(v circlestate.View) error { // without a circle there is none
		r = v.Roster()
		return nil
	})
	return r
}
