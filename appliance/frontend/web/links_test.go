package web

import (
	"testing"

	"redhen/appliance/frontend/page"
	"redhen/appliance/health/degraded"
	"redhen/provision/ident"
)

func TestMayOpen_FollowsTheAccessOfTheRoute(t *testing.T) {
	w, _ := newSingleBoxEnv(t)
	w.admitBox(2, "Oak Street", "Olive", "ben", "Ben Carter")
	mayOpen := func(user ident.AccountID, path string) bool {
		q := &page.Request{Renderer: w.server.renderer}
		q.UserSession.Account = user
		return q.MayOpen(q, path)
	}
	keeperHere, keeperElsewhere := w.accountID("ada"), w.accountID("ben")
	for _, tc := range []struct {
		user ident.AccountID
		path string
		want bool
	}{
		{"", "/circle", false},
		{"member", "/circle", true},
		{"member", "/invite/box", false},
		{keeperElsewhere, "/invite/box", true},
		{keeperElsewhere, "/box", false},
		{keeperHere, "/box", true},
		{keeperHere, "/no-such-page", false},
	} {
		if got := mayOpen(tc.user, tc.path); got != tc.want {
			t.Errorf("mayOpen(%q, %s) = %v, want %v", tc.user, tc.path, got, tc.want)
		}
	}
	w.server.renderer.DegradedReason = func() degraded.Reason { return degraded.Reason{} }
	if mayOpen(keeperHere, "/box") {
		t.Error("a degraded box links to its settings")
	}
}
