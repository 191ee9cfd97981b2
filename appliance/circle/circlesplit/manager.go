// Package circlesplit is how one circle becomes two, and blames nobody: keepers sign that boxes go their own
// way; a box that is out goes on as a circle of its own, alone or with those that went with it; and each
// person chooses a side, or both. DESIGN.md has the rules.
package circlesplit

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/roster"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// Node is what partings need of the box's node; *raftnode.Node is one.
type Node interface {
	ViewCircleState(fn func(circlestate.View) error) error
	ProposeCommand(ctx context.Context, c circlestate.Command) (circlestate.Outcome, error)
	Refound(ctx context.Context, sign func(circlestate.View) (roster.Change, error)) error
	MoveToCircle(ctx context.Context, id ident.ReplicaID, boxes []ident.BoxID) error
	Status(ctx context.Context) (raftnode.Status, error)
	Partitioned() bool
}

// Host is what they need of its links; *p2p.Host is one.
type Host interface {
	Open(ctx context.Context, to ident.BoxID, protocol string) (p2p.Stream, error)
	ConnectDeparted(ctx context.Context, to ident.BoxID) error
	Handle(protocol string, user p2p.Access, fn func(ctx context.Context, from ident.BoxID, s p2p.Stream))
}

// Circle knows the people; *circle.Circle does.
type Circle interface {
	// LatestRoster is the roster with what other boxes have told of it.
	LatestRoster() *roster.State
	FindBox(name string) (roster.Box, error)
	Account(login string) (circlestate.Account, error)
	KeeperKey(ctx context.Context, login, password string) (ident.Key, error)
}

var (
	_ Node   = (*raftnode.Node)(nil)
	_ Host   = (*p2p.Host)(nil)
	_ Circle = (*circle.Circle)(nil)
)

// Config is what Partings stand on. All is needed.
type Config struct {
	Key            ident.Key
	Node           Node
	Host           Host
	Circle         Circle
	Status         status.Reporter
	SupportedLevel func() uint64    // the level of formats that this box is sure to read
	Now            func() time.Time // as other boxes share it
	Logger         *slog.Logger
}

// Manager is one box's part in them. It is safe for concurrent use.
type Manager struct {
	cfg  Config
	self ident.BoxID

	transitionMu sync.Mutex // held while this box begins a circle, or moves into one

	mu             sync.Mutex // guards what follows
	creatingCircle bool       // ContinueAsNewCircle has asked the others, or is about to
	successor      *SuccessorCircle
}

// New returns Partings that answer other boxes at once, and do their own work while Run runs.
func New(cfg Config) *Manager {
	p := &Manager{cfg: cfg, self: cfg.Key.BoxID()}
	cfg.Host.Handle(splitProtocol, p2p.AllowDeparted, p.serve)
	return p
}

const (
	pollInterval  = 5 * time.Second
	commitTimeout = 10 * time.Second
)

// Run follows those who went with this box, tells the other side what people chose, and counts their days, until ctx ends.
func (p *Manager) Run(ctx context.Context) error {
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	var timers leaveTimers
	var retry sendBackoff
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		var err error
		if out := p.Exclusion(); out != nil {
			err = p.followCompanions(ctx, out)
		} else {
			err = errors.Join(p.sendPendingChoices(ctx, &retry), p.advanceLeaveTimers(ctx, &timers))
		}
		if err != nil && ctx.Err() == nil {
			p.cfg.Logger.Debug("after a parting", "err", err)
		}
	}
}

// RefusedError says why nothing was changed.
type RefusedError struct {
	messageKey string // of its words
	args       []any
}

func refuse(key string, args ...any) error { return &RefusedError{key, args} }

// Code names it for programs, and never changes.
func (r *RefusedError) Code() string { return strings.TrimPrefix(r.messageKey, "part.no.") }

// Translate says what happened, and the one thing to do.
func (r *RefusedError) Translate(w *i18n.Translator) string {
	return w.Translate(r.messageKey, r.args...)
}

// Error is the same in English.
func (r *RefusedError) Error() string { return r.Translate(i18n.English()) }

// readState reads the directory of a box that is in a circle.
func (p *Manager) readState(fn func(circlestate.View) error) error {
	return p.cfg.Node.ViewCircleState(func(v circlestate.View) error {
		if v.Roster() == nil {
			return circle.ErrNoCircle
		}
		return fn(v)
	})
}

// propose has the circle decide, and turns a refusal into an error.
func (p *Manager) propose(ctx context.Context, c circlestate.Command) (circlestate.Outcome, error) {
	if p.Exclusion() != nil {
		return circlestate.Outcome{}, circle.ErrExcluded
	}
	if p.cfg.Node.Partitioned() {
		return circlestate.Outcome{}, circle.ErrNoQuorum
	}
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	out, err := p.cfg.Node.ProposeCommand(ctx, c)
	if err == nil && out.Code != circlestate.Done && out.Code != circlestate.PetitionPending {
		err = &circle.RefusedError{Code: out.Code}
	}
	return out, err
}

// BoxInfo is a box as people name it.
type BoxInfo struct {
	ID         ident.BoxID
	Box, House string
	Keeper     ident.AccountID
}

// BoxList are several.
type BoxList []BoxInfo

func newBoxList(r *roster.State, boxes []roster.Box) (list BoxList) {
	for _, b := range boxes {
		h, _ := r.House(b.House)
		list = append(list, BoxInfo{b.ID, b.Name, h.Name, b.Keeper})
	}
	slices.SortFunc(list, func(a, b BoxInfo) int { return cmp.Or(cmp.Compare(a.House, b.House), cmp.Compare(a.Box, b.Box)) })
	return list
}

// Translate names their houses, each once.
func (ps BoxList) Translate(w *i18n.Translator) string {
	var houses []string
	for _, p := range ps {
		houses = append(houses, p.House)
	}
	return w.JoinList(slices.Compact(houses))
}

// Contains reports whether a box is among them.
func (ps BoxList) Contains(box ident.BoxID) bool {
	return slices.ContainsFunc(ps, func(p BoxInfo) bool { return p.ID == box })
}

// HasKeeper reports whether a person keeps one of them.
func (ps BoxList) HasKeeper(user ident.AccountID) bool {
	return slices.ContainsFunc(ps, func(p BoxInfo) bool { return p.Keeper == user })
}

// rosterRefs names boxes as a change of the roster does.
func (ps BoxList) rosterRefs(r *roster.State) (list []roster.BoxRevision) {
	for _, p := range ps {
		b, _ := r.Box(p.ID)
		list = append(list, roster.BoxRevision{Box: b.ID, Rev: b.Rev})
	}
	slices.SortFunc(list, func(a, b roster.BoxRevision) int { return cmp.Compare(a.Box, b.Box) })
	return list
}

// filterBoxes returns the boxes of a roster, members or not, of which something holds.
func filterBoxes(r *roster.State, match func(roster.Box) bool) BoxList {
	return newBoxList(r, slices.DeleteFunc(r.Boxes(), func(b roster.Box) bool { return !match(b) }))
}
