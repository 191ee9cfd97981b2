//go:build long

package appliancetest_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/raftnode"
)

func TestBalance_AddedHousesTakeTheirShare(t *testing.T) {
	inCircle(t, func(t *testing.T, c houses) {
		for i := range 6 {
			c.oak.AddAccount(fmt.Sprint("guest", i))
			c.oak.Write(fmt.Sprint("guest", i), "/a.txt", []byte("kept"))
		}
		c.AwaitComplete(3, 5*time.Minute)
		c.Box("pond", "Pond Way", c.Net.Spot()).Join(c.oak, "dora")
		c.Box("dale", "Dale Farm", c.Net.Spot()).Join(c.oak, "emil")
		time.Sleep(time.Minute) // the new keepers' spaces get their copies
		var held []int
		c.Until("the load is even", 30*time.Minute, func() bool {
			time.Sleep(time.Second)
			held = nil
			for _, b := range c.Boxes() {
				held = append(held, len(b.Status().Shards)-1) // without the circle's own
				checkThreeCopies(t, b)
			}
			return 2*slices.Max(held) <= 3*slices.Min(held)
		})
		for i := range 6 {
			c.hill.Holds(fmt.Sprint("guest", i), "/a.txt", []byte("kept"))
		}
		t.Logf("the boxes hold %v spaces", held)
	})
}

// checkThreeCopies wants no space that a box leads to have fewer than three voters with all bytes.
func checkThreeCopies(t *testing.T, b *appliancetest.Box) {
	for _, sh := range b.Leading() {
		if whole := slices.DeleteFunc(sh.Members, func(m raftnode.MemberStatus) bool { return !m.Voter || m.Known && m.Owes }); len(whole) < 3 {
			t.Fatalf("shard %v has %d copies", sh.Shard, len(whole))
		}
	}
}
