// Package circlemerge makes one circle of two, and nobody erases anything first. A keeper of the circle that comes
// opens an invite of the one that stays; when a keeper there and all keepers here have said yes, the records are
// handed over, and each box follows. DESIGN.md has the steps, and what a power cut leaves of each.
package circlemerge

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"redhen/appliance/account/vault"
	"redhen/appliance/circle"
	"redhen/appliance/circle/rejoin"
	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/pair"
	"redhen/provision/roster"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// Config is what a Registry stands on. All fields are needed.
type Config struct {
	Key    ident.Key
	Node   *raftnode.Node
	Host   *p2p.Host
	Circle *circle.Circle
	Home   *rejoin.Home
	Vault  *vault.Vault
	Logger *slog.Logger

	Public func() string // the circle's name in the world; empty: none
	Rents  func() bool   // whether it has a rented relay
}

// Registry is one box's part in marriages, on either side. It is safe for concurrent use.
type Registry struct {
	cfg   Config
	log   *slog.Logger
	self  ident.BoxID
	nudge chan struct{} // capacity 1: there is something to do

	taking sync.Mutex // held while a dowry is taken

	mu      sync.Mutex // guards what follows
	suitors map[ident.BoxID]Suitor
	talk    talk
	behind  *Behind
	// applicantOffline is since when the box that hands closed records over has been offline; else zero.
	applicantOffline time.Time
}

// New returns a Registry that answers others at once, and does its own circle's part while Run runs.
func New(cfg Config) *Registry {
	r := &Registry{cfg: cfg, log: cfg.Logger, self: cfg.Key.BoxID(), nudge: make(chan struct{}, 1), suitors: map[ident.BoxID]Suitor{}}
	cfg.Host.Handle(askProtocol, p2p.Anyone, r.serveAsk)
	cfg.Host.Handle(followProtocol, p2p.Departed, r.serveFollow)
	return r
}

// every is the pause between two looks at what there is to do.
const every = 2 * time.Second

// Run talks with the circle to which this one is engaged, and follows it there, until ctx ends.
func (r *Registry) Run(ctx context.Context) error {
	tick := time.NewTicker(every)
	defer tick.Stop()
	var suit suit
	defer suit.end()
	follower := follower{Registry: r, asked: map[ident.BoxID]time.Time{}}
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		case <-r.nudge:
		}
		err := errors.Join(r.court(ctx, &suit), follower.look(ctx, &suit))
		if err != nil && ctx.Err() == nil {
			r.log.Debug("marriage", "err", err)
		}
	}
}

func (r *Registry) wake() {
	select {
	case r.nudge <- struct{}{}:
	default:
	}
}

// look reads the directory.
func (r *Registry) look(fn func(circlestate.View) error) error {
	return r.cfg.Node.Directory(func(v circlestate.View) error {
		if v.Roster() == nil {
			return circle.ErrNoCircle
		}
		return fn(v)
	})
}

// engagement returns the last one with the roster; zero where there is none.
func (r *Registry) engagement() (e circlestate.Engagement, members *roster.State) {
	_ = r.look(func(v circlestate.View) error { // without a circle there is none
		e, _ = v.Engagement()
		members = v.Roster()
		return nil
	})
	return e, members
}

// decideFor is how long the circle has for one step.
const decideFor = 10 * time.Second

// engage has the circle take a step of its engagement.
func (r *Registry) engage(ctx context.Context, step circlestate.Engage) error {
	if r.cfg.Node.Apart() {
		return circle.ErrNeedsHouse
	}
	ctx, end := context.WithTimeout(ctx, decideFor)
	defer end()
	out, err := r.cfg.Node.Command(ctx, circlestate.Command{Engage: &step})
	if err == nil && out.Code != circlestate.Done {
		err = &circle.RefusedError{Code: out.Code}
	}
	r.wake()
	return err
}

// match tells one engagement from another: after a no, the same invite may be used again.
type match struct {
	ticket string
	since  int64
}

func matchOf(e circlestate.Engagement) match { return match{e.Ticket, e.Since} }

// talk is what this box has heard of the inviter.
type talk struct {
	about match
	words []pair.Word
	away  bool // it was not reached at the last try
	hitch *Hitch
}
