package raftnode

import (
	"time"

	"redhen/raftnode/network/peer"
)

// Raft's timers, in ticks of Config.TickInterval (250 ms): a heartbeat every 0.5 s, an
// election after 4–8 s without one. That is for what beats do not show: a box that is overdue is replaced at once.
const (
	raftHeartbeatTicks   = 2
	raftElectionTicks    = 16
	idleTicksBeforeSleep = 12 // calm ticks before a leader puts its group to sleep
)

// Beats and what hangs on them.
const (
	heartbeatInterval     = time.Second
	offlineTimeout        = peer.OfflineTimeout
	partitionTimeout      = 4 * time.Second // no quorum for so long: the shard is apart
	watermarkSaveInterval = time.Minute     // what other boxes told of their logs is written so often, if it changed
)

// Signs of life.
const (
	heartbeatGracePeriod = 500 * time.Millisecond // a beat may be so late, and two round trips: a packet can be sent again twice
	maxExtraLateness     = time.Second            // and up to so much more, where it was late before
	latenessDecayTicks   = 64                     // ticks in which that fades to a third
	logHangTimeout       = 6 * time.Second        // a log that answers nothing for so long hangs: others are to lead
)

// Housekeeping.
const (
	flushInterval              = 3 * time.Second
	maxFlushDeferral           = 3 * time.Minute // between two flushes of a space whose entries other houses have
	flushBatchEntries          = 500
	startupVerifyDelay         = 10 * time.Minute // then a large state is read whole, which its start did not do
	snapshotMaxAge             = 2 * time.Minute  // a copy of the state stays fresh so long
	snapshotStartTimeout       = 4 * time.Second  // a box that says for so long that it fetches none was not told
	snapshotFetchTimeout       = 30 * time.Minute // a box may take so long to fetch one
	tidyInterval               = time.Second
	startupCatchUpPeriod       = 10 * time.Minute // after a start, a replica may hear of old writes for so long
	planInterval               = 2 * time.Second
	maxLagEntries              = 64 // entries of which a learner may still miss chunks when it becomes a voter
	minLeaderTransferInterval  = time.Minute
	writesBeforeLeaderTransfer = 3
)

// Chunks.
const (
	recentChunkWindow          = 2 * time.Minute       // what was written in so long before the last start ended is read again
	recentChunkVerifyDelay     = 20 * time.Millisecond // between two of them: people use the disk, too
	slowRetryDelay             = 5 * time.Second
	fetchBatchSize             = 256              // chunks asked for in one go
	maxVoterRemovalScanEntries = 1024             // entries looked at before a voter may leave
	writeHoldDuration          = 5 * time.Second  // writes that would keep a voter from leaving wait so long
	writeHoldCooldown          = 25 * time.Second // and go on for so long before they wait again
)

// Marks.
const (
	tokenRetention    = 15 * time.Second // what was shown or vouched for is remembered so long at least: longer than a request takes
	tokenCheckTimeout = 3 * time.Second  // to find out whether what a mark lacks can still come
)

// Answers.
const (
	earlyAckTimeout       = 10 * time.Second       // then a write is journaled and answered as kept in one house
	proposeTimeout        = 30 * time.Second       // then chunks are looked at again
	localApplyTimeout     = 500 * time.Millisecond // to wait for the state here once the leader has answered
	attemptTimeout        = 5 * time.Second        // one try to have an entry committed
	minRetryDelay         = 100 * time.Millisecond
	maxRetryDelay         = 2 * time.Second
	dependencyTimeout     = time.Minute     // a write waits no longer for what it builds on, and nobody has
	leaderTransferTimeout = 3 * time.Second // leadership moves away before a planned stop
	maxRecentWrites       = 64              // settled writes remembered at a box without a replica
	initialSendWindow     = 32              // writes of one space that are sent side by side, at first
)

// How many more are sent side by side; see window.
const (
	sendWindowPeriod = 500 * time.Millisecond
	maxSendWindow    = 128 // each may need a stream to its leader, and a connection has 256
)
