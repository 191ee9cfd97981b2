package web

import (
	"context"
	"slices"
	"testing"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/provision/ident"
	"redhen/provision/pair"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/circlestate/circlestatetest"
)

// joinAdasCircle lets Ben's box, which is the box under test, join a circle through the pages at
// redhen.local. It returns the last page.
func joinAdasCircle(t *testing.T, w *testEnv, b *testBrowser) pagetest.Response {
	t.Helper()
	inviter := newTestEnvForKey(t, testBoxKey(2), func(*testConfig) {})
	ada := circle.UserDetails{LoginName: "ada", FullName: "Ada Brown", Password: testPassword}
	testkit.Must(t, inviter.Create(t.Context(), "Riverside", circle.BoxLocation{HouseName: "Oak Street", BoxName: "Olive"}, ada))
	ben, err := account.NewHasher(account.HashCost{Passes: 1, MemoryKiB: 64}).NewKeeperAccount(t.Context(), "ben", "Ben Carter", testPassword)
	testkit.Must(t, err)
	ben.PersonalSpace = 101
	inviter.node.Add(t, circlestatetest.Member{Key: w.key, BoxName: "Mabel", HouseName: "Mill Lane", House: "0000000000000001", Keeper: ben})

	w.joinFunc = func(context.Context, func(pair.JoinProgress)) error {
		w.node.CopyStateFrom(inviter.node.Node)
		return nil
	}
	go w.server.Run(t.Context())
	b.PostForm("/join", "house", "Mill Lane", "person", "Ben Carter", "login", "ben", "password", testPassword, "ticket", newTestTicket(t, w).Text())
	w.waitForJoinEnd()
	return b.Get(b.Path)
}

func TestPairing_OnOneNetworkEndsWithTakingTheBoxHome(t *testing.T) {
	w, radio := newEnvWithWifi(t)
	w.nearbyBoxes = []ident.BoxID{testBoxKey(2).BoxID()}
	b := w.browserAtSharedName()
	greeting := joinAdasCircle(t, w, b).WantHTML("@take-home.title", "@take-home.text|box=Olive").WantNo("@joining.done.text")
	b.Get(extractAutoLoginLink(t, greeting.Body)).WantHTML("@take-home.wifi.text", "@take-home.move.text|house=Mill Lane", "http://mill-lane.local")

	b.PostForm(takeHomePath, "wifi-password", "correct horse").WantHTML("@take-home.wifi.need")
	b.PostForm(takeHomePath, "other", "Mill", "wifi-password", "short").WantHTML("@wifi.wrong.password", `value="Mill"`)
	b.PostForm(takeHomePath, "other", "<b>Mill", "wifi-password", "correct horse").WantHTML("“&lt;b&gt;Mill” is saved")
	if want := []string{"Old", "<b>Mill/correct horse"}; !slices.Equal(radio.knownNetworks, want) {
		t.Errorf("the box knows %q, want %q", radio.knownNetworks, want)
	}
	b.Get("/").WantHTML("@summary.same-network|n=2", `href="`+takeHomePath+`"`)

	w.nearbyBoxes = nil // the box has moved
	b.Get(takeHomePath).WantHTML("@summary.safe|n=2").WantNo("@take-home.title", "@summary.same-network")
}

func TestPairing_AtHomeEndsWithLeavingTheBoxOn(t *testing.T) {
	w := newTestEnv(t)
	b := w.browserAtSharedName()
	greeting := joinAdasCircle(t, w, b).WantHTML("@joining.done.text").WantNo("@take-home.title")
	b.Get(extractAutoLoginLink(t, greeting.Body)).WantHTML("@summary.safe|n=2").WantNo("@take-home.title")
}
