package account

import (
	"errors"
	"testing"
	"time"
)

func TestATicketOpensItsScopeForItsTime(t *testing.T) {
	w := newWorld(t)
	a := w.at(1)
	token, s := a.begin(w.account("hen1"))
	ticket, err := a.Ticket(s, "eggs")
	if err != nil {
		t.Fatal(err)
	}
	w.pass(59 * time.Minute)
	if got, err := a.OpenTicket(ticket, "eggs", time.Hour); err != nil || got.Account != s.Account || got.number != s.number {
		t.Errorf("got %+v, %v; want the session %+v", got, err, s)
	}
	for what, c := range map[string]struct {
		text, scope string
		life        time.Duration
	}{
		"another scope": {ticket, "eggs2", time.Hour},
		"too late":      {ticket, "eggs", 59 * time.Minute},
		"a session":     {token, "eggs", time.Hour},
		"a part":        {ticket[:120], "eggs", time.Hour},
	} {
		if _, err := a.OpenTicket(c.text, c.scope, c.life); !errors.Is(err, ErrSession) {
			t.Errorf("%s: %v", what, err)
		}
	}
}

func TestTokensOfLevelOneAreKnown(t *testing.T) {
	w := newWorld(t)
	a := w.at(1)
	old, _ := a.issue(w.account("hen1"), "hens.example", 0)
	renewed, _, err := a.Renew(old)
	if err != nil || !a.FromLevelOne(old) || a.FromLevelOne(renewed) || a.FromLevelOne("") {
		t.Errorf("old %v, renewed %v, %v", a.FromLevelOne(old), a.FromLevelOne(renewed), err)
	}
}
