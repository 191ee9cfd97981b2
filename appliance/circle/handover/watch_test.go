//go:build !race || long

package handover_test

import (
	"net/http"
	"testing"
	"time"
)

const month = 30 * 24 * time.Hour

// claims has somebody ask for the box of ada, who stands first on the page.
func (p *person) claims() *person {
	p.w.t.Helper()
	return p.open("/keepers").tap("After a death").sees("Has ada died?").sign("I am the heir").sees("You have signed.")
}

func (p *person) confirms() *person {
	p.w.t.Helper()
	return p.open("/").tap("Answer").sign("Yes, that is so")
}

func TestAnHeirGetsTheBoxAfterThirtyDays(t *testing.T) {
	inCircle(t, 3, func(t *testing.T, w *world) {
		ada := w.logIn("ada", w.oak) // her browser stays open
		zoe, bert, carl := w.logIn("zoe", w.oak), w.logIn("bert", w.mill), w.logIn("carl", w.hill)
		zoe.claims().sees("It waits for bert and carl.")
		zoe.post("/keepers/matter", "which", w.waiting(w.oak), "password", zoe.password).sees("You are not asked")
		bert.confirms()
		bert.post("/keepers/matter", "which", w.waiting(w.mill), "password", bert.password).sees("have signed already")
		carl.confirms()
		for _, p := range []*person{zoe, bert, carl} {
			p.open("/").sees("to inherit oak at Oak Street from ada", "by itself on 31 January 2000")
		}

		// What goes on by itself is no sign of life.
		if got := ada.asProgram("PROPFIND", "/dav/ada/"); got != http.StatusMultiStatus {
			t.Errorf("her laptop gets %d", got)
		}
		ada.send("GET", "/", nil, "Accept", "*/*")
		w.waiting(w.oak)

		// Clocks that leap ahead shorten nothing, and a restart loses little.
		w.sleepOff(month + time.Hour)
		time.Sleep(heirWaits * 3 / 4)
		w.sleepOff(time.Second)
		if got := w.keeperOf("oak", w.mill); got == "zoe" {
			t.Fatal("inherited by the date alone")
		}
		w.Until("it comes to pass", heirWaits*3/4, func() bool { return w.keeperOf("oak", w.oak) == "zoe" })
		w.logIn("zoe", w.oak).sees("You have inherited oak at Oak Street from ada.").open("/box").sees("Hand it on")
	})
}

func TestASignOfLifeEndsAnInheritance(t *testing.T) {
	inCircle(t, 2, func(t *testing.T, w *world) {
		open := w.logIn("ada", w.mill)
		zoe, bert := w.logIn("zoe", w.oak), w.logIn("bert", w.mill)
		for what, lives := range map[string]func(){
			"a log-in":  func() { w.logIn("ada", w.mill).sees("zoe had asked to inherit", "the box stays yours") },
			"a page":    func() { open.open("/me") },
			"a command": func() { w.oak.Circle().KeeperKey(t.Context(), "ada", open.password) },
		} {
			zoe.claims()
			bert.confirms()
			lives()
			t.Log(what)
			zoe.open("/").sees("ada has logged in, so zoe does not inherit it.").lacks("You are to inherit")
		}

		zoe.claims()
		bert.confirms()
		time.Sleep(heirWaits * 3 / 2)
		w.waiting(w.mill) // the running time alone is not enough
		bert.open("/").tap("Have a look").press("Take it back")
		zoe.open("/").sees("bert has said no")
	})
}

func TestASignOfLifeAtAHouseThatIsCutOffIsNotLost(t *testing.T) {
	inCircle(t, 3, func(t *testing.T, w *world) {
		zoe, bert, carl := w.logIn("zoe", w.mill), w.logIn("bert", w.mill), w.logIn("carl", w.hill)
		w.oak.Spot.Cut(true)
		time.Sleep(20 * time.Second)
		zoe.claims()
		bert.confirms()
		carl.confirms()
		w.logIn("ada", w.oak) // which knows of nothing
		w.oak.Crash()
		w.oak.Start()
		w.Until("it ends", 2*time.Minute, func() bool { s, err := w.mill.Torch().Look(); return err == nil && len(s.Matters) == 0 })
		zoe.open("/").sees("ada has logged in")
	})
}
