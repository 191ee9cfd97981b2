package web

import (
	"context"
	"testing"
	"time"

	"redhen/raftnode/fsm/circlestate/circlestatetest"
)

// A box reads the circle state between hashing a password and proposing it, so the time for the commit
// must not have begun before the last read.
func TestNewPassword_HashingDoesNotCountAgainstTheCommit(t *testing.T) {
	w, b := newSingleBoxEnv(t)
	w.admitBox(2, "Oak Street", "Olive", "ben", "Ben Carter")
	reset := extractLinkPath(t, b.PostForm("/circle/help", "who", "ben", "password", testPassword).Body, "/reset/")
	welcome := extractLinkPath(t, b.PostForm("/invite/person", "person", "Clara").Body, "/welcome/")

	var lastRead time.Time
	w.node.readSource = func() *circlestatetest.Node {
		lastRead = time.Now()
		return w.node.Node
	}
	const password = "a new and long password"
	for _, form := range []struct {
		name   string
		submit func()
	}{
		{"welcome", func() { w.newBrowser().PostForm(welcome, "person", "Clara", "login", "clara", "password", password) }},
		{"reset", func() { w.newBrowser().PostForm(reset, "password", password) }},
		{"change", func() { b.PostForm("/me/password", "old-password", testPassword, "password", password) }},
	} {
		var timeLeft []time.Duration
		w.node.onPropose = func(ctx context.Context) {
			deadline, _ := ctx.Deadline()
			timeLeft = append(timeLeft, deadline.Sub(lastRead))
		}
		form.submit()
		if len(timeLeft) == 0 || timeLeft[0] < 10*time.Second {
			t.Errorf("%s: the commits had %v, want 10s", form.name, timeLeft)
		}
	}
}
