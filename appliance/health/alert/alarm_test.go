package alert

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/health/mail"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
)

// world is the boxes a and b, whose keepers have their names, with one vault and one mail server, and c without a box.
type world struct {
	t     *testing.T
	begun time.Time
	boxes map[ident.BoxID]*Alarm

	mu      sync.Mutex // guards what follows
	values  map[string][]byte
	shut    bool // the vault takes nothing
	leader  ident.BoxID
	old     []ident.BoxID
	shutOut uint64 // the last change of the roster
	sees    map[ident.BoxID][]status.Alarm
	letters []string
}

func inWorld(t *testing.T, story func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, begun: time.Now(), values: map[string][]byte{}, leader: "a", sees: map[ident.BoxID][]status.Alarm{}, boxes: map[ident.BoxID]*Alarm{}}
		for _, box := range []ident.BoxID{"a", "b"} {
			w.boxes[box] = New(w.config(box))
			go w.boxes[box].Run(t.Context())
		}
		err := w.boxes["a"].SetPost(t.Context(), "a", mail.Server{Host: "smtp.example.org", From: "box@example.org", Password: "corn"})
		for _, who := range []string{"a", "b", "c"} {
			err = errors.Join(err, w.boxes["a"].SetAddress(t.Context(), ident.AccountID(who), who+"@example.org"))
		}
		if err != nil {
			t.Fatal(err)
		}
		w.sent("0s to box: Hens: This is how you will be told")
		story(w)
	})
}

func (w *world) config(box ident.BoxID) Config {
	return Config{
		Box: box, Vault: w, File: filepath.Join(w.t.TempDir(), "told"), Site: func() string { return "" },
		Tongue: func(context.Context, ident.AccountID) *i18n.Words { return nil },
		Leader: func(context.Context) (id ident.BoxID) { w.do(func() { id = w.leader }); return id },
		Sight: func(context.Context, time.Duration) (s Sight, _ error) {
			w.do(func() { s = sight(w.sees[box]) })
			return s, nil
		},
		Circle: func() (c Circle, _ error) {
			c = Circle{Name: "Hens", People: []Person{{"a", "a", true, box == "a", false}, {"b", "b", true, box == "b", false}, {ID: "c", Login: "c"}}}
			w.do(func() { c.Old, c.Changes, c.ShutOut = w.old, w.shutOut, w.shutOut })
			return c, nil
		},
		Send: func(_ context.Context, _ mail.Server, l mail.Letter) error {
			to, _, _ := strings.Cut(l.To, "@")
			w.do(func() { w.letters = append(w.letters, fmt.Sprint(time.Since(w.begun), " to ", to, ": ", l.Subject)) })
			return nil
		},
	}
}

func (w *world) do(change func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change()
}

// lasts has things be so for some hours, from between two looks on.
func (w *world) lasts(hours time.Duration, leader ident.BoxID, atA, atB []status.Alarm) {
	time.Sleep(time.Second)
	w.do(func() { w.leader, w.sees["a"], w.sees["b"] = leader, atA, atB })
	time.Sleep(hours*time.Hour - time.Second)
}

// sent wants these letters since it was asked last.
func (w *world) sent(want ...string) {
	w.t.Helper()
	synctest.Wait()
	var got []string
	w.do(func() { got, w.letters = w.letters, nil })
	slices.Sort(got)
	if diff := cmp.Diff(want, got); diff != "" {
		w.t.Errorf("(-want +got):\n%s", diff)
	}
}

func (w *world) Get(name string) (value []byte, err error) {
	if w.do(func() { value = w.values[name] }); value == nil {
		return nil, fs.ErrNotExist
	}
	return value, nil
}

func (w *world) Put(_ context.Context, name string, value []byte) (err error) {
	w.do(func() {
		if err = context.DeadlineExceeded; !w.shut {
			w.values[name], err = value, nil
		}
	})
	return err
}

func (w *world) Delete(ctx context.Context, name string) error { return w.Put(ctx, name, nil) }

type sight []status.Alarm

