// Package raftnode replicates the data of a circle across its boxes with Raft. Each box runs one
// [Node]. The Node drives the Raft group of every shard that the box holds, accepts writes,
// replicates a file's chunks before it commits the file's name, and answers reads from the nearest
// replica.
//
// A single goroutine, the Raft loop in [Node.Run], owns all Raft groups. Everything else hands it
// work through a queue: the Raft log when a batch is on disk, a replica's applier goroutine when
// entries have been applied to the state, and the network when a frame arrives. The loop never
// waits for any of them.
//
// # Terms
//
//   - A shard is one Raft group with its data, and a replica is one box's copy of a shard. A box
//     that has a replica is a holder. The replica's state is the result of applying the log.
//   - A space is a tree of files, stored as one shard. Its state is a catalog. File contents are
//     split into chunks, which are transferred outside Raft. A lease keeps a chunk that no entry
//     refers to yet.
//   - The circle shard holds the circle state: users, spaces, placements, and the roster, which is
//     the signed list of the circle's boxes.
//   - A placement says where a shard's replicas should be. The membership says where they are.
//   - The outbox holds the writes that this box has accepted and whose result is not known yet. The
//     journal stores them on disk, and the overlay shows them to local readers. The incarnation is
//     the part of a write's ID that changes at each startup and in each era.
//   - An era is a period of a shard's history. A new era begins when most voters are lost, for the
//     circle shard by a takeover. A branch is a state whose history was not continued. It is kept
//     until its data has been merged back.
//   - A replica vouches for one that has lost its log by telling it where it can safely continue.
//     To salvage is to recover the readable part of a corrupt file, and a scrub verifies all stored
//     data.
//   - The format level says which stored and sent formats all boxes of the circle can read.
//
// WORDS.md defines further terms, and DESIGN.md describes the structure of the package.
package raftnode

import (
	"context"
	"fmt"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/network/peer"
	"redhen/raftnode/replica/outbox"
	"redhen/raftnode/replica/recovery"
	"redhen/raftnode/replica/replicadir"
	"redhen/raftnode/storage/vfs"
)

// Node is one box's participant in all of its shards. Its exported methods are safe for concurrent
// use. They may be called from [Open] until [Node.Run] returns.
type Node struct {
	core *nodeCore

	// The components, from the lowest layer to the highest. Each has fields for the components that
	// it needs, and none refers to the Node.
	loop              *raftLoop
	proposer          *entryProposer
	eventLog          *eventLogger
	placementPlanner  *placementPlanner
	stateTransfer     *stateTransfer
	watermarkUpdater  *watermarkUpdater
	chunkPrefetcher   *chunkPrefetcher
	spaces            *spaceRegistry
	backlogReporter   *backlogReporter
	branchMerger      *branchMerger
	denialAuditor     *denialAuditor
	lossSurveyor      *lossSurveyor
	lossResolver      *lossResolver
	lostFileLister    *lostFileLister
	gcRoots           *gcRoots
	maintenanceRunner *maintenanceRunner
	diskReclaimer     *diskReclaimer
	statusReporter    *statusCollector
	evictionManager   *evictionManager
	replicaLifecycle  *replicaLifecycle
	eraManager        *eraManager
	replicaRepairer   *replicaRepairer
	replicaReconciler *replicaReconciler
}

// Open loads the box's data from disk. Nothing runs until [Node.Run] is called.
func Open(cfg Config) (*Node, error) {
	n, err := newNode(cfg)
	if err != nil {
		return nil, err
	}
	if err := n.openAll(); err != nil {
		n.core.cancelLifetime()
		n.close()
		return nil, fmt.Errorf("open node: %w", err)
	}
	n.maintenanceRunner.open()
	n.watermarkUpdater.loadAtStartup()
	n.core.quotaEnforcer.loadKeeperShare()
	n.backlogReporter.load()
	n.core.quotaEnforcer.estimateUsage()
	n.registerServices()
	return n, nil
}

