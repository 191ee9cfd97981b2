package account

import (
	"errors"
	"testing"
	"time"
)

func TestScopedTicket_LimitedToScopeAndMaxAge(t *testing.T) {
	w := newTestEnv(t)
	a := w.authenticatorOnBox(1)
	token, s := a.startSession(w.accountByLogin("hen1"))
	ticket, err := a.IssueScopedTicket(s, "eggs")
	if err != nil {
		t.Fatal(err)
	}
	w.advanceClock(59 * time.Minute)
	if got, err := a.VerifyScopedTicket(ticket, "eggs", time.Hour); err != nil || got.Account != s.Account || got.id != s.id {
		t.Errorf("got %+v, %v; want the session %+v", got, err, s)
	}
	for what, c := range map[string]struct {
		text, scope string
		maxAge      time.Duration
	}{
		"another scope": {ticket, "eggs2", time.Hour},
		"too late":      {ticket, "eggs", 59 * time.Minute},
		"a session":     {token, "eggs", time.Hour},
		"a part":        {ticket[:120], "eggs", time.Hour},
	} {
		if _, err := a.VerifyScopedTicket(c.text, c.scope, c.maxAge); !errors.Is(err, ErrInvalidSession) {
			t.Errorf("%s: %v", what, err)
		}
	}
}

func TestIsLevelOneToken_RecognizesOldTokens(t *testing.T) {
	w := newTestEnv(t)
	a := w.authenticatorOnBox(1)
	old, _ := a.issueToken(w.accountByLogin("hen1"), "hens.example", 0)
	renewed, _, err := a.RenewSession(old)
	if err != nil || !a.IsFormatLevelOneToken(old) || a.IsFormatLevelOneToken(renewed) || a.IsFormatLevelOneToken("") {
		t.Errorf("old %v, renewed %v, %v", a.IsFormatLevelOneToken(old), a.IsFormatLevelOneToken(renewed), err)
	}
}
