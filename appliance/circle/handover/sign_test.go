//go:build !race || long

package handover_test

import (
	"net/http"
	"slices"
	"testing"

	"redhen/provision/pair"
)

func TestABoxIsHandedOn(t *testing.T) {
	inCircle(t, 2, func(t *testing.T, w *world) {
		ada, bert, zoe := w.logIn("ada", w.oak), w.logIn("bert", w.oak), w.logIn("zoe", w.mill)
		oak := string(w.oak.ID())
		bert.open("/keepers/hand").sees("Only its keeper can hand a box on")
		bert.post("/keepers/hand", "box", oak, "taker", "zoe", "password", bert.password).sees("Only its keeper can hand a box on")

		ada.open("/box").tap("Hand it on").sees("They have no account yet?")
		ada.press("Hand it on", "taker", "zoe", "password", "not hers at all").lacks("You have signed")
		ada.sign("Hand it on").sees("Please choose somebody.")
		ada.sign("Hand it on", "taker", "zoe").sees("Now zoe is asked")
		ada.post("/keepers/hand", "box", oak, "taker", "bert", "password", ada.password).sees("offered to zoe already")
		bert.post("/keepers/matter", "which", w.waiting(w.oak), "password", bert.password).sees("You are not asked")
		bert.post("/keepers/end", "which", w.waiting(w.oak)).sees("You are not asked")

		// Either takes it back, also while the other has the form open.
		zoe.open("/").sees("ada wants to hand oak at Oak Street on to you.").tap("Answer")
		ada.open("/").tap("Have a look").press("Take it back").sees("Everything stays as it was.")
		zoe.sign("Yes, I keep it").sees("That waits no more")
		ada.open("/keepers").tap("Hand it on").sign("Hand it on", "taker", "zoe")
		zoe.open("/").tap("Answer").press("Say no")
		ada.open("/").lacks("You are handing")

		// What the old keeper has begun, and decided against the new one.
		link := ada.linkFor("bert")
		w.oak.Invite()
		ada.open("/box").press("Save", "hold", "bert")
		ada.at(w.mill).open("/keepers").tap("Hand it on").sign("Hand it on", "taker", "zoe")
		zoe.open("/").tap("Answer").sign("Yes, I keep it").sees("You keep oak at Oak Street now.")

		zoe.at(w.oak).open("/box").sees("Hand it on").open("/circle").sees("Invite a person", "has handed oak at Oak Street on to zoe.")
		ada.at(w.oak).open("/box").sees("This is somebody else’s box.").open("/invite/person").sees("Ask somebody who keeps a box.")
		w.nobody(w.mill).open(link).sees("This link holds no more.")
		if wishes, err := w.oak.Circle().BoxWishes(); err != nil || len(wishes.Refuses) > 0 {
			t.Errorf("the box refuses %v: %v", wishes.Refuses, err)
		}
		if slices.ContainsFunc(w.oak.Circle().Desk().Tickets(), func(i pair.Issued) bool { return i.State == pair.Open }) {
			t.Error("an invite of the old keeper is open")
		}
		for p, want := range map[*person]int{ada: http.StatusForbidden, zoe: http.StatusOK} {
			if got := p.asProgram("GET", "/v1/box"); got != want {
				t.Errorf("%s at the door for the keeper's programs: got %d, want %d", p.login, got, want)
			}
		}

		// Two boxes are one word.
		zoe.open("/keepers/hand").sign("Hand it on", "taker", "bert")
		bert.open("/").tap("Answer").sign("Yes, I keep it")
		if s, err := w.oak.Torch().Look(); err != nil || len(s.Keepers) != 1 || len(s.Keepers[0].Boxes) != 2 {
			t.Errorf("got %+v, %v", s.Keepers, err)
		}
	})
}