// newNode returns a Node that has not read its disk yet.
func newNode(cfg Config) (*Node, error) {
	b, err := newNodeCore(cfg)
	if err != nil {
		return nil, err
	}
	n := &Node{core: b, loop: newRaftLoop(b), stateTransfer: &stateTransfer{b}}
	n.proposer = &entryProposer{
		cfg: &b.cfg, log: b.log, peerTracker: b.peerTracker, rpc: b.rpc, replicas: &b.replicas, circleReader: b.circleReader, loopQueue: b.loopQueue, hooks: &b.hooks,
		spawn: b.spawn, loop: n.loop, resultWaiters: map[waiterKey][]chan entry.Result{}, knownLeaders: map[ident.ShardID]ident.BoxID{},
	}
	n.eventLog = &eventLogger{
		cfg: &b.cfg, log: b.log, replicaDir: b.replicaDir, circleReader: b.circleReader, healthTracker: b.healthTracker, nodeStarted: b.started, spawn: b.spawn,
		proposer: n.proposer, pendingFileEvents: pendingFileEvents{wake: make(chan struct{}, 1)},
	}
	n.placementPlanner = &placementPlanner{
		cfg: &b.cfg, log: b.log, peerTracker: b.peerTracker, watermarkTracker: b.watermarkTracker, replicas: &b.replicas, circleReader: b.circleReader, activitySignal: &b.activitySignal,
		spawn: b.spawn, backlogs: b.backlogs, proposer: n.proposer, onlineSince: map[ident.BoxID]time.Time{},
	}
	n.watermarkUpdater = &watermarkUpdater{
		log: b.log, replicaDir: b.replicaDir, peerTracker: b.peerTracker, watermarkTracker: b.watermarkTracker, replicas: &b.replicas, circleReader: b.circleReader,
		activitySignal: &b.activitySignal, stateTransfer: n.stateTransfer,
	}
	n.chunkPrefetcher = &chunkPrefetcher{
		cfg: &b.cfg, peerTracker: b.peerTracker, replicas: &b.replicas, contentStore: b.contentStore, quotaEnforcer: b.quotaEnforcer, hooks: &b.hooks, spawn: b.spawn,
		wake: make(chan struct{}, prefetchWorkers),
	}
	n.spaces = newSpaceRegistry(b, n.loop, n.proposer, n.eventLog)
	n.backlogReporter = &backlogReporter{core: b, spaces: n.spaces}
	n.branchMerger = &branchMerger{core: b, proposer: n.proposer, planner: n.placementPlanner, stateTransfer: n.stateTransfer, spaceRegistry: n.spaces}
	n.denialAuditor = newDenialAuditor(b)
	n.lossSurveyor = &lossSurveyor{chunkSources: chunkSources{b}, loop: n.loop, proposer: n.proposer, wakeCh: make(chan struct{}, 1)}
	n.lossResolver = &lossResolver{core: b, loop: n.loop, proposer: n.proposer, archiveWake: make(chan struct{}, 1)}
	n.lostFileLister = &lostFileLister{core: b}
	n.gcRoots = &gcRoots{
		cfg: &b.cfg, log: b.log, replicaDir: b.replicaDir, peerTracker: b.peerTracker, replicas: &b.replicas, circleReader: b.circleReader, contentStore: b.contentStore,
		health: b.healthTracker, loop: n.loop, spaces: n.spaces, branchMerger: n.branchMerger, formerReplicasWithoutChunks: map[ident.ShardID]ident.ReplicaID{},
	}
	n.maintenanceRunner = &maintenanceRunner{
		cfg: &b.cfg, log: b.log, peerTracker: b.peerTracker, replicas: &b.replicas, circleReader: b.circleReader, contentStore: b.contentStore, health: b.healthTracker,
		activitySignal: &b.activitySignal, spawn: b.spawn, gcRoots: n.gcRoots,
	}
	n.diskReclaimer = newDiskReclaimer(b, n.eventLog, n.spaces, n.gcRoots, n.maintenanceRunner)
	n.statusReporter = &statusCollector{
		peerTracker: b.peerTracker, rpc: b.rpc, watermarkTracker: b.watermarkTracker, replicas: &b.replicas, circleReader: b.circleReader, quotaEnforcer: b.quotaEnforcer, healthTracker: b.healthTracker,
		loopQueue: b.loopQueue, loop: n.loop, spaces: n.spaces, backlogReporter: n.backlogReporter, branchMerger: n.branchMerger, maintenance: n.maintenanceRunner,
	}
	n.evictionManager = &evictionManager{
		cfg: &b.cfg, log: b.log, circleReader: b.circleReader, activitySignal: &b.activitySignal,
		proposer: n.proposer, statusCollector: n.statusReporter, stateSeenAtRosterLen: map[ident.ShardID]int{},
	}
	n.replicaLifecycle = &replicaLifecycle{b, n.loop, n.eventLog, n.branchMerger}
	n.eraManager = &eraManager{b, n.loop, n.proposer, n.stateTransfer, n.branchMerger, n.statusReporter, n.replicaLifecycle}
	n.replicaRepairer = &replicaRepairer{b, n.loop, n.proposer, n.stateTransfer, n.spaces, n.statusReporter, n.replicaLifecycle, n.eraManager}
	n.replicaReconciler = &replicaReconciler{
		cfg: &b.cfg, log: b.log, replicaDir: b.replicaDir, peerTracker: b.peerTracker, replicas: &b.replicas, circleReader: b.circleReader, healthTracker: b.healthTracker,
		loopQueue: b.loopQueue, loop: n.loop, proposer: n.proposer, spaces: n.spaces, maintenance: n.maintenanceRunner,
		lifecycle: n.replicaLifecycle, eraManager: n.eraManager,
	}
	n.wireComponents()
	return n, nil
}

