//go:build long

package raftnode_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/testtier"
	"redhen/raftnode/raftnodetest"
)

// The power goes while a box comes home, after any of its steps: it comes home all the same, with what it alone is left to know.
func TestComingHomeOutlivesAPowerCut(t *testing.T) {
	each := 1
	if !testtier.Long {
		each = 3
	}
	for steps, all := 0, 1; steps <= all; steps += each {
		t.Run(fmt.Sprint(steps), func(t *testing.T) {
			cfg := raftnodetest.Config{KeepEntries: 8, CutEntries: 16}
			inCircleOf(t, cfg, []string{"a", "b", "c"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
				waitVoters(t, ctx, c, ident.CircleShard, 3)
				a, b, late := c.Box("a"), c.Box("b"), c.Box("c")
				late.Crash() // what the others decide meanwhile, and forget in their logs, it does not hear of
				space, err := a.NewSpace(ctx, "made-at-a")
				if err != nil {
					t.Fatal(err)
				}
				ctx = t.Context()            // longer than others have
				time.Sleep(11 * time.Minute) // nobody needs the old snapshots any more
				for range 60 {
					refuse(t, ctx, a)
				}
				time.Sleep(10 * time.Second)
				for i := range 60 { // the log begins a new file, and forgets on the disk, too
					mustPut(t, ctx, a, space, fmt.Sprint(i), pattern(15_000))
				}
				if err := b.Burn(); err != nil {
					t.Fatal(err)
				}
				c.Mesh.Partition([]ident.BoxID{a.Key.BoxID()})
				if err := late.Start(); err != nil {
					t.Fatal(err)
				}
				time.Sleep(10 * time.Second)
				if err := late.TakeOver(ctx, a.Key.BoxID(), b.Key.BoxID()); err != nil {
					t.Fatal(err)
				}
				until(t, ctx, "c decides", func() bool { return shardAt(t, ctx, late, ident.CircleShard).Leads })
				c.Mesh.Heal()
				id, boxes, err := c.Place(ctx, "a")
				if err != nil {
					t.Fatal(err)
				}
				if all, err = a.Node.InterruptHome(ctx, id, boxes, steps); err != nil {
					t.Fatal(err)
				}
				a.Crash()
				if err := a.Start(); err != nil {
					t.Fatal(err)
				}
				until(t, ctx, "a is home", func() bool {
					try, end := context.WithTimeout(ctx, time.Minute)
					defer end()
					return c.Home(try, "a") == nil
				})
				until(t, ctx, "all records are home", func() bool {
					same, err := c.Same(ident.CircleShard)
					return same && err == nil && knowsSpace(t, late, "made-at-a") && len(branchesAt(t, a)) == 0
				})
			})
		})
	}
}
