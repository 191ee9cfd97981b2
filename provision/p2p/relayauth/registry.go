// Package relayauth decides which boxes may use a rented relay, and tracks their quotas and
// hostnames. A rented relay is a host with a public address that belongs to no circle. The circles
// that it serves are its tenants. A box proves its membership by presenting the circle's roster, a
// self-verifying chain of signed membership changes.
package relayauth

import (
	"maps"
	"slices"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/provision/roster"
)

const (
	maxCircuitsPerMinute          = 600 // relayed connections that one circle may open per minute
	maxConcurrentRosterChainReads = 8   // all boxes of a circle present a changed chain at once
)

// Registry holds what a standalone relay server knows about the circles that it serves: their
// members, their usage and their hostnames.
type Registry struct {
	// SaveRosterChain, if not nil, stores a verified chain before the registry starts to use it.
	// Calls do not overlap. The field must be set before the relay accepts connections.
	SaveRosterChain func(circle ident.CircleID, chain [][]byte) error
	// ClaimHostnames, if not nil, decides who owns a hostname. It returns those of the names that
	// belong to the circle of box. The field must be set before the relay accepts connections.
	ClaimHostnames func(circle ident.CircleID, box ident.BoxID, names []string) ([]string, error)

	rosterUpdateMu sync.Mutex // serializes changes of tenants and their rosters; locked before mu

	mu                     sync.Mutex               // guards the fields below
	dailyByteLimits        map[ident.CircleID]int64 // has an entry for each allowed circle; 0 means no limit
	tenantByBox            map[ident.BoxID]*tenantState
	unlockIdentities       map[ident.BoxID]unlockIdentity
	backupLinks            map[ident.BoxID][]BackupLink // keyed by the box that registered them
	tenantByBackupHost     map[ident.BoxID]*tenantState
	tenants                map[ident.CircleID]*tenantState
	hostnameOwners         map[string]*hostnameOwner // keyed by the hostnames that web visitors may request through the relay
	pairingBoxes           map[ident.BoxID]bool      // boxes whose pairing window is open
	inviterByGuest         map[ident.BoxID]ident.BoxID
	strangerChainReadCount int // roster chains that are being read from unknown peers
}

// tenantState holds the membership list (roster) and the usage counters of one circle that the
// relay serves.
type tenantState struct {
	roster               *roster.State
	chainReadCount       int // roster chains that are being read from the circle's boxes
	rateLimitMinuteStart time.Time
	circuitsThisMinute   int // connections opened since rateLimitMinuteStart
	refusedCircuitCount  int // total connections refused because of a limit
	quotaDayStart        time.Time
	bytesToday           int64 // bytes forwarded since quotaDayStart
	totalBytes           int64 // bytes forwarded since the relay started

	guestCircuitsThisMinute int
	guestBytesToday         int64
}

// New creates the registry of a relay that the given circles may use. daily is the number of bytes
// per day that the relay forwards for each circle; 0 means no limit.
func New(circles []ident.CircleID, daily int64) *Registry {
	r := &Registry{dailyByteLimits: map[ident.CircleID]int64{}, tenants: map[ident.CircleID]*tenantState{}, hostnameOwners: map[string]*hostnameOwner{}}
	r.pairingBoxes, r.inviterByGuest = map[ident.BoxID]bool{}, map[ident.BoxID]ident.BoxID{}
	r.unlockIdentities, r.backupLinks = map[ident.BoxID]unlockIdentity{}, map[ident.BoxID][]BackupLink{}
	for _, c := range circles {
		r.dailyByteLimits[c] = daily
	}
	return r
}

// SetAllowedCircles replaces the circles that may use the relay. The map holds the daily byte limit
// of each, where 0 means no limit. The registry forgets all other circles and their hostnames.
func (r *Registry) SetAllowedCircles(dailyByteLimits map[ident.CircleID]int64) {
	r.rosterUpdateMu.Lock()
	defer r.rosterUpdateMu.Unlock()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.dailyByteLimits = maps.Clone(dailyByteLimits)
	maps.DeleteFunc(r.tenants, func(id ident.CircleID, _ *tenantState) bool {
		_, allowed := dailyByteLimits[id]
		return !allowed
	})
	maps.DeleteFunc(r.hostnameOwners, func(_ string, o *hostnameOwner) bool { return r.tenants[o.circleID] == nil })
	r.indexBoxes()
}

// CircleOf returns the circle that a box belongs to, if the relay serves that circle.
func (r *Registry) CircleOf(box ident.BoxID) (ident.CircleID, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if t := r.tenantByBox[box]; t != nil {
		return t.roster.Circle(), true
	}
	return "", false
}

