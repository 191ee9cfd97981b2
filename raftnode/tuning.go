package raftnode

import (
	"time"

	"redhen/raftnode/network/peer"
)

// Raft's timers, in ticks of Config.Tick (250 ms): a heartbeat every 0.5 s, an
// election after 4–8 s without one. That is for what beats do not show: a box that is overdue is replaced at once.
const (
	heartbeatTicks = 2
	electionTicks  = 16
	restTicks      = 12 // calm ticks before a leader puts its group to sleep
)

// Beats and what hangs on them.
const (
	beatEvery   = time.Second
	beatMissing = peer.AwayAfter
	apartAfter  = 4 * time.Second // no quorum for so long: the shard is apart
	countsEvery = time.Minute     // what other boxes told of their logs is written so often, if it changed
)

// Signs of life.
const (
	signSlack  = 500 * time.Millisecond // a beat may be so late, and two round trips: a packet can be sent again twice
	lateAtMost = time.Second            // and up to so much more, where it was late before
	lateFades  = 64                     // ticks in which that fades to a third
	hangsAfter = 6 * time.Second        // a log that answers nothing for so long hangs: others are to lead
)

// Housekeeping.
const (
	flushEvery       = 3 * time.Second
	flushRest        = 3 * time.Minute // between two flushes of a space whose entries other houses have
	flushEntries     = 500
	checkAfter       = 10 * time.Minute // then a large state is read whole, which its start did not do
	snapshotHold     = 2 * time.Minute  // a copy of the state stays fresh so long
	snapshotUnheard  = 4 * time.Second  // a box that says for so long that it fetches none was not told
	snapshotPatience = 30 * time.Minute // a box may take so long to fetch one
	tidyEvery        = time.Second
	catchUpFor       = 10 * time.Minute // after a start, a replica may hear of old writes for so long
	planEvery        = 2 * time.Second
	matchSlack       = 64 // entries of which a learner may still miss chunks when it becomes a voter
	leaderMoveEvery  = time.Minute
	writerRunLength  = 3
)

// Chunks.
const (
	newestFor   = 2 * time.Minute       // what was written in so long before the last start ended is read again
	newestPause = 20 * time.Millisecond // between two of them: people use the disk, too
	retrySlow   = 5 * time.Second
	fetchBatch  = 256              // chunks asked for in one go
	maxCovered  = 1024             // entries looked at before a voter may leave
	brakeFor    = 5 * time.Second  // writes that would keep a voter from leaving wait so long
	brakePause  = 25 * time.Second // and go on for so long before they wait again
)

// Marks.
const (
	marksFor = 15 * time.Second // what was shown or vouched for is remembered so long at least: longer than a request takes
	judgeFor = 3 * time.Second  // to find out whether what a mark lacks can still come
)

// Answers.
const (
	answerAfter    = 10 * time.Second       // then a write is journaled and answered as kept in one house
	offerFor       = 30 * time.Second       // then chunks are looked at again
	lagFor         = 500 * time.Millisecond // to wait for the state here once the leader has answered
	attemptFor     = 5 * time.Second        // one try to have an entry committed
	retryMin       = 100 * time.Millisecond
	retryMax       = 2 * time.Second
	orphanAfter    = time.Minute     // a write waits no longer for what it builds on, and nobody has
	handOverFor    = 3 * time.Second // leadership moves away before a planned stop
	maxRecent      = 64              // settled writes remembered at a box without a replica
	settleTogether = 32              // writes of one space that are sent side by side, at first
)

// How many more are sent side by side; see window.
const (
	settleLately = 500 * time.Millisecond
	settleAtMost = 128 // each may need a stream to its leader, and a connection has 256
)
