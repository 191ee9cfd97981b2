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

// testEnv simulates the boxes a and b, which share one vault (the circle's replicated store of
// secrets) and one mail server. Their keepers are also called a and b. A third user, c, keeps no
// box.
type testEnv struct {
	t         *testing.T
	startedAt time.Time
	notifiers map[ident.BoxID]*Notifier

	mu                sync.Mutex // guards the fields below
	vaultValues       map[string][]byte
	vaultReadOnly     bool // the vault rejects all writes
	leader            ident.BoxID
	outdatedBoxes     []ident.BoxID
	exclusionRevision uint64 // the latest revision of the circle's list of boxes; that revision removed a stolen or split-off box
	alertsByBox       map[ident.BoxID][]status.Alert
	sentMail          []string
}

func runInTestEnv(t *testing.T, scenario func(*testEnv)) {
	synctest.Test(t, func(t *testing.T) {
		w := &testEnv{t: t, startedAt: time.Now(), vaultValues: map[string][]byte{}, leader: "a", alertsByBox: map[ident.BoxID][]status.Alert{}, notifiers: map[ident.BoxID]*Notifier{}}
		for _, box := range []ident.BoxID{"a", "b"} {
			w.notifiers[box] = New(w.notifierConfig(box))
			go w.notifiers[box].Run(t.Context())
		}
		err := w.notifiers["a"].SetMailServer(t.Context(), "a", mail.Server{Host: "smtp.example.org", FromAddress: "box@example.org", Password: "corn"})
		for _, user := range []string{"a", "b", "c"} {
			err = errors.Join(err, w.notifiers["a"].SetEmailAddress(t.Context(), ident.AccountID(user), user+"@example.org"))
		}
		if err != nil {
			t.Fatal(err)
		}
		w.assertSent("0s to box: Hens: Test email from redhen")
		scenario(w)
	})
}

func (e *testEnv) notifierConfig(box ident.BoxID) Config {
	return Config{
		Box: box, Vault: e, StateFile: filepath.Join(e.t.TempDir(), "told"), PublicURL: func() string { return "" },
		UserLanguage: func(context.Context, ident.AccountID) *i18n.Translator { return nil },
		CircleLeader: func(context.Context) (id ident.BoxID) { e.withLock(func() { id = e.leader }); return id },
		ObserveStatus: func(context.Context, time.Duration) (s StatusSnapshot, _ error) {
			e.withLock(func() { s = fakeSnapshot(e.alertsByBox[box]) })
			return s, nil
		},
		LoadCircle: func() (c CircleInfo, _ error) {
			c = CircleInfo{Name: "Hens", Users: []User{{"a", "a", true, box == "a", false}, {"b", "b", true, box == "b", false}, {ID: "c", Login: "c"}}}
			e.withLock(func() {
				c.OutdatedBoxes, c.RosterRevision, c.LastBoxExclusionRevision = e.outdatedBoxes, e.exclusionRevision, e.exclusionRevision
			})
			return c, nil
		},
		SendMail: func(_ context.Context, _ mail.Server, l mail.Message) error {
			to, _, _ := strings.Cut(l.To, "@")
			e.withLock(func() {
				e.sentMail = append(e.sentMail, fmt.Sprint(time.Since(e.startedAt), " to ", to, ": ", l.Subject))
			})
			return nil
		},
	}
}

func (e *testEnv) withLock(change func()) {
	e.mu.Lock()
	defer e.mu.Unlock()
	change()
}

// runForHours sets the Raft leader and the alerts that the boxes a and b observe, and then lets the
// given number of hours pass. It makes the change one second into that time, so that the change
// does not coincide with a poll.
func (e *testEnv) runForHours(hours time.Duration, leader ident.BoxID, alertsAtA, alertsAtB []status.Alert) {
	time.Sleep(time.Second)
	e.withLock(func() { e.leader, e.alertsByBox["a"], e.alertsByBox["b"] = leader, alertsAtA, alertsAtB })
	time.Sleep(hours*time.Hour - time.Second)
}

// assertSent checks that exactly the messages in want were sent since the previous call.
func (e *testEnv) assertSent(want ...string) {
	e.t.Helper()
	synctest.Wait()
	var got []string
	e.withLock(func() { got, e.sentMail = e.sentMail, nil })
	slices.Sort(got)
	if diff := cmp.Diff(want, got); diff != "" {
		e.t.Errorf("(-want +got):\n%s", diff)
	}
}

func (e *testEnv) Get(name string) (value []byte, err error) {
	if e.withLock(func() { value = e.vaultValues[name] }); value == nil {
		return nil, fs.ErrNotExist
	}
	return value, nil
}

func (e *testEnv) Put(_ context.Context, name string, value []byte) (err error) {
	e.withLock(func() {
		if err = context.DeadlineExceeded; !e.vaultReadOnly {
			e.vaultValues[name], err = value, nil
		}
	})
	return err
}

func (e *testEnv) Delete(ctx context.Context, name string) error { return e.Put(ctx, name, nil) }

type fakeSnapshot []status.Alert

func (s fakeSnapshot) ReportAndAlerts(*i18n.Translator) (status.Report, []status.Alert) {
	return status.Report{Circle: "Hens", Houses: []status.House{{Boxes: []status.Box{{ID: "a"}, {ID: "b"}}}}}, s
}

func singleAlert(key, family string, policy status.AlertPolicy) []status.Alert {
	return []status.Alert{{Fault: status.Fault{Description: key}, Key: key, GroupKey: family, Policy: policy}}
}

