// Package raftnode is what the boxes of a circle agree on and keep. One Node per
// box drives the raft group of every shard the box holds, takes writes, sends their
// chunks before their names, and answers reads from the nearest replica.
//
// One goroutine, Run's loop, owns all raft groups. Everything else hands it work
// by mail: the raft log when a batch is on disk, appliers when entries are in the
// state, the network when a frame arrives. The loop never waits for any of them.
//
// WORDS.md has the words, and DESIGN.md says where things are.
package raftnode

import (
	"context"
	"fmt"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/network/peer"
	"redhen/raftnode/replica/outbox"
	"redhen/raftnode/replica/recovery"
	"redhen/raftnode/replica/replicadir"
	"redhen/raftnode/storage/vfs"
)

// Node is one box's part in all its shards. Its exported methods are safe for
// concurrent use; they work between Open and the end of Run.
type Node struct {
	*base

	// The parts, from the lowest to the highest. Each names those that it needs, and none knows the Node.
	loop      *loop
	settler   *settler
	diary     *diary
	planner   *planner
	copies    *copies
	counter   *counter
	prefetch  *prefetcher
	spaces    *spaces
	branches  *branches
	roots     *roots
	upkeep    *upkeep
	room      *room
	reporter  *reporter
	notices   *notices
	lifecycle *lifecycle
	eras      *eras
	healer    *healer
	steward   *steward
}

// Open reads what the box has on disk. Nothing moves before Run.
func Open(cfg Config) (*Node, error) {
	n, err := newNode(cfg)
	if err != nil {
		return nil, err
	}
	if err := n.openAll(); err != nil {
		n.stop()
		n.close()
		return nil, fmt.Errorf("open node: %w", err)
	}
	n.upkeep.open()
	n.counter.open()
	n.rations.guess()
	n.serve()
	return n, nil
}

// newNode returns a Node that has not looked at its disk.
func newNode(cfg Config) (*Node, error) {
	b, err := newBase(cfg)
	if err != nil {
		return nil, err
	}
	n := &Node{base: b, loop: newLoop(b), copies: &copies{b}}
	n.settler = &settler{base: b, loop: n.loop, waiting: map[awaited][]chan entry.Result{}, leaders: map[ident.ShardID]ident.BoxID{}}
	n.diary = &diary{b, n.settler, untold{news: make(chan struct{}, 1)}}
	n.planner = &planner{base: b, settler: n.settler}
	n.counter = &counter{b, n.copies}
	n.prefetch = &prefetcher{base: b, wake: make(chan struct{}, prefetchWith)}
	n.spaces = newSpaces(b, n.loop, n.settler, n.diary)
	n.branches = &branches{base: b, settler: n.settler, planner: n.planner, copies: n.copies, spaces: n.spaces}
	n.roots = &roots{base: b, loop: n.loop, spaces: n.spaces, branches: n.branches, bygone: map[ident.ShardID]ident.ReplicaID{}}
	n.upkeep = &upkeep{base: b, roots: n.roots}
	n.room = newRoom(b, n.diary, n.spaces, n.roots, n.upkeep)
	n.reporter = &reporter{base: b, loop: n.loop, spaces: n.spaces, branches: n.branches, upkeep: n.upkeep}
	n.notices = &notices{base: b, settler: n.settler, reporter: n.reporter, held: map[ident.ShardID]int{}}
	n.lifecycle = &lifecycle{b, n.loop, n.diary, n.branches}
	n.eras = &eras{b, n.loop, n.settler, n.copies, n.branches, n.reporter, n.lifecycle}
	n.healer = &healer{b, n.loop, n.settler, n.copies, n.spaces, n.reporter, n.lifecycle, n.eras}
	n.steward = &steward{base: b, loop: n.loop, settler: n.settler, spaces: n.spaces, upkeep: n.upkeep, lifecycle: n.lifecycle, eras: n.eras}
	n.wire()
	return n, nil
}

