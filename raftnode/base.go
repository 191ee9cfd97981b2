package raftnode

import (
	"context"
	"log/slog"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/maintenance/quota"
	"redhen/raftnode/network/chunksync"
	"redhen/raftnode/network/peer"
	"redhen/raftnode/network/watermark"
	"redhen/raftnode/replica/recovery"
	"redhen/raftnode/replica/replicadir"
)

// base is what every part of a Node stands on.
type base struct {
	interruptions interruptions

	cfg      Config
	log      *slog.Logger
	boot     uint64 // drawn at every start
	machine  circlestate.Machine
	folder   *replicadir.Folder
	recovery recovery.Box
	peers    *peer.List
	line     peer.Line
	exchange *chunksync.Exchange
	tallies  *watermark.Book
	replicas replicas
	circle   *circle
	contents *contents
	carrier  *carrier
	rations  *rations
	health   *health
	mail     *mail // the loop's
	on       events
	stir     stir

	tasks    sync.WaitGroup
	lifetime context.Context // tasks end with it, and it with Run
	stop     context.CancelFunc
	started  chan struct{} // closed when Run begins
}

// events is how a part tells those above it of something. Node.wire says who listens.
type events struct {
	// On the loop.
	beat    func()
	follow  func()                                                    // a replica came or went: the placements are to be followed now
	damaged func(*replica)                                            // its state is
	logGone func(*group)                                              // its log ends before what it promised
	waits   func(*replica)                                            // it was opened without a state or a log
	parted  func(g *group, from ident.BoxID, term, atLeast uint64)    // its state is not that of its leader
	clash   func(ident.ShardID, circlestate.Placement, confstate.Set) // the two give one number to two boxes

	// From anywhere.
	circleNews   func() // follow, soon
	applied      func(*replica, entry.Result)
	switched     func(ident.ShardID, catalog.View)    // to level 2
	dropped      func(ident.ShardID, []catalog.Write) // raft takes them out of the log
	slowSearch   func(ident.ShardID)
	wantsRoom    func()
	roomPromised func() bool // what is free was just made so for a write
}

func newBase(cfg Config) (b *base, err error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	b = &base{cfg: cfg, log: cfg.Logger, boot: rand.Uint64(), mail: newMail(), started: make(chan struct{})}
	b.lifetime, b.stop = context.WithCancel(context.Background())
	b.peers, b.line = peer.NewList(cfg.Box, cfg.Now), peer.Line{Net: cfg.Net, Logger: cfg.Logger, Open: b.started}
	b.peers.Add(cfg.Known)
	b.stir.began = time.Now()
	b.tallies = watermark.New(b.boot)
	b.tallies.OnChange(b.stir.raise)
	b.replicas.byShard = map[ident.ShardID]*replica{}
	b.circle, b.contents = &circle{base: b, news: make(chan struct{})}, &contents{b}
	b.carrier = &carrier{base: b, takers: map[ident.BoxID]*taker{}}
	b.rations = &rations{b, quota.New(cfg.Chunks)}
	b.health = &health{
		log: b.log, troubles: map[ident.ShardID]error{}, mends: map[ident.ShardID]mends{}, branches: map[ident.ShardID]entry.Position{},
	}
	b.folder = &replicadir.Folder{
		Dir: filepath.Join(cfg.Dir, statedir.Shards), Log: cfg.Log, Box: cfg.Box, Circle: b.circle, Logger: cfg.Logger, Now: cfg.Now,
		Applier: entry.Applier{Directory: &b.machine, HouseOf: b.peers.HouseOf},
	}
	b.exchange, err = chunksync.New(chunksync.Config{
		Net: cfg.Net, Chunks: cfg.Chunks, Logger: cfg.Logger, Now: cfg.Now,
		Keep: b.rations.keep, Hears: func(box ident.BoxID) bool { return b.circle.levelOf(box) >= 2 },
	})
	return b, err
}

func (b *base) now() time.Time { return b.cfg.Now() }

// spawn runs a task that ends with the Node's life; Run waits for it.
func (b *base) spawn(task func(context.Context)) {
	b.tasks.Go(func() { task(b.lifetime) })
}

// replicas is those that this box holds, one of a shard at most. The loop changes it, and anybody reads.
type replicas struct {
	mu      sync.Mutex
	byShard map[ident.ShardID]*replica
}

// get returns nil where there is none.
func (r *replicas) get(shard ident.ShardID) *replica {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.byShard[shard]
}

// all returns a map of the caller's own.
func (r *replicas) all() map[ident.ShardID]*replica {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.byShard)
}

func (r *replicas) put(rep *replica) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.byShard[rep.Shard] = rep
}

func (r *replicas) remove(shard ident.ShardID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.byShard, shard)
}
