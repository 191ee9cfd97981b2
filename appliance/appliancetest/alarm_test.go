//go:build !race || long

package appliancetest_test

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/health/mail"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
)

// alarmHour is an hour for those who call keepers: a whole day of whole boxes takes minutes. Package alarm has the true one.
const alarmHour = 12 * time.Second

// mailbox is the mail server of a world.
type mailbox struct {
	mu      sync.Mutex
	down    bool
	letters []mail.Letter
}

func (m *mailbox) send(_ context.Context, _ mail.Server, l mail.Letter) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.down {
		return mail.Unreached
	}
	m.letters = append(m.letters, l)
	return nil
}

func (m *mailbox) setDown(down bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.down = down
}

func (m *mailbox) of(login string) []mail.Letter {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(m.letters), func(l mail.Letter) bool { return l.To != login+"@example.org" })
}

// called is a circle whose people have all said where they are told.
type called struct {
	*appliancetest.World
	mailbox
	ids map[string]ident.AccountID
}

func newCalled(t *testing.T, keepers ...string) *called {
	time.Sleep(30 * 365 * 24 * time.Hour) // to a date that boxes believe
	c := &called{ids: map[string]ident.AccountID{}}
	c.World = appliancetest.New(t, appliancetest.Config{Mail: c.send, AlarmHour: alarmHour})
	oak := c.Box("oak", "Oak Street", c.Net.Spot())
	oak.Found("Henhouse", "ada")
	for i, keeper := range keepers {
		c.Box([]string{"mill", "hill"}[i], []string{"Mill Lane", "Hill Top"}[i], c.Net.Spot()).Join(oak, keeper)
	}
	oak.AddAccount("zoe")
	c.AwaitComplete(1+len(keepers), 5*time.Minute)
	server := mail.Server{Host: "smtp.example.org", From: "box@example.org", Password: "corn"}
	for _, login := range append(keepers, "ada", "zoe") {
		acc, err := oak.Circle().Account(login)
		if c.ids[login] = acc.ID; err == nil && login == "ada" {
			err = oak.Alarm().SetPost(t.Context(), acc.ID, server)
		}
		ctx := t.Context()
		if login == "bert" {
			ctx = i18n.With(ctx, i18n.Named("de"))
		}
		if err != nil || oak.Alarm().SetAddress(ctx, acc.ID, login+"@example.org") != nil {
			t.Fatalf("%s: %v", login, err)
		}
	}
	c.Until("all boxes can send", time.Minute, func() bool {
		return !slices.ContainsFunc(c.Boxes(), func(b *appliancetest.Box) bool { p, _ := b.Alarm().Post(); return p.Host == "" })
	})
	return c
}

func hours(n float64) { time.Sleep(time.Duration(n * float64(alarmHour))) }

// has ends the test unless the subjects of a person's letters are as many, and have these words.
func (c *called) has(login string, subjects ...string) {
	c.T.Helper()
	if got := c.of(login); !slices.EqualFunc(got, subjects, func(l mail.Letter, s string) bool { return strings.Contains(l.Subject, s) }) {
		c.T.Fatalf("%s has %+v; want %q", login, got, subjects)
	}
}

// Of two houses the one that is left has no leader. It tells its own keeper once, also across a restart and a mail server
// that is down, and it is over only when there are two houses again.
func TestAHouseWithoutALeaderTellsItsKeeperOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCalled(t, "bert")
		oak, mill := c.Boxes()[0], c.Boxes()[1]
		c.setDown(true)
		mill.Burn()
		c.Until("the page tells of mail that is not sent", 5*alarmHour, func() bool { return oak.Alarm().Trouble(c.ids["ada"]) == mail.Unreached })
		c.setDown(false)
		hours(1)
		c.has("ada", "No other house is in reach from Oak Street")
		oak.Stop()
		oak.Start()
		hours(3)
		if err := oak.Circle().TakeOver(t.Context(), []string{"Mill Lane"}, "ada", appliancetest.Password("ada")); err != nil {
			t.Fatal(err)
		}
		hours(3)
		c.has("ada", "No other house")
		c.Box("dale", "Dale Farm", c.Net.Spot()).Join(oak, "bert")
		c.AwaitComplete(2, 5*time.Minute)
		hours(2)
		c.has("ada", "No other house", "It is over.")
		if trouble := oak.Alarm().Trouble(c.ids["ada"]); trouble != "" {
			t.Errorf("the page still says: %v", trouble)
		}
	})
}
