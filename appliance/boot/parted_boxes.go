package boot

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"redhen/appliance/core"
	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/p2p/lan"
	"redhen/provision/p2p/netaddr"
	"redhen/provision/sleep"
)

// The shortest and the longest pause between two looks at the links.
const (
	minPartedCheckInterval = 5 * time.Second
	maxPartedCheckInterval = time.Hour
)

// sightings remembers where this box has seen the other boxes since it started.
type sightings struct {
	nearby, elsewhere map[ident.BoxID]bool
}

func newSightings() sightings {
	return sightings{nearby: map[ident.BoxID]bool{}, elsewhere: map[ident.BoxID]bool{}}
}

// update notes the current links, and returns the boxes that have been seen both on this box's network
// and elsewhere. ownAddrs are the addresses of this box.
//
// Only a direct link to another public address shows that a box is elsewhere. Two boxes in one house
// can also be linked through a relay, a tunnel, or the public address of their router.
func (s sightings) update(links []p2p.LinkStatus, interfaces lan.Interfaces, ownAddrs []netip.AddrPort) (parted []ident.BoxID) {
	for _, box := range lanPeersOnOtherMachines(links, interfaces) {
		s.nearby[box] = true
	}
	for _, l := range links {
		ip := multiaddrIP(l.RemoteAddr)
		if l.State == p2p.LinkDirect && !interfaces.IsOnAttachedNetwork(ip) && isOtherPublicAddr(ip, ownAddrs) {
			s.elsewhere[l.Box] = true
		}
		if s.nearby[l.Box] && s.elsewhere[l.Box] {
			parted = append(parted, l.Box)
		}
	}
	return parted
}

// isOtherPublicAddr reports whether ip is public and differs from the public addresses in own. It
// returns false while own has no public address of the same IP version to compare with.
func isOtherPublicAddr(ip netip.Addr, own []netip.AddrPort) bool {
	isComparable := func(a netip.AddrPort) bool { return netaddr.IsPublic(a.Addr()) && a.Addr().Is4() == ip.Is4() }
	isSame := func(a netip.AddrPort) bool { return a.Addr() == ip }
	return netaddr.IsPublic(ip) && slices.ContainsFunc(own, isComparable) && !slices.ContainsFunc(own, isSame)
}

// recordPartedBoxes records the boxes that have not always shared this box's network, so that a visit
// does not raise the fault "same-house". The record is the same as a keeper's confirmation, which boxes
// of every format level honour. It runs until ctx is done.
func recordPartedBoxes(ctx context.Context, c *core.Core) error {
	seen := newSightings()
	for ctx.Err() == nil && !c.Config.IsBehindProxy { // behind a proxy, addresses say nothing about places
		changed := c.Host.Changed()
		for _, box := range seen.update(c.Host.LinkStatuses(), lan.CurrentInterfaces(), c.Host.Addrs()) {
			if err := c.Circle.RecordBoxInOtherHouse(ctx, box); err != nil {
				c.Log.Debug("cannot record that a box has been elsewhere", "box", box.Short(), "err", err)
			}
		}
		_ = sleep.For(ctx, minPartedCheckInterval) // the loop checks ctx
		sleep.UntilWoken(ctx, changed, maxPartedCheckInterval)
	}
	return nil
}
