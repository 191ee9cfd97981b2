package raftnode_test

import (
	"context"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/raftnodetest"
)

// Rule: at a box where nothing happens, each part looks once a minute.
func TestAnIdleBoxRests(t *testing.T) {
	inCircle(t, []string{"a", "b", "c"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		waitAllVote(t, ctx, c.All(), ident.CircleShard)
		allDone(t, c.Rise(ctx, 2))
		mustPut(t, ctx, c.Box("b"), newSpace(t, ctx, c, 3), "photo", pattern(100_000))
		time.Sleep(2 * time.Minute)
		before := map[string]int64{}
		for _, b := range c.All() {
			before[b.Name] = b.Node.Looks()
		}
		time.Sleep(2 * time.Minute)
		for _, b := range c.All() {
			if looks := b.Node.Looks() - before[b.Name]; looks > 20 {
				t.Errorf("%s looked %d times in two minutes", b.Name, looks)
			}
		}
	})
}
