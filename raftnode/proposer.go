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

// entryProposer has an entry committed, wherever the leader of its shard is, and tells what became of it.
type entryProposer struct {
	*nodeCore
	loop *raftLoop

	roundRobin atomic.Uint64 // whom to ask next, where no leader is known

	mu           sync.Mutex // guards what follows
	waiters      map[waiterKey][]chan entry.Result
	knownLeaders map[ident.ShardID]ident.BoxID // of shards not held here, as last heard
}

// servicePropose is the service by which a box has an entry committed by the leader.
const servicePropose = "redhen/settle/1"

// ErrPartitioned says that no majority of a shard's houses was in reach in time. What
// was asked may still come to pass if it was sent.
var ErrPartitioned = errors.New("not enough houses are in reach")

// ErrCommitTimeout says that the time given was too short for a box that needs no other house to
// decide. What was asked may still come to pass.
var ErrCommitTimeout = errors.New("this box took too long")

// waiterKey is an entry that somebody waits for. A box numbers the writes of each space
// for themselves, so that the key of a write says nothing without its shard.
type waiterKey struct {
	shard ident.ShardID
	key   string
}

// onApplied tells those who wait for an entry; by the applier.
func (s *entryProposer) onApplied(r *replica, res entry.Result) {
	key := waiterKey{r.Shard, res.Key}
	s.mu.Lock()
	waiting := s.waiters[key]
	delete(s.waiters, key)
	s.mu.Unlock()
	for _, w := range waiting {
		w <- res // has room for one
	}
	if r.Shard == ident.CircleShard {
		s.hooks.onCircleChanged()
	}
}

// registerWaiter registers for an entry's result before it is proposed.
func (s *entryProposer) registerWaiter(key waiterKey) (<-chan entry.Result, func()) {
	ch := make(chan entry.Result, 1)
	s.mu.Lock()
	s.waiters[key] = append(s.waiters[key], ch)
	s.mu.Unlock()
	return ch, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		rest := slices.DeleteFunc(s.waiters[key], func(c chan entry.Result) bool { return c == ch })
		if len(rest) == 0 {
			delete(s.waiters, key)
		} else {
			s.waiters[key] = rest
		}
	}
}

// proposeAndWait has an entry committed, wherever the leader is, through as many tries
// as ctx allows. The result is in this box's state, unless its replica lags.
func (s *entryProposer) proposeAndWait(ctx context.Context, shard ident.ShardID, key string, e entry.Entry) (entry.Result, error) {
	localResult, cancel := s.registerWaiter(waiterKey{shard, key})
	defer cancel()
	wait := minRetryDelay
	for {
		res, err := s.proposeOnce(ctx, shard, key, e, localResult)
		if err == nil {
			return res, nil
		}
		if ctx.Err() != nil {
			return entry.Result{}, s.timeoutError(shard, err)
		}
		s.log.Debug("settle again", "shard", shard, "err", err)
		if errors.Is(err, errLeaderChanged) {
			wait = minRetryDelay
			continue
		}
		var leaderChanged <-chan struct{}
		if rep := s.replicas.get(shard); rep != nil {
			rep.wakeGroup() // the leader it knows may be gone
			leaderChanged = rep.leaderChanges()
		}
		select {
		case res := <-localResult:
			return res, nil
		case <-ctx.Done():
		case <-leaderChanged:
			wait = minRetryDelay
		case <-time.After(wait):
			wait = min(2*wait, maxRetryDelay)
		}
	}
}

// timeoutError says why an entry was not settled in time: where this box is a majority by
// itself, no house was missing.
func (s *entryProposer) timeoutError(shard ident.ShardID, err error) error {
	if rep := s.replicas.get(shard); rep != nil && rep.failure() == nil {
		if m := rep.Members(); m.IsMajority(m.ReplicasOnBox(s.cfg.Box)) {
			return fmt.Errorf("%w: %v", ErrCommitTimeout, err) // what it wraps may blame houses
		}
	}
	return fmt.Errorf("%w: %w", ErrPartitioned, err)
}

