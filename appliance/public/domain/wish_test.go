package domain

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// office plays desec.io as its documentation describes it: one account, which begins when
// its mail is opened.
type office struct {
	opened, second bool
	email, word    string
	names          []string
	logins         int
	writes, looks  int
	sets           []desecSet
	busy           string // Retry-After of its next answers; empty: it answers
}

func (o *office) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	answer := func(code int, text string) { w.WriteHeader(code); io.WriteString(w, text) }
	if o.busy != "" {
		w.Header().Set("Retry-After", o.busy)
		answer(429, "")
		return
	}
	body, _ := io.ReadAll(r.Body)
	var in struct {
		Email, Password, Domain string
		Captcha                 solved
	}
	json.Unmarshal(body, &in) // a list is none of these
	token := strings.TrimPrefix(r.Header.Get("Authorization"), "Token ")
	switch r.Method + " " + r.URL.Path {
	case "POST /captcha/":
		answer(201, `{"id":"p1","challenge":"iVBORw0KGgo="}`)
	case "POST /auth/":
		switch {
		case in.Captcha != solved{"p1", "12H45"}:
			answer(400, `{"captcha":{"non_field_errors":["CAPTCHA could not be validated."]}}`)
		case !strings.Contains(in.Email, "@"):
			answer(400, `{"email":["Enter a valid email address."]}`)
		case in.Domain == "foxes.dedyn.io":
			answer(400, `{"domain":["This domain name is unavailable."]}`)
		default:
			o.email, o.word, o.names = in.Email, in.Password, []string{in.Domain}
			answer(202, "{}")
		}
	case "POST /auth/login/":
		if o.logins++; !o.opened || in.Email != o.email || in.Password != o.word {
			answer(403, "{}")
			return
		}
		answer(200, `{"token":"login"}`)
	case "POST /auth/tokens/":
		if token != "login" || o.second {
			answer(403, "{}")
			return
		}
		answer(201, `{"token":"kept"}`)
	case "GET /domains/hens.dedyn.io/":
		if token != "kept" || len(o.names) == 0 {
			answer(404, "{}")
			return
		}
		answer(200, `{"name":"hens.dedyn.io","minimum_ttl":60}`)
	case "GET /domains/hens.dedyn.io/rrsets/":
		o.looks++
		list := []desecSet{}
		for _, s := range o.sets {
			if s.Type == r.URL.Query().Get("type") {
				list = append(list, s)
			}
		}
		json.NewEncoder(w).Encode(list)
	case "PATCH /domains/hens.dedyn.io/rrsets/":
		o.writes++
		json.Unmarshal(body, &o.sets)
	default:
		answer(204, "")
	}
}

func (w *world) wishing(api string) *Domain {
	d := w.domain(w.boxes[0])
	d.cfg.API, d.cfg.WishFile = api, filepath.Join(w.t.TempDir(), "wish")
	return d
}

// Rule: a free name needs a mail address, a look at a picture and one press in a mail.
// Nobody sees a token, and a box that restarts in between goes on.
func TestAFreeName(t *testing.T) {
	o := &office{}
	srv := httptest.NewServer(o)
	defer srv.Close()
	w := newWorld(t)
	d := w.wishing(srv.URL)
	pic, err := d.Picture(t.Context())
	if err != nil || pic.ID != "p1" || len(pic.PNG) != 8 {
		t.Fatalf("%+v, %v", pic, err)
	}
	for _, c := range []struct {
		f    FreeName
		want string
	}{
		{FreeName{"hens", "anna@example.org", "p1", "x"}, "letters"},
		{FreeName{"hens", "anna", "p1", "12H45"}, "email"},
		{FreeName{"foxes", "anna@example.org", "p1", "12H45"}, "taken"},
		{FreeName{"the hens", "anna@example.org", "p1", "12H45"}, "no-name"},
	} {
		var got *SettingError
		if err := d.Wish(t.Context(), c.f); !errors.As(err, &got) || got.code != c.want {
			t.Errorf("%+v: %v, want %q", c.f, err, c.want)
		}
	}
	if _, ok := d.Wished(); ok {
		t.Error("a refused wish is kept")
	}
	if err := d.Wish(t.Context(), FreeName{" Hens ", "anna@example.org ", "p1", " 12H45"}); err != nil {
		t.Fatal(err)
	}
	d.fulfil(t.Context())
	if _, set, _ := d.Settings(); set || o.logins != 1 {
		t.Errorf("set before the mail was opened, or %d log-ins", o.logins)
	}
	o.opened = true
	again := w.domain(w.boxes[0]) // the box restarted
	again.cfg.API, again.cfg.WishFile = srv.URL, d.cfg.WishFile
	again.fulfil(t.Context())
	s, set, err := again.Settings()
	if err != nil || !set || s.Domain != "hens.dedyn.io" || s.Token != "kept" || s.Email != "anna@example.org" {
		t.Errorf("%+v, %v, %v", s, set, err)
	}
	if _, ok := again.Wished(); ok {
		t.Error("the wish stands after it came true")
	}
}

