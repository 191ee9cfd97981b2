//go:build long

package appliancetest_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/provision/p2p/p2ptest"
)

// One of two houses burns. Dora has no box, and uses Ada's. Until Ada takes over, every page that
// makes Dora or her visitor wait says why, and who can end the wait.
func TestNoMajority_PagesSayWhoCanEndTheWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2026, 6, 1, 12, 0, 0, 0, time.UTC))) // links need a clock that is set
		network := p2ptest.Config{OneWayLatency: 20 * time.Millisecond}
		env := appliancetest.New(t, testFeatures, appliancetest.Config{NetworkConfig: network, EnableWebUI: true})
		oak := appliancetest.StartBoxWithCircle(env, "oak", "Oak Street", "Henhouse", "ada", env.Net.AddMachine())
		mill := env.StartBox("mill", "Mill Lane", env.Net.AddMachine())
		mill.Join(oak, "bert")
		oak.AddAccount("dora")
		oak.AddAccount("emil")
		time.Sleep(15 * time.Minute) // the second house gets its vote
		oak.MustWrite("dora", "/cake.txt", []byte("Beat nine eggs."))
		ada, bert := oak.LoggedInBrowser("ada"), oak.LoggedInBrowser("bert")
		dora, emil := oak.LoggedInBrowser("dora"), oak.LoggedInBrowser("emil")
		newLink := []string{"space", "dora", "path", "cake.txt", "look", "on"}
		link := dora.PostForm("/links/new", newLink...).Matches(`(/s/[a-z2-7]{26})</textarea>`)[0]
		env.WaitSettled()

		mill.Destroy()
		time.Sleep(5 * time.Minute)
		const advice = "@takeover-advice|keepers=The person ada|house=Oak Street"
		const offer = "@takeover.offer.text"
		password := appliancetest.PasswordFor("dora")
		dora.PostForm("/me/devices", "way", "phone", "device", "Phone", "password", password).WantText(advice)
		dora.PostForm("/me/password", "old-password", password, "password", "three other words").WantText(advice)
		refusal := dora.PostForm("/links/new", newLink...).WantText("@links.apart~Too few houses are online", advice)
		if count := strings.Count(refusal.Text(), "Oak Street"); count != 1 {
			t.Errorf("the page gives the advice %d times: %s", count, refusal.Text())
		}
		album := []string{"title", "Summer", "key", "0123456789abcdef"}
		dora.PostForm("/albums/show", album...).WantText(advice)
		bert.PostForm("/albums/show", album...).WantText(advice) // his own box is gone
		ada.PostForm("/albums/show", album...).WantText("@albums.apart~Too few houses are online", "@circle.apart.link").WantNo("@takeover-advice")
		oak.NewBrowser().Get(link).WantStatus(200)
		ada.Get("/").WantNo("@links.paused", offer)

		time.Sleep(time.Hour)
		oak.NewBrowser().Get(link).WantStatus(503).WantText("@guest.rests.do").WantNo("@takeover-advice")
		ada.Get("/").WantText("@links.paused", "@links.paused.text").WantNo(offer)
		dora.Get("/").WantText("@links.paused", advice)
		dora.Get("/links").WantText("@links.rests", advice)
		emil.Get("/").WantNo("@links.paused")

		// A power cut does not start the day again.
		oak.Stop()
		time.Sleep(21 * time.Hour)
		oak.Start()
		time.Sleep(10 * time.Minute)
		oak.LoggedInBrowser("ada").Get("/").WantText("@links.paused").WantNo(offer)
		time.Sleep(2 * time.Hour)
		oak.LoggedInBrowser("bert").Get("/").WantNo(offer)
		ada = oak.LoggedInBrowser("ada")
		// The box has not been running for a day, so it cannot be sure of the duration.
		const duration = "@takeover.offer|houses=Mill Lane"
		form := ada.Get("/").WantText(offer, "@takeover.offer.restarted|houses=Mill Lane").WantNo(duration).Click("@takeover.title")
		form.Submit("@takeover.button", "house1", "Mill Lane", "password", appliancetest.PasswordFor("ada")).WantText("@takeover.done")
		oak.NewBrowser().Get(link).WantStatus(200)
		ada.Get("/").WantNo("@links.paused", offer)
	})
}
