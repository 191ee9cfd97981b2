package raftnode_test

import (
	"testing"
	"time"

	"redhen/raftnode/raftnodetest"
	"redhen/raftnode/storage/kv"
)

// Rule: the card is spared the flushes of a state as long as other houses have its entries, and no longer.
func TestAStateRestsWhileOthersHaveItsEntries(t *testing.T) {
	const secondPasses = 35 * time.Second // a second copy that is still due flushes the state, too
	for houses, rests := range map[int]bool{1: false, 2: true} {
		inRotting(t, raftnodetest.Config{}, houses, func(r *rotting) {
			lags := func(after time.Duration) bool {
				time.Sleep(after)
				applied, _, err := r.a.Node.StateHash(r.space)
				r.must(err)
				written, _ := kv.Peek(r.state(r.space))
				return written < applied
			}
			time.Sleep(secondPasses)
			r.putNote() // the rest begins with this at the latest
			time.Sleep(secondPasses)
			if r.putNote(); lags(time.Minute) != rests {
				r.Fatalf("%d houses: the state rests: %v", houses, !rests)
			}
			if lags(130 * time.Second) {
				r.Fatal("it rests for ever")
			}
			r.putNote()
			if r.friendsGo(); lags(15 * time.Second) {
				r.Fatal("it rests while the others are away")
			}
		})
	}
}
