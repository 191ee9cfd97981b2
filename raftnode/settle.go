package raftnode

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"redhen/provision/ident"
	"redhen/provision/wire"
	"redhen/raftnode/catalog"
	"redhen/raftnode/directory"
	"redhen/raftnode/entry"
	"redhen/raftnode/member"
)

// serviceSettle is the service by which a box has an entry committed by the leader.
const serviceSettle = "redhen/settle/1"

// ErrApart says that no majority of a shard's houses was in reach in time. What
// was asked may still come to pass if it was sent.
var ErrApart = errors.New("not enough houses are in reach")

// ErrLate says that the time given was too short for a box that needs no other house to
// decide. What was asked may still come to pass.
var ErrLate = errors.New("this box took too long")

// awaited is an entry that somebody waits for. A box numbers the writes of each space
// for themselves, so that the key of a write says nothing without its shard.
type awaited struct {
	shard ident.ShardID
	key   string
}

// settled tells those who wait for an entry; by the applier.
func (n *Node) settled(r *replica, res entry.Result) {
	what := awaited{r.Shard, res.Key}
	n.mu.Lock()
	waiting := n.waiting[what]
	delete(n.waiting, what)
	n.mu.Unlock()
	for _, w := range waiting {
		w <- res // has room for one
	}
	if r.Shard == ident.CircleShard {
		n.circleNews()
	}
}

// await registers for an entry's result before it is proposed.
func (n *Node) await(what awaited) (<-chan entry.Result, func()) {
	ch := make(chan entry.Result, 1)
	n.mu.Lock()
	n.waiting[what] = append(n.waiting[what], ch)
	n.mu.Unlock()
	return ch, func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		rest := slices.DeleteFunc(n.waiting[what], func(c chan entry.Result) bool { return c == ch })
		if len(rest) == 0 {
			delete(n.waiting, what)
		} else {
			n.waiting[what] = rest
		}
	}
}

// settle has an entry committed, wherever the leader is, through as many tries
// as ctx allows. The result is in this box's state, unless its replica lags.
func (n *Node) settle(ctx context.Context, shard ident.ShardID, key string, e entry.Entry) (entry.Result, error) {
	here, cancel := n.await(awaited{shard, key})
	defer cancel()
	wait := retryMin
	for {
		res, err := n.attempt(ctx, shard, key, e, here)
		if err == nil {
			return res, nil
		}
		if ctx.Err() != nil {
			return entry.Result{}, n.unsettled(shard, err)
		}
		n.log.Debug("settle again", "shard", shard, "err", err)
		if rep := n.replica(shard); rep != nil {
			rep.wake() // the leader it knows may be gone
		}
		select {
		case res := <-here:
			return res, nil
		case <-ctx.Done():
		case <-time.After(wait):
		}
		wait = min(2*wait, retryMax)
	}
}

// unsettled says why an entry was not settled in time: where this box is a majority by
// itself, no house was missing.
func (n *Node) unsettled(shard ident.ShardID, err error) error {
	if rep := n.replica(shard); rep != nil && rep.failure() == nil {
		if m := rep.Members(); m.Majority(m.ReplicasOf(n.cfg.Box)) {
			return fmt.Errorf("%w: %v", ErrLate, err) // what it wraps may blame houses
		}
	}
	return fmt.Errorf("%w: %w", ErrApart, err)
}

// attempt tries once, at the leader that is known.
func (n *Node) attempt(ctx context.Context, shard ident.ShardID, key string, e entry.Entry, here <-chan entry.Result) (entry.Result, error) {
	ctx, end := context.WithTimeout(ctx, attemptFor)
	defer end()
	leader, err := n.leaderOf(ctx, shard)
	if err != nil {
		return entry.Result{}, err
	}
	there := make(chan settleReply, 1)
	failed := make(chan error, 1)
	if leader == n.cfg.Box {
		n.mail.put(func() { failed <- n.propose(shard, n.cfg.Box, e) })
	} else {
		n.spawn(func(context.Context) { n.askLeader(ctx, leader, settleCall{shard, key, e}, there, failed) })
	}
	rep := n.replica(shard)
	holds := rep != nil && rep.failure() == nil
	var answered settleReply
	var lagging <-chan time.Time
	for {
		select {
		case res := <-here:
			return res, nil
		case answered = <-there:
			if !holds || answered.again() {
				return answered.result(key), nil
			}
			lagging = time.After(lagFor)
		case <-lagging: // committed, and the replica here is behind
			return answered.result(key), nil
		case err := <-failed:
			if err != nil {
				return entry.Result{}, err
			}
		case <-ctx.Done():
			return entry.Result{}, ctx.Err()
		}
	}
}

// propose hands an entry to the raft group that this box leads; on the loop.
func (n *Node) propose(shard ident.ShardID, by ident.BoxID, e entry.Entry) error {
	g := n.groups[shard]
	if g == nil || !g.leads() {
		return errNotLeader
	}
	if err := g.rep.failure(); err != nil {
		return err
	}
	if e.Kind == entry.Write && (g.changing() || g.brakes(e.Holders)) {
		return errChanging
	}
	if e.Kind == entry.Write {
		var err error
		if e.Body, err = g.stamp(e.Body); err != nil {
			return err
		}
	}
	if e.Kind == entry.Command {
		if err := g.mayPropose(e.Body); err != nil {
			return err
		}
	}
	b := e.Encode()
	if _, err := entry.Decode(b); err != nil { // applied, it would stop the shard everywhere
		return err
	}
	g.touch()
	if err := g.rn.Propose(b); err != nil {
		return err
	}
	g.wrote(by)
	return nil
}

