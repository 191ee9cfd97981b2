package raftnode

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/replica/replicadir"
	"redhen/raftnode/storage/kv"
)

// replica is one replica of this box as everybody but raft sees it: its state,
// its membership, and one goroutine that applies what raft committed. All its
// methods are safe for concurrent use.
type replica struct {
	*replicadir.Replica
	*base
	loop *loop

	seen      atomic.Pointer[groupView]
	work      *mail     // for the applier
	unflushed bool      // the applier's: the last flush failed
	flushed   time.Time // the applier's: when the last one was done
	missing   *missing
	reckoning reckoning
	lastWrite atomic.Pointer[lastWrite]
	life      context.Context // ends with the replica, and with the Node
	end       context.CancelFunc

	// Set as it is opened.
	standIn    *replica // answers people here while the state is damaged; nil: nothing does
	unrestored error    // why what this box has of the state could not be used
	pooled     bool     // it was tried with the files of the other holders (healer_pool.go)

	gathered []string // such files, for the replica that follows; set on the loop as this one ends

	seconded atomic.Pointer[seconded]
	salvaged struct { // what readableTail returns
		sync.Once
		writes []catalog.Write
	}

	trimmed     atomic.Bool // nothing was removed for good since the state gave its room back
	hasPurged   atomic.Bool // something was deleted permanently since the last round of keepErasing
	untrimmable atomic.Bool // it could not

	readable bool // the healer's: what can be read of the lost log was used

	shownTail struct { // what undecided returned last
		sync.Mutex
		end     entry.Position
		applied uint64
		writes  []catalog.Write
	}

	mu       sync.Mutex
	phase    phase
	failed   error         // why this replica stopped; nil while it works
	change   chan struct{} // closed and renewed at every change
	snapshot *ownSnapshot  // the last one made here, while it is fresh
	endCopy  *ownSnapshot  // with all that the log had, for a replica whose log is lost
	making   bool          // one is being made
}

// groupView is what a group last said of itself.
type groupView struct {
	lead       ident.ReplicaID
	leadBox    ident.BoxID
	leads      bool
	asleep     bool
	parted     bool
	term       uint64
	applied    uint64
	progress   map[ident.ReplicaID]uint64 // matched index, at the leader
	last       uint64
	leaderLost time.Time // since when no leader is known; zero while one is

	moved <-chan struct{} // closed when lead is another
}

// reckon takes level, time and last write from a state that is new here.
func (r *replica) reckon() {
	_ = r.State.View(func(rd kv.Reader) error { // damage stops the replica by itself
		r.reckoning.learn(catalog.View{Reader: rd}, r.now())
		if r.Shard != ident.CircleShard {
			r.findLastWrite(rd)
		}
		return nil
	})
}

// wrote is told of each write that is applied, before any reader sees it.
func (r *replica) wrote(v catalog.View, index uint64, w *catalog.Write, res entry.Result, holders []ident.BoxID) {
	if res.Decided() && !res.Write.Status.Refused() && res.Write.Index == index {
		r.lastWrite.Store(&lastWrite{writerOf(w.ID), w.ID.Seq, index})
	}
	if res.Decided() { // the bytes of a refused one are kept, too
		r.missing.expect(index, w.Op.Content, holders)
	}
	if r.reckoning.learn(v, r.now()) {
		r.on.switched(r.Shard, v)
	}
	if w.Op.Kind == catalog.Purge {
		r.hasPurged.Store(true)
		r.purged()
	}
}

// run applies what is put to work until the replica ends, and then what is left:
// its files are closed and removed by it.
func (r *replica) run(node context.Context) {
	for {
		select {
		case <-r.life.Done():
			for _, f := range r.work.take() {
				if node.Err() == nil {
					f()
				}
			}
			return
		case <-r.work.ready:
			for _, f := range r.work.take() {
				f()
			}
		}
	}
}

// fail stops this replica, not the box: it takes part in nothing more and its
// status carries the reason.
func (r *replica) fail(err error) {
	r.mu.Lock()
	first := r.failed == nil
	if first {
		r.failed = err
	}
	if r.phase == running {
		move(&r.phase, stopped)
	}
	r.mu.Unlock()
	if first {
		r.log.Error("shard stops", "shard", r.Shard, "replica", r.ID, "err", err)
		r.changed()
	}
	if first && errors.Is(err, kv.ErrDamaged) {
		r.mail.put(func() { r.on.damaged(r) })
	}
}

func (r *replica) failure() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.failed
}

// changed wakes everybody who waits for a change of this replica.
func (r *replica) changed() {
	r.stir.raise()
	r.mu.Lock()
	defer r.mu.Unlock()
	close(r.change)
	r.change = make(chan struct{})
}

func (r *replica) changes() <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.change
}

