package seen_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"strings"
	"testing"

	"redhen/appliance/cloud/seen"
	"redhen/appliance/space"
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
			return seen.ErrLost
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
func (p *program) ask(h *house, fn func(*seen.Visit) error) (arrive func() error) {
	r := httptest.NewRequest("GET", "http://hens.example/remote.php/dav", nil)
	r.Header.Set("User-Agent", p.agent)
	for _, c := range p.jar.Cookies(r.URL) {
		r.AddCookie(c)
	}
	w := httptest.NewRecorder()
	v := seen.Begin(w, r, "a1", h)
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
func (p *program) lists(h *house, ask seen.Ask, want string) (got string) {
	p.t.Helper()
	err := p.ask(h, func(v *seen.Visit) error {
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
	return p.ask(h, func(v *seen.Visit) error {
		if h.has += write; write == strings.ToLower(write) {
			return v.Stored(2)
		}
		return v.Stored(1)
	})
}

func TestAHouseAloneAnswersWhoHasSeenNoMore(t *testing.T) {
	mill, oak := &house{has: "a"}, &house{has: "a"}
	p := start(t, "rclone")
	p.lists(oak, seen.List, seen.Usual)
	mill.alone = true
	p.lists(mill, seen.List, seen.Usual)
	oak.has = "ab"
	p.lists(oak, seen.List, seen.Usual)
	p.lists(mill, seen.List, "no")
	p.put(mill, "C")() // the mark of that must not take the place of Oak Street's
	p.lists(mill, seen.List, "no")
	p.lists(oak, seen.List, "no")
	oak.has = "abc"
	p.lists(oak, seen.List, seen.Usual)
}

func TestMarksSayNothingOfWhatWasSeenBeforeThem(t *testing.T) {
	mill := &house{alone: true}
	p := start(t, "rclone")
	p.lists(mill, seen.List, "no")
	p.put(mill, "A")()
	p.lists(mill, seen.List, "no")
}

func TestAnAnswerThatComesLateTakesNoMarkAway(t *testing.T) {
	mill := &house{}
	p := start(t, "rclone")
	p.lists(mill, seen.List, seen.Usual)
	early, late := p.put(mill, "a"), p.put(mill, "b")
	late()
	early()
	p.lists(&house{has: "a", alone: true}, seen.List, "no")
	p.lists(mill, seen.List, seen.Usual)
	if n := len(p.jar.Cookies(httptest.NewRequest("GET", "http://hens.example/", nil).URL)); n != 2 {
		t.Errorf("%d cookies, want a state and one mark", n)
	}
}

func TestNobodyWaitsForWhatIsLost(t *testing.T) {
	p := start(t, "DAVx5")
	p.put(&house{alone: true}, "A")()
	p.lists(&house{}, seen.List, "no")
	p.lists(&house{lost: "a", alone: true}, seen.List, "no")
	p.lists(&house{lost: "a"}, seen.List, seen.Usual)
}

func TestADesktopSendsAgainWhatTheHousesLack(t *testing.T) {
	for _, oak := range []*house{{}, {lost: "a"}} {
		p := start(t, desktop)
		p.lists(&house{has: "A"}, seen.Top, seen.Usual)
		p.lists(oak, seen.List, "no") // in the middle of a run
		p.lists(oak, seen.Glance, seen.Usual)
		p.lists(oak, seen.List, "no")
		first := p.lists(oak, seen.Top, "lost")
		p.lists(oak, seen.List, first)
		p.lists(oak, seen.Top, first) // that run may have broken off

		p.lists(&house{has: "B"}, seen.Top, first)
		if second := p.lists(oak, seen.Top, "lost"); second == first {
			t.Error("a second loss has the fingerprint of the first")
		}
	}
}

func TestADesktopCountsOnOneHouseOnlyUnderAnotherFingerprint(t *testing.T) {
	mill := &house{}
	p := start(t, desktop)
	p.lists(mill, seen.Top, seen.Usual)
	mill.alone = true
	p.lists(mill, seen.Top, seen.Usual)
	for _, write := range []string{"A", "B"} {
		if err := p.put(mill, write)(); !errors.Is(err, space.ErrUnsettled) {
			t.Errorf("under the usual fingerprint: %v", err)
		}
	}
	p.lists(mill, seen.Top, "alone")
	if err := p.put(mill, "C")(); err != nil {
		t.Error(err)
	}
	start(t, desktop).lists(&house{}, seen.Top, seen.Usual) // started anew, elsewhere

	*mill = house{has: "abcd"}
	p.lists(mill, seen.Top, "alone") // it follows what the others did
	mill.has += "e"
	p.lists(mill, seen.Top, "alone")
	p.lists(mill, seen.Top, seen.Usual)
}

func TestACircleOfOneHouseIsNoDoubt(t *testing.T) {
	if err := start(t, desktop).ask(&house{has: "a"}, func(v *seen.Visit) error { return v.Stored(1) })(); err != nil {
		t.Error(err)
	}
}
