package appliancetest_test

import (
	"errors"
	"testing"

	"redhen/appliance/appliancetest"
	"redhen/appliance/health/status"
	"redhen/provision/testtier/testkit"
)

var must = testkit.Must

// reportedFaults returns the faults in the status report of box b. If the box is in degraded mode,
// it returns the reason as the only fault.
func reportedFaults(t *testing.T, b *appliancetest.Box) []status.Fault {
	if reason := b.DegradedReason(); !reason.IsZero() {
		return []status.Fault{{Code: status.FaultCode(reason.Code)}}
	}
	r, err := b.Core().Status.Report(t.Context())
	if err != nil {
		t.Fatalf("it says nothing: %v", err)
	}
	return r.Faults
}

// haveSameStates reports whether boxes a and b have the same applied index and state hash for every
// shard.
func haveSameStates(a, b *appliancetest.Box) bool {
	for _, shard := range a.ShardIDs() {
		i, x, err := a.RaftNode().StateHash(shard)
		j, y, err2 := b.RaftNode().StateHash(shard)
		if errors.Join(err, err2) != nil || i != j || x != y {
			return false
		}
	}
	return true
}
