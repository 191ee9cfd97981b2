package raftnode

import (
	"time"

	"redhen/raftnode/network/peer"
)

// Raft's timers, in ticks of [Config.TickInterval] (250 ms). A leader sends a Raft heartbeat every
// 0.5 s, and an election starts after 4–8 s without one. These timers cover what the heartbeats
// between boxes do not show. A leader whose box is overdue is replaced immediately.
const (
	raftHeartbeatTicks   = 2
	raftElectionTicks    = 16
	idleTicksBeforeSleep = 12 // idle ticks before a leader puts its group to sleep
)

// Heartbeats between boxes, and the timeouts that depend on them.
const (
	heartbeatInterval     = time.Second
	offlineTimeout        = peer.OfflineTimeout
	partitionTimeout      = 4 * time.Second // a shard without a quorum for this long is partitioned
	watermarkSaveInterval = time.Minute     // how often the watermarks of other boxes are saved, if they changed
)

// Detection of overdue boxes.
const (
	heartbeatGracePeriod      = 500 * time.Millisecond // allowed lateness of a heartbeat, plus two round trips: enough for two retransmissions
	maxExtraHeartbeatLateness = time.Second            // additional allowance for a box that was late before
	latenessDecayTicks        = 64                     // ticks in which that allowance decays to a third
	logHangTimeout            = 6 * time.Second        // a log that completes no write for this long is hung, and other boxes should lead
)

// Housekeeping.
const (
	flushInterval              = 3 * time.Second
	maxFlushDeferral           = 3 * time.Minute // between two flushes of a space whose entries other houses have
	flushBatchEntries          = 500
	startupVerifyDelay         = 10 * time.Minute // after this, a large state is verified in full, which startup skipped
	snapshotMaxAge             = 2 * time.Minute  // how long a snapshot stays fresh
	snapshotStartTimeout       = 4 * time.Second  // a box that reports no download for this long never got the snapshot message
	snapshotFetchTimeout       = 30 * time.Minute // how long a box may take to fetch a snapshot
	catalogTidyInterval        = time.Second
	startupCatchUpPeriod       = 10 * time.Minute // how long after startup a replica may still receive old writes
	placementPlanInterval      = 2 * time.Second
	maxLearnerLagEntries       = 64 // entries whose chunks a learner may still lack when it becomes a voter
	minLeaderTransferInterval  = time.Minute
	writesBeforeLeaderTransfer = 3
)

// Chunks.
const (
	recentChunkWindow          = 2 * time.Minute       // chunks written this long before the end of the last run are verified again
	recentChunkVerifyDelay     = 20 * time.Millisecond // pause between verifying two recently written chunks, because users need the disk too
	slowRetryDelay             = 5 * time.Second
	fetchBatchSize             = 256              // chunks per request
	maxVoterRemovalScanEntries = 1024             // most entries that are checked before a voter may leave
	writeHoldDuration          = 5 * time.Second  // how long writes that would keep a voter from leaving are delayed
	writeHoldCooldown          = 25 * time.Second // how long writes that would keep a voter from leaving pass before they are delayed again
)

// Read tokens.
const (
	tokenRetention    = 15 * time.Second // minimum time that shown or guaranteed data is remembered; longer than a request takes
	tokenCheckTimeout = 3 * time.Second  // time to find out whether data that a token needs can still arrive
)

// Writes and their replies.
const (
	earlyAckTimeout        = 10 * time.Second       // after this, a write is journaled and acknowledged as stored in one house
	proposeTimeout         = 30 * time.Second       // after this, the chunks of a write are checked again
	localApplyTimeout      = 500 * time.Millisecond // wait for the local state after the leader has replied
	commitAttemptTimeout   = 5 * time.Second        // one attempt to get an entry committed
	minRetryDelay          = 100 * time.Millisecond
	maxRetryDelay          = 2 * time.Second
	writeDependencyTimeout = time.Minute     // after this, a write stops waiting for dependencies that no box has
	leaderTransferTimeout  = 3 * time.Second // time to transfer leadership before a planned stop
	maxRecentWrites        = 64              // resolved writes that a box without a replica remembers
	initialSendWindow      = 32              // writes of one space that are sent concurrently at first
)

// Growth of the number of concurrent writes; see [sendWindow].
const (
	sendWindowPeriod = 500 * time.Millisecond
	maxSendWindow    = 128 // each write may need a stream to its leader, and a connection has 256
)
