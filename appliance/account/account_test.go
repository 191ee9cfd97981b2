package account

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"redhen/raftnode/fsm/circlestate"
)

func TestLogin_AcceptsOnlyMatchingCredentials(t *testing.T) {
	w := newTestEnv(t)
	a := w.authenticatorOnBox(1)
	token, s, err := a.Login(t.Context(), " Hen2 ", testPassword)
	if err != nil || s.Account != w.keepers[1].ID || s.LoginName != "hen2" {
		t.Fatalf("got %+v, %v", s, err)
	}
	s.KnownBrowserToken = "" // it is set only when a token is issued
	if again, err := a.VerifySession(token); err != nil || again != s {
		t.Errorf("got %+v, %v, want %+v", again, err, s)
	}
	for name, try := range map[string][2]string{
		"wrong password":    {"hen2", "three brown ducks"},
		"no password":       {"hen2", ""},
		"unknown name":      {"duck", testPassword},
		"no name":           {"", testPassword},
		"endless password":  {"hen2", strings.Repeat("x", maxPasswordBytes+1)},
		"name with a slash": {"hen2/", testPassword},
	} {
		if _, _, err := a.Login(t.Context(), try[0], try[1]); !errors.Is(err, ErrWrongCredentials) {
			t.Errorf("%s: got %v, want ErrWrong", name, err)
		}
	}
}

func TestLogin_RejectsAccountWithoutPassword(t *testing.T) {
	w := newTestEnv(t)
	user := w.accountByLogin("hen2")
	user.PasswordRecord = nil
	w.applyCommand(circlestate.Command{PutAccount: &circlestate.PutAccount{Account: user, IfVersion: user.ModifiedAtIndex}})
	if _, _, err := w.authenticatorOnBox(1).Login(t.Context(), "hen2", ""); !errors.Is(err, ErrWrongCredentials) {
		t.Errorf("got %v, want ErrWrong", err)
	}
}

// An unknown name costs a hash just as a known name does. The guess is counted and waits for a hash
// slot.
func TestLogin_UnknownAccountCostsSameHash(t *testing.T) {
	w := newTestEnv(t)
	a := w.authenticatorOnBox(1)
	for _, name := range []string{"hen1", "nobody"} {
		synctest.Test(t, func(t *testing.T) {
			a := w.authenticatorOnBox(1)
			a.cfg.PasswordHasher = newFastHasher()
			a.cfg.PasswordHasher.runSlots <- struct{}{}
			a.cfg.PasswordHasher.runSlots <- struct{}{}
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			if _, _, err := a.Login(ctx, name, "a wrong password"); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("%s: got %v without waiting for a slot", name, err)
			}
			<-a.cfg.PasswordHasher.runSlots // lets the abandoned hash finish
			<-a.cfg.PasswordHasher.runSlots
		})
	}
	r, err := decodePasswordRecord(a.dummyPasswordRecord)
	real, err2 := decodePasswordRecord(w.accountByLogin("hen1").PasswordRecord)
	if err != nil || err2 != nil || r.KDF.Passes != real.KDF.Passes || r.KDF.MemoryKiB != real.KDF.MemoryKiB {
		t.Errorf("the record for nobody costs otherwise: %v %v", err, err2)
	}
}

func TestLogin_UnreadableCircleStateIsNotWrongPassword(t *testing.T) {
	w := newTestEnv(t)
	a := w.authenticatorOnBox(1)
	token, _, err := a.Login(t.Context(), "hen1", testPassword)
	if err != nil {
		t.Fatal(err)
	}
	w.ViewErr = errors.New("the file cannot be read")
	_, _, err = a.Login(t.Context(), "hen1", testPassword)
	_, verr := a.VerifySession(token)
	if err == nil || errors.Is(err, ErrWrongCredentials) || verr == nil || errors.Is(verr, ErrInvalidSession) {
		t.Errorf("login: %v; verify: %v", err, verr)
	}
	if _, ok := accountIfAccepted(a.CheckPassword(t.Context(), "hen1", testPassword)); ok {
		t.Error("a password was accepted blindly")
	}
}

// A client that opens many connections at once sends the correct password on all of them. These
// requests must count as one guess, so that none of them is throttled.
func TestCheckPassword_ConcurrentRequestsCountAsOneGuess(t *testing.T) {
	w := newTestEnv(t)
	a := w.authenticatorOnBox(1)
	var wg sync.WaitGroup
	for range 30 {
		wg.Go(func() {
			if id, ok := accountIfAccepted(a.CheckPassword(t.Context(), "hen1", testPassword)); !ok || id != w.keepers[0].ID {
				t.Error("the right password was refused")
			}
		})
	}
	wg.Wait()
}

func TestCheckPassword_HashesOnlyFirstUse(t *testing.T) {
	w := newTestEnv(t)
	a := w.authenticatorOnBox(1)
	check := func(password string) bool {
		_, ok := accountIfAccepted(a.CheckPassword(t.Context(), "hen1", password))
		return ok
	}
	if !check(testPassword) || check("an old password") {
		t.Fatal("wrong verdict")
	}
	for range maxConcurrentHashes {
		a.cfg.PasswordHasher.runSlots <- struct{}{} // any hash would now block forever
	}
	if !check(testPassword) || check("an old password") {
		t.Fatal("wrong verdict from memory")
	}
	for range maxConcurrentHashes {
		<-a.cfg.PasswordHasher.runSlots
	}
	put, err := a.ChangePassword(t.Context(), w.keepers[0].ID, testPassword, "four white hens")
	if err != nil {
		t.Fatal(err)
	}
	w.applyCommand(circlestate.Command{PutAccount: &put})
	if check(testPassword) || !check("four white hens") {
		t.Error("the memory outlived a change of the password")
	}
}

// A phone that was not given the new password repeats the old one all night. Those attempts must
// not lock the user out of logging in from the same address.
func TestCheckPassword_RepeatedWrongPasswordDoesNotLockOut(t *testing.T) {
	w := newTestEnv(t)
	a := w.authenticatorOnBox(1)
	for range 500 {
		a.CheckPassword(contextFromAddr(t, "192.168.1.7"), "hen1", "an old password")
		w.advanceClock(time.Minute)
	}
	if _, _, err := a.Login(contextFromAddr(t, "192.168.1.7"), "hen1", testPassword); err != nil {
		t.Errorf("got %v", err)
	}
}

func TestGuessCache_EvictsAndExpires(t *testing.T) {
	now := time.Unix(0, 0)
	v := newPasswordGuessCache(func() time.Time { return now })
	for i := range 4 * maxCachedGuesses {
		now = now.Add(time.Millisecond)
		v.put([32]byte{byte(i), byte(i >> 8)}, false)
	}
	if len(v.entries) != maxCachedGuesses {
		t.Errorf("%d verdicts, want %d", len(v.entries), maxCachedGuesses)
	}
	last := [32]byte{byte((4*maxCachedGuesses - 1) & 255), byte((4*maxCachedGuesses - 1) >> 8)}
	if _, ok := v.get(last); !ok {
		t.Error("the newest was dropped")
	}
	now = now.Add(wrongGuessTTL)
	if _, ok := v.get(last); ok {
		t.Error("an old verdict still holds")
	}
}

func TestNew_RejectsIncompleteConfig(t *testing.T) {
	if _, err := New(Config{}); err == nil {
		t.Error("accepted")
	}
}