// Rule: a mail that nobody opens is said, and desec.io is left alone.
func TestAFreeNameThatNobodyFetches(t *testing.T) {
	w := newWorld(t)
	d := w.wishing("http://127.0.0.1:1") // nobody is asked any more
	if err := d.keepWish(&Wish{Domain: "hens.dedyn.io", Email: "a@b.c", Since: time.Now().Add(-wishHolds - time.Minute)}); err != nil {
		t.Fatal(err)
	}
	if got, ok := d.Wished(); !ok || !got.Late {
		t.Errorf("%+v, %v", got, ok)
	}
	if d.fulfil(t.Context()); !d.wishAsked.IsZero() {
		t.Error("asked for a link that is good no more")
	}
	if err := d.EndWish(); err != nil {
		t.Fatal(err)
	}
	if _, ok := d.Wished(); ok {
		t.Error("it stands")
	}
}

// Rule: an account that somebody has does as well; one that asks for more than a password
// is said to.
func TestANameWithAnAccount(t *testing.T) {
	o := &office{opened: true, email: "anna@example.org", word: "w", names: []string{"hens.dedyn.io"}}
	srv := httptest.NewServer(o)
	defer srv.Close()
	d := newWorld(t).wishing(srv.URL)
	var got *SettingError
	if err := d.Enter(t.Context(), "hens", o.email, "wrong"); !errors.As(err, &got) || got.code != "login" {
		t.Errorf("a wrong password: %v", err)
	}
	o.second = true
	if err := d.Enter(t.Context(), "hens", o.email, "w"); !errors.As(err, &got) || got.code != "two-steps" {
		t.Errorf("an account with a second proof: %v", err)
	}
	o.second = false
	if err := d.Enter(t.Context(), "hens", o.email, "w"); err != nil {
		t.Error(err)
	}
	if s, _, _ := d.Settings(); s.Token != "kept" {
		t.Errorf("%+v", s)
	}
}

// Rule: desec.io takes 300 writes a day; what is right there already is not written again.
func TestWritesAreSaved(t *testing.T) {
	o := &office{names: []string{"hens.dedyn.io"}}
	srv := httptest.NewServer(o)
	defer srv.Close()
	p := &desecProvider{"hens.dedyn.io", "kept", srv.URL}
	hosts := []Host{{"hens.dedyn.io", []netip.Addr{addr(1), addr(2)}}, {"oak.hens.dedyn.io", nil}}
	for range 3 {
		if err := p.Point(t.Context(), hosts, time.Minute); err != nil {
			t.Fatal(err)
		}
	}
	if o.writes != 1 || len(o.sets) != 1 {
		t.Errorf("%d writes of %+v, want one of what is new", o.writes, o.sets)
	}
	o.busy = "90"
	var slow *SlowError
	if err := p.Point(t.Context(), hosts, time.Minute); !errors.As(err, &slow) || slow.Wait != 90*time.Second {
		t.Errorf("told to wait: %v", err)
	}
}

// Rule: a provider that refuses is not asked every twenty seconds, and one that says how long
// it wants to be left alone is.
func TestFailuresWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.set()
		w.open[addr(1)] = true
		w.refuse = errors.New("no route")
		d := w.domain(w.boxes[0])
		w.run(d, 3*time.Hour)
		if w.asked < 8 || w.asked > 12 {
			t.Errorf("asked %d times in three hours of failures", w.asked)
		}
		w.asked, w.refuse = 0, &SlowError{2 * time.Hour}
		w.run(d, 4*time.Hour)
		if w.asked < 2 || w.asked > 3 {
			t.Errorf("asked %d times in four hours, told to wait for two", w.asked)
		}
	})
}