// wireComponents sets up every call from a component to a higher-level one.
func (n *Node) wireComponents() {
	n.spaces.reclaimer = n.diskReclaimer
	n.diskReclaimer.surplus = newSurplusReleaser(n.core, n.placementPlanner, n.diskReclaimer, n.statusReporter)
	n.placementPlanner.evictionManager = n.evictionManager
	n.core.hooks = eventHooks{
		onHeartbeatTick:       n.eraManager.proposeErasForSpaces,
		reconcileReplicas:     n.replicaReconciler.reconcileAll,
		onStateCorrupt:        n.replicaLifecycle.reopen,
		onLogLost:             n.replicaLifecycle.handleLostLog,
		onNeedsRepair:         n.replicaRepairer.startRepair,
		onDiverged:            n.eraManager.handleDivergence,
		onReplicaIDClash:      n.placementPlanner.reassignClashingIDs,
		onCircleChanged:       n.replicaReconciler.scheduleReconcile,
		onApplied:             n.proposer.onApplied,
		onFormatLevelUpgraded: n.eventLog.reportFormatUpgradeRenames,
		onWritesDropped:       func(id ident.ShardID, ws []catalog.Write) { n.Space(id).proposeRecoveredWrites(ws) },
		onSlowSearch:          n.spaces.requestNameIndex,
		onFetchFailed:         n.lossSurveyor.wake,
		requestDiskReclaim:    n.diskReclaimer.requestReclaim,
		isFreeSpaceReserved:   n.diskReclaimer.isFreeSpaceReserved,
	}
	n.core.recoverer = recovery.Recoverer{
		Folder: n.core.replicaDir, HasFileContent: n.core.contentStore.hasContent, OnBranchCreated: n.branchMerger.open,
		OutboxForSpace: func(id ident.ShardID) *outbox.Outbox { return n.Space(id).outbox },
		SendWrites:     func(id ident.ShardID, ps []*outbox.PendingWrite) { n.Space(id).startSending(ps...) },
	}
}

// openAll opens the replicas, journals and branches found on disk.
func (n *Node) openAll() error {
	return replicadir.RunSteps([]func() error{
		func() error { return vfs.OS{}.MkdirAll(n.core.replicaDir.Dir) },
		n.spaces.openJournals,
		func() error {
			return n.core.recoverer.Start(n.core.cfg.CircleTracesOnDisk, func(r *replicadir.Replica, found replicadir.OpenResult) {
				n.core.replicas.put(n.replicaLifecycle.replicaFromFiles(r, found))
			})
		},
		n.branchMerger.openAll,
		n.spaces.requeueOwnLogTailWrites,
	})
}

