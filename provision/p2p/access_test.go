package p2p

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"redhen/provision/ident"
)

func newTestPeer(t *testing.T) (ident.BoxID, peer.ID) {
	t.Helper()
	box := newTestKey(t).BoxID()
	p, err := peer.Decode(string(box))
	if err != nil {
		t.Fatal(err)
	}
	return box, p
}

// TestAccessPolicy_PermissionMatrix checks what members of the circle, boxes that this box is
// pairing with, and unknown peers may do. It covers each state of the pairing windows, the periods
// in which a box accepts unknown peers that want to join.
func TestAccessPolicy_PermissionMatrix(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		self, selfPeer := newTestPeer(t)
		member, memberPeer := newTestPeer(t)
		partner, partnerPeer := newTestPeer(t)
		stranger, strangerPeer := newTestPeer(t)
		open := false // whether the member currently accepts unknown peers for pairing
		g := newAccessPolicy(self)
		g.hasMemberOpenPairingWindow = func(b ident.BoxID, _ time.Time) bool { return open && b == member }
		check := func(when, what string, got, want bool) {
			t.Helper()
			if got != want {
				t.Errorf("%s: %s: got %v, want %v", when, what, got, want)
			}
		}
		check("alone", "somebody comes", g.InterceptAccept(nil), false)
		g.setMembers([]ident.BoxID{self, member})
		g.addPairingPartner(partner)

		checkInvariants := func(when string) {
			t.Helper()
			check(when, "member comes", g.InterceptSecured(network.DirInbound, memberPeer, nil), true)
			check(when, "member is dialled", g.InterceptPeerDial(memberPeer), true)
			check(when, "member opens members' protocol", g.canOpenStream(member, AllowMembers), true)
			check(when, "member reserves", g.AllowReserve(memberPeer, nil), true)
			check(when, "partner comes", g.InterceptSecured(network.DirInbound, partnerPeer, nil), true)
			check(when, "partner opens anyone's protocol", g.canOpenStream(partner, AllowPairing), true)
			check(when, "partner opens members' protocol", g.canOpenStream(partner, AllowMembers), false)
			check(when, "partner reserves", g.AllowReserve(partnerPeer, nil), false)
			check(when, "stranger opens members' protocol", g.canOpenStream(stranger, AllowMembers), false)
			check(when, "stranger reserves", g.AllowReserve(strangerPeer, nil), false)
			check(when, "member to stranger through us", g.AllowConnect(memberPeer, nil, strangerPeer), false)
			check(when, "stranger to stranger through us", g.AllowConnect(strangerPeer, nil, partnerPeer), false)
			check(when, "we are no member of our own", g.isMember(self), false)
			check(when, "stranger to us through us", g.AllowConnect(strangerPeer, nil, selfPeer), false)
		}
		checkInvariants("shut")
		check("shut", "stranger comes", g.InterceptSecured(network.DirInbound, strangerPeer, nil), false)
		check("shut", "stranger is dialled", g.InterceptPeerDial(strangerPeer), false)
		check("shut", "stranger opens anyone's protocol", g.canOpenStream(stranger, AllowPairing), false)
		check("shut", "stranger to member through us", g.AllowConnect(strangerPeer, nil, memberPeer), false)

		open = true
		checkInvariants("member's door open")
		check("member's door open", "stranger comes", g.InterceptSecured(network.DirInbound, strangerPeer, nil), true)
		check("member's door open", "stranger opens anyone's protocol here", g.canOpenStream(stranger, AllowPairing), false)
		check("member's door open", "stranger to member through us", g.AllowConnect(strangerPeer, nil, memberPeer), true)

		open = false
		g.setPairingWindowEnd(time.Now().Add(time.Minute))
		checkInvariants("own door open")
		check("own door open", "stranger comes", g.InterceptSecured(network.DirInbound, strangerPeer, nil), true)
		check("own door open", "stranger opens anyone's protocol", g.canOpenStream(stranger, AllowPairing), true)
		check("own door open", "stranger to member through us", g.AllowConnect(strangerPeer, nil, memberPeer), false)
		time.Sleep(time.Minute)
		check("a minute later", "stranger comes", g.InterceptSecured(network.DirInbound, strangerPeer, nil), false)

		g.removePairingPartner(partner)
		removed, added := g.setMembers([]ident.BoxID{partner})
		if len(removed) != 1 || removed[0] != member || len(added) != 1 || added[0] != partner {
			t.Errorf("gone %v, fresh %v", removed, added)
		}
		check("removed", "member comes", g.InterceptSecured(network.DirInbound, memberPeer, nil), false)
		check("removed", "member reserves", g.AllowReserve(memberPeer, nil), false)
	})
}
