package cookie_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"redhen/appliance/account/cookie"
	"redhen/appliance/i18n"
)

// through sends cookies through a door at a level, at which the token "old" alone crosses.
func through(level uint64, url, cookies string, page http.HandlerFunc, header ...string) *http.Response {
	door := cookie.Door{
		Own: func(host string) bool { return host == "hens.example" }, Level: func() uint64 { return level }, Crosses: func(t string) bool { return t == "old" },
	}
	r, w := httptest.NewRequest("GET", url, nil), httptest.NewRecorder()
	r.Header.Set("Cookie", cookies)
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	door.Before(page).ServeHTTP(w, r)
	return w.Result()
}

func set(res *http.Response) string {
	var pairs []string
	for _, c := range res.Cookies() {
		pairs = append(pairs, c.Name+"="+c.Value)
	}
	return strings.Join(pairs, "; ")
}

const secure, plain = "https://hens.example/", "http://hens.example/"

func TestWhoseSessionCounts(t *testing.T) {
	for _, c := range []struct {
		rule                    string
		level                   uint64
		url, cookies, want, set string
	}{
		{"plain http has the plain name", 2, plain, "redhen_session=ada", "ada", ""},
		{"two on plain http are nobody's", 2, plain, "redhen_session=eve; redhen_session=ada", "", ""},
		{"a log-in of an old box gets its twin", 1, secure, "redhen_session=ada", "ada", "__Host-redhen=ada."},
		{"twins stay as they are", 1, secure, "redhen_session=ada; __Host-redhen=ada.", "ada", ""},
		{"an old box has logged in another", 1, secure, "redhen_session=bert; __Host-redhen=ada.", "bert", "__Host-redhen=bert."},
		{"an old box has logged out", 1, secure, "__Host-redhen=ada.", "", ""},
		{"that holds at level 2", 2, secure, "__Host-redhen=ada.", "", ""},
		{"twins get across, whatever is planted", 2, secure, "redhen_session=eve; redhen_session=ada; __Host-redhen=ada.", "ada", "__Host-redhen=ada; redhen_session="},
		{"so does what cannot have been planted", 2, secure, "redhen_session=old; redhen_language=de", "old", "__Host-redhen=old; redhen_session=; __Host-redhen_language=de"},
		{"a planted one logs nobody in", 2, secure, "redhen_session=eve", "", ""},
		{"nor another", 2, secure, "redhen_session=eve; __Host-redhen=ada", "ada", ""},
		{"nor at a box that has not heard of the level", 1, secure, "redhen_session=eve; __Host-redhen=ada", "ada", ""},
		{"names that only look like ours", 2, secure, "__host-redhen=eve; __Host-redhen_session=eve", "", ""},
	} {
		var got string
		res := through(c.level, c.url, c.cookies, func(_ http.ResponseWriter, r *http.Request) { got, _ = cookie.Token(r) })
		if got != c.want || set(res) != c.set {
			t.Errorf("%s: %q counts and %q is set; want %q and %q", c.rule, got, set(res), c.want, c.set)
		}
	}
}

func TestBothNamesAreSetUntilLevelTwo(t *testing.T) {
	for _, c := range []struct {
		level            uint64
		url, value, want string
		age              int
	}{
		{2, plain, "ada", "redhen_session=ada", 1},
		{1, secure, "ada", "redhen_session=ada; __Host-redhen=ada.", 1},
		{2, secure, "ada", "__Host-redhen=ada", 1},
		{2, secure, "", "redhen_session=; __Host-redhen=", -1},
	} {
		res := through(c.level, c.url, "", func(w http.ResponseWriter, r *http.Request) {
			cookie.Set(w, r, http.Cookie{Name: cookie.Session, Value: c.value, Path: "/", MaxAge: c.age})
		})
		if set(res) != c.want {
			t.Errorf("level %d at %s: got %q, want %q", c.level, c.url, set(res), c.want)
		}
	}
}

func TestASiteChoosesNothingElse(t *testing.T) {
	planted := "redhen_language=de; redhen_order=size; redhen_zone=Asia/Tokyo; redhen_known_e=eve; __Host-redhen_known_a=ada; __Host-redhen_order=date; app=1"
	through(2, secure, planted, func(_ http.ResponseWriter, r *http.Request) {
		if got, want := r.Header.Get("Cookie"), "redhen_known_a=ada; redhen_order=date; redhen_known_e=eve; app=1"; got != want || i18n.For(r).Lang() != "en" {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestWhatASiteAsksForHasNoCookies(t *testing.T) {
	for dest, want := range map[string]bool{"document": true, "image": false, "script": false, "iframe": false, "empty": false} {
		through(2, secure, "__Host-redhen=ada", func(_ http.ResponseWriter, r *http.Request) {
			if got := len(r.Cookies()) > 0; got != want {
				t.Errorf("%s: cookies %v, want %v", dest, got, want)
			}
		}, "Sec-Fetch-Site", "same-site", "Sec-Fetch-Dest", dest)
	}
}

func TestFatCookiesAreSweptAway(t *testing.T) {
	cookies := "__Host-redhen=ada; small=1"
	for i := range 170 {
		cookies += fmt.Sprintf("; c%d=%s", i, strings.Repeat("x", 4000))
	}
	var got string
	res := through(2, secure, cookies, func(_ http.ResponseWriter, r *http.Request) { got, _ = cookie.Token(r) })
	if swept := res.Cookies(); got != "ada" || len(cookies) > cookie.MaxHeader || len(swept) != 170 || swept[0].Domain != "hens.example" || swept[0].MaxAge >= 0 {
		t.Errorf("%q counts, %d are swept", got, len(swept))
	}
}