// registerServices registers the frame handler and the RPC services of this box.
func (n *Node) registerServices() {
	n.core.cfg.Net.Receive(n.loop.receive)
	peer.Serve(n.core.rpc, servicePropose, n.proposer.handleProposeRequest)
	peer.Serve(n.core.rpc, peer.ProbeService, n.loop.prober.ServeProbe)
	peer.Serve(n.core.rpc, serviceRead, n.spaces.serveRead)
	peer.Serve(n.core.rpc, serviceState, n.stateTransfer.handleStateRequest)
	peer.Serve(n.core.rpc, serviceStatus, n.statusReporter.handleStatusRequest)
	peer.Serve(n.core.rpc, serviceBacklog, n.backlogReporter.serveExchange)
	peer.Serve(n.core.rpc, serviceVouch, n.replicaRepairer.serveVouch)
	peer.Serve(n.core.rpc, servicePrefetchHint, n.chunkPrefetcher.handlePrefetchHint)
	peer.ServeList(n.core.rpc, serviceRewind, n.spaces.serveRewind)
	peer.ServeList(n.core.rpc, serviceInFlightChunks, n.gcRoots.serveInFlightChunks)
	peer.ServeList(n.core.rpc, serviceListChunks, n.gcRoots.serveListChunks)
	peer.Serve(n.core.rpc, serviceAudit, n.denialAuditor.serve)
	peer.ServeList(n.core.rpc, serviceLostFiles, n.lostFileLister.serve)
	peer.ServeList(n.core.rpc, serviceFreeSpace, n.diskReclaimer.serveFreeSpace)
	peer.ServeList(n.core.rpc, serviceReclaim, n.diskReclaimer.handleReclaimRequest)
	peer.ServeList(n.core.rpc, servicePurgeEstimate, n.spaces.servePurgeEstimate)
}

// Run runs the Node until ctx ends. It then transfers leadership to other boxes and closes what
// [Open] opened. If the Node stops by itself, Run returns the reason.
func (n *Node) Run(ctx context.Context) error {
	close(n.core.started)
	defer n.close()
	defer n.core.taskGroup.Wait()
	defer n.abortStateScans()
	defer n.core.cancelLifetime()
	reps := n.core.replicas.all()
	n.spaces.resumePendingWrites() // must precede starting the replicas, or the writes that a repair recovers and sends would be sent twice
	for _, rep := range reps {
		if err := n.replicaLifecycle.start(rep); err != nil {
			return err
		}
	}
	close(n.core.replicasStarted)
	n.replicaReconciler.reconcileAll()
	n.core.spawn(n.replicaRepairer.recoverCircleShard)
	n.core.spawn(n.placementPlanner.run)
	n.core.spawn(n.watermarkUpdater.run)
	n.core.spawn(n.watermarkUpdater.runSaver)
	n.core.spawn(n.watermarkUpdater.watchRolledBackReplicas)
	n.core.spawn(func(ctx context.Context) { n.branchMerger.run(ctx, n.replicaReconciler.cleanUpPurgedSpaces) })
	n.core.spawn(n.backlogReporter.run)
	n.core.spawn(n.spaces.runSpaceCleanup)
	n.core.spawn(n.spaces.runNameIndexer)
	n.core.spawn(n.replicaReconciler.watchSoftDeletedSpaces)
	n.core.spawn(n.evictionManager.runNoticeTimers)
	n.core.spawn(n.diskReclaimer.runGarbageClearing)
	n.core.spawn(n.diskReclaimer.runUsageCounter)
	n.core.spawn(n.spaces.runMemberUsageCounter)
	n.core.spawn(n.diskReclaimer.surplus.run)
	n.core.spawn(n.eventLog.run)
	n.core.spawn(n.denialAuditor.run)
	n.core.spawn(n.lossSurveyor.run)
	n.core.spawn(n.lossResolver.run)
	n.core.spawn(n.lossResolver.runArchiveSearch)
	n.core.spawn(n.lostFileLister.run)
	n.chunkPrefetcher.start()
	n.maintenanceRunner.start()
	return n.loop.run(ctx)
}

// Close closes a Node whose Run method was never called. After Run it does nothing.
func (n *Node) Close() {
	select {
	case <-n.core.started:
	default:
		n.core.cancelLifetime()
		n.core.taskGroup.Wait()
		n.close()
	}
}

// abortStateScans aborts the scans of whole states, so that they do not delay the shutdown.
func (n *Node) abortStateScans() {
	for _, rep := range n.core.replicas.all() {
		rep.StateStore.AbortLongScans()
	}
	for _, b := range n.branchMerger.unmergedBranches() {
		b.stateStore.AbortLongScans()
	}
}

// close closes what [Open] opened. No task may be running.
func (n *Node) close() {
	for _, rep := range n.core.replicas.all() {
		if err := rep.StateStore.Close(); err != nil {
			n.core.log.Warn("cannot close state file", "shard", rep.Shard, "err", err)
		}
	}
	for _, b := range n.branchMerger.unmergedBranches() {
		if err := b.stateStore.Close(); err != nil {
			n.core.log.Warn("cannot close branch", "shard", b.shard, "err", err)
		}
	}
	n.spaces.close()
}
