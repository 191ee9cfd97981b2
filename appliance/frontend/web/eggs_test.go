package web

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/i18n"
)

func TestWhichEggsHaveHatched(t *testing.T) {
	const day = 24 * time.Hour
	for _, tc := range []struct {
		name string
		b    beginning
		want string // 0 whole, / cracked, v hatched; the next one in brackets
	}{
		{"the first day", beginning{Keeper: true}, "[0]00"},
		{"without a box", beginning{}, "[0]0v"},
		{"refused by all", beginning{Unkept: true}, ""},
		{"nine photos", beginning{Keeper: true, Photos: 9}, "[/]00"},
		{"ten", beginning{Keeper: true, Photos: 10}, "v[0]0"},
		{"the phone first", beginning{Keeper: true, Connected: true}, "[0]v0"},
		{"a house is being filled", beginning{Keeper: true, Photos: 10, Connected: true, Friend: true}, "vv[/]"},
		{"the friend has left", beginning{Keeper: true, Photos: 10, Connected: true, Spread: true}, "vv[0]"},
		{"all three", beginning{Keeper: true, Photos: 10, Connected: true, Friend: true, Spread: true}, ""},
		{"no app after 13 days", beginning{Photos: 5000, Age: 13 * day}, "v[0]v"},
		{"no wish for the app", beginning{Photos: 5000, Age: 14 * day}, ""},
		{"no wish for photos", beginning{Files: true, Age: 14 * day}, ""},
		{"a late first day", beginning{Age: 100 * day}, "[0]0v"},
	} {
		got := ""
		if c := tc.b.eggs(i18n.English()); c != nil {
			for _, e := range c.List {
				state := map[[2]bool]string{{}: "0", {true, false}: "/", {false, true}: "v"}[[2]bool{e.Cracked, e.Hatched}]
				if e.Next {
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

// addsPhotos sends n photos of a day, which their names tell.
func (b *browser) addsPhotos(n int, day time.Time) {
	var pairs []string
	for i := range n {
		name := fmt.Sprintf("IMG_%s_1200%02d.jpg", day.Format("20060102"), i)
		pairs = append(pairs, name, name)
	}
	b.upload("/photos/add", "files", pairs...)
}

// seesThings has them read anew: on a busy machine the reader would rest.
func (b *browser) seesThings(t *testing.T, wants ...string) string {
	t.Helper()
	b.w.server.newPhotos.Forget(b.w.idOf("ada"))
	b.w.server.newFiles.Forget(b.w.idOf("ada"))
	body := b.things()
	has(t, body, wants...)
	return body
}

func TestFromThreeEggsToTheCard(t *testing.T) {
	w, b := ada(t)
	body := b.seesThings(t, "Three eggs to hatch", `href="/photos" data-add`, `href="/photos/bring"`, `href="/connect"`, `href="/invite/box"`)
	lacks(t, body, "All photos", "/me/card")
	b.addsPhotos(3, time.Now().AddDate(-4, 0, 0))
	body = b.seesThings(t, "7 more, and it hatches.", "This week in other years", "All photos")
	lacks(t, body, "Three eggs to hatch", "Changed last")
	top, _, _ := strings.Cut(body, "<img")
	has(t, top, `href="/photos"`, `href="/photos/bring"`)
	b.addsPhotos(newestPhotos, time.Now().AddDate(0, 0, -30))
	body = b.seesThings(t, "1 of 3 eggs hatched", `href="/connect"`)
	if n := strings.Count(between(body, `class="months"`, "All photos"), "<img"); n != newestPhotos {
		t.Errorf("%d of the newest photos", n)
	}
	b.post("/me/devices", "device", "phone")
	b.seesThings(t, "1 of 3 eggs hatched", `href="/connect"`) // a password alone sends no photo
	fs, err := w.server.cfg.Spaces.Space(t.Context(), w.idOf("ada"), "ada")
	if err == nil {
		_, err = fs.SetProps(t.Context(), "/", map[string][]byte{space.AppProp: []byte("1")}, space.WriteOptions{})
	}
	if err != nil {
		t.Fatal(err)
	}
	b.seesThings(t, "2 of 3 eggs hatched", `href="/invite/box"`)
	w.admit(2, "Oak Street", "Olive", "ben", "Ben Carter")
	lacks(t, b.seesThings(t, `action="/me/card"`), "hatch")

	body, _ = b.post("/me/card", "answer", "show")
	has(t, body, "After a fire")
	lacks(t, w.loggedIn("ada").things(), "/me/card")
	lacks(t, w.loggedIn("ben").things(), "<img")
}

func TestTheCardIsOfferedOnceTheEggsAreOver(t *testing.T) {
	w, b := ada(t)
	b.addsPhotos(1, time.Now())
	w.now = func() time.Time { return time.Now().Add(firstDays + time.Hour) }
	b = w.loggedIn("ada")
	lacks(t, b.seesThings(t, "All photos"), "hatch", "/me/card") // there is nobody to call
	w.admit(2, "Oak Street", "Olive", "ben", "Ben Carter")
	b.seesThings(t, `action="/me/card"`)
	body, _ := b.post("/me/card", "answer", "no")
	has(t, body, "stays under “Me”")
	lacks(t, b.things(), "/me/card")
}

func TestPhotosAreToldInTheLanguageOfWhoLooks(t *testing.T) {
	_, b := ada(t)
	b.addsPhotos(1, time.Date(2020, 3, 1, 0, 0, 0, 0, time.UTC))
	has(t, b.things(), "March")
	b.post("/me/language", "language", "de")
	has(t, b.things(), "März")
}
