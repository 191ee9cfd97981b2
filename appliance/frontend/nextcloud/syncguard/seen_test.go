package syncguard_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"strings"
	"testing"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/nextcloud/syncguard"
)

// house has some writes, one letter each; capital ones are not decided. Its mark is those letters.
type house struct {
	has, lost string
	alone     bool
}

func (h *house) Barrier(context.Context) error {
	if h.alone {
		return errors.New("alone")
	}
	return nil
}

func (h *house) Shown(context.Context) (string, bool, error) {
	return "-" + h.has, h.has != strings.ToLower(h.has), nil
}

func (h *house) Has(_ context.Context, mark string) error {
	for _, write := range strings.ToLower(mark[1:]) {
		if strings.ContainsRune(h.lost, write) {
			return syncguard.ErrLost
		}
		if !strings.ContainsRune(strings.ToLower(h.has), write) {
			return errors.New("behind")
		}
	}
	return nil
}

// program keeps cookies until it is started anew.
type program struct {
	t     *testing.T
	agent string
	jar   *cookiejar.Jar
}

const desktop = "Mozilla/5.0 (Linux) mirall/3.7.3"

func start(t *testing.T, agent string) *program {
	jar, _ := cookiejar.New(nil) // never fails
	return &program{t, agent, jar}
}

// ask has fn answer a request, and returns what takes the answer in.
func (p *program) ask(h *house, fn func(*syncguard.Visit) error) (arrive func() error) {
	r := httptest.NewRequest("GET", "http://hens.example/remote.php/dav", nil)
	r.Header.Set("User-Agent", p.agent)
	for _, c := range p.jar.Cookies(r.URL) {
		r.AddCookie(c)
	}
	w := httptest.NewRecorder()
	v := syncguard.Begin(w, r, "a1", h)
	err := fn(v)
	if err != nil {
		v.WriteHeader(http.StatusServiceUnavailable)
	}
	v.Write([]byte("answer"))
	return func() error {
		for _, c := range w.Result().Cookies() {
			if c.MaxAge > 0 || !c.Expires.IsZero() {
				p.t.Errorf("%s outlives the program: it could come back older than what that knows", c)
			}
		}
		p.jar.SetCookies(r.URL, w.Result().Cookies())
		return err
	}
}

// lists checks the fingerprint of a list, or "no" for none.
func (p *program) lists(h *house, ask syncguard.Ask, want string) (got string) {
	p.t.Helper()
	err := p.ask(h, func(v *syncguard.Visit) error {
		defer func() { got = v.Fingerprint() }()
		return v.Admit(ask)
	})()
	if errors.Is(err, space.ErrBehind) {
		got = "no"
	}
	if !strings.HasPrefix(got, want) {
		p.t.Errorf("a list at %+v: %s, want %s", *h, got, want)
	}
	return got
}

func (p *program) put(h *house, write string) func() error {
	return p.ask(h, func(v *syncguard.Visit) error {
		if h.has += write; write == strings.ToLower(write) {
			return v.Stored(2)
		}
		return v.Stored(1)
	})
}

func TestAHouseAloneAnswersWhoHasSeenNoMore(t *testing.T) {
	mill, oak := &house{has: "a"}, &house{has: "a"}
	p := start(t, "rclone")
	p.lists(oak, syncguard.List, syncguard.Usual)
	mill.alone = true
	p.lists(mill, syncguard.List, syncguard.Usual)
	oak.has = "ab"
	p.lists(oak, syncguard.List, syncguard.Usual)
	p.lists(mill, syncguard.List, "no")
	p.put(mill, "C")() // the mark of that must not take the place of Oak Street's
	p.lists(mill, syncguard.List, "no")
	p.lists(oak, syncguard.List, "no")
	oak.has = "abc"
	p.lists(oak, syncguard.List, syncguard.Usual)
}

func TestMarksSayNothingOfWhatWasSeenBeforeThem(t *testing.T) {
	mill := &house{alone: true}
	p := start(t, "rclone")
	p.lists(mill, syncguard.List, "no")
	p.put(mill, "A")()
	p.lists(mill, syncguard.List, "no")
}

func TestAnAnswerThatComesLateTakesNoMarkAway(t *testing.T) {
	mill := &house{}
	p := start(t, "rclone")
	p.lists(mill, syncguard.List, syncguard.Usual)
	early, late := p.put(mill, "a"), p.put(mill, "b")
	late()
	early()
	p.lists(&house{has: "a", alone: true}, syncguard.List, "no")
	p.lists(mill, syncguard.List, syncguard.Usual)
	if n := len(p.jar.Cookies(httptest.NewRequest("GET", "http://hens.example/", nil).URL)); n != 2 {
		t.Errorf("%d cookies, want a state and one mark", n)
	}
}

func TestNobodyWaitsForWhatIsLost(t *testing.T) {
	p := start(t, "DAVx5")
	p.put(&house{alone: true}, "A")()
	p.lists(&house{}, syncguard.List, "no")
	p.lists(&house{lost: "a", alone: true}, syncguard.List, "no")
	p.lists(&house{lost: "a"}, syncguard.List, syncguard.Usual)
}

func TestADesktopSendsAgainWhatTheHousesLack(t *testing.T) {
	for _, oak := range []*house{{}, {lost: "a"}} {
		p := start(t, desktop)
		p.lists(&house{has: "A"}, syncguard.Top, syncguard.Usual)
		p.lists(oak, syncguard.List, "no") // in the middle of a run
		p.lists(oak, syncguard.Glance, syncguard.Usual)
		p.lists(oak, syncguard.List, "no")
		first := p.lists(oak, syncguard.Top, "lost")
		p.lists(oak, syncguard.List, first)
		p.lists(oak, syncguard.Top, first) // that run may have broken off

		p.lists(&house{has: "B"}, syncguard.Top, first)
		if second := p.lists(oak, syncguard.Top, "lost"); second == first {
			t.Error("a second loss has the fingerprint of the first")
		}
	}
}

func TestADesktopCountsOnOneHouseOnlyUnderAnotherFingerprint(t *testing.T) {
	mill := &house{}
	p := start(t, desktop)
	p.lists(mill, syncguard.Top, syncguard.Usual)
	mill.alone = true
	p.lists(mill, syncguard.Top, syncguard.Usual)
	for _, write := range []string{"A", "B"} {
		if err := p.put(mill, write)(); !errors.Is(err, space.ErrUnsettled) {
			t.Errorf("under the usual fingerprint: %v", err)
		}
	}
	p.lists(mill, syncguard.Top, "alone")
	if err := p.put(mill, "C")(); err != nil {
		t.Error(err)
	}
	start(t, desktop).lists(&house{}, syncguard.Top, syncguard.Usual) // started anew, elsewhere

	*mill = house{has: "abcd"}
	p.lists(mill, syncguard.Top, "alone") // it follows what the others did
	mill.has += "e"
	p.lists(mill, syncguard.Top, "alone")
	p.lists(mill, syncguard.Top, syncguard.Usual)
}

func TestACircleOfOneHouseIsNoDoubt(t *testing.T) {
	if err := start(t, desktop).ask(&house{has: "a"}, func(v *syncguard.Visit) error { return v.Stored(1) })(); err != nil {
		t.Error(err)
	}
}
