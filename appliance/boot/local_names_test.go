package boot

import (
	"context"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"redhen/provision/p2p/localname"
)

// Many page loads that list the unclaimed boxes cause only a few mDNS queries.
func TestBoxFinder_CachesAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		addrs := []netip.Addr{netip.MustParseAddr("192.168.1.41")}
		queries := 0
		f := &boxFinder{label: localname.UnclaimedBoxLabel, now: time.Now, queryMDNS: func(ctx context.Context, label string) ([]netip.Addr, error) {
			if queries++; label != localname.UnclaimedBoxLabel {
				t.Errorf("asks for %q", label)
			}
			<-ctx.Done()
			return addrs, nil
		}}
		for range 20 {
			if got := f.listAddresses(t.Context()); !slices.Equal(got, addrs) {
				t.Fatalf("%v", got)
			}
		}
		if queries != 1 {
			t.Errorf("asked %d times", queries)
		}
		time.Sleep(mdnsDiscoveryCacheTTL)
		addrs = nil
		if got := f.listAddresses(t.Context()); len(got) != 0 || queries != 2 {
			t.Errorf("later: %v, asked %d times", got, queries)
		}
	})
}
