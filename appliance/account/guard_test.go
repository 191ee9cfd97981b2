package account

import (
	"errors"
	"fmt"
	"testing"
	"time"
)

// freePerAccount is how many guesses one address has at once; see package guess.
const freePerAccount = 5

// looked counts the guesses that were hashed rather than refused before.
func looked(t *testing.T, guesses int, guess func(i int) error) (n int) {
	t.Helper()
	for i := range guesses {
		err := guess(i)
		var slow *SlowError
		switch {
		case errors.Is(err, ErrWrong):
			n++
		case !errors.As(err, &slow) || slow.Wait <= 0 || slow.Wait > 15*time.Minute:
			t.Fatalf("guess %d: got %v", i, err)
		}
	}
	return n
}

func TestTenThousandGuessesAreRefusedBeforeHashing(t *testing.T) {
	for name, tt := range map[string]struct {
		guess func(i int) (name, from string)
		most  int
	}{
		"one account, one address":       {func(int) (string, string) { return "hen1", "203.0.113.5" }, freePerAccount},
		"one account, all addresses":     {func(i int) (string, string) { return "hen1", fmt.Sprintf("203.0.%d.%d", i>>8, i&255) }, 100},
		"all names, one address":         {func(i int) (string, string) { return fmt.Sprint("n", i), "203.0.113.5" }, 20},
		"all names, one IPv6 house":      {func(i int) (string, string) { return fmt.Sprint("n", i), fmt.Sprintf("2001:db8::%x", i+1) }, 20},
		"all names, IPv4 inside of IPv6": {func(i int) (string, string) { return fmt.Sprint("n", i), "::ffff:203.0.113.5" }, 20},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			a := w.at(1)
			n := looked(t, 10_000, func(i int) error {
				who, addr := tt.guess(i)
				_, _, err := a.Login(from(t, addr), who, fmt.Sprint("guess ", i))
				return err
			})
			if n > tt.most {
				t.Errorf("%d of 10,000 guesses were hashed, want at most %d", n, tt.most)
			}
		})
	}
}

// While its person is at work, the right password is remembered: that must not tell a guesser.
func TestWhoHasToWaitLearnsNothing(t *testing.T) {
	a, at := newWorld(t).at(1), from(t, "203.0.113.5")
	if _, err := a.CheckPassword(at, "hen1", password); err != nil {
		t.Fatal(err)
	}
	for i := range 10 {
		a.CheckPassword(at, "hen1", fmt.Sprint("guess ", i))
	}
	for _, guess := range []string{password, "guess 1"} {
		_, err := a.CheckPassword(at, "hen1", guess)
		if _, waits := MustWait(err); !waits {
			t.Errorf("%q: got %v, want a wait", guess, err)
		}
	}
}

func TestOnlyItsOwnMarkSparesABrowserTheWait(t *testing.T) {
	w := newWorld(t)
	a, at := w.at(1), from(t, "203.0.113.5")
	for i := range 10 {
		a.Login(at, "hen1", fmt.Sprint("guess ", i))
	}
	token, own := w.at(2).begin(w.account("hen1"))
	_, others := a.begin(w.account("hen2"))
	_, forged := w.at(9).begin(w.account("hen1"))
	for mark, want := range map[string]bool{own.Mark: true, token: true, others.Mark: false, forged.Mark: false, "x": false} {
		if _, _, err := a.Login(WithMarks(at, []string{mark}), "hen1", password); (err == nil) != want {
			t.Errorf("got %v, want to get in: %v", err, want)
		}
	}
	if _, err := a.Verify(own.Mark); err == nil {
		t.Error("a mark is a session")
	}
}

func TestAGuessThatWasNotLookedAtIsTakenBack(t *testing.T) {
	w := newWorld(t)
	a := w.at(1)
	for range maxQueue {
		a.cfg.Hasher.line <- struct{}{}
	}
	for i := range 100 {
		if _, _, err := a.Login(t.Context(), "hen1", fmt.Sprint("guess ", i)); !errors.Is(err, ErrBusy) {
			t.Fatalf("got %v, want ErrBusy", err)
		}
	}
	for range maxQueue {
		<-a.cfg.Hasher.line
	}
	if _, _, err := a.Login(t.Context(), "hen1", password); err != nil {
		t.Errorf("got %v", err)
	}
}