func (s sight) Tell(*i18n.Words) (status.Report, []status.Alarm) {
	return status.Report{Circle: "Hens", Houses: []status.House{{Boxes: []status.Box{{ID: "a"}, {ID: "b"}}}}}, s
}

func one(key, family string, urge status.Urge) []status.Alarm {
	return []status.Alarm{{Fault: status.Fault{What: key}, Key: key, Family: family, Urge: urge}}
}

func TestTheLeaderTellsAfterADayAndTheNextOneEndsIt(t *testing.T) {
	inWorld(t, func(w *world) {
		away := one("away", status.Houses, status.Absent)
		w.lasts(30, "a", away, away)
		w.sent("24h1m0s to a: Hens: away", "24h1m0s to b: Hens: away")
		w.lasts(30, "b", away, away)
		w.lasts(2, "b", nil, nil)
		w.sent("60h15m0s to a: Hens: It is over.", "60h15m0s to b: Hens: It is over.")
	})
}

func TestWithoutALeaderEachHouseTellsItsKeeperOnce(t *testing.T) {
	inWorld(t, func(w *world) {
		alone := slices.Concat(one("alone", status.Houses, status.Grave), one("away", status.Houses, status.Absent))
		w.lasts(50, "", alone, alone)
		w.sent("1h1m0s to a: Hens: alone", "1h1m0s to b: Hens: alone")
		w.lasts(2, "a", nil, nil)
		w.sent("50h15m0s to a: Hens: It is over.", "50h15m0s to b: Hens: It is over.")
	})
}

func TestWhatOneBoxKnowsIsToldToItsKeeper(t *testing.T) {
	inWorld(t, func(w *world) {
		worn := one("worn", "worn", status.Grave)
		worn[0].Own = true
		w.lasts(2, "a", nil, worn)
		w.lasts(2, "b", nil, worn)
		w.lasts(2, "a", nil, nil)
		w.sent("1h1m0s to b: Hens: worn", "4h15m0s to b: Hens: It is over.")
	})
}

func TestPeopleWithoutABoxHearOfTheirFilesOnceThoughNothingCanBeNoted(t *testing.T) {
	inWorld(t, func(w *world) {
		last := one("last copy", "last", status.Grave)
		last[0].Spaces = []string{"c"}
		w.do(func() { w.shut = true })
		w.lasts(3, "a", last, last)
		w.do(func() { w.shut = false })
		w.lasts(1, "a", last, last)
		w.lasts(3, "b", last, last)
		w.sent("1h1m0s to a: Hens: last copy", "1h1m0s to b: Hens: last copy", "1h1m0s to c: Hens: last copy")
	})
}

func TestALaterBoxTellsForAnOldLeader(t *testing.T) {
	inWorld(t, func(w *world) {
		w.do(func() { w.old = []ident.BoxID{"old"} })
		full := one("full", "full", status.Grave)
		w.lasts(2, "old", full, full)
		w.sent("1h1m0s to a: Hens: full", "1h1m0s to b: Hens: full")
	})
}

func TestABoxThatIsOutKnowsThePasswordUntilItIsSetAnew(t *testing.T) {
	inWorld(t, func(w *world) {
		a := w.boxes["a"]
		post, _ := a.Post()
		before := a.Exposed(post)
		w.do(func() { w.shutOut = 7 })
		after := a.Exposed(post)
		if err := a.SetPost(t.Context(), "a", post.Server); err != nil {
			t.Fatal(err)
		}
		if post, _ = a.Post(); before || !after || a.Exposed(post) {
			t.Errorf("before: %v, after: %v, set anew: %v", before, after, a.Exposed(post))
		}
	})
}

func TestTrialsAreFew(t *testing.T) {
	inWorld(t, func(w *world) {
		a := w.boxes["b"]
		for range maxTrials {
			if err := a.Try(t.Context(), "c"); err != nil {
				t.Fatal(err)
			}
		}
		if err := a.Try(t.Context(), "c"); !errors.Is(err, ErrOften) || a.Try(t.Context(), "b") != nil {
			t.Errorf("one more: %v", err)
		}
		if time.Sleep(time.Hour); a.Try(t.Context(), "c") != nil {
			t.Error("still refused after an hour")
		}
	})
}
