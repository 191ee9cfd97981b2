// Package circlesplit splits one circle into two, without treating either side as lost or stolen.
//
// Keepers sign a petition, which is a pending change of the roster (the chain of signed membership
// changes), that some boxes leave. A box that has left is excluded from the circle. It can continue
// as a new circle, alone or with the boxes that left with it, which are called its companions. Each
// user then chooses one side or stays on both.
//
// An operation that is refused returns an [*i18n.Error] that says why. Nothing has been changed in
// that case.
//
// DESIGN.md has the rules.
package circlesplit

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/roster"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// RaftNode is the part of the box's Raft node that this package uses. [*raftnode.Node] implements it.
type RaftNode interface {
	ViewCircleState(fn func(circlestate.View) error) error
	ProposeCommand(ctx context.Context, c circlestate.Command) (circlestate.Outcome, error)
	Refound(ctx context.Context, sign func(circlestate.View) (roster.Change, error)) error
	MoveToCircle(ctx context.Context, id ident.ReplicaID, boxes []ident.BoxID) error
	Status(ctx context.Context) (raftnode.Status, error)
	Partitioned() bool
}

// Host is the part of the box's network host that this package uses. [*p2p.Host] implements it.
type Host interface {
	Open(ctx context.Context, to ident.BoxID, protocol string) (p2papi.Stream, error)
	ConnectDeparted(ctx context.Context, to ident.BoxID) error
	Handle(protocol string, user p2papi.ProtocolAccess, fn func(ctx context.Context, from ident.BoxID, s p2papi.Stream))
}

// CircleLookup looks up boxes, accounts and keeper keys. [*circle.Circle] implements it.
type CircleLookup interface {
	// LatestRoster returns the circle's membership list, including changes that this box has not
	// applied itself but has heard of from other boxes.
	LatestRoster() *roster.State
	FindBox(name string) (roster.Box, error)
	Account(login string) (circlestate.Account, error)
	KeeperKey(ctx context.Context, login, password string) (ident.Key, error)
}

var (
	_ RaftNode     = (*raftnode.Node)(nil)
	_ CircleLookup = (*circle.Circle)(nil)
)

// Config holds the dependencies of a [Manager]. All fields are required.
type Config struct {
	BoxKey               ident.Key
	RaftNode             RaftNode
	Host                 Host
	CircleLookup         CircleLookup
	StatusReporter       status.Reporter
	SupportedFormatLevel func() uint64    // returns the data format version that this box is certain to be able to read
	Now                  func() time.Time // the clock shared with other boxes
	Logger               *slog.Logger
}

// Manager runs one box's part of a circle split. It is safe for concurrent use.
type Manager struct {
	cfg        Config
	localBoxID ident.BoxID

	transitionMu sync.Mutex // held while this box creates a circle or moves into one

	mu               sync.Mutex // guards the fields below
	isCreatingCircle bool       // ContinueAsNewCircle is running and has asked, or will ask, the other departed boxes
	successorCircle  *SuccessorCircle
}

// New returns a Manager. It serves requests from other boxes immediately, but it does its
// background work only while [Manager.Run] is running.
func New(cfg Config) *Manager {
	p := &Manager{cfg: cfg, localBoxID: cfg.BoxKey.BoxID()}
	cfg.Host.Handle(splitProtocol, p2papi.AllowDeparted, p.serve)
	return p
}

const (
	pollInterval  = 5 * time.Second
	commitTimeout = 10 * time.Second
)

// Run does the background work after a circle split until ctx is done. On a box that has split off
// and has no circle yet, it joins the new circle that a box which left with it has created. On any
// other box it tells the other side of the split which side each user has chosen, and it advances
// the grace period after which the account of a user who leaves this side is removed.
func (m *Manager) Run(ctx context.Context) error {
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	var timers accountRemovalTimers
	var retry sendBackoff
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		var err error
		if out := m.Exclusion(); out != nil {
			err = m.joinCompanionsCircle(ctx, out)
		} else {
			err = errors.Join(m.sendPendingChoices(ctx, &retry), m.advanceAccountRemovalTimers(ctx, &timers))
		}
		if err != nil && ctx.Err() == nil {
			m.cfg.Logger.Debug("cannot process pending circle split work", "err", err)
		}
	}
}

// readState calls fn with a view of the circle state. It returns [circle.ErrNoCircle] if this box
// is not in a circle.
func (m *Manager) readState(fn func(circlestate.View) error) error {
	return m.cfg.RaftNode.ViewCircleState(func(v circlestate.View) error {
		if v.Roster() == nil {
			return circle.ErrNoCircle
		}
		return fn(v)
	})
}

// propose proposes a command and waits for it to commit. A rejection is returned as a
// [*circle.RefusedError].
func (m *Manager) propose(ctx context.Context, c circlestate.Command) (circlestate.Outcome, error) {
	if m.Exclusion() != nil {
		return circlestate.Outcome{}, circle.ErrExcluded
	}
	if m.cfg.RaftNode.Partitioned() {
		return circlestate.Outcome{}, circle.ErrNoQuorum
	}
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	out, err := m.cfg.RaftNode.ProposeCommand(ctx, c)
	if err == nil && out.Code != circlestate.Done && out.Code != circlestate.PetitionPending {
		err = &circle.RefusedError{Code: out.Code}
	}
	return out, err
}

// BoxInfo identifies a box, with the names that users know it by and its keeper.
type BoxInfo struct {
	ID                 ident.BoxID
	BoxName, HouseName string
	KeeperID           ident.AccountID
}

// BoxList is a list of boxes.
type BoxList []BoxInfo

func newBoxList(r *roster.State, boxes []roster.Box) (list BoxList) {
	for _, b := range boxes {
		h, _ := r.House(b.House)
		list = append(list, BoxInfo{b.ID, b.Name, h.Name, b.KeeperID})
	}
	slices.SortFunc(list, func(a, b BoxInfo) int {
		return cmp.Or(cmp.Compare(a.HouseName, b.HouseName), cmp.Compare(a.BoxName, b.BoxName))
	})
	return list
}

// Translate formats the houses of the boxes as a list in a sentence. Each house appears once.
func (l BoxList) Translate(w *i18n.Translator) string {
	var houses []string
	for _, p := range l {
		houses = append(houses, p.HouseName)
	}
	return w.JoinList(slices.Compact(houses))
}

// Contains reports whether the list contains a box.
func (l BoxList) Contains(box ident.BoxID) bool {
	return slices.ContainsFunc(l, func(p BoxInfo) bool { return p.ID == box })
}

// HasKeeper reports whether a user is the keeper of one of the boxes.
func (l BoxList) HasKeeper(user ident.AccountID) bool {
	return slices.ContainsFunc(l, func(p BoxInfo) bool { return p.KeeperID == user })
}

// boxRevisions returns the boxes in the form in which a roster change refers to them.
func (l BoxList) boxRevisions(r *roster.State) (list []roster.BoxRevision) {
	for _, p := range l {
		b, _ := r.Box(p.ID)
		list = append(list, roster.BoxRevision{Box: b.ID, Rev: b.StatusRevision})
	}
	slices.SortFunc(list, func(a, b roster.BoxRevision) int { return cmp.Compare(a.Box, b.Box) })
	return list
}

// filterBoxes returns the current and former members of a roster for which match returns true.
func filterBoxes(r *roster.State, match func(roster.Box) bool) BoxList {
	return newBoxList(r, slices.DeleteFunc(r.AllBoxes(), func(b roster.Box) bool { return !match(b) }))
}