var (
	errNotLeader = errors.New("this box does not lead the shard")
	errChanging  = errors.New("the shard's members are being changed")
)

// changing reports whether a change of membership may stand in the log that is not
// in force here. A write behind it would be committed by the majority before it and
// be answered as kept by the one after it: when a second house begins to vote, as
// kept in two houses, of which one has it. It is refused until the change is in force.
func (g *group) changing() bool {
	return g.confAsked || g.rn.BasicStatus().Applied < g.confAt
}

// noteTail follows where the log ends, and where the last change of membership stands in it.
func (g *group) noteTail(entries []*pb.Entry) {
	for i, e := range entries {
		if i == 0 && e.GetIndex() <= g.confAt { // replaced
			g.confAt = e.GetIndex() - 1
		}
		if t := e.GetType(); t == pb.EntryConfChange || t == pb.EntryConfChangeV2 {
			g.confAt = e.GetIndex()
		}
		g.tail = e.GetIndex()
	}
}

// wrote lets leadership follow a box that keeps writing.
func (g *group) wrote(by ident.BoxID) {
	if g.writer.box != by {
		g.writer = writerRun{box: by}
	}
	g.writer.n++
	now := g.n.now()
	to := g.mem.ReplicaOf(by)
	if by == g.n.cfg.Box || g.writer.n < writerRunLength || now.Sub(g.lastMove) < leaderMoveEvery ||
		!g.mem.IsVoter(to) || g.mem.Joint() || g.n.owesChunks(by, g.shard) || !g.fitToLead(to) {
		return
	}
	g.lastMove = now
	g.n.log.Info("leadership follows the writer", "shard", g.shard, "box", by.Short())
	g.rn.TransferLeader(uint64(to))
}

func (g *group) fitToLead(id ident.ReplicaID) bool {
	last, err := g.rep.Log.LastIndex()
	return err == nil && g.rn.Status().Progress[uint64(id)].Match+matchSlack >= last
}

// settleCall asks the leader of a shard to have an entry committed.
type settleCall struct {
	Shard ident.ShardID `cbor:"1,keyasint"`
	Key   string        `cbor:"2,keyasint"`
	Entry entry.Entry   `cbor:"3,keyasint"`
}

// settleReply says what became of it, or who leads.
type settleReply struct {
	Done    bool              `cbor:"1,keyasint,omitempty"`
	Write   catalog.Outcome   `cbor:"2,keyasint,omitempty"`
	Command directory.Outcome `cbor:"3,keyasint,omitempty"`
	Kept    int               `cbor:"4,keyasint,omitempty"`
	Leader  ident.BoxID       `cbor:"5,keyasint,omitempty"`
}

func (r settleReply) result(key string) entry.Result {
	return entry.Result{Key: key, Write: r.Write, Command: r.Command, Kept: r.Kept}
}
func (r settleReply) again() bool { return r.result("").Again() }

func (n *Node) askLeader(ctx context.Context, leader ident.BoxID, call settleCall, there chan<- settleReply, failed chan<- error) {
	var reply settleReply
	err := n.line.Call(ctx, leader, serviceSettle, call, &reply)
	switch {
	case err != nil:
		n.forgetLeader(call.Shard)
		failed <- err
	case !reply.Done:
		n.rememberLeader(call.Shard, reply.Leader)
		failed <- errNotLeader
	default:
		n.rememberLeader(call.Shard, leader)
		there <- reply
	}
}

// serveSettle answers a settleCall. A box may only bring writes of its own.
func (n *Node) serveSettle(ctx context.Context, from ident.BoxID, call settleCall) (settleReply, error) {
	if err := mayBring(from, call); err != nil {
		n.log.Warn("call refused", "service", serviceSettle, "box", from.Short(), "err", err)
		return settleReply{}, err
	}
	here, cancel := n.await(awaited{call.Shard, call.Key})
	defer cancel()
	failed := make(chan error, 1)
	n.mail.put(func() { failed <- n.propose(call.Shard, from, call.Entry) })
	timeout := time.After(attemptFor)
	for {
		select {
		case res := <-here:
			return settleReply{Done: true, Write: res.Write, Command: res.Command, Kept: res.Kept}, nil
		case err := <-failed:
			if err != nil {
				return settleReply{Leader: n.hintLeader(call.Shard)}, nil
			}
		case <-timeout:
			return settleReply{}, ErrLate
		case <-ctx.Done():
			return settleReply{}, ctx.Err()
		}
	}
}

// mayBring refuses what every replica would stop at if it stood in its log, and
// what another box must bring.
func mayBring(from ident.BoxID, call settleCall) error {
	circle := call.Shard == ident.CircleShard
	switch {
	case call.Entry.Kind == entry.Write && !circle:
		w, err := catalog.DecodeWrite(call.Entry.Body)
		if err != nil {
			return err
		}
		if call.Key != entry.WriteKey(w.ID) { // it may be another box's, of a branch that comes home
			return errors.New("a write under another name")
		}
	case call.Entry.Kind == entry.Command && circle:
		c, err := directory.DecodeCommand(call.Entry.Body)
		if err != nil {
			return err
		}
		if c.By != from || call.Key != entry.CommandKey(c.ID) {
			return errors.New("a command of another box")
		}
	default:
		return fmt.Errorf("entry of kind %d for shard %s", call.Entry.Kind, call.Shard)
	}
	if len(call.Entry.Holders) > member.Max || len(call.Entry.Encode()) > entry.Max {
		return fmt.Errorf("entry: %w", wire.ErrTooLarge)
	}
	return nil
}
