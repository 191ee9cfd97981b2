package web

import (
	"testing"

	"redhen/appliance/frontend/page/pagetest"
)

// TestLogoutElsewhere_EndsSessionOfStolenPhone checks that a user who revokes the app password of a
// lost phone is offered to end the phone's browser session too.
func TestLogoutElsewhere_EndsSessionOfStolenPhone(t *testing.T) {
	w, b := newTwoHouseEnv(t)
	phone, ben := w.newLoggedInBrowser("ada"), w.newLoggedInBrowser("ben")
	phone.PostForm("/me/devices", "device", "My phone")
	res := b.PostForm("/me/devices/remove", "which", w.devices("ada")[0].ID)
	pagetest.Want(t, pagetest.Between(res.Body, "” disconnected.", "<h1>"), "@me.device.removed.browser", `href="/devices/lost"`, "@me.elsewhere")
	phone.PostForm("/me/devices", "device", "made in between")

	b.Get("/devices").Submit("@me.elsewhere.button").WantHTML("@me.elsewhere.done", "@me.elsewhere.password", "View connected devices", "Your username is")
	phone.PostForm("/me/devices", "device", "made too late")
	if got := w.devices("ada"); len(got) != 1 {
		t.Errorf("the phone's browser still makes passwords: %d are there", len(got))
	}
	for who, want := range map[*testBrowser]string{b: "Your username is", ben: "Your username is", w.newLoggedInBrowser("ada"): "Your username is", phone: `action="/login"`} {
		who.Get("/me").WantHTML(want)
	}
	b.Get("/me/card").WantHTML("@me.elsewhere")
}
