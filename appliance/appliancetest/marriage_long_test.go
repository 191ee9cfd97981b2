//go:build long

package appliancetest_test

import (
	"errors"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/circle/circlemerge"
)

// A circle of three houses comes. Each keeper rules their own box; one box is switched off through all of it, and is
// given up before it is back, with a file that it alone has.
func TestACircleOfThreeHousesMarries(t *testing.T) {
	inTwoCircles(t, func(t *testing.T, w *appliancetest.World) {
		oak := ownCircle(w, "oak", "Oak Street", "Hens", "ada", w.Net.Spot())
		mill := ownCircle(w, "mill", "Mill Lane", "Ducks", "bert", w.Net.Spot())
		hill, pond := w.Box("hill", "Hill Road", w.Net.Spot()), w.Box("pond", "Pond Way", w.Net.Spot())
		hill.Join(mill, "carl")
		pond.Join(mill, "dora")
		oak.Stop()
		w.AwaitComplete(3, 3*time.Minute)
		oak.Start()
		pond.Spot.Cut(true)
		time.Sleep(15 * time.Second)
		if a := pond.Write("dora", "/alone.txt", []byte("waits in a journal")); a.Kept != 1 {
			t.Fatalf("kept in %d houses", a.Kept)
		}
		pond.Crash()

		agree := func(at *appliancetest.Box, login string) {
			v := visits(w, at, login)
			v.Opens("/").Says("Your box comes along only if you agree")
			v.Posts("/circle/joining/yes", "into", string(oak.Circle().Roster().Circle()), "password", appliancetest.Password(login)).Says("You have agreed")
		}
		proposes(w, mill, oak, oak.Invite(), "yes")
		readsSoon(w, visits(w, hill, "carl"), "/circle/joining", "Hens has said yes").Says("In their circle that is The person ada", "I agree")
		visits(w, hill, "carl").Posts("/circle/joining/no").Says("The person carl has called it off")
		proposes(w, mill, oak, oak.Invite(), "yes")
		agree(hill, "carl")
		oak.Crash() // the yes outlasts that, and the ten minutes of an invite
		oak.Start()
		time.Sleep(70 * time.Second)
		visits(w, mill, "bert").Opens("/circle/joining").Says("Who still has to agree, for their own box: The person dora")
		if n := len(oak.Circle().Roster().Members()); n != 1 {
			t.Fatalf("%d boxes without all keepers' word", n)
		}
		agree(hill, "dora")
		followsInto(w, mill, oak)
		followsInto(w, hill, oak)
		w.Until("the box is given up", 2*time.Minute, func() bool {
			_, err1 := oak.Circle().Gone(t.Context(), "pond", "ada", appliancetest.Password("ada"))
			_, err2 := oak.Circle().Gone(t.Context(), "pond", "bert", appliancetest.Password("bert"))
			return errors.Join(err1, err2) == nil
		})

		pond.Start()
		readsSoon(w, visits(w, pond, "dora"), "/", "Your circle has joined Hens")
		w.Until("it is let in", time.Minute, func() bool {
			return mill.Home().LetIn(t.Context(), pond.ID()) == nil || hill.Home().LetIn(t.Context(), pond.ID()) == nil
		})
		followsInto(w, pond, oak)
		oak.Shows("dora", "/alone.txt", []byte("waits in a journal"), 2*time.Minute)
		w.AwaitComplete(3, 3*time.Minute)
	})
}

// After ten minutes without a word from the other circle, a keeper may have this one go on as it was.
func TestClosedRecordsAreOpenedAgain(t *testing.T) {
	inTwoCircles(t, func(t *testing.T, w *appliancetest.World) {
		oak := ownCircle(w, "oak", "Oak Street", "Hens", "ada", w.Net.Spot())
		mill := ownCircle(w, "mill", "Mill Lane", "Ducks", "bert", w.Net.Spot())
		proposes(w, mill, oak, oak.Invite(), "yes")
		for mill.Marriage().Standing().Stage != circlemerge.Moving {
			time.Sleep(5 * time.Millisecond)
		}
		oak.Burn()
		time.Sleep(11 * time.Minute)
		bert := visits(w, mill, "bert")
		bert.Opens("/circle/joining").Says("That takes too long", "Call it off")
		bert.Posts("/circle/joining/no").Says("Ducks does not join Hens")
		mill.AddAccount("late")
	})
}

// Two houses have parted, and Zoe wrote on both sides. They become one again, and she has all of it.
func TestTwoSidesMarryAgain(t *testing.T) {
	inTwoCircles(t, func(t *testing.T, w *appliancetest.World) {
		oak, mill := ownCircle(w, "oak", "Oak Street", "Hens", "ada", w.Net.Spot()), w.Box("mill", "Mill Lane", w.Net.Spot())
		mill.Join(oak, "bert")
		oak.AddAccount("zoe")
		oak.Write("zoe", "/before.jpg", random(1, 100_000))
		w.AwaitComplete(2, 3*time.Minute)
		bert := visits(w, mill, "bert")
		bert.Posts("/circle/part", "box", string(mill.ID()), "anyway", "yes", "password", appliancetest.Password("bert"))
		w.Until("a circle of its own", 3*time.Minute, func() bool {
			time.Sleep(5 * time.Second)
			bert.Posts("/box/out/own", "circle", "Ducks", "password", appliancetest.Password("bert"))
			return mill.Circle().Roster().Name() == "Ducks"
		})
		time.Sleep(30 * time.Second)
		oak.Write("zoe", "/hens.jpg", random(2, 100_000))
		mill.Write("zoe", "/ducks.jpg", random(3, 100_000))

		invite := oak.Invite()
		visits(w, mill, "bert").Posts("/circle/join", "ticket", invite).Says("You were one circle before", "is then removed on both", "Choices of a side end")
		proposes(w, mill, oak, invite, "yes")
		followsInto(w, mill, oak)
		mill.Holds("zoe", "/ducks.jpg", random(3, 100_000))
		for _, b := range []*appliancetest.Box{oak, mill} {
			for i, path := range []string{"/before.jpg", "/hens.jpg", "/ducks.jpg"} {
				b.Shows("zoe", path, random(byte(i+1), 100_000), 2*time.Minute)
			}
		}
		w.AwaitComplete(2, 3*time.Minute)
		for _, b := range []*appliancetest.Box{oak, mill} {
			visits(w, b, "zoe").Opens("/").Says("The two sides are one circle again", "Removed files")
		}
		if people, _ := oak.Circle().Accounts(); len(people) != 3 {
			t.Errorf("%d people, want each once", len(people))
		}
	})
}
