package raftnode

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"redhen/provision/ident"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/fsm/entry"
)

// settler has an entry committed, wherever the leader of its shard is, and tells what became of it.
type settler struct {
	*base
	loop *loop

	turn atomic.Uint64 // whom to ask next, where no leader is known

	mu      sync.Mutex // guards what follows
	waiting map[awaited][]chan entry.Result
	leaders map[ident.ShardID]ident.BoxID // of shards not held here, as last heard
}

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

// applied tells those who wait for an entry; by the applier.
func (s *settler) applied(r *replica, res entry.Result) {
	what := awaited{r.Shard, res.Key}
	s.mu.Lock()
	waiting := s.waiting[what]
	delete(s.waiting, what)
	s.mu.Unlock()
	for _, w := range waiting {
		w <- res // has room for one
	}
	if r.Shard == ident.CircleShard {
		s.on.circleNews()
	}
}

// expect registers for an entry's result before it is proposed.
func (s *settler) expect(what awaited) (<-chan entry.Result, func()) {
	ch := make(chan entry.Result, 1)
	s.mu.Lock()
	s.waiting[what] = append(s.waiting[what], ch)
	s.mu.Unlock()
	return ch, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		rest := slices.DeleteFunc(s.waiting[what], func(c chan entry.Result) bool { return c == ch })
		if len(rest) == 0 {
			delete(s.waiting, what)
		} else {
			s.waiting[what] = rest
		}
	}
}

// settle has an entry committed, wherever the leader is, through as many tries
// as ctx allows. The result is in this box's state, unless its replica lags.
func (s *settler) settle(ctx context.Context, shard ident.ShardID, key string, e entry.Entry) (entry.Result, error) {
	here, cancel := s.expect(awaited{shard, key})
	defer cancel()
	wait := retryMin
	for {
		res, err := s.attempt(ctx, shard, key, e, here)
		if err == nil {
			return res, nil
		}
		if ctx.Err() != nil {
			return entry.Result{}, s.whyNot(shard, err)
		}
		s.log.Debug("settle again", "shard", shard, "err", err)
		if errors.Is(err, errMoved) {
			wait = retryMin
			continue
		}
		var moved <-chan struct{}
		if rep := s.replicas.get(shard); rep != nil {
			rep.wake() // the leader it knows may be gone
			moved = rep.leaderMoves()
		}
		select {
		case res := <-here:
			return res, nil
		case <-ctx.Done():
		case <-moved:
			wait = retryMin
		case <-time.After(wait):
			wait = min(2*wait, retryMax)
		}
	}
}

// whyNot says why an entry was not settled in time: where this box is a majority by
// itself, no house was missing.
func (s *settler) whyNot(shard ident.ShardID, err error) error {
	if rep := s.replicas.get(shard); rep != nil && rep.failure() == nil {
		if m := rep.Members(); m.Majority(m.ReplicasOf(s.cfg.Box)) {
			return fmt.Errorf("%w: %v", ErrLate, err) // what it wraps may blame houses
		}
	}
	return fmt.Errorf("%w: %w", ErrApart, err)
}

// attempt tries once, at the leader that is known.
func (s *settler) attempt(ctx context.Context, shard ident.ShardID, key string, e entry.Entry, here <-chan entry.Result) (entry.Result, error) {
	ctx, end := context.WithTimeout(ctx, attemptFor)
	defer end()
	leader, err := s.leaderOf(ctx, shard)
	if err != nil {
		return entry.Result{}, err
	}
	moved := s.whenMoved(shard, leader)
	there := make(chan settleReply, 1)
	failed := make(chan error, 1)
	if leader == s.cfg.Box {
		s.mail.put(func() { failed <- s.loop.propose(shard, s.cfg.Box, e) })
	} else {
		s.spawn(func(context.Context) { s.askLeader(ctx, leader, settleCall{shard, key, e}, there, failed) })
	}
	rep := s.replicas.get(shard)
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
			lagging, moved = time.After(lagFor), nil
		case <-moved:
			return entry.Result{}, errMoved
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

// settleCall asks the leader of a shard to have an entry committed.
type settleCall struct {
	Shard ident.ShardID `cbor:"1,keyasint"`
	Key   string        `cbor:"2,keyasint"`
	Entry entry.Entry   `cbor:"3,keyasint"`
}

// settleReply says what became of it, or who leads.
type settleReply struct {
	Done    bool                `cbor:"1,keyasint,omitempty"`
	Write   catalog.Outcome     `cbor:"2,keyasint,omitempty"`
	Command circlestate.Outcome `cbor:"3,keyasint,omitempty"`
	Kept    int                 `cbor:"4,keyasint,omitempty"`
	Leader  ident.BoxID         `cbor:"5,keyasint,omitempty"`
}

func (r settleReply) result(key string) entry.Result {
	return entry.Result{Key: key, Write: r.Write, Command: r.Command, Kept: r.Kept}
}
func (r settleReply) again() bool { return r.result("").Again() }

func (s *settler) askLeader(ctx context.Context, leader ident.BoxID, call settleCall, there chan<- settleReply, failed chan<- error) {
	var reply settleReply
	err := s.line.Call(ctx, leader, serviceSettle, call, &reply)
	switch {
	case err != nil:
		s.forgetLeader(call.Shard)
		failed <- err
	case !reply.Done:
		s.rememberLeader(call.Shard, reply.Leader)
		failed <- errNotLeader
	default:
		s.rememberLeader(call.Shard, leader)
		there <- reply
	}
}

// serve answers a settleCall. A box may only bring writes of its own.
func (s *settler) serve(ctx context.Context, from ident.BoxID, call settleCall) (settleReply, error) {
	if err := mayBring(from, call); err != nil {
		s.log.Warn("call refused", "service", serviceSettle, "box", from.Short(), "err", err)
		return settleReply{}, err
	}
	here, cancel := s.expect(awaited{call.Shard, call.Key})
	defer cancel()
	failed := make(chan error, 1)
	s.mail.put(func() { failed <- s.loop.propose(call.Shard, from, call.Entry) })
	timeout := time.After(attemptFor)
	for {
		select {
		case res := <-here:
			return settleReply{Done: true, Write: res.Write, Command: res.Command, Kept: res.Kept}, nil
		case err := <-failed:
			if err != nil {
				return settleReply{Leader: s.hintLeader(call.Shard)}, nil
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
		c, err := circlestate.DecodeCommand(call.Entry.Body)
		if err != nil {
			return err
		}
		if c.By != from || call.Key != entry.CommandKey(c.ID) {
			return errors.New("a command of another box")
		}
	default:
		return fmt.Errorf("entry of kind %d for shard %s", call.Entry.Kind, call.Shard)
	}
	if len(call.Entry.Holders) > confstate.Max || len(call.Entry.Encode()) > entry.Max {
		return fmt.Errorf("entry: %w", wire.ErrTooLarge)
	}
	return nil
}
