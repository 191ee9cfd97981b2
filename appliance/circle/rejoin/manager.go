// Package rejoin brings a box back into a circle that has continued without it.
//
// Such a box can reach its peers but receives nothing from them. Either they declared it lost, or
// they did a takeover, in which the surviving boxes start a new era of the circle's history. The
// box fetches the newer changes of the roster (the chain of signed membership changes) from a peer,
// verifies their signatures, and asks to be admitted again. A user approves the request on that
// peer. The box then takes a new place in the circle, and the data that only it has is merged back
// automatically.
//
// Only a partitioned box acts on what its peers report. A box that is in contact with most of the
// others stays with them, even if other boxes have continued without them. The exception is a side
// that did a takeover, which keeps looking for the boxes that it declared lost. If it finds the
// majority of the original circle, it merges back into that majority. If those boxes did a takeover
// too, the circle has forked and a keeper chooses a side; see [Manager.ChooseSide].
//
// A box receives only the part of the chain that its format level can read. A box that is too old
// learns that it was removed, and gets the rest after it is updated. A box that has retired or
// split off learns that fact and does not ask to be admitted.
package rejoin

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/roster"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// ErrNoSuchRequest means that the box has not asked to rejoin.
var ErrNoSuchRequest = i18n.Conflict("not-waiting", "refusal.not-waiting")

// Host is the part of the box's network host that this package uses. [*p2p.Host] implements it.
type Host interface {
	Open(ctx context.Context, to ident.BoxID, protocol string) (p2papi.Stream, error)
	// ConnectDeparted connects to a former member at its last known address.
	ConnectDeparted(ctx context.Context, to ident.BoxID) error
	Handle(protocol string, who p2papi.ProtocolAccess, fn func(ctx context.Context, from ident.BoxID, s p2papi.Stream))
}

// RaftNode is the part of the box's Raft node that this package uses. [*raftnode.Node] implements it.
type RaftNode interface {
	ViewCircleState(fn func(circlestate.View) error) error
	Rejoin(ctx context.Context, id ident.ReplicaID, boxes []ident.BoxID) error
	MergeInto(ctx context.Context, id ident.ReplicaID, boxes []ident.BoxID) error
	Partitioned() bool
	// HasQuorumWithout reports whether this box is in contact with a majority of the circle's
	// houses, not counting the given box.
	HasQuorumWithout(box ident.BoxID) bool
}

var (
	_ RaftNode = (*raftnode.Node)(nil)
)

// Config holds the dependencies of a [Manager].
type Config struct {
	BoxKey               ident.Key
	Dir                  string // directory for the file that records which side of a [Fork] a keeper chose
	Host                 Host
	RaftNode             RaftNode
	SetPendingRoster     func(*roster.State)                                // makes the box use a newer roster until its replicated state has caught up
	ProposeAdmission     func(context.Context, roster.Change, uint64) error // proposes to admit a box; the uint64 is the data format version that the box reads
	SupportedFormatLevel func() uint64                                      // returns the data format version that this box is certain to be able to read
	Logger               *slog.Logger
	PollInterval         time.Duration    // pause between attempts; zero means 5 seconds
	Now                  func() time.Time // nil means time.Now
}

// Manager runs one box's part of a rejoin, either as the box that returns or as a box that admits
// others. It is safe for concurrent use.
type Manager struct {
	cfg Config
	log *slog.Logger

	restoredBox atomic.Pointer[ident.BoxID] // see FollowRestored

	mu              sync.Mutex // guards the fields below
	pendingRequests map[ident.BoxID]Request
	ownRemoval      *Removal
	fork            *Fork
}

// Request is the request of a box that was declared lost to rejoin the circle.
type Request struct {
	Box              ident.BoxID
	BoxName          string
	HouseName        string
	FirstRequestedAt time.Time
	IsReleaseTooOld  bool // the box cannot read the circle's data format and must be updated first
	formatLevel      uint64
	lastSeen         time.Time
	admissionChange  roster.Change // the membership change that readmits the box, signed by that box
}

