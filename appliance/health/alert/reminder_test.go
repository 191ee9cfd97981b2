package alert

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/health/mail"
	"redhen/appliance/health/status"
	"redhen/provision/ident"
)

// reminderEnv is a [testEnv] whose notifiers poll only when the test lets time pass, once an hour.
type reminderEnv struct {
	*testEnv
	configs     map[ident.BoxID]Config
	clockOffset atomic.Int64 // of box b
}

func runReminderTest(t *testing.T, scenario func(*reminderEnv)) {
	synctest.Test(t, func(t *testing.T) {
		e := &reminderEnv{configs: map[ident.BoxID]Config{}, testEnv: &testEnv{t: t, startedAt: time.Now(), notifiers: map[ident.BoxID]*Notifier{}, vaultValues: map[string][]byte{}}}
		for _, box := range []ident.BoxID{"a", "b"} {
			e.configs[box] = e.notifierConfig(box)
		}
		b := e.configs["b"]
		b.Now = func() time.Time { return time.Now().Add(time.Duration(e.clockOffset.Load())) }
		e.configs["b"] = b
		e.restart()
		if err := e.notifiers["a"].SetMailServer(t.Context(), "a", mail.Server{Host: "smtp.example.org", FromAddress: "box@example.org", Password: "corn"}); err != nil {
			t.Fatal(err)
		}
		if err := e.notifiers["a"].SetEmailAddress(t.Context(), "a", "a@example.org"); err != nil {
			t.Fatal(err)
		}
		e.sentMail = nil
		scenario(e)
	})
}

func (e *reminderEnv) restart() {
	for box, cfg := range e.configs {
		e.notifiers[box] = New(cfg)
	}
}

// pollForDays lets both boxes see the alerts for some days, and checks the subjects that they send.
func (e *reminderEnv) pollForDays(days int, leader ident.BoxID, alerts []status.Alert, want ...string) {
	e.t.Helper()
	e.leader, e.alertsByBox = leader, map[ident.BoxID][]status.Alert{"a": alerts, "b": alerts}
	for range days * 24 {
		time.Sleep(time.Hour)
		for _, box := range []ident.BoxID{"a", "b"} {
			_ = e.notifiers[box].poll(context.Background()) // an error shows as a missing message
		}
	}
	var got []string
	for _, m := range e.sentMail {
		_, subject, _ := strings.Cut(m, "Hens: ")
		got = append(got, subject)
	}
	if e.sentMail = nil; fmt.Sprint(got) != fmt.Sprint(want) {
		e.t.Errorf("sent %q, want %q", got, want)
	}
}

func TestReminder_WeeklyAcrossRestartsAndLeaders(t *testing.T) {
	runReminderTest(t, func(e *reminderEnv) {
		hot := singleAlert("hot", "hot", status.PolicyShortDelay)
		both := append(singleAlert("full", "full", status.PolicyShortDelay), hot...)
		e.pollForDays(3, "a", hot, "hot")
		e.pollForDays(3, "a", both, "full")
		e.restart()
		e.pollForDays(1, "b", both)
		e.pollForDays(1, "b", both, "Reminder: full") // one message has both alerts
		first := e.notifiers["a"].LastReminder("a")
		e.restart()
		e.pollForDays(6, "a", both)
		e.pollForDays(1, "a", both, "Reminder: full")
		if next := e.notifiers["b"].LastReminder("a"); first == 0 || time.Duration(next-first)*time.Millisecond != 7*24*time.Hour {
			t.Errorf("apps were reminded at %d and at %d, want a week between them", first, next)
		}
		e.pollForDays(8, "a", nil, "Problem resolved.")
	})
}

func TestReminder_NotAfterRepair(t *testing.T) {
	runReminderTest(t, func(e *reminderEnv) {
		away := singleAlert("away", status.AlertGroupHouseOutage, status.PolicyLongDelay)
		e.pollForDays(9, "a", away, "away", "Reminder: away")
		away[0].NeedsNoAction = true
		e.pollForDays(15, "a", away)
	})
}

// TestReminder_OnceWithoutLeader gives one keeper two boxes in a circle that has no leader.
func TestReminder_OnceWithoutLeader(t *testing.T) {
	runReminderTest(t, func(e *reminderEnv) {
		for box, cfg := range e.configs {
			cfg.LoadCircle = func() (CircleInfo, error) {
				return CircleInfo{Name: "Hens", Users: []User{{"a", "a", true, true, false}}, LocalKeeperBoxes: []ident.BoxID{"a", "b"}}, nil
			}
			e.configs[box] = cfg
		}
		e.restart()
		apart := singleAlert("apart", status.AlertGroupHouseOutage, status.PolicyShortDelay)
		e.pollForDays(5, "", apart, "apart", "apart")
		e.restart()
		e.pollForDays(10, "", apart, "Reminder: apart", "Reminder: apart") // on days 7 and 14
	})
}

func TestReminder_WrongClocks(t *testing.T) {
	runReminderTest(t, func(e *reminderEnv) {
		hot := singleAlert("hot", "hot", status.PolicyShortDelay)
		e.pollForDays(1, "a", hot, "hot")
		e.clockOffset.Store(int64(-400 * 24 * time.Hour))
		e.pollForDays(1, "b", hot, "Reminder: hot")
		e.pollForDays(1, "a", hot)
		e.pollForDays(1, "b", hot)
		e.pollForDays(5, "b", hot, "Reminder: hot")
	})
}
