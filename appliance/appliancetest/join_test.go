//go:build !race || long

package appliancetest_test

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"testing"
	"time"

	"redhen/appliance/circle"
	"redhen/provision/ident"
)

// The inviter's box goes off in the moment in which the circle lets the joiner in:
// neither has heard that it did. The joiner, who goes on asking, is welcomed as soon
// as the inviter's box is back, with the ticket it has and without another yes.
func TestJoin_SurvivesInviterCrashDuringAdmission(t *testing.T) {
	withThreeHouses(t, func(t *testing.T, c threeHouseEnv) {
		joiner := c.StartBox("late", "Late House", c.Net.AddMachine())
		a := joiner.StartJoin(c.mill.CreateTicket(), "lena")
		a.WaitUntilPending(c.mill)
		inviter, id := c.mill.Circle().Inviter(), joiner.ID()
		approved := make(chan error, 1)
		approveCtx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		go func() { approved <- inviter.Approve(approveCtx, id) }()
		time.Sleep(30 * time.Millisecond) // it is on its way to the leader
		c.mill.Crash()
		<-approved                   // whatever it says: nobody hears it
		time.Sleep(15 * time.Minute) // the ticket is too old by then
		if r := c.oak.Circle().Roster(); !r.IsActive(id) {
			t.Fatal("the circle did not let it in: this test has lost its point")
		}
		if joiner.BoxInfo().Claimed {
			t.Fatal("the joiner knows already: this test has lost its point")
		}
		c.mill.Start()
		if err := a.WaitForResult(); err != nil {
			t.Fatalf("not welcomed: %v", err)
		}
		c.WaitUntil("late knows its circle", time.Minute, func() bool { return joiner.BoxInfo().Claimed })
		joiner.KeeperLogin = "lena"
		c.WaitForReplication(3, 2*time.Minute)
		joiner.MustWrite("lena", "/hello.txt", []byte("hello"))
	})
}

// Zoe, who has an account and no box, brings one to a house that has a box already:
// under her account, by its password. The circle has a box more and no house more,
// and no space counts the two as two houses.
func TestJoin_SecondBoxInSameHouse(t *testing.T) {
	withThreeHouses(t, func(t *testing.T, c threeHouseEnv) {
		c.oak.MustWrite("zoe", "/before.txt", []byte("before"))
		place := circle.BoxLocation{House: "mill lane", Box: "barn", ExistingHouse: true}
		barn := c.StartBox(place.Box, "Mill Lane", c.millRouter.AddMachine())
		barn.JoinAs(c.hill, place, "zoe")
		c.WaitForReplication(3, 5*time.Minute)
		r := c.oak.Circle().Roster()
		zoe, err := c.oak.Circle().Account("zoe")
		if err != nil {
			t.Fatal(err)
		}
		if got, _ := r.Box(barn.ID()); got.Keeper != zoe.ID || !bytes.Equal(got.KeeperKey, zoe.KeeperKey) {
			t.Errorf("barn is kept by %s, want zoe", got.Keeper)
		}
		if h := r.Houses(); len(h) != 3 || len(r.Members()) != 4 {
			t.Errorf("%d houses with %d boxes, want 3 with 4", len(h), len(r.Members()))
		}
		if a := barn.MustWrite("zoe", "/after.txt", []byte("after")); a.Copies < 2 || a.Copies > 3 {
			t.Errorf("kept in %d houses of three", a.Copies)
		}
		barn.MustHaveFile("zoe", "/before.txt", []byte("before"))
		for _, b := range c.Boxes() {
			for _, sh := range b.NodeStatus().Shards {
				voters := map[ident.HouseID]int{}
				for _, m := range sh.Members {
					if box, _ := r.Box(m.Box); m.Voter {
						voters[box.House]++
					}
				}
				if len(voters) != 3 || slices.Max(slices.Collect(maps.Values(voters))) != 1 {
					t.Errorf("%s: votes by house: %v", b.Name, voters)
				}
			}
		}
	})
}
