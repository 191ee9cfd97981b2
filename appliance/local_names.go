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

// allowedHostNames are the names by which this box's pages may be asked for, beside addresses: the
// box's own on the local network first, then the machine's, and last what the box was called.
func (a *Appliance) allowedHostNames() (names []string) {
	labels := a.localHostNames()
	if len(labels) > 0 {
		names = append(names, labels[0])
	}
	if host, err := os.Hostname(); err == nil {
		names = append(names, host, host+".local")
	}
	names = append(names, a.public.domain.HostNames()...)
	return append(names, labels[min(1, len(labels)):]...)
}

// localHostNames are the names of this box on the local network, its own first, and then the others by which it answers.
func (a *Appliance) localHostNames() (names []string) {
	if !a.cfg.EnableLAN {
		return nil
	}
	for _, label := range a.ownMDNSLabels() {
		names = append(names, label+".local")
	}
	return names
}

// runMDNSResponder answers on the local network for redhen.local and for the box's own
// name, until ctx ends. Without a local network there is nothing to do.
func (a *Appliance) runMDNSResponder(ctx context.Context) error {
	if !a.cfg.EnableLAN || a.httpListener == nil {
		return nil
	}
	names := localname.NewResponder(a.log, localname.DefaultLabel)
	go func() { // ends with ctx
		for {
			changed := a.circleChanged()
			names.SetNames(a.advertisedLabels()...)
			select {
			case <-ctx.Done():
				return
			case <-changed:
			}
		}
	}()
	return names.Run(ctx)
}

// advertisedLabels are the labels that lead to this box on the local network.
func (a *Appliance) advertisedLabels() []string {
	if !a.mayHaveKeeper() {
		return []string{localname.DefaultLabel, localname.UnclaimedLabel}
	}
	labels := a.ownMDNSLabels()
	if len(labels) == 0 {
		labels = a.identity.Load().MDNSLabels
	}
	return append(slices.Clone(labels), localname.DefaultLabel)
}

const (
	discoveryTimeout  = 700 * time.Millisecond // for the answers of fresh boxes
	discoveryCacheTTL = 10 * time.Second       // how long they count
)

// unclaimedBoxFinder finds the boxes on the local network that belong to nobody yet, by asking
// for their common name, not too often.
type unclaimedBoxFinder struct {
	queryMDNS func(ctx context.Context, label string) ([]netip.Addr, error)
	now       func() time.Time

	mu            sync.Mutex // guards what follows, and that one question is asked at a time
	cachedAddrs   []netip.Addr
	lastQueryTime time.Time
}

// list returns their addresses.
func (f *unclaimedBoxFinder) list(ctx context.Context) []netip.Addr {
	f.mu.Lock()
	defer f.mu.Unlock()
	if now := f.now(); f.lastQueryTime.IsZero() || now.Sub(f.lastQueryTime).Abs() >= discoveryCacheTTL {
		ctx, cancel := context.WithTimeout(ctx, discoveryTimeout)
		defer cancel()
		f.cachedAddrs, _ = f.queryMDNS(ctx, localname.UnclaimedLabel) // a network that carries no question has none
		f.lastQueryTime = now
	}
	return f.cachedAddrs
}
