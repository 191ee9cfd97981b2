package appliancetest_test

import (
	"errors"

	"redhen/appliance/appliancetest"
	"redhen/provision/testtier/testkit"
)

var must = testkit.Must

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
