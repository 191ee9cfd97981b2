//go:build !race || long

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
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

func retire(t *testing.T, b *appliancetest.Box) error {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	return b.Circle().Retire(ctx, func(circle.Leaving) {})
}

// member reports whether a box is in the circle, as another one knows it.
func member(t *testing.T, at *appliancetest.Box, id ident.BoxID) (is bool) {
	err := at.Node().Directory(func(v circlestate.View) error {
		is = v.Roster().Active(id)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return is
}

// A box retires: everything it had is at the others, which go on without it; then a
// second one does, and the last one stays. Nothing that was written is lost.
func TestBoxesRetire(t *testing.T) {
	inCircle(t, func(t *testing.T, c houses) {
		files := map[string][]byte{"/small.txt": []byte("small"), "/large.bin": random(3, 5<<20)}
		for path, body := range files {
			c.hill.Write("carl", path, body)
			c.mill.Write("zoe", path, body)
		}
		hill, mill := c.hill.ID(), c.mill.ID()
		if err := retire(t, c.hill); err != nil {
			t.Fatal(err)
		}
		c.hill.Burn() // it may be switched off as soon as it says that it has left
		c.Until("hill is out", time.Minute, func() bool { return !member(t, c.oak, hill) && !member(t, c.mill, hill) })
		for path, body := range files {
			c.oak.Holds("carl", path, body)
			c.mill.Holds("carl", path, body)
		}
		c.Until("the others decide together", 5*time.Minute, func() bool {
			return c.mill.Write("zoe", "/with two houses.txt", []byte("two")).Kept == 2
		})
		if err := retire(t, c.mill); err != nil {
			t.Fatal(err)
		}
		c.mill.Burn()
		c.Until("mill is out", time.Minute, func() bool { return !member(t, c.oak, mill) })
		for path, body := range files {
			c.oak.Holds("zoe", path, body)
		}
		c.Until("oak decides alone", time.Minute, func() bool {
			a, err := c.oak.TryWrite(t.Context(), "zoe", "/alone.txt", []byte("alone"))
			return err == nil && a.Kept == 1
		})
		if err := retire(t, c.oak); !errors.Is(err, roster.ErrLast) {
			t.Errorf("the last box retires: %v", err)
		}
	})
}

// A box that alone has something does not retire, and stays what it was.
func TestABoxThatAloneHasSomethingStays(t *testing.T) {
	inCircle(t, func(t *testing.T, c houses) {
		hill := c.hill.ID()
		c.hill.Spot.Cut(true)
		time.Sleep(15 * time.Second)
		if a := c.hill.Write("carl", "/only here.txt", []byte("only here")); a.Kept != 1 {
			t.Errorf("kept in %d houses", a.Kept)
		}
		if err := retire(t, c.hill); !errors.Is(err, circle.ErrHoldsAlone) {
			t.Errorf("it retires: %v", err)
		}
		c.hill.Spot.Cut(false)
		c.oak.Shows("carl", "/only here.txt", []byte("only here"), 2*time.Minute)
		if !member(t, c.oak, hill) {
			t.Error("it is out all the same")
		}
		c.AwaitComplete(3, 5*time.Minute)
	})
}

// The other of two houses goes dark while a box leaves it: the vote cannot move. The box stays as long as
// it is needed, whoever waits for it gives up, and all goes on as before; asked again, it leaves when the house is back.
func TestABoxThatIsNeededStays(t *testing.T) {
	inTwo(t, func(t *testing.T, c *appliancetest.World) {
		oak, mill := c.Boxes()[0], c.Boxes()[1]
		mill.Write("zoe", "/before.txt", []byte("before"))
		dark := false
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
		defer cancel()
		var last circle.Leaving
		err := mill.Circle().Retire(ctx, func(l circle.Leaving) {
			if last = l; !dark {
				oak.Spot.Cut(true)
				dark = true
			}
		})
		if !dark || !errors.Is(err, context.DeadlineExceeded) || !last.Needed || !member(t, mill, mill.ID()) {
			t.Fatalf("mill leaves while oak is dark: %+v, %v", last, err)
		}
		mill.Holds("zoe", "/before.txt", []byte("before"))
		if a := mill.Write("zoe", "/alone.txt", []byte("alone")); a.Kept != 1 {
			t.Errorf("kept in %d houses", a.Kept)
		}
		if err := mill.Circle().StayAfterAll(t.Context()); !errors.Is(err, raftnode.ErrApart) {
			t.Errorf("stays after all, says one house of two: %v", err)
		}

		oak.Spot.Cut(false)
		c.Until("they decide together", 5*time.Minute, func() bool { return mill.Circle().StayAfterAll(t.Context()) == nil })
		c.AwaitComplete(2, 5*time.Minute)
		oak.Holds("zoe", "/alone.txt", []byte("alone"))
		if err := retire(t, mill); err != nil {
			t.Fatal(err)
		}
		mill.Burn()
		oak.Holds("zoe", "/alone.txt", []byte("alone"))
		if a := oak.Write("zoe", "/after.txt", []byte("after")); a.Kept != 1 {
			t.Errorf("kept in %d houses", a.Kept)
		}
	})
}

// A box that has the only copy of a space hands that on, though no other voter is there to lead.
func TestABoxWithAnOnlyCopyRetires(t *testing.T) {
	inCircle(t, func(t *testing.T, c houses) {
		c.hill.Write("carl", "/only.txt", []byte("only"))
		carl, err := c.hill.Circle().Account("carl")
		if err = errors.Join(err, c.hill.Circle().SetCopies(t.Context(), "carl", 1)); err != nil {
			t.Fatal(err)
		}
		lacks := func(b *appliancetest.Box) bool {
			_, _, err := b.Node().StateHash(carl.Space)
			return errors.Is(err, raftnode.ErrNoSpace)
		}
		c.Until("hill has the only copy", 5*time.Minute, func() bool { return lacks(c.oak) && lacks(c.mill) })
		if err := retire(t, c.hill); err != nil {
			t.Fatal(err)
		}
		c.hill.Burn()
		c.oak.Holds("carl", "/only.txt", []byte("only"))
	})
}