// proposeOnce tries once, at the leader that is known.
func (s *entryProposer) proposeOnce(ctx context.Context, shard ident.ShardID, key string, e entry.Entry, localResult <-chan entry.Result) (entry.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	leader, err := s.findLeader(ctx, shard)
	if err != nil {
		return entry.Result{}, err
	}
	leaderChanged := s.watchLeader(shard, leader)
	remoteReply := make(chan proposeReply, 1)
	failed := make(chan error, 1)
	if leader == s.cfg.Box {
		s.loopQueue.put(func() { failed <- s.loop.propose(shard, s.cfg.Box, e) })
	} else {
		s.spawn(func(context.Context) {
			s.forwardToLeader(ctx, leader, proposeRequest{shard, key, e}, remoteReply, failed)
		})
	}
	rep := s.replicas.get(shard)
	holds := rep != nil && rep.failure() == nil
	var answered proposeReply
	var lagging <-chan time.Time
	for {
		select {
		case res := <-localResult:
			return res, nil
		case answered = <-remoteReply:
			if !holds || answered.needsRetry() {
				return answered.result(key), nil
			}
			lagging, leaderChanged = time.After(localApplyTimeout), nil
		case <-leaderChanged:
			return entry.Result{}, errLeaderChanged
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

// proposeRequest asks the leader of a shard to have an entry committed.
type proposeRequest struct {
	Shard ident.ShardID `cbor:"1,keyasint"`
	Key   string        `cbor:"2,keyasint"`
	Entry entry.Entry   `cbor:"3,keyasint"`
}

// proposeReply says what became of it, or who leads.
type proposeReply struct {
	Committed bool                `cbor:"1,keyasint,omitempty"`
	Write     catalog.Outcome     `cbor:"2,keyasint,omitempty"`
	Command   circlestate.Outcome `cbor:"3,keyasint,omitempty"`
	Copies    int                 `cbor:"4,keyasint,omitempty"`
	Leader    ident.BoxID         `cbor:"5,keyasint,omitempty"`
}

func (r proposeReply) result(key string) entry.Result {
	return entry.Result{Key: key, Write: r.Write, Command: r.Command, Copies: r.Copies}
}
func (r proposeReply) needsRetry() bool { return r.result("").NeedsRetry() }

func (s *entryProposer) forwardToLeader(ctx context.Context, leader ident.BoxID, call proposeRequest, remoteReply chan<- proposeReply, failed chan<- error) {
	var reply proposeReply
	err := s.rpc.Call(ctx, leader, servicePropose, call, &reply)
	switch {
	case err != nil:
		s.forgetLeader(call.Shard)
		failed <- err
	case !reply.Committed:
		s.rememberLeader(call.Shard, reply.Leader)
		failed <- errNotLeader
	default:
		s.rememberLeader(call.Shard, leader)
		remoteReply <- reply
	}
}

// serve answers a proposeRequest. A box may only bring writes of its own.
func (s *entryProposer) serve(ctx context.Context, from ident.BoxID, call proposeRequest) (proposeReply, error) {
	if err := validateProposal(from, call); err != nil {
		s.log.Warn("call refused", "service", servicePropose, "box", from.Short(), "err", err)
		return proposeReply{}, err
	}
	localResult, cancel := s.registerWaiter(waiterKey{call.Shard, call.Key})
	defer cancel()
	failed := make(chan error, 1)
	s.loopQueue.put(func() { failed <- s.loop.propose(call.Shard, from, call.Entry) })
	timeout := time.After(attemptTimeout)
	for {
		select {
		case res := <-localResult:
			return proposeReply{Committed: true, Write: res.Write, Command: res.Command, Copies: res.Copies}, nil
		case err := <-failed:
			if err != nil {
				return proposeReply{Leader: s.leaderHint(call.Shard)}, nil
			}
		case <-timeout:
			return proposeReply{}, ErrCommitTimeout
		case <-ctx.Done():
			return proposeReply{}, ctx.Err()
		}
	}
}

// validateProposal refuses what every replica would stop at if it stood in its log, and
// what another box must bring.
func validateProposal(from ident.BoxID, call proposeRequest) error {
	circle := call.Shard == ident.CircleShard
	switch {
	case call.Entry.Kind == entry.KindWrite && !circle:
		w, err := catalog.DecodeWrite(call.Entry.Body)
		if err != nil {
			return err
		}
		if call.Key != entry.WriteKey(w.ID) { // it may be another box's, of a branch that comes home
			return errors.New("a write under another name")
		}
	case call.Entry.Kind == entry.KindCommand && circle:
		c, err := circlestate.DecodeCommand(call.Entry.Body)
		if err != nil {
			return err
		}
		if c.Proposer != from || call.Key != entry.CommandKey(c.ID) {
			return errors.New("a command of another box")
		}
	default:
		return fmt.Errorf("entry of kind %d for shard %s", call.Entry.Kind, call.Shard)
	}
	if len(call.Entry.ChunkHolders) > confstate.MaxReplicas || len(call.Entry.Encode()) > entry.MaxSize {
		return fmt.Errorf("entry: %w", wire.ErrTooLarge)
	}
	return nil
}
