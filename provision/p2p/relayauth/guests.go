package relayauth

import (
	"maps"
	"time"

	"redhen/provision/ident"
)

// A guest is a peer outside a circle that the relay connects to a box whose pairing window is open,
// so that it can join the circle. Anyone who knows that box's ID can become a guest. Guests
// therefore have limits of their own, for each circle.
const (
	maxGuests                 = 8
	maxGuestCircuitsPerMinute = 60
	maxGuestBytesPerDay       = 1_000_000_000 // a gift box may have to download a release first
)

// SetPairingWindow records whether a box accepts connections from guests.
func (r *Registry) SetPairingWindow(box ident.BoxID, open bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if open {
		r.pairingBoxes[box] = true
	} else {
		delete(r.pairingBoxes, box)
	}
}

// acceptsGuests reports whether the relay connects guests to a box. The caller must hold r.mu.
func (r *Registry) acceptsGuests(box ident.BoxID, now time.Time) bool {
	t := r.tenantByBox[box]
	return t != nil && r.pairingBoxes[box] && !r.isOverQuota(t, now) && t.guestBytesToday < maxGuestBytesPerDay
}

// admitGuest decides on a relayed connection from guest to inviter, a box of the circle t. The
// caller must hold r.mu.
func (r *Registry) admitGuest(t *tenantState, guest, inviter ident.BoxID, now time.Time) bool {
	others := 0
	for other, box := range r.inviterByGuest {
		if other != guest && r.tenantByBox[box] == t {
			others++
		}
	}
	if known, ok := r.inviterByGuest[guest]; ok && r.tenantByBox[known] != t {
		return false // a guest's traffic is charged to a single circle
	}
	if !r.acceptsGuests(inviter, now) || others >= maxGuests || t.guestCircuitsThisMinute >= maxGuestCircuitsPerMinute {
		return false
	}
	t.guestCircuitsThisMinute++
	r.inviterByGuest[guest] = inviter
	return true
}

// IsGuest reports whether a peer is a guest of some circle.
func (r *Registry) IsGuest(peer ident.BoxID) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.inviterByGuest[peer] != ""
}

// ExpireGuests forgets the guests that have joined the circle, have no relayed connection left, or
// are no longer accepted. The function hasCircuit must not call the registry.
func (r *Registry) ExpireGuests(hasCircuit func(ident.BoxID) bool, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.inviterByGuest, func(guest, inviter ident.BoxID) bool {
		return !r.acceptsGuests(inviter, now) || r.tenantByBox[guest] == r.tenantByBox[inviter] || !hasCircuit(guest)
	})
}

// RecordGuestTraffic counts bytes to or from a peer against the limit for guests. It does nothing
// unless the peer is a guest that belongs to none of the relay's circles.
func (r *Registry) RecordGuestTraffic(peer ident.BoxID, bytes int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if t := r.tenantByBox[r.inviterByGuest[peer]]; t != nil && r.tenantByBox[peer] == nil {
		t.guestBytesToday += bytes
	}
}