// Removal means that the other boxes have declared this box lost.
type Removal struct {
	RemovedAt                            time.Time // time of the removal, by the clock of the box that declared it
	ReportingBoxName, ReportingHouseName string    // the peer that reported the removal; a user must approve the rejoin there
	IsReleaseTooOld                      bool      // this box must be updated before it can rejoin
}

// New returns a Manager. It serves requests from other boxes immediately, but this box tries to
// rejoin only while [Manager.Run] is running.
func New(cfg Config) *Manager {
	cfg.PollInterval = cmp.Or(cfg.PollInterval, 5*time.Second)
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	h := &Manager{cfg: cfg, log: cfg.Logger, pendingRequests: map[ident.BoxID]Request{}}
	cfg.Host.Handle(rejoinProtocol, p2papi.AllowDeparted, h.serve)
	return h
}

// Run polls other boxes until ctx is done. While this box is cut off from the quorum, it tries to
// rejoin the circle. At other times it checks whether boxes that were declared lost have continued
// the circle separately; see [Fork].
func (m *Manager) Run(ctx context.Context) error {
	tick := time.NewTicker(m.cfg.PollInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		poll := m.pollMembers
		if box := m.restoredBox.Load(); box != nil {
			poll = func(ctx context.Context) error { return m.tryRejoinVia(ctx, *box, m.roster()) }
		} else if !m.cfg.RaftNode.Partitioned() {
			m.setOwnRemoval(nil)
			poll = m.pollLostBoxes
		}
		if err := poll(ctx); err != nil && ctx.Err() == nil {
			m.log.Debug("rejoin poll failed", "err", err)
		}
	}
}

// PendingRequests lists the boxes that ask to rejoin, sorted by name.
func (m *Manager) PendingRequests() []Request {
	m.mu.Lock()
	defer m.mu.Unlock()
	var list []Request
	for id, r := range m.pendingRequests {
		if m.cfg.Now().Sub(r.lastSeen) > pendingRequestTTL {
			delete(m.pendingRequests, id)
			continue
		}
		list = append(list, r)
	}
	slices.SortFunc(list, func(a, b Request) int { return cmp.Or(cmp.Compare(a.BoxName, b.BoxName), cmp.Compare(a.Box, b.Box)) })
	return list
}

// OwnRemoval describes the removal of this box from the circle. It returns nil if the box has not been
// declared lost.
func (m *Manager) OwnRemoval() *Removal {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.ownRemoval
}

func (m *Manager) setOwnRemoval(o *Removal) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.ownRemoval = o
}

// Approve proposes the admission of a box that asks to rejoin.
func (m *Manager) Approve(ctx context.Context, box ident.BoxID) error {
	m.mu.Lock()
	r, ok := m.pendingRequests[box]
	m.mu.Unlock()
	if !ok {
		return ErrNoSuchRequest
	}
	if err := m.cfg.ProposeAdmission(ctx, roster.AddSignature(r.admissionChange, m.cfg.BoxKey), r.formatLevel); err != nil {
		return err
	}
	m.dropRequest(box)
	m.log.Info("approved rejoin request", "box", box.Short())
	return nil
}

// Reject discards the request of a box. The box will ask again.
func (m *Manager) Reject(box ident.BoxID) error {
	m.mu.Lock()
	_, ok := m.pendingRequests[box]
	m.mu.Unlock()
	if !ok {
		return ErrNoSuchRequest
	}
	m.dropRequest(box)
	return nil
}

func (m *Manager) dropRequest(box ident.BoxID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.pendingRequests, box)
}

// roster returns the roster in the local circle state, or nil if there is none.
func (m *Manager) roster() *roster.State {
	return circlestate.ReadRoster(m.cfg.RaftNode)
}
