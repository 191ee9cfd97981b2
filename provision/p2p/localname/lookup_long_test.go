//go:build long

package localname

import (
	"context"
	"net/netip"
	"testing"
	"time"
)

// TestLookup_FindsResponderOverMulticast checks that Lookup finds the responder for a label, and
// finds nothing for a label that no responder has.
func TestLookup_FindsResponderOverMulticast(t *testing.T) {
	if !runInNetworkNamespace(t) {
		return
	}
	ctx, cancel := context.WithCancel(t.Context())
	n := NewResponder(nil, UnclaimedBoxLabel)
	done := make(chan error, 1)
	go func() { done <- n.Run(ctx) }()
	defer func() { cancel(); <-done }()
	lookup := func(label string) []netip.Addr {
		lookupCtx, stop := context.WithTimeout(ctx, 300*time.Millisecond)
		defer stop()
		addrs, err := Lookup(lookupCtx, label)
		if err != nil {
			t.Fatal(err)
		}
		return addrs
	}
	for range 100 {
		if len(lookup(UnclaimedBoxLabel)) > 0 {
			if addrs := lookup("nobody-has-this-name"); len(addrs) > 0 {
				t.Errorf("%v answer to a name that nobody has", addrs)
			}
			return
		}
	}
	t.Error("no answer")
}
