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

// nodeCore is what every part of a Node stands on.
type nodeCore struct {
	interruptions interruptionCounter

	cfg        Config
	log        *slog.Logger
	bootID     uint64 // drawn at every start
	circleFSM  circlestate.StateMachine
	replicaDir *replicadir.Folder
	recovery   recovery.Recoverer
	peers      *peer.Tracker
	rpc        peer.RPC
	chunkSync  *chunksync.Syncer
	watermarks *watermark.Tracker
	replicas   replicaSet
	circle     *circleReader
	contents   *contentStore
	pusher     *chunkPusher
	quotas     *quotaEnforcer
	health     *healthTracker
	loopQueue  *workQueue // the loop's
	hooks      eventHooks
	activity   activitySignal

	tasks          sync.WaitGroup
	lifetime       context.Context // tasks end with it, and it with Run
	cancelLifetime context.CancelFunc
	started        chan struct{} // closed when Run begins
}

// eventHooks is how a part tells those above it of something. Node.wire says who listens.
type eventHooks struct {
	// On the loop.
	onHeartbeat      func()
	reconcile        func()                                                           // a replica came or went: the placements are to be followed now
	onStateCorrupt   func(*replica)                                                   // its state is
	onLogLost        func(*raftGroup)                                                 // its log ends before what it promised
	onNeedsRepair    func(*replica)                                                   // it was opened without a state or a log
	onDiverged       func(g *raftGroup, from ident.BoxID, term, atLeast uint64)       // its state is not that of its leader
	onReplicaIDClash func(ident.ShardID, circlestate.Placement, confstate.Membership) // the two give one number to two boxes

	// From anywhere.
	onCircleChanged     func() // follow, soon
	onApplied           func(*replica, entry.Result)
	onLevelUpgraded     func(ident.ShardID, catalog.View)    // to level 2
	onWritesDropped     func(ident.ShardID, []catalog.Write) // raft takes them out of the log
	onSlowSearch        func(ident.ShardID)
	requestReclaim      func()
	isFreeSpaceReserved func() bool // what is free was just made so for a write
}

func newNodeCore(cfg Config) (b *nodeCore, err error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	b = &nodeCore{cfg: cfg, log: cfg.Logger, bootID: rand.Uint64(), loopQueue: newWorkQueue(), started: make(chan struct{})}
	b.lifetime, b.cancelLifetime = context.WithCancel(context.Background())
	b.peers, b.rpc = peer.NewTracker(cfg.Box, cfg.Now), peer.RPC{Net: cfg.Net, Logger: cfg.Logger, Ready: b.started}
	b.peers.AddMembers(cfg.FallbackPeers)
	b.activity.epoch = time.Now()
	b.watermarks = watermark.New(b.bootID)
	b.watermarks.OnChange(b.activity.raise)
	b.replicas.byShard = map[ident.ShardID]*replica{}
	b.circle, b.contents = &circleReader{nodeCore: b, changeCh: make(chan struct{})}, &contentStore{b}
	b.pusher = &chunkPusher{nodeCore: b, targets: map[ident.BoxID]*pushTarget{}}
	b.quotas = &quotaEnforcer{b, quota.New(cfg.Chunks)}
	b.health = &healthTracker{
		log: b.log, shardErrors: map[ident.ShardID]error{}, repairs: map[ident.ShardID]repairCounts{}, branchEnds: map[ident.ShardID]entry.Position{},
	}
	b.replicaDir = &replicadir.Folder{
		Dir: filepath.Join(cfg.Dir, statedir.ShardsDir), Log: cfg.RaftLog, Box: cfg.Box, Circle: b.circle, Logger: cfg.Logger, Now: cfg.Now,
		Applier: entry.Applier{CircleStateMachine: &b.circleFSM, HouseOf: b.peers.HouseOf},
	}
	b.chunkSync, err = chunksync.New(chunksync.Config{
		Net: cfg.Net, Chunks: cfg.Chunks, Logger: cfg.Logger, Now: cfg.Now,
		StoreReceived: b.quotas.storeChunk, SupportsSpaceID: func(box ident.BoxID) bool { return b.circle.boxLevel(box) >= 2 },
	})
	return b, err
}

func (b *nodeCore) now() time.Time { return b.cfg.Now() }

// spawn runs a task that ends with the Node's life; Run waits for it.
func (b *nodeCore) spawn(task func(context.Context)) {
	b.tasks.Go(func() { task(b.lifetime) })
}

// replicaSet is those that this box holds, one of a shard at most. The loop changes it, and anybody reads.
type replicaSet struct {
	mu      sync.Mutex
	byShard map[ident.ShardID]*replica
}

// get returns nil where there is none.
func (r *replicaSet) get(shard ident.ShardID) *replica {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.byShard[shard]
}

// all returns a map of the caller's own.
func (r *replicaSet) all() map[ident.ShardID]*replica {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.byShard)
}

func (r *replicaSet) put(rep *replica) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.byShard[rep.Shard] = rep
}

func (r *replicaSet) remove(shard ident.ShardID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.byShard, shard)
}
