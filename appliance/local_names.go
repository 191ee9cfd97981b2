package appliance

import (
	"context"
	"net/netip"
	"os"
	"slices"
	"sync"
	"time"

	"redhen/provision/p2p/localname"
)

// allowedHostNames returns the host names, besides IP addresses, under which the web UI may be
// requested. The box's primary name on the local network comes first, then the machine's names and
// the public names, and last the box's other and former local names.
func (a *Appliance) allowedHostNames() (names []string) {
	labels := a.localHostNames()
	if len(labels) > 0 {
		names = append(names, labels[0])
	}
	if host, err := os.Hostname(); err == nil {
		names = append(names, host, host+".local")
	}
	names = append(names, a.publicAccess.domain.HostNames()...)
	return append(names, labels[min(1, len(labels)):]...)
}

// localHostNames returns the .local names of this box, the primary name first.
func (a *Appliance) localHostNames() (names []string) {
	if !a.cfg.EnableLAN {
		return nil
	}
	for _, label := range a.ownMDNSLabels() {
		names = append(names, label+".local")
	}
	return names
}

// runMDNSResponder answers mDNS queries for redhen.local and for the box's own names until ctx is
// done. It returns at once if local networking or HTTP is disabled.
func (a *Appliance) runMDNSResponder(ctx context.Context) error {
	if !a.cfg.EnableLAN || a.httpListener == nil {
		return nil
	}
	names := localname.NewResponder(a.log, localname.AnyBoxLabel)
	go func() { // ends when ctx is done
		for {
			changed := a.circleStateChanged()
			names.SetNames(a.advertisedMDNSLabels()...)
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
func (a *Appliance) advertisedMDNSLabels() []string {
	if !a.mayHaveKeeper() {
		return []string{localname.AnyBoxLabel, localname.UnclaimedBoxLabel}
	}
	labels := a.ownMDNSLabels()
	if len(labels) == 0 {
		labels = a.identity.Load().MDNSLabels
	}
	return append(slices.Clone(labels), localname.AnyBoxLabel)
}

const (
	mdnsDiscoveryTimeout  = 700 * time.Millisecond // how long to collect mDNS answers from unclaimed boxes
	mdnsDiscoveryCacheTTL = 10 * time.Second       // how long the mDNS answers are cached
)

// unclaimedBoxFinder finds the unclaimed boxes on the local network by querying the mDNS name that
// they share. It caches the result to limit the rate of queries.
type unclaimedBoxFinder struct {
	queryMDNS func(ctx context.Context, label string) ([]netip.Addr, error)
	now       func() time.Time

	mu            sync.Mutex // guards the fields below, and allows only one query at a time
	cachedAddrs   []netip.Addr
	lastQueryTime time.Time
}

// list returns the addresses of the unclaimed boxes.
func (f *unclaimedBoxFinder) list(ctx context.Context) []netip.Addr {
	f.mu.Lock()
	defer f.mu.Unlock()
	if now := f.now(); f.lastQueryTime.IsZero() || now.Sub(f.lastQueryTime).Abs() >= mdnsDiscoveryCacheTTL {
		ctx, cancel := context.WithTimeout(ctx, mdnsDiscoveryTimeout)
		defer cancel()
		f.cachedAddrs, _ = f.queryMDNS(ctx, localname.UnclaimedBoxLabel) // if the query fails, no boxes are listed
		f.lastQueryTime = now
	}
	return f.cachedAddrs
}
