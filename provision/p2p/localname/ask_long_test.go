//go:build long

package localname

import (
	"context"
	"net/netip"
	"testing"
	"time"
)

// TestAskHearsNamesWhereThereIsMulticast: who answers to the name is found, and nobody
// else.
func TestAskHearsNamesWhereThereIsMulticast(t *testing.T) {
	if !inOwnNetwork(t) {
		return
	}
	ctx, cancel := context.WithCancel(t.Context())
	n := New(nil, Fresh)
	done := make(chan error, 1)
	go func() { done <- n.Run(ctx) }()
	defer func() { cancel(); <-done }()
	ask := func(label string) []netip.Addr {
		short, stop := context.WithTimeout(ctx, 300*time.Millisecond)
		defer stop()
		heard, err := Ask(short, label)
		if err != nil {
			t.Fatal(err)
		}
		return heard
	}
	for range 100 {
		if len(ask(Fresh)) > 0 {
			if heard := ask("nobody-has-this-name"); len(heard) > 0 {
				t.Errorf("%v answer to a name that nobody has", heard)
			}
			return
		}
	}
	t.Error("no answer")
}
