package raftnode_test

import (
	"context"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/raftnodetest"
)

// TestIdleBox_PollsOncePerMinute checks that each background loop of an idle box polls once a
// minute.
func TestIdleBox_PollsOncePerMinute(t *testing.T) {
	withCircle(t, []string{"a", "b", "c"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		waitUntilAllVote(t, ctx, c.AllBoxes(), ident.CircleShard)
		mustSucceed(t, c.RaiseFormatLevel(ctx, 2))
		mustPut(t, ctx, c.Box("b"), createSpace(t, ctx, c, 3), "photo", patternBytes(100_000))
		time.Sleep(2 * time.Minute)
		before := map[string]int64{}
		for _, b := range c.AllBoxes() {
			before[b.Name] = b.Node.BackgroundPollCount()
		}
		time.Sleep(2 * time.Minute)
		for _, b := range c.AllBoxes() {
			if polls := b.Node.BackgroundPollCount() - before[b.Name]; polls > 20 {
				t.Errorf("%s looked %d times in two minutes", b.Name, polls)
			}
		}
	})
}