func TestNotifier_NextLeaderReportsResolution(t *testing.T) {
	runInTestEnv(t, func(w *testEnv) {
		offline := singleAlert("away", status.AlertGroupHouseOutage, status.PolicyLongDelay)
		w.runForHours(30, "a", offline, offline)
		w.assertSent("24h1m0s to a: Hens: away", "24h1m0s to b: Hens: away")
		w.runForHours(30, "b", offline, offline)
		w.runForHours(2, "b", nil, nil)
		w.assertSent("60h15m0s to a: Hens: Problem resolved.", "60h15m0s to b: Hens: Problem resolved.")
	})
}

func TestNotifier_LeaderlessBoxNotifiesKeeperOnce(t *testing.T) {
	runInTestEnv(t, func(w *testEnv) {
		alone := slices.Concat(singleAlert("alone", status.AlertGroupHouseOutage, status.PolicyShortDelay), singleAlert("away", status.AlertGroupHouseOutage, status.PolicyLongDelay))
		w.runForHours(50, "", alone, alone)
		w.assertSent("1h1m0s to a: Hens: alone", "1h1m0s to b: Hens: alone")
		w.runForHours(2, "a", nil, nil)
		w.assertSent("50h15m0s to a: Hens: Problem resolved.", "50h15m0s to b: Hens: Problem resolved.")
	})
}

func TestNotifier_SendsImmediateAlertAtNextPoll(t *testing.T) {
	for _, leader := range []ident.BoxID{"a", ""} {
		runInTestEnv(t, func(w *testEnv) {
			locked := singleAlert("locked", "locked", status.PolicyImmediate)
			w.runForHours(2, leader, locked, locked)
			w.assertSent("1m0s to a: Hens: locked", "1m0s to b: Hens: locked")
		})
	}
}

func TestNotifier_SendsLocalAlertToOwnKeeper(t *testing.T) {
	runInTestEnv(t, func(w *testEnv) {
		worn := singleAlert("worn", "worn", status.PolicyShortDelay)
		worn[0].LocalOnly = true
		w.runForHours(2, "a", nil, worn)
		w.runForHours(2, "b", nil, worn)
		w.runForHours(2, "a", nil, nil)
		w.assertSent("1h1m0s to b: Hens: worn", "4h15m0s to b: Hens: Problem resolved.")
	})
}

func TestNotifier_NotifiesAffectedUserOnceDespiteVaultFailure(t *testing.T) {
	runInTestEnv(t, func(w *testEnv) {
		last := singleAlert("last copy", "last", status.PolicyShortDelay)
		last[0].AffectedSpaces = []string{"c"}
		w.withLock(func() { w.vaultReadOnly = true })
		w.runForHours(3, "a", last, last)
		w.withLock(func() { w.vaultReadOnly = false })
		w.runForHours(1, "a", last, last)
		w.runForHours(3, "b", last, last)
		w.assertSent("1h1m0s to a: Hens: last copy", "1h1m0s to b: Hens: last copy", "1h1m0s to c: Hens: last copy")
	})
}

func TestNotifier_UpdatedBoxSendsForOutdatedLeader(t *testing.T) {
	runInTestEnv(t, func(w *testEnv) {
		w.withLock(func() { w.outdatedBoxes = []ident.BoxID{"old"} })
		full := singleAlert("full", "full", status.PolicyShortDelay)
		w.runForHours(2, "old", full, full)
		w.assertSent("1h1m0s to a: Hens: full", "1h1m0s to b: Hens: full")
	})
}

func TestNotifier_PasswordExposedUntilSetAgain(t *testing.T) {
	runInTestEnv(t, func(w *testEnv) {
		a := w.notifiers["a"]
		mailCfg, _ := a.MailSettings()
		before := a.IsPasswordExposed(mailCfg)
		w.withLock(func() { w.exclusionRevision = 7 })
		after := a.IsPasswordExposed(mailCfg)
		if err := a.SetMailServer(t.Context(), "a", mailCfg.Server); err != nil {
			t.Fatal(err)
		}
		if mailCfg, _ = a.MailSettings(); before || !after || a.IsPasswordExposed(mailCfg) {
			t.Errorf("before: %v, after: %v, set anew: %v", before, after, a.IsPasswordExposed(mailCfg))
		}
	})
}

func TestSendTestMail_IsRateLimited(t *testing.T) {
	runInTestEnv(t, func(w *testEnv) {
		a := w.notifiers["b"]
		for range maxTestMailsPerHour {
			if err := a.SendTestMail(t.Context(), "c"); err != nil {
				t.Fatal(err)
			}
		}
		if err := a.SendTestMail(t.Context(), "c"); !errors.Is(err, ErrTooManyTestMails) || a.SendTestMail(t.Context(), "b") != nil {
			t.Errorf("one more: %v", err)
		}
		if time.Sleep(time.Hour); a.SendTestMail(t.Context(), "c") != nil {
			t.Error("still refused after an hour")
		}
	})
}

func TestComposeMessage_LinksToTheManual(t *testing.T) {
	for publicURL, want := range map[string]string{"": "http://redhen.local", "https://hens.example": "https://hens.example"} {
		cfg := (&testEnv{t: t}).notifierConfig("a")
		cfg.PublicURL = func() string { return publicURL }
		var hot status.Alert
		hot.Code = status.CodeOverheating
		m := New(cfg).composeMessage(localizedStatus{translator: i18n.English()}, recipient{}, notification{newAlerts: []status.Alert{hot}})
		if want += "/help/reference/faults#hot\n"; !strings.Contains(m.Text, want) {
			t.Errorf("the email lacks %q:\n%s", want, m.Text)
		}
	}
}
