package web

import (
	"log/slog"
	"path/filepath"
	"testing"

	"redhen/appliance/feature/handovers/handover"
	"redhen/raftnode/fsm/circlestate"
)

// TestHandover_DisabledUntilAllBoxesAreUpdated checks that a box cannot be transferred to another
// keeper while some box supports only the first data format version (format level 1), and that the
// pages name the box that needs an update. A keeper whose password was reset during that time must
// reset it again after the update, because that format does not record who assisted with a reset.
func TestHandover_DisabledUntilAllBoxesAreUpdated(t *testing.T) {
	w := newTestEnvWith(t, func(c *testConfig) {
		w := c.Circle.(*testEnv)
		c.Handover = handover.New(handover.Config{
			BoxKey: w.key, StateFile: filepath.Join(t.TempDir(), "torch"), RaftNode: w.node, Circle: w.Circle, Authenticator: c.SessionService, Logger: slog.New(slog.DiscardHandler),
		})
	})
	w.createCircle()
	w.admitBox(2, "Oak Street", "Otto", "ben", "Ben Carter")
	w.admitBox(3, "Hill Top", "Hilda", "cleo", "Cleo Dale")
	markUpdated := func(n int) {
		w.node.Peer(testBoxKey(n)).MustApply(t, circlestate.Command{SetBoxSettings: &circlestate.SetBoxSettings{Settings: circlestate.BoxSettings{SupportedLevel: 2}}})
	}
	markUpdated(1)
	markUpdated(3)
	const old = "update these boxes first: Otto at Oak Street (ask Ben Carter)."
	b := w.newLoggedInBrowser("ada")
	b.Get("/keepers/hand").WantHTML(old)
	b.PostForm("/keepers/hand", "box", string(w.key.BoxID()), "taker", "ben", "password", testPassword).WantHTML(old)
	b.PostForm("/keepers/inherit", "box", string(testBoxKey(2).BoxID()), "password", testPassword).WantHTML(old)

	if err := w.ResetPassword(t.Context(), "ada", testPassword); err != nil {
		t.Fatal(err)
	}
	b = w.newLoggedInBrowser("ada")
	b.Get("/").WantHTML(old)
	w.newLoggedInBrowser("cleo").Get("/circle/gone?box=Otto").WantHTML("@signatures.old")

	markUpdated(2)
	b.Get("/").WantHTML("@handover.next.unknown")
	if err := w.ResetPassword(t.Context(), "ada", testPassword); err != nil {
		t.Fatal(err)
	}
	w.newLoggedInBrowser("ada").Get("/").WantHTML("Call one of these")
}
