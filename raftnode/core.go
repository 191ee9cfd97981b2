package raftnode

import (
	"context"
	"log/slog"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"redhen/provision/ident"
	"redhen/provision/lru"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/maintenance/quota"
	"redhen/raftnode/network/backlog"
	"redhen/raftnode/network/chunksync"
	"redhen/raftnode/network/peer"
	"redhen/raftnode/network/watermark"
	"redhen/raftnode/replica/recovery"
	"redhen/raftnode/replica/replicadir"
)

// nodeCore holds the dependencies that all components of a [Node] share. A component that uses more
// than half of them, or creates components that do, has a core field. Every other component has one
// field for each dependency that it uses.
//
// Those fields are copied when the component is built, so a dependency must be built before its
// users. The exceptions are the fields hooks and recoverer, which [Node.wireComponents] sets last.
// Components must refer to these two by pointer.
type nodeCore struct {
	interruptionCounter interruptionCounter
	catchUpTracker      catchUpTracker

	cfg              Config
	log              *slog.Logger
	bootID           uint64 // random, new at every startup
	circleFSM        circlestate.StateMachine
	replicaDir       *replicadir.Folder
	recoverer        recovery.Recoverer
	peerTracker      *peer.Tracker
	changeLog        catalog.ChangeLog
	findCaches       *lru.Cache[findKey, *catalog.FindCache]
	outlines         *lru.Cache[catalog.Digest, cachedOutline]
	rpc              peer.RPC
	chunkSync        *chunksync.Syncer
	watermarkTracker *watermark.Tracker
	backlogs         *backlog.Table
	backlogEnded     chan struct{}       // signals that this box has delivered the backlog of a space
	backlogSends     *semaphore.Weighted // see backlogSendWeight
	replicas         replicaSet
	circleReader     *circleReader
	contentStore     *contentStore
	archive          *archiveReader
	chunkPusher      *chunkPusher
	quotaEnforcer    *quotaEnforcer
	healthTracker    *healthTracker
	loopQueue        *workQueue // work for the Raft loop
	hooks            eventHooks
	activitySignal   activitySignal

	taskGroup       taskGroup
	lifetimeCtx     context.Context // canceled when Run ends, which stops all tasks
	cancelLifetime  context.CancelFunc
	started         chan struct{} // closed when Run starts
	replicasStarted chan struct{} // closed when Run has started the replicas that were on the disk
}

// eventHooks holds the callbacks through which a component notifies higher-level components.
// [Node.wireComponents] sets them.
type eventHooks struct {
	// The following hooks are called on the Raft loop.
	onHeartbeatTick   func()
	reconcileReplicas func()                                                           // starts and ends local replicas to match the circle state, immediately
	onStateCorrupt    func(*replica)                                                   // the replica's state is corrupt
	onLogLost         func(*raftGroup)                                                 // the Raft log has lost entries that the replica had acknowledged
	onNeedsRepair     func(*replica)                                                   // the replica was opened without a state or without a log
	onDiverged        func(g *raftGroup, from ident.BoxID, term, atLeast uint64)       // the state differs from the leader's
	onReplicaIDClash  func(ident.ShardID, circlestate.Placement, confstate.Membership) // the circle state and Raft's membership give one replica ID to different boxes

	// The following hooks may be called from any goroutine.
	onCircleChanged       func() // schedules a pass that starts and ends local replicas to match the circle state
	onApplied             func(*replica, entry.Result)
	onFormatLevelUpgraded func(ident.ShardID, catalog.View)    // a space has finished converting its data to format level 2
	onWritesDropped       func(ident.ShardID, []catalog.Write) // Raft is truncating the local log, which drops these writes
	onSlowSearch          func(ident.ShardID)
	onFetchFailed         func() // a replica could not fetch all its missing chunks
	requestDiskReclaim    func()
	isFreeSpaceReserved   func() bool // reports whether disk space was just freed for a write, so fetches should not use it
}

