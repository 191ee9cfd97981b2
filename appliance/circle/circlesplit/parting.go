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
	Directory(fn func(circlestate.View) error) error
	Command(ctx context.Context, c circlestate.Command) (circlestate.Outcome, error)
	Refound(ctx context.Context, sign func(circlestate.View) (roster.Change, error)) error
	MoveTo(ctx context.Context, id ident.ReplicaID, boxes []ident.BoxID) error
	Status(ctx context.Context) (raftnode.Status, error)
	Apart() bool
}

// Host is what they need of its links; *p2p.Host is one.
type Host interface {
	Open(ctx context.Context, to ident.BoxID, protocol string) (p2p.Stream, error)
	Visit(ctx context.Context, to ident.BoxID) error
	Handle(protocol string, who p2p.Access, fn func(ctx context.Context, from ident.BoxID, s p2p.Stream))
}

// Circle knows the people; *circle.Circle does.
type Circle interface {
	// Newest is the roster with what other boxes have told of it.
	Newest() *roster.State
	Box(name string) (roster.Box, error)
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
	Key    ident.Key
	Node   Node
	Host   Host
	Circle Circle
	Status status.Reporter
	Reads  func() uint64    // the level of formats that this box is sure to read
	Date   func() time.Time // as other boxes share it
	Logger *slog.Logger
}

// Partings is one box's part in them. It is safe for concurrent use.
type Partings struct {
	cfg  Config
	self ident.BoxID

	going sync.Mutex // held while this box begins a circle, or moves into one

	mu        sync.Mutex // guards what follows
	beginning bool       // GoOn has asked the others, or is about to
	begun     *Begun
}

// New returns Partings that answer other boxes at once, and do their own work while Run runs.
func New(cfg Config) *Partings {
	p := &Partings{cfg: cfg, self: cfg.Key.BoxID()}
	cfg.Host.Handle(protocol, p2p.Departed, p.serve)
	return p
}

const (
	lookEvery = 5 * time.Second
	decideFor = 10 * time.Second
)

// Run follows those who went with this box, tells the other side what people chose, and counts their days, until ctx ends.
func (p *Partings) Run(ctx context.Context) error {
	tick := time.NewTicker(lookEvery)
	defer tick.Stop()
	var days count
	var post post
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		var err error
		if out := p.Out(); out != nil {
			err = p.lookForCompanions(ctx, out)
		} else {
			err = errors.Join(p.tellSides(ctx, &post), p.countDays(ctx, &days))
		}
		if err != nil && ctx.Err() == nil {
			p.cfg.Logger.Debug("after a parting", "err", err)
		}
	}
}

// Refusal says why nothing was changed.
type Refusal struct {
	key   string // of its words
	about []any
}

func refuse(key string, about ...any) error { return &Refusal{key, about} }

// Code names it for programs, and never changes.
func (r *Refusal) Code() string { return strings.TrimPrefix(r.key, "part.no.") }

// In says what happened, and the one thing to do.
func (r *Refusal) In(w *i18n.Words) string { return w.Say(r.key, r.about...) }

// Error is the same in English.
func (r *Refusal) Error() string { return r.In(i18n.English()) }

// look reads the directory of a box that is in a circle.
func (p *Partings) look(fn func(circlestate.View) error) error {
	return p.cfg.Node.Directory(func(v circlestate.View) error {
		if v.Roster() == nil {
			return circle.ErrNoCircle
		}
		return fn(v)
	})
}

// command has the circle decide, and turns a refusal into an error.
func (p *Partings) command(ctx context.Context, c circlestate.Command) (circlestate.Outcome, error) {
	if p.Out() != nil {
		return circlestate.Outcome{}, circle.ErrOut
	}
	if p.cfg.Node.Apart() {
		return circlestate.Outcome{}, circle.ErrNeedsHouse
	}
	ctx, end := context.WithTimeout(ctx, decideFor)
	defer end()
	out, err := p.cfg.Node.Command(ctx, c)
	if err == nil && out.Code != circlestate.Done && out.Code != circlestate.Waiting {
		err = &circle.RefusedError{Code: out.Code}
	}
	return out, err
}

// Place is a box as people name it.
type Place struct {
	ID         ident.BoxID
	Box, House string
	Keeper     ident.AccountID
}

// Places are several.
type Places []Place

func placesOf(r *roster.State, boxes []roster.Box) (list Places) {
	for _, b := range boxes {
		h, _ := r.House(b.House)
		list = append(list, Place{b.ID, b.Name, h.Name, b.Keeper})
	}
	slices.SortFunc(list, func(a, b Place) int { return cmp.Or(cmp.Compare(a.House, b.House), cmp.Compare(a.Box, b.Box)) })
	return list
}

// In names their houses, each once.
func (ps Places) In(w *i18n.Words) string {
	var houses []string
	for _, p := range ps {
		houses = append(houses, p.House)
	}
	return w.List(slices.Compact(houses))
}

// Has reports whether a box is among them.
func (ps Places) Has(box ident.BoxID) bool {
	return slices.ContainsFunc(ps, func(p Place) bool { return p.ID == box })
}

// KeptBy reports whether a person keeps one of them.
func (ps Places) KeptBy(who ident.AccountID) bool {
	return slices.ContainsFunc(ps, func(p Place) bool { return p.Keeper == who })
}

// lost names boxes as a change of the roster does.
func (ps Places) lost(r *roster.State) (list []roster.Lost) {
	for _, p := range ps {
		b, _ := r.Box(p.ID)
		list = append(list, roster.Lost{Box: b.ID, Rev: b.Rev})
	}
	slices.SortFunc(list, func(a, b roster.Lost) int { return cmp.Compare(a.Box, b.Box) })
	return list
}

// boxesWhere returns the boxes of a roster, members or not, of which something holds.
func boxesWhere(r *roster.State, is func(roster.Box) bool) Places {
	return placesOf(r, slices.DeleteFunc(r.Boxes(), func(b roster.Box) bool { return !is(b) }))
}
