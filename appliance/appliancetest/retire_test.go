package appliancetest_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/circle"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/testtier"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

func retireBox(t *testing.T, b *appliancetest.Box) error {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	return b.Circle().RetireThisBox(ctx, func(circle.RetireProgress) {})
}

// isActiveMember reports whether the box with the given ID is an active member of the circle,
// according to the observer.
func isActiveMember(t *testing.T, observer *appliancetest.Box, id ident.BoxID) (active bool) {
	err := observer.RaftNode().ViewCircleState(func(v circlestate.View) error {
		active = v.Roster().IsActive(id)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return active
}

// TestRetire_HandsOverAllData retires one box, whose data must then be on the others, which
// continue without it. A second box retires as well, and the last box must refuse to. No written
// data may be lost.
func TestRetire_HandsOverAllData(t *testing.T) {
	withThreeHouses(t, func(t *testing.T, c threeHouseEnv) {
		files := map[string][]byte{"/small.txt": []byte("small"), "/large.bin": randomBytes(3, 5<<20)}
		for path, body := range files {
			c.hill.MustWrite("carl", path, body)
			c.mill.MustWrite("zoe", path, body)
		}
		hill, mill := c.hill.ID(), c.mill.ID()
		if err := retireBox(t, c.hill); err != nil {
			t.Fatal(err)
		}
		c.hill.Destroy() // a box may be switched off as soon as it reports that it has left
		c.WaitUntil("hill is out", time.Minute, func() bool { return !isActiveMember(t, c.oak, hill) && !isActiveMember(t, c.mill, hill) })
		for path, body := range files {
			c.oak.MustHaveFile("carl", path, body)
			c.mill.MustHaveFile("carl", path, body)
		}
		c.WaitUntil("the others decide together", 5*time.Minute, func() bool {
			return c.mill.MustWrite("zoe", "/with two houses.txt", []byte("two")).DurableCopyCount == 2
		})
		if err := retireBox(t, c.mill); err != nil {
			t.Fatal(err)
		}
		c.mill.Destroy()
		c.WaitUntil("mill is out", time.Minute, func() bool { return !isActiveMember(t, c.oak, mill) })
		for path, body := range files {
			c.oak.MustHaveFile("zoe", path, body)
		}
		c.WaitUntil("oak decides alone", time.Minute, func() bool {
			a, err := c.oak.TryWrite(t.Context(), "zoe", "/alone.txt", []byte("alone"))
			return err == nil && a.DurableCopyCount == 1
		})
		if err := retireBox(t, c.oak); !errors.Is(err, roster.ErrLastBox) {
			t.Errorf("the last box retires: %v", err)
		}
	})
}

// TestRetire_RefusedWithUnreplicatedWrite checks that a box that has the only copy of a write
// refuses to retire and stays a member.
func TestRetire_RefusedWithUnreplicatedWrite(t *testing.T) {
	testtier.LongOnly(t)
	withThreeHouses(t, func(t *testing.T, c threeHouseEnv) {
		hill := c.hill.ID()
		c.hill.Machine.SetUnplugged(true)
		time.Sleep(15 * time.Second)
		if a := c.hill.MustWrite("carl", "/only here.txt", []byte("only here")); a.DurableCopyCount != 1 {
			t.Errorf("kept in %d houses", a.DurableCopyCount)
		}
		if err := retireBox(t, c.hill); !errors.Is(err, circle.ErrUnreplicatedChanges) {
			t.Errorf("it retires: %v", err)
		}
		c.hill.Machine.SetUnplugged(false)
		c.oak.WaitForFile("carl", "/only here.txt", []byte("only here"), 2*time.Minute)
		if !isActiveMember(t, c.oak, hill) {
			t.Error("it is out all the same")
		}
		c.WaitForReplication(3, 5*time.Minute)
	})
}

// TestRetire_WaitsWhileBoxIsNeeded disconnects one of two houses while the other is retiring, so
// that the vote cannot be transferred. The box must stay for as long as it is needed. The caller
// that waits for it times out, and the box keeps working as before. After the other house is back,
// a second request to retire must succeed.
func TestRetire_WaitsWhileBoxIsNeeded(t *testing.T) {
	testtier.LongOnly(t)
	withTwoHouses(t, func(t *testing.T, c *appliancetest.Env) {
		oak, mill := c.Boxes()[0], c.Boxes()[1]
		mill.MustWrite("zoe", "/before.txt", []byte("before"))
		disconnected := false
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
		defer cancel()
		var last circle.RetireProgress
		err := mill.Circle().RetireThisBox(ctx, func(l circle.RetireProgress) {
			if last = l; !disconnected {
				oak.Machine.SetUnplugged(true)
				disconnected = true
			}
		})
		if !disconnected || !errors.Is(err, context.DeadlineExceeded) || !last.IsStillVoter || !isActiveMember(t, mill, mill.ID()) {
			t.Fatalf("mill leaves while oak is dark: %+v, %v", last, err)
		}
		mill.MustHaveFile("zoe", "/before.txt", []byte("before"))
		if a := mill.MustWrite("zoe", "/alone.txt", []byte("alone")); a.DurableCopyCount != 1 {
			t.Errorf("kept in %d houses", a.DurableCopyCount)
		}
		if err := mill.Circle().CancelRetire(t.Context()); !errors.Is(err, raftnode.ErrPartitioned) {
			t.Errorf("stays after all, says one house of two: %v", err)
		}

		oak.Machine.SetUnplugged(false)
		c.WaitUntil("they decide together", 5*time.Minute, func() bool { return mill.Circle().CancelRetire(t.Context()) == nil })
		c.WaitForReplication(2, 5*time.Minute)
		oak.MustHaveFile("zoe", "/alone.txt", []byte("alone"))
		if err := retireBox(t, mill); err != nil {
			t.Fatal(err)
		}
		mill.Destroy()
		oak.MustHaveFile("zoe", "/alone.txt", []byte("alone"))
		if a := oak.MustWrite("zoe", "/after.txt", []byte("after")); a.DurableCopyCount != 1 {
			t.Errorf("kept in %d houses", a.DurableCopyCount)
		}
	})
}

// TestRetire_HandsOverOnlyCopy checks that a retiring box hands over the only copy of a space,
// although the space has no other voter that could become its leader.
func TestRetire_HandsOverOnlyCopy(t *testing.T) {
	testtier.LongOnly(t)
	withThreeHouses(t, func(t *testing.T, c threeHouseEnv) {
		c.hill.MustWrite("carl", "/only.txt", []byte("only"))
		carl, err := c.hill.Circle().Account("carl")
		if err = errors.Join(err, c.hill.Circle().SetWantedCopies(t.Context(), "carl", 1)); err != nil {
			t.Fatal(err)
		}
		hasNoReplica := func(b *appliancetest.Box) bool {
			_, _, err := b.RaftNode().StateHash(carl.PersonalSpace)
			return errors.Is(err, raftnode.ErrSpaceNotFound)
		}
		c.WaitUntil("hill has the only copy", 5*time.Minute, func() bool { return hasNoReplica(c.oak) && hasNoReplica(c.mill) })
		if err := retireBox(t, c.hill); err != nil {
			t.Fatal(err)
		}
		c.hill.Destroy()
		c.oak.MustHaveFile("carl", "/only.txt", []byte("only"))
	})
}