func newNodeCore(cfg Config) (b *nodeCore, err error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	b = &nodeCore{cfg: cfg, log: cfg.Logger, bootID: rand.Uint64(), loopQueue: newWorkQueue(), started: make(chan struct{}), replicasStarted: make(chan struct{})}
	b.lifetimeCtx, b.cancelLifetime = context.WithCancel(context.Background())
	b.peerTracker, b.rpc = peer.NewTracker(cfg.Box, cfg.Now), peer.RPC{Net: cfg.Net, Logger: cfg.Logger, ReadyToServeChan: b.started}
	b.peerTracker.AddMembers(cfg.FallbackPeers)
	b.activitySignal.tickOrigin = time.Now()
	b.watermarkTracker = watermark.New(b.bootID)
	b.watermarkTracker.OnChange(b.activitySignal.raise)
	b.backlogs, b.backlogEnded = backlog.NewTable(cfg.Box, b.activitySignal.raise), make(chan struct{}, 1)
	b.backlogSends = semaphore.NewWeighted(backlogSendWeight)
	b.replicas.byShard = map[ident.ShardID]*replica{}
	b.circleReader = &circleReader{
		cfg: &b.cfg, circleFSM: &b.circleFSM, peerTracker: b.peerTracker, rpc: b.rpc, replicas: &b.replicas, activitySignal: &b.activitySignal,
		lifetimeCtx: b.lifetimeCtx, changeCh: make(chan struct{}),
	}
	b.quotaEnforcer = &quotaEnforcer{
		cfg: &b.cfg, peerTracker: b.peerTracker, watermarkTracker: b.watermarkTracker, replicas: &b.replicas, circleReader: b.circleReader, activitySignal: &b.activitySignal,
		lifetimeCtx: b.lifetimeCtx, ledger: quota.New(cfg.ChunkStore),
	}
	b.healthTracker = &healthTracker{
		log: b.log, shardErrors: map[ident.ShardID]error{}, repairCountsByShard: map[ident.ShardID]repairCounts{}, highestBranchPositions: map[ident.ShardID]entry.Position{},
	}
	b.findCaches = lru.New[findKey, *catalog.FindCache](maxCachedFindRows)
	b.outlines = lru.New[catalog.Digest, cachedOutline](maxCachedOutlineNames)
	b.replicaDir = &replicadir.Folder{
		Dir: filepath.Join(cfg.Dir, statedir.ShardsDir), RaftLog: cfg.RaftLog, Box: cfg.Box, CircleInfo: b.circleReader, Logger: cfg.Logger, Now: cfg.Now,
		Applier: entry.Applier{ChangeLog: &b.changeLog, CircleStateMachine: &b.circleFSM, HouseOf: b.peerTracker.HouseOf},
	}
	b.archive = &archiveReader{
		peerTracker:   b.peerTracker,
		circleReader:  b.circleReader,
		quotaEnforcer: b.quotaEnforcer,
		bytesInFlight: semaphore.NewWeighted(maxArchiveBytesInFlight),
	}
	b.chunkSync, err = chunksync.New(chunksync.Config{
		Net: cfg.Net, ChunkStore: cfg.ChunkStore, Logger: cfg.Logger, Now: cfg.Now,
		IsHeldBack: func(box ident.BoxID, space ident.ShardID, isPush bool) bool {
			return b.circleReader.isTransferHeldBack(box, isPush || !b.circleReader.hasTwoOtherVoters(space))
		},
		StoreReceived: b.quotaEnforcer.storeChunk, SupportsSpaceID: func(box ident.BoxID) bool { return b.circleReader.boxFormatLevel(box) >= 2 },
		ReadArchive: b.archive.serve, IsReadingPaused: cfg.IsReadingPaused,
	})
	if err != nil {
		return nil, err
	}
	b.archive.chunkSync = b.chunkSync
	b.contentStore = &contentStore{
		cfg: &b.cfg, peerTracker: b.peerTracker, chunkSync: b.chunkSync, circleReader: b.circleReader, quotaEnforcer: b.quotaEnforcer, lifetimeCtx: b.lifetimeCtx,
		archive: b.archive,
	}
	b.chunkPusher = &chunkPusher{
		cfg: &b.cfg, peerTracker: b.peerTracker, rpc: b.rpc, chunkSync: b.chunkSync, circleReader: b.circleReader, spawn: b.spawn, targets: map[ident.BoxID]*pushTarget{},
	}
	return b, nil
}

func (c *nodeCore) now() time.Time { return c.cfg.Now() }

// spawnFunc is the type of [nodeCore.spawn].
type spawnFunc func(task func(context.Context))

// spawn runs task in a goroutine, with a context that ends when the Node stops. [Node.Run] waits
// for the task.
func (c *nodeCore) spawn(task func(context.Context)) {
	c.taskGroup.Go(func() { task(c.lifetimeCtx) })
}

// replicaSet holds the replicas on this box, at most one per shard. Only the Raft loop modifies it.
// Any goroutine may read it.
type replicaSet struct {
	mu      sync.Mutex
	byShard map[ident.ShardID]*replica
}

// get returns the replica of a shard, or nil if there is none.
func (r *replicaSet) get(shard ident.ShardID) *replica {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.byShard[shard]
}

// all returns a copy of the map, which the caller may modify.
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
