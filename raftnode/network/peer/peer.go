// Package peer tracks the other boxes of the circle and makes remote procedure calls to them. A
// [Tracker] knows which boxes are members, when each last sent a heartbeat, and the round-trip time
// to each. The members come from the roster, the signed list of the circle's boxes.
package peer

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/provision/roster"
)

const (
	// HeartbeatInterval is the time between two heartbeats from one box to another.
	HeartbeatInterval = time.Second
	// OfflineTimeout is how long a box counts as online after its last heartbeat.
	OfflineTimeout = 4 * time.Second
	// maxClockSampleAge is how long the clock reading in a box's last heartbeat remains usable.
	maxClockSampleAge = 24 * time.Hour
)

// Tracker tracks the membership, liveness and latency of the other boxes. Its methods are safe for
// concurrent use.
type Tracker struct {
	self      ident.BoxID
	now       func() time.Time
	startedAt time.Time

	mu                 sync.Mutex           // guards the fields below
	members            map[ident.BoxID]bool // may include this box
	newerRosterMembers []roster.Box         // see SetNewerRoster
	houseByBox         map[ident.BoxID]ident.HouseID
	lastHeartbeatByBox map[ident.BoxID]heartbeatTimes
	rttByBox           map[ident.BoxID]time.Duration // round-trip time of the last heartbeat, while the box is online
	overdueStateByBox  map[ident.BoxID]overdueState
	pause              pause
}

// heartbeatTimes holds the times of a heartbeat: when it arrived by the local clock, and when it
// was sent by the sender's clock.
type heartbeatTimes struct{ receivedAt, sentAt time.Time }

// NewTracker returns a [Tracker] with no members.
func NewTracker(self ident.BoxID, now func() time.Time) *Tracker {
	return &Tracker{
		self: self, now: now, startedAt: now(),
		members: map[ident.BoxID]bool{}, lastHeartbeatByBox: map[ident.BoxID]heartbeatTimes{}, rttByBox: map[ident.BoxID]time.Duration{},
		overdueStateByBox: map[ident.BoxID]overdueState{},
	}
}

// AddMembers treats the boxes as members until the next call to [Tracker.UpdateFromRoster].
func (t *Tracker) AddMembers(boxes []ident.BoxID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, b := range boxes {
		t.members[b] = true
	}
}

// SetNewerRoster records the members of a roster (the circle's membership list) that is newer than
// this box's own. [Tracker.UpdateFromRoster] then treats these boxes as members too. Once this
// box's own roster lists one of them, that roster alone decides whether it is a member.
func (t *Tracker) SetNewerRoster(newer *roster.State) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.newerRosterMembers = newer.ActiveBoxes()
}

// UpdateFromRoster replaces the tracked members and their houses with those in r, the circle's
// membership list. It does nothing if r is nil.
func (t *Tracker) UpdateFromRoster(r *roster.State) {
	if r == nil {
		return
	}
	active, houses := map[ident.BoxID]bool{}, map[ident.BoxID]ident.HouseID{}
	for _, b := range r.AllBoxes() {
		houses[b.ID] = b.House
		if r.IsActive(b.ID) {
			active[b.ID] = true
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.newerRosterMembers = slices.DeleteFunc(t.newerRosterMembers, func(b roster.Box) bool { return houses[b.ID] != "" })
	for _, b := range t.newerRosterMembers {
		active[b.ID] = true
	}
	t.members, t.houseByBox = active, houses
}

// OtherMembers returns the members other than this box, sorted by ID.
func (t *Tracker) OtherMembers() []ident.BoxID {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(t.members)), func(b ident.BoxID) bool { return b == t.self })
}

// HasNoPeers reports whether there is no member other than this box.
func (t *Tracker) HasNoPeers() bool { return len(t.OtherMembers()) == 0 }

// IsMember reports whether a box is an active member of the circle.
func (t *Tracker) IsMember(box ident.BoxID) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.members[box]
}

// HouseOf returns the house of a current or former member.
func (t *Tracker) HouseOf(box ident.BoxID) ident.HouseID {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.houseByBox[box]
}

// RecordHeartbeat records a heartbeat from a box, with the sender's clock reading and the
// round-trip time.
func (t *Tracker) RecordHeartbeat(box ident.BoxID, sent time.Time, rtt time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lastHeartbeatByBox[box], t.rttByBox[box] = heartbeatTimes{t.now(), sent}, rtt
}

// ForgetRTT discards the round-trip time of a box that has gone silent, so that [Tracker.SortByRTT]
// puts it after the boxes that are online.
func (t *Tracker) ForgetRTT(box ident.BoxID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.rttByBox, box)
}

// IsOnline reports whether a box has sent a heartbeat within [OfflineTimeout]. It is always true
// for this box.
func (t *Tracker) IsOnline(box ident.BoxID) bool {
	if box == t.self {
		return true
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.now().Sub(t.lastHeartbeatByBox[box].receivedAt) < OfflineTimeout
}

// MayBeOnline is like [Tracker.IsOnline], but is also true for every box just after this box has
// started, when their heartbeats may not have arrived yet. Just after a pause of this box, it is
// true for the boxes that were online before.
func (t *Tracker) MayBeOnline(box ident.BoxID) bool {
	if box == t.self {
		return true
	}
	t.mu.Lock()
	heardAt := t.lastHeartbeatByBox[box].receivedAt
	t.mu.Unlock()
	return t.now().Sub(t.startedAt) < OfflineTimeout || !t.HasTimedOut(heardAt, OfflineTimeout)
}

// RTT returns the round-trip time of a box's last heartbeat, or zero if it is unknown.
func (t *Tracker) RTT(box ident.BoxID) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.rttByBox[box]
}

// SortByRTT returns the boxes sorted by the round-trip time of their last heartbeat. Boxes from
// which an expected message is late, or that have no round-trip time, come last.
func (t *Tracker) SortByRTT(boxes []ident.BoxID) []ident.BoxID {
	t.mu.Lock()
	defer t.mu.Unlock()
	rttOf := func(b ident.BoxID) time.Duration {
		if d, ok := t.rttByBox[b]; ok && !t.overdueStateByBox[b].isOverdue {
			return d
		}
		return time.Hour
	}
	return slices.SortedStableFunc(slices.Values(boxes), func(a, b ident.BoxID) int { return cmp.Compare(rttOf(a), rttOf(b)) })
}

// PeerClocks estimates the current clock reading of each box that has sent a heartbeat within the
// last day.
func (t *Tracker) PeerClocks() []time.Time { return t.estimateClocks(maxClockSampleAge) }

// OnlinePeerClocks is like [Tracker.PeerClocks] but includes only the boxes that are online.
func (t *Tracker) OnlinePeerClocks() []time.Time { return t.estimateClocks(OfflineTimeout) }

func (t *Tracker) estimateClocks(maxAge time.Duration) (readings []time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, b := range t.lastHeartbeatByBox {
		if elapsed := t.now().Sub(b.receivedAt); elapsed < maxAge {
			readings = append(readings, b.sentAt.Add(elapsed))
		}
	}
	return readings
}
