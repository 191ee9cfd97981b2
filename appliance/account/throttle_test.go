package account

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"redhen/provision/testtier"
)

// freeGuessesPerAccount is how many guesses one address may make at an account before it has to
// wait. See package throttle.
const freeGuessesPerAccount = 5

// countHashedGuesses makes the given number of wrong guesses, and returns how many of them were
// hashed rather than throttled.
func countHashedGuesses(t *testing.T, guesses int, guess func(i int) error) (n int) {
	t.Helper()
	for i := range guesses {
		err := guess(i)
		var throttled *ThrottledError
		switch {
		case errors.Is(err, ErrWrongCredentials):
			n++
		case !errors.As(err, &throttled) || throttled.Wait <= 0 || throttled.Wait > 15*time.Minute:
			t.Fatalf("guess %d: got %v", i, err)
		}
	}
	return n
}

func TestThrottle_RejectsMassGuessingBeforeHashing(t *testing.T) {
	testtier.LongOnly(t)
	for name, tt := range map[string]struct {
		guess     func(i int) (name, from string)
		maxHashed int
	}{
		"one account, one address":       {func(int) (string, string) { return "hen1", "203.0.113.5" }, freeGuessesPerAccount},
		"one account, all addresses":     {func(i int) (string, string) { return "hen1", fmt.Sprintf("203.0.%d.%d", i>>8, i&255) }, 100},
		"all names, one address":         {func(i int) (string, string) { return fmt.Sprint("n", i), "203.0.113.5" }, 20},
		"all names, one IPv6 house":      {func(i int) (string, string) { return fmt.Sprint("n", i), fmt.Sprintf("2001:db8::%x", i+1) }, 20},
		"all names, IPv4 inside of IPv6": {func(i int) (string, string) { return fmt.Sprint("n", i), "::ffff:203.0.113.5" }, 20},
	} {
		t.Run(name, func(t *testing.T) {
			w := newTestEnv(t)
			a := w.authenticatorOnBox(1)
			n := countHashedGuesses(t, 10_000, func(i int) error {
				who, addr := tt.guess(i)
				_, _, err := a.Login(contextFromAddr(t, addr), who, fmt.Sprint("guess ", i))
				return err
			})
			if n > tt.maxHashed {
				t.Errorf("%d of 10,000 guesses were hashed, want at most %d", n, tt.maxHashed)
			}
		})
	}
}

// The correct password is cached while its user is active. The cache must not reveal that password
// to a throttled attacker.
func TestThrottle_HidesCachedResults(t *testing.T) {
	a, ctx := newTestEnv(t).authenticatorOnBox(1), contextFromAddr(t, "203.0.113.5")
	if _, err := a.CheckPassword(ctx, "hen1", testPassword); err != nil {
		t.Fatal(err)
	}
	for i := range 10 {
		a.CheckPassword(ctx, "hen1", fmt.Sprint("guess ", i))
	}
	for _, guess := range []string{testPassword, "guess 1"} {
		_, err := a.CheckPassword(ctx, "hen1", guess)
		if _, waits := RetryDelay(err); !waits {
			t.Errorf("%q: got %v, want a wait", guess, err)
		}
	}
}

func TestThrottle_ExemptsOnlyKnownBrowser(t *testing.T) {
	w := newTestEnv(t)
	a, ctx := w.authenticatorOnBox(1), contextFromAddr(t, "203.0.113.5")
	for i := range 10 {
		a.Login(ctx, "hen1", fmt.Sprint("guess ", i))
	}
	token, own := w.authenticatorOnBox(2).startSession(w.accountByLogin("hen1"))
	_, others := a.startSession(w.accountByLogin("hen2"))
	_, forged := w.authenticatorOnBox(9).startSession(w.accountByLogin("hen1"))
	for browserToken, want := range map[string]bool{own.KnownBrowserToken: true, token: true, others.KnownBrowserToken: false, forged.KnownBrowserToken: false, "x": false} {
		if _, _, err := a.Login(WithKnownBrowserTokens(ctx, []string{browserToken}), "hen1", testPassword); (err == nil) != want {
			t.Errorf("got %v, want to get in: %v", err, want)
		}
	}
	if _, err := a.VerifySession(own.KnownBrowserToken); err == nil {
		t.Error("a mark is a session")
	}
}

func TestThrottle_DoesNotCountUncheckedGuess(t *testing.T) {
	w := newTestEnv(t)
	a := w.authenticatorOnBox(1)
	for range maxQueuedHashes {
		a.cfg.PasswordHasher.queueSlots <- struct{}{}
	}
	for i := range 100 {
		if _, _, err := a.Login(t.Context(), "hen1", fmt.Sprint("guess ", i)); !errors.Is(err, ErrHasherBusy) {
			t.Fatalf("got %v, want ErrBusy", err)
		}
	}
	for range maxQueuedHashes {
		<-a.cfg.PasswordHasher.queueSlots
	}
	if _, _, err := a.Login(t.Context(), "hen1", testPassword); err != nil {
		t.Errorf("got %v", err)
	}
}
