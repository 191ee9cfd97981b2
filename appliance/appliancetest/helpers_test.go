//go:build !race || long

package appliancetest_test

import (
	"errors"
	"testing"

	"redhen/appliance/appliancetest"
	"redhen/appliance/health/status"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func faultsAt(t *testing.T, b *appliancetest.Box) []status.Fault {
	if why := b.Stuck(); !why.IsZero() {
		return []status.Fault{{Code: status.Code(why.Code)}}
	}
	r, err := b.Watch().Report(t.Context())
	if err != nil {
		t.Fatalf("it says nothing: %v", err)
	}
	return r.Faults
}

func sameStates(a, b *appliancetest.Box) bool {
	for _, shard := range a.Shards() {
		i, x, err := a.Node().StateHash(shard)
		j, y, err2 := b.Node().StateHash(shard)
		if errors.Join(err, err2) != nil || i != j || x != y {
			return false
		}
	}
	return true
}
