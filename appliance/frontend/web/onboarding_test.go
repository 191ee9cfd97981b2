package web

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/web/webtest"
	"redhen/appliance/i18n"
)

func TestOnboardingChecklist_StepStates(t *testing.T) {
	const day = 24 * time.Hour
	for _, tc := range []struct {
		name string
		b    onboardingProgress
		want string // per step: 0 not started, / started, v done; the next step is in brackets
	}{
		{"the first day", onboardingProgress{IsKeeper: true}, "[0]00"},
		{"without a box", onboardingProgress{}, "[0]0v"},
		{"refused by all", onboardingProgress{StorageAtRisk: true}, ""},
		{"nine photos", onboardingProgress{IsKeeper: true, PhotoCount: 9}, "[/]00"},
		{"ten", onboardingProgress{IsKeeper: true, PhotoCount: 10}, "v[0]0"},
		{"the phone first", onboardingProgress{IsKeeper: true, AppConnected: true}, "[0]v0"},
		{"a house is being filled", onboardingProgress{IsKeeper: true, PhotoCount: 10, AppConnected: true, HasSecondHouse: true}, "vv[/]"},
		{"the friend has left", onboardingProgress{IsKeeper: true, PhotoCount: 10, AppConnected: true, ReplicatedToTwoHouses: true}, "vv[0]"},
		{"all three", onboardingProgress{IsKeeper: true, PhotoCount: 10, AppConnected: true, HasSecondHouse: true, ReplicatedToTwoHouses: true}, ""},
		{"no app after 13 days", onboardingProgress{PhotoCount: 5000, AccountAge: 13 * day}, "v[0]v"},
		{"no wish for the app", onboardingProgress{PhotoCount: 5000, AccountAge: 14 * day}, ""},
		{"no wish for photos", onboardingProgress{HasNonPhotoFiles: true, AccountAge: 14 * day}, ""},
		{"a late first day", onboardingProgress{AccountAge: 100 * day}, "[0]0v"},
	} {
		got := ""
		if c := tc.b.checklist(i18n.English()); c != nil {
			for _, e := range c.Steps {
				state := map[[2]bool]string{{}: "0", {true, false}: "/", {false, true}: "v"}[[2]bool{e.IsStarted, e.IsCompleted}]
				if e.IsNext {
					state = "[" + state + "]"
				}
				got += state
			}
		}
		if got != tc.want {
			t.Errorf("%s: got %q, want %q", tc.name, got, tc.want)
		}
	}
}

// uploadPhotos uploads n photos whose file names date them to the given day.
func (b *testBrowser) uploadPhotos(n int, day time.Time) {
	var pairs []string
	for i := range n {
		name := fmt.Sprintf("IMG_%s_1200%02d.jpg", day.Format("20060102"), i)
		pairs = append(pairs, name, name)
	}
	b.Upload("/photos/add", "files", pairs...)
}

// wantHomeContent checks that the photos and files section of Ada's home page contains wants, and
// returns the section. It clears the caches of recent photos and files first, because on a busy
// machine they would keep returning old content for a while.
func (b *testBrowser) wantHomeContent(t *testing.T, wants ...string) string {
	t.Helper()
	b.env.server.recentPhotos.InvalidateUser(b.env.accountID("ada"))
	b.env.server.recentFiles.InvalidateUser(b.env.accountID("ada"))
	body := b.fetchHomeContent()
	webtest.AssertContains(t, body, wants...)
	return body
}

func TestOnboarding_EndsWithEmergencyCardOffer(t *testing.T) {
	w, b := newSingleBoxEnv(t)
	body := b.wantHomeContent(t, "Three eggs to hatch", `href="/photos" data-add`, `href="/photos/bring"`, `href="/connect"`, `href="/invite/box"`)
	assertNotContains(t, body, "All photos", "/me/card")
	b.uploadPhotos(3, time.Now().AddDate(-4, 0, 0))
	body = b.wantHomeContent(t, "7 more, and it hatches.", "This week in other years", "All photos")
	assertNotContains(t, body, "Three eggs to hatch", "Changed last")
	top, _, _ := strings.Cut(body, "<img")
	webtest.AssertContains(t, top, `href="/photos"`, `href="/photos/bring"`)
	b.uploadPhotos(maxNewestPhotos, time.Now().AddDate(0, 0, -30))
	body = b.wantHomeContent(t, "1 of 3 eggs hatched", `href="/connect"`)
	if n := strings.Count(textBetween(body, `class="months"`, "All photos"), "<img"); n != maxNewestPhotos {
		t.Errorf("%d of the newest photos", n)
	}
	b.PostForm("/me/devices", "device", "phone")
	b.wantHomeContent(t, "1 of 3 eggs hatched", `href="/connect"`) // creating an app password does not complete the step of connecting an app, because nothing was uploaded
	fs, err := w.server.cfg.SpaceOpener.Space(t.Context(), w.accountID("ada"), "ada")
	if err == nil {
		_, err = fs.SetProps(t.Context(), "/", map[string][]byte{space.AppUploadedProp: []byte("1")}, space.WriteOptions{})
	}
	if err != nil {
		t.Fatal(err)
	}
	b.wantHomeContent(t, "2 of 3 eggs hatched", `href="/invite/box"`)
	w.admitBox(2, "Oak Street", "Olive", "ben", "Ben Carter")
	assertNotContains(t, b.wantHomeContent(t, `action="/me/card"`), "hatch")

	body, _ = b.PostForm("/me/card", "answer", "show")
	webtest.AssertContains(t, body, "After a fire")
	assertNotContains(t, w.newLoggedInBrowser("ada").fetchHomeContent(), "/me/card")
	assertNotContains(t, w.newLoggedInBrowser("ben").fetchHomeContent(), "<img")
}

func TestEmergencyCard_OfferedAfterOnboardingPeriod(t *testing.T) {
	w, b := newSingleBoxEnv(t)
	b.uploadPhotos(1, time.Now())
	w.now = func() time.Time { return time.Now().Add(onboardingPeriod + time.Hour) }
	b = w.newLoggedInBrowser("ada")
	assertNotContains(t, b.wantHomeContent(t, "All photos"), "hatch", "/me/card") // with one house there is no other keeper to call, so no emergency contact card is offered
	w.admitBox(2, "Oak Street", "Olive", "ben", "Ben Carter")
	b.wantHomeContent(t, `action="/me/card"`)
	body, _ := b.PostForm("/me/card", "answer", "no")
	webtest.AssertContains(t, body, "stays under “Me”")
	assertNotContains(t, b.fetchHomeContent(), "/me/card")
}

func TestHome_ShowsPhotoDatesInUserLanguage(t *testing.T) {
	_, b := newSingleBoxEnv(t)
	b.uploadPhotos(1, time.Date(2020, 3, 1, 0, 0, 0, 0, time.UTC))
	webtest.AssertContains(t, b.fetchHomeContent(), "March")
	b.PostForm("/me/language", "language", "de")
	webtest.AssertContains(t, b.fetchHomeContent(), "März")
}
