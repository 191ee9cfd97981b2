package account

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"strings"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/ident/identtest"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// issueCode returns a one-time code for the user hen1, which box 3 has issued at the request of the
// user hen3.
func (e *testEnv) issueCode(purpose CodePurpose, lifetime time.Duration) string {
	e.t.Helper()
	text, err := e.authenticatorOnBox(3).IssueCode(purpose, e.accountByLogin("hen1").ID, e.accountByLogin("hen3").ID, lifetime)
	if err != nil {
		e.t.Fatal(err)
	}
	return text
}

func (e *testEnv) assertCodeError(what string, n int, text string, want error) {
	e.t.Helper()
	if _, err := e.authenticatorOnBox(n).VerifyCode(text); !errors.Is(err, want) {
		e.t.Errorf("%s: %v, want %v", what, err, want)
	}
}

// A password reset code is valid on every box, and sets exactly one password.
func TestResetCode_SetsExactlyOnePassword(t *testing.T) {
	w := newTestEnv(t)
	text := w.issueCode(PurposePasswordReset, time.Hour)
	if c, err := w.authenticatorOnBox(2).VerifyCode(text); err != nil || c.Account.LoginName != "hen1" || c.IssuedBy != w.accountByLogin("hen3").ID || c.Purpose != PurposePasswordReset {
		t.Fatalf("%+v, %v", c, err)
	}
	if _, _, err := w.authenticatorOnBox(2).ResetPasswordByCode(t.Context(), text, "hen"); !errors.Is(err, ErrWeakPassword) {
		t.Errorf("a weak password: %v", err)
	}
	first, _, err := w.authenticatorOnBox(1).ResetPasswordByCode(t.Context(), text, "an egg a day")
	if err != nil {
		t.Fatal(err)
	}
	second, _, err := w.authenticatorOnBox(2).ResetPasswordByCode(t.Context(), text, "two eggs a day")
	if err != nil || second.IfVersion != first.IfVersion {
		t.Fatalf("at the same time: If %d and %d, %v", first.IfVersion, second.IfVersion, err) // both updates must require the same account version, so that only one can commit
	}
	w.applyCommand(circlestate.Command{PutAccount: &first})
	w.assertCodeError("used", 3, text, ErrCodeUsed)
	if _, _, err := w.authenticatorOnBox(2).ResetPasswordByCode(t.Context(), text, "two eggs a day"); !errors.Is(err, ErrCodeUsed) {
		t.Errorf("a second time: %v", err)
	}
	if _, _, err := w.authenticatorOnBox(2).Login(t.Context(), "hen1", "an egg a day"); err != nil {
		t.Error(err)
	}
}

// A login code is valid on every box for a short time, and once on each box.
func TestLoginCode_WorksOncePerBox(t *testing.T) {
	w := newTestEnv(t)
	text, oak := w.issueCode(PurposeLogin, time.Minute), w.authenticatorOnBox(2)
	if _, s, err := oak.LoginByCode(text); err != nil || s.LoginName != "hen1" {
		t.Fatalf("%+v, %v", s, err)
	}
	if _, _, err := oak.LoginByCode(text); !errors.Is(err, ErrCodeUsed) {
		t.Errorf("a second time: %v", err)
	}
	if _, _, err := oak.ResetPasswordByCode(t.Context(), text, "an egg a day"); !errors.Is(err, ErrCodeMalformed) && !errors.Is(err, ErrCodeUsed) {
		t.Errorf("for another purpose: %v", err)
	}
	other := w.issueCode(PurposePasswordReset, time.Minute)
	if _, _, err := oak.LoginByCode(other); !errors.Is(err, ErrCodeMalformed) {
		t.Errorf("a code to a new password logs in: %v", err)
	}
	w.advanceClock(2 * time.Minute)
	w.assertCodeError("old", 1, text, ErrCodeExpired)
}

// Each reason why a code is invalid has its own error.
func TestVerifyCode_ReportsWhyInvalid(t *testing.T) {
	w := newTestEnv(t)
	text := w.issueCode(PurposePasswordReset, time.Hour)
	ended, err := w.authenticatorOnBox(1).EndAllSessions(w.accountByLogin("hen1").ID)
	if err != nil {
		t.Fatal(err)
	}
	w.applyCommand(circlestate.Command{PutAccount: &ended})
	w.assertCodeError("all sessions were ended", 1, text, ErrCodeUsed)

	text = w.issueCode(PurposePasswordReset, time.Hour)
	w.assertCodeError("a part", 1, text[:len(text)-4], ErrCodeMalformed)
	w.assertCodeError("mistyped", 1, text[:40]+strings.Map(mistypeRune, text[40:44])+text[44:], ErrCodeMalformed)
	outsider, err := New(Config{BoxKey: identtest.Key(9), CircleState: w, PasswordHasher: w.hasher, Now: w.clock})
	if err != nil {
		t.Fatal(err)
	}
	foreign, err := outsider.IssueCode(PurposePasswordReset, w.accountByLogin("hen1").ID, w.accountByLogin("hen1").ID, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	w.assertCodeError("of a stranger", 1, foreign, ErrCodeFromOtherCircle)

	behind := newTestEnv(t) // simulates a box that has not received the account for which the code was issued
	behind.now = w.clock()
	behind.assertCodeError("of an account that is not known yet", 1, text, ErrCodeNotSynced)

	w.removeThirdBox(roster.KindDeclareStolen)
	w.assertCodeError("of a stolen box", 1, text, ErrCodeFromOtherCircle)
}

func mistypeRune(r rune) rune {
	if r == 'A' {
		return 'B'
	}
	return 'A'
}

func TestIssueCode_RejectsUnknownAccount(t *testing.T) {
	w := newTestEnv(t)
	if _, err := w.authenticatorOnBox(1).IssueCode(PurposeLogin, ident.NewAccountID(), w.accountByLogin("hen1").ID, time.Hour); !errors.Is(err, ErrUnknownAccount) {
		t.Errorf("%v", err)
	}
}

// FuzzCode checks that every code that decodes has exactly one encoding, except for the line breaks
// that a pasted code may have. See tokenKey.
func FuzzCode(f *testing.F) {
	text := base64.RawURLEncoding.EncodeToString(make([]byte, oneTimeCodeSize))
	f.Add(text)
	f.Add(text[1:])
	f.Add(text[:58] + "\r\n" + text[58:])
	f.Add("")
	withoutLineBreaks := strings.NewReplacer("\r", "", "\n", "").Replace
	f.Fuzz(func(t *testing.T, s string) {
		c, _, sig, err := decodeCode(s)
		if err != nil {
			return
		}
		b, err := binary.Append(nil, binary.BigEndian, c)
		if again := base64.RawURLEncoding.EncodeToString(append(b, sig...)); err != nil || again != withoutLineBreaks(s) {
			t.Errorf("%q is read as %q, %v", s, again, err)
		}
	})
}