// wire lays every way from a part to one above it.
func (n *Node) wire() {
	n.spaces.room = n.room
	n.planner.notices = n.notices
	n.on = events{
		beat:         n.eras.offerAll,
		follow:       n.steward.followCircle,
		damaged:      n.lifecycle.reopen,
		logGone:      n.lifecycle.logGone,
		waits:        n.healer.heal,
		parted:       n.eras.part,
		clash:        n.planner.renumber,
		circleNews:   n.steward.circleNews,
		applied:      n.settler.applied,
		switched:     n.diary.switched,
		dropped:      func(id ident.ShardID, ws []catalog.Write) { n.Space(id).offerFound(ws) },
		slowSearch:   n.spaces.wantSieve,
		wantsRoom:    n.room.clearSoon,
		roomPromised: n.room.promised,
	}
	n.recovery = recovery.Box{
		Folder: n.folder, HasBytes: n.contents.hasBytes, Branched: n.branches.open,
		Outbox: func(id ident.ShardID) *outbox.Outbox { return n.Space(id).out },
		Send:   func(id ident.ShardID, ps []*outbox.Write) { n.Space(id).dispatch(ps...) },
	}
}

// openAll opens the replicas and the journals found on disk.
func (n *Node) openAll() error {
	return replicadir.InOrder([]func() error{
		func() error { return vfs.OS{}.MkdirAll(n.folder.Dir) },
		n.spaces.openJournals,
		func() error {
			return n.recovery.Start(n.cfg.Remains, func(r *replicadir.Replica, found replicadir.Condition) { n.replicas.put(n.lifecycle.takeUp(r, found)) })
		},
		n.branches.openAll,
		n.spaces.openTails,
	})
}

// serve registers what this box answers.
func (n *Node) serve() {
	n.cfg.Net.Receive(n.loop.receive)
	peer.Serve(n.line, serviceSettle, n.settler.serve)
	peer.Serve(n.line, serviceRead, n.spaces.serveRead)
	peer.Serve(n.line, serviceState, n.copies.serve)
	peer.Serve(n.line, serviceStatus, n.reporter.serve)
	peer.Serve(n.line, serviceVouch, n.healer.serveVouch)
	peer.Serve(n.line, serviceHint, n.prefetch.serve)
	peer.ServeList(n.line, serviceRelied, n.roots.serveRelied)
	peer.ServeList(n.line, serviceKeeps, n.roots.serveKeeps)
	peer.ServeList(n.line, serviceFree, n.room.serveFree)
	peer.ServeList(n.line, serviceRoom, n.room.serve)
	peer.ServeList(n.line, serviceWeigh, n.spaces.serveWeigh)
}

// Run drives everything until ctx ends, then hands leadership away and closes
// what Open opened. It returns the reason when it ends by itself.
func (n *Node) Run(ctx context.Context) error {
	close(n.started)
	defer n.close()
	defer n.tasks.Wait()
	defer n.endWalks()
	defer n.stop()
	reps := n.replicas.all()
	n.spaces.resume() // before a replica that is healed adds writes, which it sends itself
	for _, rep := range reps {
		if err := n.lifecycle.start(rep); err != nil {
			return err
		}
	}
	n.steward.followCircle()
	n.spawn(n.healer.findCircle)
	n.spawn(n.planner.run)
	n.spawn(n.counter.run)
	n.spawn(n.counter.keepSaving)
	n.spawn(n.counter.watchBehind)
	n.spawn(func(ctx context.Context) { n.branches.run(ctx, n.steward.dropRemoved) })
	n.spawn(n.spaces.keepTidy)
	n.spawn(n.spaces.keepSieves)
	n.spawn(n.steward.watchEnded)
	n.spawn(n.notices.count)
	n.spawn(n.room.keepClearing)
	n.spawn(n.room.keepCounting)
	n.spawn(n.diary.run)
	n.prefetch.start()
	n.upkeep.start()
	return n.loop.run(ctx)
}

// Close closes a Node whose Run was never called; after Run it does nothing.
func (n *Node) Close() {
	select {
	case <-n.started:
	default:
		n.stop()
		n.tasks.Wait()
		n.close()
	}
}

// endWalks keeps whatever reads a whole state from holding up the stop.
func (n *Node) endWalks() {
	for _, rep := range n.replicas.all() {
		rep.State.EndWalks()
	}
	for _, b := range n.branches.all() {
		b.state.EndWalks()
	}
}

// close ends what Open opened. No task runs any more.
func (n *Node) close() {
	for _, rep := range n.replicas.all() {
		if err := rep.State.Close(); err != nil {
			n.log.Warn("close state", "shard", rep.Shard, "err", err)
		}
	}
	for _, b := range n.branches.all() {
		if err := b.state.Close(); err != nil {
			n.log.Warn("close branch", "shard", b.shard, "err", err)
		}
	}
	n.spaces.close()
}
