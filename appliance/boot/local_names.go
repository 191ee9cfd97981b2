package boot

import (
	"context"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"redhen/appliance/core"
	"redhen/appliance/frontend/hostguard"
	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/p2p/lan"
	"redhen/provision/p2p/localname"
	"redhen/raftnode/fsm/circlestate"
)

// localNames knows the host names of a box that has opened.
type localNames struct {
	*machine
	core *core.Core
}

// allowedHostNames returns the host names, besides IP addresses, under which the web UI may be
// requested. The box's primary name on the local network comes first, then the machine's names and
// the public names, and last the box's other and former local names.
func (n localNames) allowedHostNames() (names []string) {
	labels := n.localHostNames()
	if len(labels) > 0 {
		names = append(names, labels[0])
	}
	if host, err := os.Hostname(); err == nil {
		names = append(names, host, host+".local")
	}
	names = append(names, n.core.Gateway.DomainManager.HostNames()...)
	return append(names, labels[min(1, len(labels)):]...)
}

// own returns the host names that are not foreign to this box.
func (n localNames) own() hostguard.Names {
	return hostguard.Names{
		Local:  func() []string { return append(n.machineHostNames(), n.localHostNames()...) },
		Public: n.core.Gateway.DomainManager.HostNames,
	}
}

// machineHostNames returns the names on the home network that are known without the circle state.
func (m *machine) machineHostNames() []string {
	names := slices.Clone(m.identityRecord.Get().MDNSLabels)
	if host, err := os.Hostname(); err == nil {
		names = append(names, host)
	}
	return names
}

// localHostNames returns the .local names of this box, the primary name first.
func (n localNames) localHostNames() (names []string) {
	if !n.cfg.EnableMDNSAndPortMapping {
		return nil
	}
	for _, label := range n.ownMDNSLabels() {
		names = append(names, label+".local")
	}
	return names
}

// runMDNSResponder answers mDNS queries for redhen.local and for the box's own .local names, which
// the function labels returns, until ctx is done. It calls labels again after each change of the
// circle state. It returns at once if local networking or HTTP is disabled.
func (m *machine) runMDNSResponder(ctx context.Context, labels func() []string, circleChanged func() <-chan struct{}) error {
	if !m.cfg.EnableMDNSAndPortMapping || m.httpListener == nil {
		return nil
	}
	names := localname.NewResponder(m.log, localname.AnyBoxLabel)
	go func() { // ends when ctx is done
		for {
			changed := circleChanged()
			names.SetNames(labels()...)
			select {
			case <-ctx.Done():
				return
			case <-changed:
			}
		}
	}()
	return names.Run(ctx)
}

// advertisedMDNSLabels returns the labels for which this box answers mDNS queries.
func (n localNames) advertisedMDNSLabels() []string {
	if !n.core.Circle.WasEverClaimed() {
		return []string{localname.AnyBoxLabel, localname.UnclaimedBoxLabel}
	}
	labels := n.ownMDNSLabels()
	if len(labels) == 0 {
		labels = n.identityRecord.Get().MDNSLabels
	}
	return append(slices.Clone(labels), localname.AnyBoxLabel)
}

const (
	mdnsDiscoveryTimeout  = 700 * time.Millisecond // how long to collect mDNS answers from boxes
	mdnsDiscoveryCacheTTL = 10 * time.Second       // how long the mDNS answers are cached
)

// boxFinder finds boxes on the local network by querying an mDNS name that they share. It caches the
// result to limit the rate of queries.
type boxFinder struct {
	label     string
	queryMDNS func(ctx context.Context, label string) ([]netip.Addr, error)
	now       func() time.Time

	mu            sync.Mutex // guards the fields below, and allows only one query at a time
	cachedAddrs   []netip.Addr
	lastQueryTime time.Time
}

// listAddresses returns the addresses of the boxes that answer to the label.
func (f *boxFinder) listAddresses(ctx context.Context) []netip.Addr {
	f.mu.Lock()
	defer f.mu.Unlock()
	if now := f.now(); f.lastQueryTime.IsZero() || now.Sub(f.lastQueryTime).Abs() >= mdnsDiscoveryCacheTTL {
		ctx, cancel := context.WithTimeout(ctx, mdnsDiscoveryTimeout)
		defer cancel()
		f.cachedAddrs, _ = f.queryMDNS(ctx, f.label) // if the query fails, no boxes are listed
		f.lastQueryTime = now
	}
	return f.cachedAddrs
}

// ownMDNSLabels returns the mDNS labels that resolve to this box. When two circles merge, a box is
// renamed if its names are already taken in the other circle. Such a box keeps answering to its old
// labels, because browsers and apps have saved them. It gives up an old label only if the box that
// currently owns the label is on the same local network.
func (n localNames) ownMDNSLabels() []string {
	all := localname.LabelsFor(n.core.Circle.Roster())
	labels := slices.Clone(all.BoxLabels(n.core.BoxID))
	var formerLabels []string
	circlestate.Inspect(n.core.Node, func(v circlestate.View) {
		for _, m := range v.CompletedMerges() {
			if i := slices.IndexFunc(m.RenamedBoxOldNames, func(f circlestate.JoiningBoxPlan) bool { return f.Box == n.core.BoxID }); i >= 0 {
				formerLabels = append(formerLabels, localname.DNSLabel(m.RenamedBoxOldNames[i].HouseName), localname.DNSLabel(m.RenamedBoxOldNames[i].Name))
			}
		}
	})
	for _, label := range formerLabels {
		ownsLabel := func(box ident.BoxID) bool { return slices.Contains(all.BoxLabels(box), label) }
		if label != "" && !slices.Contains(labels, label) && !slices.ContainsFunc(lanPeers(n.core.Host.LinkStatuses(), lan.CurrentInterfaces()), ownsLabel) {
			labels = append(labels, label)
		}
	}
	return labels
}

// lanPeers returns the boxes of the circle that this box reaches directly on one of its own local
// networks. Users on that network can find those boxes by name.
func lanPeers(links []p2p.LinkStatus, interfaces lan.Interfaces) (boxes []ident.BoxID) {
	for _, l := range links {
		if l.State == p2p.LinkDirect && interfaces.IsOnAttachedNetwork(multiaddrIP(l.RemoteAddr)) {
			boxes = append(boxes, l.Box)
		}
	}
	return boxes
}

// lanPeersOnOtherMachines is like lanPeers, but omits boxes on the same machine, which are run
// there only for trying the product out.
func lanPeersOnOtherMachines(links []p2p.LinkStatus, interfaces lan.Interfaces) []ident.BoxID {
	return lanPeers(slices.DeleteFunc(slices.Clone(links), func(l p2p.LinkStatus) bool { return multiaddrIP(l.RemoteAddr).IsLoopback() }), interfaces)
}

// multiaddrIP returns the IP address at the start of a multiaddr. It returns the zero address if
// the multiaddr starts with a DNS name.
func multiaddrIP(multiaddr string) (ip netip.Addr) {
	parts := strings.Split(multiaddr, "/")
	if len(parts) > 4 && parts[1] == "ip6zone" { // skip the interface name of a link-local address
		parts = parts[2:]
	}
	if len(parts) > 2 && (parts[1] == "ip4" || parts[1] == "ip6") {
		ip, _ = netip.ParseAddr(parts[2]) // yields the zero address on error
	}
	return ip.Unmap()
}
