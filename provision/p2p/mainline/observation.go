package mainline

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"time"
)

const (
	minSubnets       = 3 // the number of subnets that must report an IP address
	maxObservedPorts = 3

	// extraPortTTL gives the other box time to try a port that only fresh nodes have seen.
	extraPortTTL = 90 * time.Second
)

// Observation is the public address of the socket as the nodes see it.
type Observation struct {
	// Addrs holds the IP address that most subnets report, and at least three, with up to three
	// ports, the most reported first. It is empty until such an address is known.
	Addrs []netip.AddrPort
	// IsSymmetric says that most nodes see a port of their own. Addrs then holds one address,
	// whose port is of no use to others and changes only with the IP address.
	IsSymmetric bool
}

// Observed returns what the nodes reported during the last call in which enough of them answered.
func (c *Client) Observed() Observation {
	c.mu.Lock()
	defer c.mu.Unlock()
	return Observation{slices.Clone(c.observation.Addrs), c.observation.IsSymmetric}
}

// addrReports holds the address that each subnet has last reported.
type addrReports map[netip.Prefix]netip.AddrPort

func (r addrReports) add(from, reported netip.AddrPort) {
	if isPublicIPv4(reported.Addr()) && reported.Port() != 0 {
		r[subnet(from)] = reported
	}
}

// summarize returns the observation that the reports support, or false if they are too few.
func summarize(reports addrReports) (Observation, bool) {
	ipCounts, addrCounts := map[netip.Addr]int{}, map[netip.AddrPort]int{}
	var ip netip.Addr
	for _, a := range reports {
		addrCounts[a]++
		if ipCounts[a.Addr()]++; ipCounts[a.Addr()] > ipCounts[ip] {
			ip = a.Addr()
		}
	}
	if ipCounts[ip] < minSubnets {
		return Observation{}, false
	}
	maps.DeleteFunc(addrCounts, func(a netip.AddrPort, _ int) bool { return a.Addr() != ip })
	addrs := slices.SortedFunc(maps.Keys(addrCounts), func(a, b netip.AddrPort) int {
		return cmp.Or(addrCounts[b]-addrCounts[a], a.Compare(b))
	})
	if len(addrs) >= minSubnets && 2*len(addrs) > ipCounts[ip] {
		return Observation{addrs[:1], true}, true
	}
	// A port that only one subnet reports may be a lie, or the work of that node's own router.
	addrs = slices.DeleteFunc(addrs, func(a netip.AddrPort) bool { return addrCounts[a] < 2 })
	return Observation{Addrs: addrs[:min(len(addrs), maxObservedPorts)]}, true
}

// updateObservation replaces the observation. If one of its addresses is still reported, the others
// remain for extraPortTTL. The caller must hold c.mu.
func (c *Client) updateObservation(next Observation) {
	old, observedAt := c.observation, map[netip.AddrPort]time.Time{}
	if old.IsSymmetric && next.IsSymmetric && old.Addrs[0].Addr() == next.Addrs[0].Addr() {
		return
	}
	if len(old.Addrs) > 0 && len(next.Addrs) > 0 && old.Addrs[0].Addr() != next.Addrs[0].Addr() {
		c.table.forgetFlows()
	}
	isSameMapping := false
	for _, a := range next.Addrs {
		observedAt[a] = time.Now()
		isSameMapping = isSameMapping || !next.IsSymmetric && slices.Contains(old.Addrs, a)
	}
	for _, a := range old.Addrs {
		if isSameMapping && len(next.Addrs) < maxObservedPorts && !slices.Contains(next.Addrs, a) && time.Since(c.observedAt[a]) < extraPortTTL {
			next.Addrs, observedAt[a] = append(next.Addrs, a), c.observedAt[a]
		}
	}
	c.observation, c.observedAt = next, observedAt
}

// isConfirmedBy reports whether there are reports, and all of them agree with o.
func (o Observation) isConfirmedBy(reports addrReports) bool {
	for _, a := range reports {
		if !slices.Contains(o.Addrs, a) && (!o.IsSymmetric || a.Addr() != o.Addrs[0].Addr()) {
			return false
		}
	}
	return len(reports) > 0
}
