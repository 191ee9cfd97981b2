// Package watermark is what boxes tell each other of their replicas, beside the beats of a circle of level 2: how large each
// is, how much room the box has, and its count, the last committed entry that it has on disk. Friends remember the counts and tell them
// back after a restart: so a box learns that its card has forgotten something.
//
// A row is sent until its arrival is confirmed, and then not before it changes or one of the two boxes restarts.
package watermark

import (
	"cmp"
	"slices"
	"sync"

	"redhen/provision/ident"
)

// Tracker is what one box has told and heard. Its methods are safe for concurrent use.
type Tracker struct {
	bootID         uint64
	logEndsAtStart map[ident.ShardID]Watermark // where the logs ended; set by Begin
	onChange       func()

	mu               sync.Mutex // guards what follows
	enabled          bool       // the circle is of level 2
	seq              uint64     // grows with every change of own
	localReports     map[ident.ShardID]localReport
	sharedBytes      map[ident.ShardID]int64
	localCapacity    BoxCapacity
	capacitySeq      uint64                      // at which room became so
	peerCapacities   map[ident.BoxID]BoxCapacity // of the others
	peers            map[ident.BoxID]*peerState
	peerWatermarks   map[ident.BoxID]map[ident.ShardID]Watermark // the highest that each other box has told
	dirty            bool                                        // counts has changed
	heartbeatsToWait map[ident.BoxID]int                         // for so many more of its beats a box may take to tell what it remembers
	rollbacks        map[replicaKey]Rollback
}

// localReport is a row, and the seq at which it became so.
type localReport struct {
	ReplicaReport
	seq uint64
}

// peerState is how it stands with one other box.
type peerState struct {
	bootID            uint64
	ackedSeq          uint64      // it has our rows up to this seq
	receivedSeq       uint64      // we have its rows up to this one
	needsAck          bool        // and have to say so
	earlierWatermarks []Watermark // what it told before this start of its own
	reports           map[ident.ShardID]ReplicaReport
}

// New returns an empty Book; boot is drawn at every start.
func New(bootID uint64) *Tracker {
	return &Tracker{
		bootID: bootID, seq: 1, logEndsAtStart: map[ident.ShardID]Watermark{}, localReports: map[ident.ShardID]localReport{}, heartbeatsToWait: map[ident.BoxID]int{},
		peers: map[ident.BoxID]*peerState{}, peerWatermarks: map[ident.BoxID]map[ident.ShardID]Watermark{}, rollbacks: map[replicaKey]Rollback{},
		sharedBytes: map[ident.ShardID]int64{}, peerCapacities: map[ident.BoxID]BoxCapacity{}, onChange: func() {},
	}
}

// OnChange has fn called when On, Sizes, Rooms or Forgotten may say something new. It comes before all else; fn may not call the Book.
func (t *Tracker) OnChange(fn func()) { t.onChange = fn }

// maxHeartbeatsToReport is in beats; a box that has told no counts by then has not heard of level 2.
const maxHeartbeatsToReport = 3

// Init notes where the logs end at a start, and at level 2 which friends are to tell what they remember. It comes before any beat.
func (t *Tracker) Init(logEnds []Watermark, enabled bool, peers []ident.BoxID) {
	for _, c := range logEnds {
		t.logEndsAtStart[c.Shard] = c
	}
	if t.enabled = enabled; enabled {
		for _, box := range peers {
			t.heartbeatsToWait[box] = maxHeartbeatsToReport
		}
	}
}

// LocalWatermarks returns the counts of this box as they were noted last.
func (t *Tracker) LocalWatermarks() map[ident.ShardID]Watermark {
	t.mu.Lock()
	defer t.mu.Unlock()
	watermarks := make(map[ident.ShardID]Watermark, len(t.localReports))
	for shard, report := range t.localReports {
		watermarks[shard] = report.Watermark
	}
	return watermarks
}

// UpdateLocalReports takes the rows of this box that have changed, and whether the circle is of level 2.
func (t *Tracker) UpdateLocalReports(changed []ReplicaReport, enabled bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if enabled != t.enabled || len(changed) > 0 {
		t.onChange()
	}
	t.enabled = enabled
	for _, report := range changed {
		t.seq++
		t.localReports[report.Watermark.Shard] = localReport{ReplicaReport{report.Watermark, report.Bytes, t.sharedBytes[report.Watermark.Shard]}, t.seq}
	}
}

// IsEnabled reports whether the circle is of level 2, or was a beat ago.
func (t *Tracker) IsEnabled() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.enabled
}

// NextUpdate returns what goes with the next beat to a box, nil when nothing does.
func (t *Tracker) NextUpdate(to ident.BoxID) *Update {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.peers[to]
	if !t.enabled || p == nil || p.ackedSeq == t.seq && !p.needsAck {
		return nil
	}
	out := &Update{ReceiverBootID: p.bootID, AckedSeq: p.receivedSeq}
	p.needsAck = false
	if p.ackedSeq == t.seq {
		return out
	}
	out.Seq, out.IsFullSync = t.seq, p.ackedSeq == 0
	if out.IsFullSync {
		out.ReceiverWatermarks = p.earlierWatermarks
	}
	if t.capacitySeq > p.ackedSeq {
		out.Capacity = new(t.localCapacity)
	}
	for _, report := range t.localReports {
		if report.seq > p.ackedSeq {
			out.Reports = append(out.Reports, report.ReplicaReport)
		}
	}
	slices.SortFunc(out.Reports, func(a, b ReplicaReport) int { return cmp.Compare(a.Watermark.Shard, b.Watermark.Shard) })
	return out
}

// HandleHeartbeat takes a beat, and its news or nil, at any level: a disk may also have forgotten that the circle has risen.
// It reports whether there is news of this box's own counts.
func (t *Tracker) HandleHeartbeat(from ident.BoxID, bootID uint64, hearsUs bool, in *Update) (changed bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.peerStateFor(from, bootID)
	if in == nil || in.ReceiverBootID != t.bootID {
		left := t.heartbeatsToWait[from]
		if left > 0 && hearsUs {
			t.heartbeatsToWait[from]--
		}
		return left > 0 && t.heartbeatsToWait[from] == 0
	}
	p.ackedSeq = max(p.ackedSeq, min(in.AckedSeq, t.seq))
	p.needsAck = p.needsAck || in.Seq != 0
	changed = t.detectRollbacks(from, in.ReceiverWatermarks) || t.heartbeatsToWait[from] > 0
	delete(t.heartbeatsToWait, from)
	if in.Seq > p.receivedSeq {
		t.applyUpdate(from, p, in)
	}
	return changed
}

func (t *Tracker) applyUpdate(from ident.BoxID, p *peerState, in *Update) {
	t.onChange()
	p.receivedSeq = in.Seq
	if in.IsFullSync || p.reports == nil {
		p.reports = map[ident.ShardID]ReplicaReport{}
	}
	if in.Capacity != nil {
		t.peerCapacities[from] = *in.Capacity
	}
	for _, report := range in.Reports {
		if t.storePeerWatermark(from, p.bootID, report.Watermark) {
			report.storeIn(p.reports)
		}
	}
}

// peerStateFor begins anew with a box that has restarted; its sizes hold until it tells others.
func (t *Tracker) peerStateFor(box ident.BoxID, bootID uint64) *peerState {
	old := t.peers[box]
	if old != nil && old.bootID == bootID {
		return old
	}
	p := &peerState{bootID: bootID, earlierWatermarks: t.watermarksFromEarlierRuns(box, bootID)}
	if old != nil {
		p.reports = old.reports
	}
	t.peers[box] = p
	return p
}