// IsBoxOfTenantCircle reports whether the box is a member of a circle that the relay serves. It
// returns false if r is nil.
func (r *Registry) IsBoxOfTenantCircle(b ident.BoxID) bool {
	if r == nil {
		return false
	}
	_, ok := r.CircleOf(b)
	return ok
}

// AllowCircuit reports whether one box may open a relayed connection to another, and counts the
// attempt. Both must belong to the same circle, which must be within its rate limit and daily
// quota. For the exceptions, see [Registry.SetPairingWindow] and [Registry.SetBackupLinks].
func (r *Registry) AllowCircuit(from, to ident.BoxID, now time.Time) bool {
	if r == nil {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	isBackupLink := r.chargeBackupLink(from, to)
	t := r.tenantOf(to)
	if t == nil {
		return false
	}
	if now.Sub(t.rateLimitMinuteStart) >= time.Minute {
		t.rateLimitMinuteStart, t.circuitsThisMinute, t.guestCircuitsThisMinute = now, 0, 0
	}
	if !isBackupLink && !t.roster.IsActive(from) && r.unlockIdentities[from].tenant != t {
		return r.admitGuest(t, from, to, now)
	}
	if t.circuitsThisMinute >= maxCircuitsPerMinute || r.isOverQuota(t, now) {
		t.refusedCircuitCount++
		return false
	}
	t.circuitsThisMinute++
	return true
}

// isOverQuota reports whether a circle has used up its daily quota. It starts a new quota period if
// 24 hours have passed. The caller must hold r.mu.
func (r *Registry) isOverQuota(t *tenantState, now time.Time) bool {
	if now.Sub(t.quotaDayStart) >= 24*time.Hour {
		t.quotaDayStart, t.bytesToday, t.guestBytesToday = now, 0, 0
	}
	limit := r.dailyByteLimits[t.roster.Circle()]
	return limit > 0 && t.bytesToday >= limit
}

// RecordTraffic charges bytes that were forwarded to a box to the circle of that box.
func (r *Registry) RecordTraffic(to ident.BoxID, bytes int64, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if t := r.tenantOf(to); t != nil {
		r.isOverQuota(t, now) // starts a new quota period if one is due
		t.bytesToday += bytes
		t.totalBytes += bytes
	}
}

// IsOverQuota reports whether the circle of a box has used up its daily quota.
func (r *Registry) IsOverQuota(box ident.BoxID, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	t := r.tenantOf(box)
	return t != nil && r.isOverQuota(t, now)
}

// DailyUsage returns the bytes that a circle has used in its current quota period, and its limit,
// which is 0 if it has none.
func (r *Registry) DailyUsage(circle ident.CircleID, now time.Time) (used, limit int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	t := r.tenants[circle]
	if t == nil {
		return 0, 0
	}
	r.isOverQuota(t, now) // starts a new quota period if one is due
	return t.bytesToday, r.dailyByteLimits[circle]
}

// BeginRosterChainRead reserves the memory for reading a roster chain from box, until done is
// called. It returns false if too many reads are running. Each circle has its own allowance and all
// unknown peers share another, so they cannot keep known boxes from authenticating.
func (r *Registry) BeginRosterChainRead(box ident.BoxID) (done func(), ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	count := &r.strangerChainReadCount
	if t := r.tenantByBox[box]; t != nil {
		count = &t.chainReadCount
	}
	if *count >= maxConcurrentRosterChainReads {
		return nil, false
	}
	*count++
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		*count--
	}, true
}

// TenantStats holds the usage statistics of a circle that the relay serves.
type TenantStats struct {
	CircleID             ident.CircleID
	MemberCount          int   // number of members
	ConnectedMemberCount int   // members that are connected now
	RefusedCircuitCount  int   // connections refused because of a limit
	TotalBytes           int64 // bytes forwarded since the relay started
	BytesToday           int64 // bytes forwarded in the current 24-hour quota period
}

// Stats returns statistics for the circles whose boxes have presented a valid membership log to the
// relay. isConnected reports whether a box is currently connected.
func (r *Registry) Stats(isConnected func(ident.BoxID) bool) (list []TenantStats) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(r.tenants)) {
		t := r.tenants[id]
		stats := TenantStats{CircleID: id, RefusedCircuitCount: t.refusedCircuitCount, TotalBytes: t.totalBytes, BytesToday: t.bytesToday}
		for _, b := range t.roster.ActiveBoxes() {
			stats.MemberCount++
			if isConnected(b.ID) {
				stats.ConnectedMemberCount++
			}
		}
		list = append(list, stats)
	}
	return list
}
