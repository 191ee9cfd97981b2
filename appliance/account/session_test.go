package account

import (
	"encoding/base64"
	"errors"
	"strings"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/ident/identtest"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

func (e *testEnv) issueSession(box int, name string) string {
	e.t.Helper()
	token, _, err := e.authenticatorOnBox(box).IssueSession(e.accountByLogin(name).ID)
	if err != nil {
		e.t.Fatal(err)
	}
	return token
}

func TestSession_VerifiableOnAnyBox(t *testing.T) {
	w := newTestEnv(t)
	token := w.issueSession(2, "hen1")
	for box := 1; box <= 3; box++ {
		s, err := w.authenticatorOnBox(box).VerifySession(token)
		if err != nil || s.Account != w.keepers[0].ID || s.IssuingBox != identtest.Key(2).BoxID() || s.NeedsRenewal {
			t.Errorf("box %d: got %+v, %v", box, s, err)
		}
	}
}

func TestSession_ExpiresAndRenews(t *testing.T) {
	w := newTestEnv(t)
	a, token := w.authenticatorOnBox(1), w.issueSession(2, "hen1")
	w.advanceClock(sessionRenewalAge + time.Second)
	s, err := a.VerifySession(token)
	if err != nil || !s.NeedsRenewal {
		t.Fatalf("after a week: got %+v, %v", s, err)
	}
	end := s.Expires
	fresh, s, err := a.RenewSession(token)
	if err != nil || s.NeedsRenewal || s.IssuingBox != identtest.Key(1).BoxID() || !s.Expires.Equal(end.Add(sessionRenewalAge+time.Second)) {
		t.Fatalf("renewed: got %+v, %v", s, err)
	}
	w.advanceClock(end.Sub(w.clock()) - time.Second)
	if _, err := a.VerifySession(token); err != nil {
		t.Errorf("a second before the end: %v", err)
	}
	w.advanceClock(time.Second)
	if _, err := a.VerifySession(token); !errors.Is(err, ErrInvalidSession) {
		t.Errorf("at the end: got %v, want ErrSession", err)
	}
	if _, _, err := a.RenewSession(token); !errors.Is(err, ErrInvalidSession) {
		t.Errorf("renew at the end: got %v, want ErrSession", err)
	}
	if _, err := a.VerifySession(fresh); err != nil {
		t.Errorf("the fresh one: %v", err)
	}
}

func TestEndAllSessions_RevokesOlderEpochs(t *testing.T) {
	w := newTestEnv(t)
	mine, others := w.issueSession(1, "hen1"), w.issueSession(1, "hen2")
	put, err := w.authenticatorOnBox(3).EndAllSessions(w.keepers[0].ID)
	if err != nil {
		t.Fatal(err)
	}
	w.applyCommand(circlestate.Command{PutAccount: &put})
	for box := 1; box <= 3; box++ {
		if _, err := w.authenticatorOnBox(box).VerifySession(mine); !errors.Is(err, ErrInvalidSession) {
			t.Errorf("box %d: got %v, want ErrSession", box, err)
		}
		if _, err := w.authenticatorOnBox(box).VerifySession(others); err != nil {
			t.Errorf("box %d: the other account's: %v", box, err)
		}
	}
	if _, err := w.authenticatorOnBox(1).VerifySession(w.issueSession(2, "hen1")); err != nil {
		t.Errorf("a session of the new epoch: %v", err)
	}
}

func TestSession_InvalidAfterAccountRemoval(t *testing.T) {
	w := newTestEnv(t)
	guest, err := w.hasher.NewAccount(t.Context(), "guest", "", testPassword)
	if err != nil {
		t.Fatal(err)
	}
	w.applyCommand(circlestate.Command{PutAccount: &circlestate.PutAccount{Account: guest}})
	token := w.issueSession(1, "guest")
	w.applyCommand(circlestate.Command{RemoveAccount: &circlestate.RemoveAccount{ID: guest.ID, IfVersion: w.accountByLogin("guest").ModifiedAtIndex}})
	if _, err := w.authenticatorOnBox(1).VerifySession(token); !errors.Is(err, ErrInvalidSession) {
		t.Errorf("got %v, want ErrSession", err)
	}
	if _, _, err := w.authenticatorOnBox(1).IssueSession(guest.ID); !errors.Is(err, ErrUnknownAccount) {
		t.Errorf("issue: got %v, want ErrUnknown", err)
	}
}

func TestSession_IssuedByDepartedBox(t *testing.T) {
	for _, tt := range []struct {
		kind               roster.ChangeKind
		earlierTokensValid bool // whether the tokens that the box issued before it left stay valid
	}{
		{roster.KindDeclareLost, true},
		{roster.KindRetire, false},
		{roster.KindDeclareStolen, false},
		{roster.KindSplit, false},
	} {
		t.Run(tt.kind.String(), func(t *testing.T) {
			w := newTestEnv(t)
			token := w.issueSession(3, "hen1")
			w.advanceClock(time.Hour)
			w.removeThirdBox(tt.kind)
			s, err := w.authenticatorOnBox(1).VerifySession(token)
			if (err == nil) != tt.earlierTokensValid || err != nil && !errors.Is(err, ErrInvalidSession) || err == nil && !s.NeedsRenewal {
				t.Errorf("from before: got %+v, %v", s, err)
			}
			w.advanceClock(time.Minute)
			if _, err := w.authenticatorOnBox(1).VerifySession(w.issueSession(3, "hen1")); !errors.Is(err, ErrInvalidSession) {
				t.Errorf("from after: got %v, want ErrSession", err)
			}
			if _, err := w.authenticatorOnBox(3).VerifySession(w.issueSession(3, "hen1")); (err == nil) != (tt.kind == roster.KindSplit || tt.kind == roster.KindDeclareStolen) {
				t.Errorf("at the box itself: %v", err)
			}
			w.advanceClock(circlestate.LostBoxGracePeriod)
			if _, err := w.authenticatorOnBox(1).VerifySession(token); !errors.Is(err, ErrInvalidSession) {
				t.Errorf("a week later: got %v, want ErrSession", err)
			}
		})
	}
}

func TestVerifySession_RejectsForgedTokens(t *testing.T) {
	w := newTestEnv(t)
	a, now := w.authenticatorOnBox(1), w.clock()
	good := sessionClaims{Account: w.keepers[0].ID, IssuingBox: identtest.Key(2).BoxID(), Issued: now.UnixMilli(), Expires: now.Add(time.Hour).UnixMilli()}
	sign := func(key ident.Key, change func(*sessionClaims)) string {
		c := good
		change(&c)
		return encodeToken(key, c)
	}
	if _, err := a.VerifySession(sign(identtest.Key(2), func(*sessionClaims) {})); err != nil {
		t.Fatal(err)
	}
	raw, _ := base64.RawURLEncoding.DecodeString(sign(identtest.Key(2), func(*sessionClaims) {}))
	other := identtest.Key(2).Sign("another purpose", raw[:len(raw)-64])
	for name, token := range map[string]string{
		"empty":          "",
		"garbage":        "!!!",
		"too long":       strings.Repeat("A", maxSessionTokenLen+1),
		"short":          "AAAA",
		"other key":      sign(identtest.Key(1), func(*sessionClaims) {}),
		"stranger's box": sign(identtest.Key(9), func(c *sessionClaims) { c.IssuingBox = identtest.Key(9).BoxID() }),
		"no box":         sign(identtest.Key(2), func(c *sessionClaims) { c.IssuingBox = "" }),
		"other account":  sign(identtest.Key(2), func(c *sessionClaims) { c.Account = "00000000000000ff" }),
		"older epoch":    sign(identtest.Key(2), func(c *sessionClaims) { c.SessionEpoch = 7 }),
		"endless life":   sign(identtest.Key(2), func(c *sessionClaims) { c.Expires += SessionLifetime.Milliseconds() }),
		"huge numbers":   sign(identtest.Key(2), func(c *sessionClaims) { c.Issued, c.Expires = -1<<62, 1<<62 }),
		"from far ahead": sign(identtest.Key(2), func(c *sessionClaims) {
			c.Issued += (maxClockSkew + time.Minute).Milliseconds()
			c.Expires = c.Issued + 1000
		}),
		"expired":           sign(identtest.Key(2), func(c *sessionClaims) { c.Issued -= 2000; c.Expires = c.Issued + 1000 }),
		"ends before issue": sign(identtest.Key(2), func(c *sessionClaims) { c.Expires = c.Issued - 1 }),
		"other purpose":     base64.RawURLEncoding.EncodeToString(append(raw[:len(raw)-64:len(raw)-64], other...)),
		"padded":            sign(identtest.Key(2), func(*sessionClaims) {}) + "=",
	} {
		if s, err := a.VerifySession(token); !errors.Is(err, ErrInvalidSession) {
			t.Errorf("%s: got %+v, %v", name, s, err)
		}
	}
	for i := range raw {
		raw[i] ^= 1
		if _, err := a.VerifySession(base64.RawURLEncoding.EncodeToString(raw)); !errors.Is(err, ErrInvalidSession) {
			t.Errorf("byte %d changed: got %v", i, err)
		}
		raw[i] ^= 1
	}
}

func FuzzToken(f *testing.F) {
	key := identtest.Key(1)
	token := encodeToken(key, sessionClaims{Account: "0000000000000001", IssuingBox: key.BoxID(), Issued: 1, Expires: 2})
	f.Add(token)
	f.Add(token[1:])
	f.Fuzz(func(t *testing.T, s string) {
		c, err := decodeToken(s)
		if err != nil {
			if !errors.Is(err, ErrInvalidSession) {
				t.Fatalf("got %v", err)
			}
			return
		}
		if c.IssuingBox.PublicKey() == nil {
			t.Fatal("a token of no box")
		}
	})
}

func TestLogout_RevokesOriginalAndRenewedTokens(t *testing.T) {
	w := newTestEnv(t)
	a, now := w.authenticatorOnBox(1), w.clock()
	levelOneToken := encodeToken(identtest.Key(2), sessionClaims{Account: w.keepers[0].ID, IssuingBox: identtest.Key(2).BoxID(), Issued: now.UnixMilli(), Expires: now.Add(SessionLifetime).UnixMilli()})
	other := w.issueSession(2, "hen1")
	for i, first := range []string{w.issueSession(2, "hen1"), w.issueSession(2, "hen1"), levelOneToken} {
		w.advanceClock(sessionRenewalAge)
		renewed, _, err := w.authenticatorOnBox(3).RenewSession(first)
		if err != nil {
			t.Fatal(err)
		}
		both := []string{first, renewed}
		a.Logout(t.Context(), both[i%2])
		for _, token := range both {
			if _, err := a.VerifySession(token); !errors.Is(err, ErrInvalidSession) {
				t.Errorf("session %d: got %v, want ErrSession", i, err)
			}
		}
	}
	if _, err := a.VerifySession(other); err != nil {
		t.Errorf("another browser: %v", err)
	}
}

func TestSession_UsesCircleTimeWhenClockIsWrong(t *testing.T) {
	w := newTestEnv(t)
	a, id := w.authenticatorOnBox(1), w.keepers[0].ID
	a.cfg.Now = func() time.Time { return time.Unix(20, 0) }
	a.cfg.CircleTime = a.cfg.Now
	alone, _, _ := a.IssueSession(id)
	a.cfg.CircleTime = w.clock // a peer has supplied the correct time
	if s, err := a.VerifySession(alone); err != nil || !s.NeedsRenewal {
		t.Errorf("its session of before: %+v, %v", s, err)
	}
	renewed, _, _ := a.RenewSession(alone)
	if _, err := w.authenticatorOnBox(2).VerifySession(renewed); err != nil {
		t.Errorf("its session at a friend's: %v", err)
	}
	code, _ := a.IssueCode(PurposeLogin, id, id, time.Minute)
	if _, err := w.authenticatorOnBox(2).VerifyCode(code); err != nil {
		t.Errorf("its code at a friend's: %v", err)
	}
	w.advanceClock(SessionLifetime)
	if _, err := a.VerifySession(renewed); err == nil {
		t.Error("a session does not end")
	}
	if _, err := a.VerifyCode(code); err == nil {
		t.Error("a code does not end")
	}
}
