// Package peer is the other boxes of the circle as this one sees them: who they are, when each was heard, how far it
// is, and how one asks it a question.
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
	// OfflineTimeout is for how long a box counts as there after its last beat.
	OfflineTimeout = 4 * time.Second
	// maxClockSampleAge is for how long its clock does.
	maxClockSampleAge = 24 * time.Hour
)

// Tracker is the other boxes. Its methods are safe for concurrent use.
type Tracker struct {
	self      ident.BoxID
	now       func() time.Time
	startedAt time.Time

	mu                 sync.Mutex           // guards what follows
	members            map[ident.BoxID]bool // this box may be among them
	newerRosterMembers []roster.Box         // see Meet
	houses             map[ident.BoxID]ident.HouseID
	lastHeartbeat      map[ident.BoxID]heartbeatTimes
	rtt                map[ident.BoxID]time.Duration // round trip of the last beat, while the box is there
	overdue            map[ident.BoxID]overdueState
}

// heartbeatTimes is when a box was heard, by the clock here and by its own.
type heartbeatTimes struct{ receivedAt, sentAt time.Time }

// NewTracker returns one that knows nobody.
func NewTracker(self ident.BoxID, now func() time.Time) *Tracker {
	return &Tracker{
		self: self, now: now, startedAt: now(),
		members: map[ident.BoxID]bool{}, lastHeartbeat: map[ident.BoxID]heartbeatTimes{}, rtt: map[ident.BoxID]time.Duration{},
		overdue: map[ident.BoxID]overdueState{},
	}
}

// AddMembers counts boxes as members until the next Follow.
func (l *Tracker) AddMembers(boxes []ident.BoxID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, b := range boxes {
		l.members[b] = true
	}
}

// SetNewerRoster has Follow count the members of a later roster, too, until its own has heard of them.
func (l *Tracker) SetNewerRoster(newer *roster.State) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.newerRosterMembers = newer.Members()
}

// UpdateFromRoster takes members and houses from a roster; nil changes nothing.
func (l *Tracker) UpdateFromRoster(r *roster.State) {
	if r == nil {
		return
	}
	active, houses := map[ident.BoxID]bool{}, map[ident.BoxID]ident.HouseID{}
	for _, b := range r.Boxes() {
		houses[b.ID] = b.House
		if r.IsActive(b.ID) {
			active[b.ID] = true
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.newerRosterMembers = slices.DeleteFunc(l.newerRosterMembers, func(b roster.Box) bool { return houses[b.ID] != "" })
	for _, b := range l.newerRosterMembers {
		active[b.ID] = true
	}
	l.members, l.houses = active, houses
}

// OtherMembers returns the other members, sorted.
func (l *Tracker) OtherMembers() []ident.BoxID {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(l.members)), func(b ident.BoxID) bool { return b == l.self })
}

// HasNoPeers reports whether there is no other member.
func (l *Tracker) HasNoPeers() bool { return len(l.OtherMembers()) == 0 }

// IsMember reports whether a box is a member.
func (l *Tracker) IsMember(box ident.BoxID) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.members[box]
}

// HouseOf returns where a box stands, or stood.
func (l *Tracker) HouseOf(box ident.BoxID) ident.HouseID {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.houses[box]
}

// RecordHeartbeat notes a beat: what the clock of its box showed, and the round trip.
func (l *Tracker) RecordHeartbeat(box ident.BoxID, sent time.Time, rtt time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lastHeartbeat[box], l.rtt[box] = heartbeatTimes{l.now(), sent}, rtt
}

// ForgetRTT forgets how far a box is: it must not be asked before those that are there.
func (l *Tracker) ForgetRTT(box ident.BoxID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.rtt, box)
}

// IsOnline reports whether a box was heard lately, or is this one.
func (l *Tracker) IsOnline(box ident.BoxID) bool {
	if box == l.self {
		return true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.now().Sub(l.lastHeartbeat[box].receivedAt) < OfflineTimeout
}

// MayBeOnline is There, or that this box has only just started.
func (l *Tracker) MayBeOnline(box ident.BoxID) bool {
	return l.IsOnline(box) || l.now().Sub(l.startedAt) < OfflineTimeout
}

// SortByRTT orders boxes by the round trip of their last beat, those without one, or overdue, last.
func (l *Tracker) SortByRTT(boxes []ident.BoxID) []ident.BoxID {
	l.mu.Lock()
	defer l.mu.Unlock()
	rttOf := func(b ident.BoxID) time.Duration {
		if d, ok := l.rtt[b]; ok && !l.overdue[b].isOverdue {
			return d
		}
		return time.Hour
	}
	return slices.SortedStableFunc(slices.Values(boxes), func(a, b ident.BoxID) int { return cmp.Compare(rttOf(a), rttOf(b)) })
}

// PeerClocks returns what the clocks of those show now that were heard within a day.
func (l *Tracker) PeerClocks() []time.Time { return l.estimateClocks(maxClockSampleAge) }

// OnlinePeerClocks is Clocks for those that are there.
func (l *Tracker) OnlinePeerClocks() []time.Time { return l.estimateClocks(OfflineTimeout) }

func (l *Tracker) estimateClocks(maxAge time.Duration) (readings []time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, b := range l.lastHeartbeat {
		if elapsed := l.now().Sub(b.receivedAt); elapsed < maxAge {
			readings = append(readings, b.sentAt.Add(elapsed))
		}
	}
	return readings
}
