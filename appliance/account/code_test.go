package account

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"strings"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// code is one for hen1 that box 3 made, with the help of hen3.
func (w *world) code(what Purpose, life time.Duration) string {
	w.t.Helper()
	text, err := w.at(3).IssueCode(what, w.account("hen1").ID, w.account("hen3").ID, life)
	if err != nil {
		w.t.Fatal(err)
	}
	return text
}

func (w *world) wantCode(what string, n int, text string, want error) {
	w.t.Helper()
	if _, err := w.at(n).OpenCode(text); !errors.Is(err, want) {
		w.t.Errorf("%s: %v, want %v", what, err, want)
	}
}

// A code to a new password is good at every house, for exactly one password.
func TestACodeSetsOnePassword(t *testing.T) {
	w := newWorld(t)
	text := w.code(ToReset, time.Hour)
	if c, err := w.at(2).OpenCode(text); err != nil || c.Person.Name != "hen1" || c.By != w.account("hen3").ID || c.Purpose != ToReset {
		t.Fatalf("%+v, %v", c, err)
	}
	if _, _, err := w.at(2).ResetByCode(t.Context(), text, "hen"); !errors.Is(err, ErrWeak) {
		t.Errorf("a weak password: %v", err)
	}
	first, _, err := w.at(1).ResetByCode(t.Context(), text, "an egg a day")
	if err != nil {
		t.Fatal(err)
	}
	second, _, err := w.at(2).ResetByCode(t.Context(), text, "two eggs a day")
	if err != nil || second.If != first.If {
		t.Fatalf("at the same time: If %d and %d, %v", first.If, second.If, err) // the circle takes one
	}
	w.do(circlestate.Command{PutAccount: &first})
	w.wantCode("used", 3, text, ErrCodeUsed)
	if _, _, err := w.at(2).ResetByCode(t.Context(), text, "two eggs a day"); !errors.Is(err, ErrCodeUsed) {
		t.Errorf("a second time: %v", err)
	}
	if _, _, err := w.at(2).Login(t.Context(), "hen1", "an egg a day"); err != nil {
		t.Error(err)
	}
}

// A code to log in holds at every house for a short time, and once at each box.
func TestACodeLogsIn(t *testing.T) {
	w := newWorld(t)
	text, oak := w.code(ToEnter, time.Minute), w.at(2)
	if _, s, err := oak.LoginByCode(text); err != nil || s.Name != "hen1" {
		t.Fatalf("%+v, %v", s, err)
	}
	if _, _, err := oak.LoginByCode(text); !errors.Is(err, ErrCodeUsed) {
		t.Errorf("a second time: %v", err)
	}
	if _, _, err := oak.ResetByCode(t.Context(), text, "an egg a day"); !errors.Is(err, ErrCodeText) && !errors.Is(err, ErrCodeUsed) {
		t.Errorf("for another purpose: %v", err)
	}
	other := w.code(ToReset, time.Minute)
	if _, _, err := oak.LoginByCode(other); !errors.Is(err, ErrCodeText) {
		t.Errorf("a code to a new password logs in: %v", err)
	}
	w.pass(2 * time.Minute)
	w.wantCode("old", 1, text, ErrCodeLate)
}

// What became of a code is said as it is.
func TestWhatBecameOfACode(t *testing.T) {
	w := newWorld(t)
	text := w.code(ToReset, time.Hour)
	ended, err := w.at(1).EndSessions(w.account("hen1").ID)
	if err != nil {
		t.Fatal(err)
	}
	w.do(circlestate.Command{PutAccount: &ended})
	w.wantCode("all sessions were ended", 1, text, ErrCodeUsed)

	text = w.code(ToReset, time.Hour)
	w.wantCode("a part", 1, text[:len(text)-4], ErrCodeText)
	w.wantCode("mistyped", 1, text[:40]+strings.Map(swapA, text[40:44])+text[44:], ErrCodeText)
	stranger, err := New(Config{Key: boxKey(9), Directory: w, Hasher: w.hasher, Now: w.clock})
	if err != nil {
		t.Fatal(err)
	}
	foreign, err := stranger.IssueCode(ToReset, w.account("hen1").ID, w.account("hen1").ID, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	w.wantCode("of a stranger", 1, foreign, ErrCodeStranger)

	behind := newWorld(t) // a box that has not heard of hen1 yet
	behind.now = w.clock()
	behind.wantCode("of an account that is not known yet", 1, text, ErrCodeEarly)

	w.leaves(roster.Stolen)
	w.wantCode("of a stolen box", 1, text, ErrCodeStranger)
}

func swapA(r rune) rune {
	if r == 'A' {
		return 'B'
	}
	return 'A'
}

func TestNoCodeForNobody(t *testing.T) {
	w := newWorld(t)
	if _, err := w.at(1).IssueCode(ToEnter, ident.NewAccountID(), w.account("hen1").ID, time.Hour); !errors.Is(err, ErrUnknown) {
		t.Errorf("%v", err)
	}
}

// What is read as a code is written in no other way.
func FuzzCode(f *testing.F) {
	text := base64.RawURLEncoding.EncodeToString(make([]byte, codeSize))
	f.Add(text)
	f.Add(text[1:])
	f.Add("")
	f.Fuzz(func(t *testing.T, s string) {
		c, _, sig, err := decodeCode(s)
		if err != nil {
			return
		}
		b, err := binary.Append(nil, binary.BigEndian, c)
		if again := base64.RawURLEncoding.EncodeToString(append(b, sig...)); err != nil || again != s {
			t.Errorf("%q is read as %q, %v", s, again, err)
		}
	})
}
