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
	// AwayAfter is for how long a box counts as there after its last beat.
	AwayAfter = 4 * time.Second
	// clockCounts is for how long its clock does.
	clockCounts = 24 * time.Hour
)

// List is the other boxes. Its methods are safe for concurrent use.
type List struct {
	self  ident.BoxID
	now   func() time.Time
	begun time.Time

	mu       sync.Mutex           // guards what follows
	active   map[ident.BoxID]bool // this box may be among them
	ahead    []roster.Box         // see Meet
	houses   map[ident.BoxID]ident.HouseID
	last     map[ident.BoxID]beat
	distance map[ident.BoxID]time.Duration // round trip of the last beat, while the box is there
	due      map[ident.BoxID]due
}

// beat is when a box was heard, by the clock here and by its own.
type beat struct{ heard, sent time.Time }

// NewList returns one that knows nobody.
func NewList(self ident.BoxID, now func() time.Time) *List {
	return &List{
		self: self, now: now, begun: now(),
		active: map[ident.BoxID]bool{}, last: map[ident.BoxID]beat{}, distance: map[ident.BoxID]time.Duration{},
		due: map[ident.BoxID]due{},
	}
}

// Add counts boxes as members until the next Follow.
func (l *List) Add(boxes []ident.BoxID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, b := range boxes {
		l.active[b] = true
	}
}

// Meet has Follow count the members of a later roster, too, until its own has heard of them.
func (l *List) Meet(ahead *roster.State) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ahead = ahead.Members()
}

// Follow takes members and houses from a roster; nil changes nothing.
func (l *List) Follow(r *roster.State) {
	if r == nil {
		return
	}
	active, houses := map[ident.BoxID]bool{}, map[ident.BoxID]ident.HouseID{}
	for _, b := range r.Boxes() {
		houses[b.ID] = b.House
		if r.Active(b.ID) {
			active[b.ID] = true
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ahead = slices.DeleteFunc(l.ahead, func(b roster.Box) bool { return houses[b.ID] != "" })
	for _, b := range l.ahead {
		active[b.ID] = true
	}
	l.active, l.houses = active, houses
}

// Others returns the other members, sorted.
func (l *List) Others() []ident.BoxID {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(l.active)), func(b ident.BoxID) bool { return b == l.self })
}

// None reports whether there is no other member.
func (l *List) None() bool { return len(l.Others()) == 0 }

// Active reports whether a box is a member.
func (l *List) Active(box ident.BoxID) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.active[box]
}

// HouseOf returns where a box stands, or stood.
func (l *List) HouseOf(box ident.BoxID) ident.HouseID {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.houses[box]
}

// Hear notes a beat: what the clock of its box showed, and the round trip.
func (l *List) Hear(box ident.BoxID, sent time.Time, rtt time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.last[box], l.distance[box] = beat{l.now(), sent}, rtt
}

// FellSilent forgets how far a box is: it must not be asked before those that are there.
func (l *List) FellSilent(box ident.BoxID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.distance, box)
}

// There reports whether a box was heard lately, or is this one.
func (l *List) There(box ident.BoxID) bool {
	if box == l.self {
		return true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.now().Sub(l.last[box].heard) < AwayAfter
}

// MayBeThere is There, or that this box has only just started.
func (l *List) MayBeThere(box ident.BoxID) bool {
	return l.There(box) || l.now().Sub(l.begun) < AwayAfter
}

// Nearest orders boxes by the round trip of their last beat, those without one, or overdue, last.
func (l *List) Nearest(boxes []ident.BoxID) []ident.BoxID {
	l.mu.Lock()
	defer l.mu.Unlock()
	far := func(b ident.BoxID) time.Duration {
		if d, ok := l.distance[b]; ok && !l.due[b].over {
			return d
		}
		return time.Hour
	}
	return slices.SortedStableFunc(slices.Values(boxes), func(a, b ident.BoxID) int { return cmp.Compare(far(a), far(b)) })
}

// Clocks returns what the clocks of those show now that were heard within a day.
func (l *List) Clocks() []time.Time { return l.clocks(clockCounts) }

// ClocksThere is Clocks for those that are there.
func (l *List) ClocksThere() []time.Time { return l.clocks(AwayAfter) }

func (l *List) clocks(heardWithin time.Duration) (shown []time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, b := range l.last {
		if ran := l.now().Sub(b.heard); ran < heardWithin {
			shown = append(shown, b.sent.Add(ran))
		}
	}
	return shown
}
