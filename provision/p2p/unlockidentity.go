package p2p

import (
	"maps"

	"redhen/provision/ident"
	"redhen/provision/sleep"
)

// SetUnlockIdentities sets the unlock identity of each box. A box whose disk is locked cannot read
// its own key, so it connects under this second key, which a thief can read too.
//
// An unlock identity is valid only while its box is a member or a departed box. It may use the
// protocols registered with [AllowUnlockIdentities]. That of a member also gets heartbeats, address
// records and relaying, and the host dials it while the member is not connected. The host accepts
// no address record that it has signed, does not use it as a relay, and omits it from
// [Host.LinkStatuses].
func (h *Host) SetUnlockIdentities(byBox map[ident.BoxID]ident.BoxID) {
	owners := map[ident.BoxID]ident.BoxID{}
	for box, id := range byBox {
		if id.PublicKey() != nil && id != h.self {
			owners[id] = box
		}
	}
	h.accessPolicy.mu.Lock()
	unchanged := maps.Equal(h.accessPolicy.boxByUnlockIdentity, owners)
	h.accessPolicy.boxByUnlockIdentity = owners
	h.accessPolicy.mu.Unlock()
	if unchanged {
		return
	}
	h.mu.Lock()
	h.syncUnlockLinks()
	h.mu.Unlock()
	h.closeDisallowedConns()
	sleep.Wake(h.membersChanged)
	h.notifyChanged()
}

// UnlockIdentityOwner returns the box that id belongs to, if id is a valid unlock identity.
func (h *Host) UnlockIdentityOwner(id ident.BoxID) (ident.BoxID, bool) {
	return h.accessPolicy.unlockIdentityOwner(id)
}

// IsConnected reports whether a peer is connected, other than through a public relay.
func (h *Host) IsConnected(id ident.BoxID) bool {
	state, _ := h.connectionsTo(toPeerID(id))
	return state != LinkDown
}

// syncUnlockLinks keeps one link for the unlock identity of each member. The caller must hold h.mu.
func (h *Host) syncUnlockLinks() {
	owners := h.accessPolicy.memberUnlockIdentities()
	for id, l := range h.memberLinks {
		if l.owner != "" && l.owner != owners[id] {
			if l.stop != nil {
				l.stop()
			}
			delete(h.memberLinks, id)
		}
	}
	for id, box := range owners {
		if h.memberLinks[id] == nil {
			h.memberLinks[id] = &memberLink{box: id, owner: box, name: box.Short() + " (locked)", peerID: toPeerID(id), wake: make(chan struct{}, 1)}
		}
	}
}

// redialOtherIdentity resets the backoff for a box's other identity after a link was lost, because
// the box may have just restarted or been unlocked.
func (h *Host) redialOtherIdentity(lost *memberLink) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, l := range h.memberLinks {
		if l.owner == lost.box || l.box == lost.owner {
			l.hasNewRoute.Store(true)
			sleep.Wake(l.wake)
		}
	}
}

// memberUnlockIdentities returns the members that have an unlock identity, keyed by that identity.
func (a *accessPolicy) memberUnlockIdentities() map[ident.BoxID]ident.BoxID {
	a.mu.Lock()
	defer a.mu.Unlock()
	owners := maps.Clone(a.boxByUnlockIdentity)
	maps.DeleteFunc(owners, func(id, box ident.BoxID) bool { return a.members[id] || !a.members[box] })
	return owners
}

func (a *accessPolicy) unlockIdentityOwner(id ident.BoxID) (ident.BoxID, bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	box := a.boxByUnlockIdentity[id]
	return box, !a.members[id] && (a.members[box] || a.departedBoxes[box])
}

func (a *accessPolicy) isUnlockIdentity(id ident.BoxID) bool {
	_, ok := a.unlockIdentityOwner(id)
	return ok
}

// isLinkPeer reports whether id is a member or the unlock identity of a member.
func (a *accessPolicy) isLinkPeer(id ident.BoxID) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.members[id] || a.members[a.boxByUnlockIdentity[id]]
}
