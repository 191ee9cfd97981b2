package web

import (
	"log/slog"
	"path/filepath"
	"strings"
	"testing"

	"redhen/appliance/account"
	"redhen/appliance/circle/handover"
	"redhen/raftnode/fsm/circlestate"
)

// Rule: at level 1 nothing new is stored, and the pages say whose box is in the way. A password from
// then is set again afterwards, since nobody knows who helped.
func TestKeepersWaitForTheLastOldBox(t *testing.T) {
	w := newWorldWith(t, func(c *Config) {
		w := c.Circle.(*world)
		c.Torch = handover.New(handover.Config{
			Key: w.key, File: filepath.Join(t.TempDir(), "torch"), Node: w.node, Circle: w.Circle, Accounts: c.Sessions.(*account.Accounts), Logger: slog.New(slog.DiscardHandler),
		})
	})
	w.found()
	w.admit(2, "Oak Street", "Otto", "ben", "Ben Carter")
	w.admit(3, "Hill Top", "Hilda", "cleo", "Cleo Dale")
	reads := func(n int) {
		w.node.index++
		c := circlestate.Command{ID: [16]byte{0xff, byte(n)}, By: boxKey(n).BoxID(), SetBox: &circlestate.SetBox{Settings: circlestate.BoxSettings{Reads: 2}}}
		if out, err := w.node.machine.Apply(w.node.state, w.node.index, c); err != nil || out.Code != circlestate.Done {
			t.Fatal(out, err)
		}
	}
	wants := func(want string) func(string, int) {
		return func(body string, _ int) {
			t.Helper()
			if !strings.Contains(body, want) {
				t.Errorf("no %q in %s", want, between(body, "<main", "</main>"))
			}
		}
	}
	reads(1)
	reads(3)
	const old = "Not updated yet: Otto at Oak Street (ask Ben Carter)."
	b := w.loggedIn("ada")
	wants(old)(b.get("/keepers/hand"))
	wants(old)(b.post("/keepers/hand", "box", string(w.key.BoxID()), "taker", "ben", "password", password))
	wants(old)(b.post("/keepers/inherit", "box", string(boxKey(2).BoxID()), "password", password))

	if err := w.ResetPassword(t.Context(), "ada", password); err != nil {
		t.Fatal(err)
	}
	b = w.loggedIn("ada")
	wants(old)(b.get("/"))
	wants("invite one more friend")(w.loggedIn("cleo").get("/circle/gone?box=Otto"))

	reads(2)
	wants("cannot tell who helped you")(b.get("/"))
	if err := w.ResetPassword(t.Context(), "ada", password); err != nil {
		t.Fatal(err)
	}
	wants("Call one of these")(w.loggedIn("ada").get("/"))
}