// publish stores what others may know of the group.
func (r *replica) publish(g *group) {
	v := &groupView{lead: g.lead, leadBox: g.leaderBox(), leads: g.leads(), asleep: g.asleep, term: g.term, leaderLost: g.leaderLost}
	v.parted, v.moved = g.standing == parted, g.moved
	v.applied, _ = r.State.Applied()
	v.last, _ = r.Log.LastIndex()
	if v.leads {
		v.progress = map[ident.ReplicaID]uint64{}
		for id, pr := range g.rn.Status().Progress {
			v.progress[ident.ReplicaID(id)] = pr.Match
		}
	}
	r.seen.Store(v)
}

// apply hands committed entries to the applier, in order.
func (r *replica) apply(m *pb.Message) {
	r.work.put(func() { r.applyNow(m) })
}

func (r *replica) applyNow(m *pb.Message) {
	if r.failure() != nil {
		return
	}
	var changes []*pb.ConfChangeV2
	var index uint64
	for _, e := range m.GetEntries() {
		cc, err := r.applyEntry(e)
		if err != nil {
			r.fail(fmt.Errorf("entry %d: %w", e.GetIndex(), err))
			return
		}
		if cc != nil {
			changes = append(changes, cc)
		}
		index = e.GetIndex()
	}
	if len(changes) > 0 {
		r.flushNow() // a restart must not lead again with the members of before
	}
	r.mail.put(func() {
		if g := r.loop.groupOf(r); g != nil {
			g.applied(changes, index, m.GetResponses())
		}
	})
	r.changed()
	if r.State.Pending() > flushEntries*4 {
		r.flushNow()
	}
}

// applyEntry applies an entry that raft committed, and tells those who wait for it.
func (r *replica) applyEntry(e *pb.Entry) (*pb.ConfChangeV2, error) {
	cc, res, err := r.Apply(e)
	if err == nil && res.Key != "" {
		r.on.applied(r, res)
	}
	return cc, err
}

// flush has flushNow done, unless that can wait.
func (r *replica) flush() {
	r.work.put(func() {
		if !r.flushCanWait() {
			r.flushNow()
		}
	})
}

// flushCanWait spares the card: a flush writes much the same pages for one entry as for hundreds. What is applied is in
// the log, so the state is needed only if that rots, and then only where no other house has the entries.
func (r *replica) flushCanWait() bool {
	return time.Since(r.flushed) < flushRest && r.Shard != ident.CircleShard && !r.VotesAlone() && !r.apart() &&
		r.Applied() < r.State.Durable()+r.cfg.CutEntries
}

// flushNow makes what was applied durable, then lets the log be cut.
func (r *replica) flushNow() {
	if r.failure() != nil || r.State.Durable() == r.Applied() {
		return
	}
	if err := r.State.Flush(); err != nil {
		r.unflushed = true
		r.health.trouble(r.Shard, err)
		return
	}
	r.flushed = time.Now()
	if r.unflushed { // there is room again
		r.unflushed = false
		r.health.trouble(r.Shard, nil)
	}
	if r.Shard == ident.CircleShard && r.secondDue() {
		r.keepSecond()
	}
	r.cutLog()
}

// cutLog lets entries go that the durable state has, all but a tail for boxes
// that lag. Invariant: the log is never cut above the durable applied index, nor
// above the second copy, nor above a snapshot that is on its way to somebody.
func (r *replica) cutLog() {
	first, err := r.Log.FirstIndex()
	durable := r.State.Durable()
	if err != nil || r.in() != running || durable < first+r.cfg.CutEntries+r.cfg.KeepEntries {
		return
	}
	r.cutLogTo(durable - r.cfg.KeepEntries)
}

// cutLogTo cuts the log up to a durable index, as far as the invariant of cutLog allows.
func (r *replica) cutLogTo(to uint64) {
	first, err := r.Log.FirstIndex()
	if err != nil || r.in() != running {
		return
	}
	// mutant: cut the log above the second copy
	to = min(to, r.secondNeeds())
	r.mu.Lock()
	if r.snapshot != nil {
		to = min(to, r.snapshot.meta.GetIndex())
	}
	r.mu.Unlock()
	if to > first {
		r.cfg.Log.Compact(r.Shard, to)
	}
}

// install puts a received snapshot in place of the state, on the applier's
// goroutine so that no entry is applied meanwhile; then is called on the loop.
func (r *replica) install(snap *pb.Snapshot, then func(error)) {
	r.work.put(func() {
		err := r.installNow(snap)
		r.mail.put(func() { then(err) })
		r.changed()
	})
}

func (r *replica) installNow(snap *pb.Snapshot) error {
	if raft.IsEmptySnap(snap) || snap.GetMetadata().GetIndex() <= r.Applied() {
		return nil
	}
	index := snap.GetMetadata().GetIndex()
	if err := r.Install(r.receivedPath(index), index); err != nil {
		return err
	}
	r.reckon()
	r.replaced()
	return nil
}

// receivedPath is where the snapshot of an index lies while it arrives.
func (r *replica) receivedPath(index uint64) string {
	return fmt.Sprintf("%s%s%d", r.Path, statedir.DotReceived, index)
}
