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
	Rejoin *rejoin.Manager
	Vault  *vault.Vault
	Logger *slog.Logger

	PublicName     func() string // the circle's name in the world; empty: none
	HasRentedRelay func() bool   // whether it has a rented relay
}

// Coordinator is one box's part in marriages, on either side. It is safe for concurrent use.
type Coordinator struct {
	cfg    Config
	log    *slog.Logger
	self   ident.BoxID
	wakeup chan struct{} // capacity 1: there is something to do

	commitMu sync.Mutex // held while a dowry is taken

	mu            sync.Mutex // guards what follows
	applicants    map[ident.BoxID]Applicant
	lastContact   contactResult
	pendingRejoin *PendingRejoin
	// applicantOfflineSince is since when the box that hands closed records over has been offline; else zero.
	applicantOfflineSince time.Time
}

// New returns a Registry that answers others at once, and does its own circle's part while Run runs.
func New(cfg Config) *Coordinator {
	r := &Coordinator{cfg: cfg, log: cfg.Logger, self: cfg.Key.BoxID(), wakeup: make(chan struct{}, 1), applicants: map[ident.BoxID]Applicant{}}
	cfg.Host.Handle(mergeProtocol, p2p.AllowPairing, r.serveMergeRequest)
	cfg.Host.Handle(followProtocol, p2p.AllowDeparted, r.serveFollow)
	return r
}

// pollInterval is the pause between two looks at what there is to do.
const pollInterval = 2 * time.Second

// Run talks with the circle to which this one is engaged, and follows it there, until ctx ends.
func (r *Coordinator) Run(ctx context.Context) error {
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	var session inviterSession
	defer session.close()
	follower := mergeFollower{Coordinator: r, lastQueried: map[ident.BoxID]time.Time{}}
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		case <-r.wakeup:
		}
		err := errors.Join(r.advanceMerge(ctx, &session), follower.poll(ctx, &session))
		if err != nil && ctx.Err() == nil {
			r.log.Debug("marriage", "err", err)
		}
	}
}

func (r *Coordinator) wake() {
	select {
	case r.wakeup <- struct{}{}:
	default:
	}
}

// readState reads the directory.
func (r *Coordinator) readState(fn func(circlestate.View) error) error {
	return r.cfg.Node.ViewCircleState(func(v circlestate.View) error {
		if v.Roster() == nil {
			return circle.ErrNoCircle
		}
		return fn(v)
	})
}

// pendingMerge returns the last one with the roster; zero where there is none.
func (r *Coordinator) pendingMerge() (e circlestate.PendingMerge, members *roster.State) {
	_ = r.readState(func(v circlestate.View) error { // without a circle there is none
		e, _ = v.PendingMerge()
		members = v.Roster()
		return nil
	})
	return e, members
}

// commitTimeout is how long the circle has for one step.
const commitTimeout = 10 * time.Second

// proposeStep has the circle take a step of its engagement.
func (r *Coordinator) proposeStep(ctx context.Context, step circlestate.UpdatePendingMerge) error {
	if r.cfg.Node.Partitioned() {
		return circle.ErrNoQuorum
	}
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	out, err := r.cfg.Node.ProposeCommand(ctx, circlestate.Command{UpdatePendingMerge: &step})
	if err == nil && out.Code != circlestate.Done {
		err = &circle.RefusedError{Code: out.Code}
	}
	r.wake()
	return err
}

// attemptID tells one engagement from another: after a no, the same invite may be used again.
type attemptID struct {
	ticket string
	since  int64
}

func attemptOf(e circlestate.PendingMerge) attemptID { return attemptID{e.Ticket, e.StartedAt} }

// contactResult is what this box has heard of the inviter.
type contactResult struct {
	attempt           attemptID
	verificationWords []pair.VerificationWord
	offline           bool // it was not reached at the last try
	refusal           *RefusedError
}
