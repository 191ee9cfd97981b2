// Package relayauth is what a rented relay knows of the circles that it serves: a host with
// an address of its own that belongs to no circle. A box proves that it belongs to a
// circle by showing the circle's chain of signed changes, which proves itself.
package relayauth

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/provision/roster"
)

const (
	maxCircuitsPerMinute    = 600 // connections that a circle may begin in a minute
	maxConcurrentChainReads = 2
)

// Registry is what a relay knows of circles.
type Registry struct {
	allowedCircles map[ident.CircleID]bool
	dailyByteLimit int64 // bytes that a circle may have passed on in a day; 0 = no bound

	mu               sync.Mutex // guards all below
	tenants          map[ident.CircleID]*tenantState
	hostnames        map[string]*hostnameOwner // by which visitors ask
	activeChainReads int
}

type tenantState struct {
	roster             *roster.State
	minuteStart        time.Time
	circuitsThisMinute int // connections since then
	refusedCircuits    int // in all, for being too many
	dayStart           time.Time
	bytesToday         int64 // bytes passed on since then
	totalBytes         int64 // in all
}

// New makes the rental of a relay that these circles may use, each for so many bytes a
// day; 0 = no bound.
func New(circles []ident.CircleID, daily int64) *Registry {
	r := &Registry{dailyByteLimit: daily, allowedCircles: map[ident.CircleID]bool{}, tenants: map[ident.CircleID]*tenantState{}, hostnames: map[string]*hostnameOwner{}}
	for _, c := range circles {
		r.allowedCircles[c] = true
	}
	return r
}

// IsTenant reports whether the box belongs to a circle here. A nil *Rental has none.
func (r *Registry) IsTenant(b ident.BoxID) bool {
	if r == nil {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, t := range r.tenants {
		if t.roster.IsActive(b) {
			return true
		}
	}
	return false
}

// AllowCircuit reports whether one box may now reach another through us.
func (r *Registry) AllowCircuit(from, to ident.BoxID, now time.Time) bool {
	if r == nil {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, t := range r.tenants {
		if !t.roster.IsActive(from) || !t.roster.IsActive(to) {
			continue
		}
		if now.Sub(t.minuteStart) >= time.Minute {
			t.minuteStart, t.circuitsThisMinute = now, 0
		}
		if t.circuitsThisMinute >= maxCircuitsPerMinute || r.isOverQuota(t, now) {
			t.refusedCircuits++
			return false
		}
		t.circuitsThisMinute++
		return true
	}
	return false
}

// isOverQuota reports whether a circle has used up its day. Callers hold r.mu.
func (r *Registry) isOverQuota(t *tenantState, now time.Time) bool {
	if now.Sub(t.dayStart) >= 24*time.Hour {
		t.dayStart, t.bytesToday = now, 0
	}
	return r.dailyByteLimit > 0 && t.bytesToday >= r.dailyByteLimit
}

// RecordTraffic counts bytes that were passed on to a box.
func (r *Registry) RecordTraffic(to ident.BoxID, bytes int64, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, t := range r.tenants {
		if t.roster.IsActive(to) {
			r.isOverQuota(t, now) // a new day begins
			t.bytesToday += bytes
			t.totalBytes += bytes
			return
		}
	}
}

// IsOverQuota reports whether the circle of a box has used up its day.
func (r *Registry) IsOverQuota(box ident.BoxID, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, t := range r.tenants {
		if t.roster.IsActive(box) {
			return r.isOverQuota(t, now)
		}
	}
	return false
}

// ErrNotAllowed says that the operator has not allowed the circle.
var ErrNotAllowed = errors.New("circle is not allowed here")

// AddRosterChain takes a chain if it is the longest of an allowed circle.
func (r *Registry) AddRosterChain(raw [][]byte) error {
	var changes []roster.Change
	var circle ident.CircleID // the last that the chain begins: who went away from an allowed one is a stranger
	for _, b := range raw {
		c, err := roster.Decode(b)
		if err != nil {
			return fmt.Errorf("chain: %w", err)
		}
		changes, circle = append(changes, c), cmp.Or(c.CreatedCircleID(), circle)
	}
	if !r.allowedCircles[circle] { // before signatures cost anything
		return ErrNotAllowed
	}
	s, err := roster.Replay(changes)
	if err != nil {
		return fmt.Errorf("chain: %w", err)
	}
	if s == nil {
		return ErrNotAllowed
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	t := r.tenants[s.Circle()]
	switch {
	case t == nil:
		r.tenants[s.Circle()] = &tenantState{roster: s}
	case s.Len() > t.roster.Len():
		t.roster = s // a circle whose chain has parted is served by the longer side
	}
	return nil
}

// AdjustChainReads bounds the chains that are read at once.
func (r *Registry) AdjustChainReads(delta int) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if delta > 0 && r.activeChainReads >= maxConcurrentChainReads {
		return false
	}
	r.activeChainReads += delta
	return true
}

// TenantStats is a circle that a relay serves.
type TenantStats struct {
	Circle          ident.CircleID
	MemberCount     int   // of the circle
	ConnectedCount  int   // connected now
	RefusedCircuits int   // connections that were too many
	TotalBytes      int64 // passed on since the start
	BytesToday      int64 // of these, in its present day
}

// Stats returns those that have shown a chain. here says who is connected now.
func (r *Registry) Stats(isConnected func(ident.BoxID) bool) (list []TenantStats) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(r.tenants)) {
		t := r.tenants[id]
		stats := TenantStats{Circle: id, RefusedCircuits: t.refusedCircuits, TotalBytes: t.totalBytes, BytesToday: t.bytesToday}
		for _, b := range t.roster.Members() {
			stats.MemberCount++
			if isConnected(b.ID) {
				stats.ConnectedCount++
			}
		}
		list = append(list, stats)
	}
	return list
}
