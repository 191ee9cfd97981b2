// Package account knows people: it checks passwords and slows down guessing,
// issues sessions that every box verifies alone, keeps device passwords, and
// seals the keys of keepers. All records live in the directory; this package
// makes and checks them, and proposes nothing itself.
package account

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/singleflight"

	"redhen/appliance/account/revocation"
	"redhen/appliance/account/throttle"
	"redhen/provision/ident"
	"redhen/provision/text/translit"
	"redhen/raftnode/fsm/circlestate"
)

// Errors that a door turns into sentences. See also ThrottledError.
var (
	// ErrWrongCredentials says that name and password do not belong together; never which is wrong.
	ErrWrongCredentials = errors.New("account: wrong name or password")
	// ErrInvalidSession says that a session is not, or no longer, good: log in again.
	ErrInvalidSession = errors.New("account: no valid session")
	// ErrHasherBusy says that too many passwords are being checked just now.
	ErrHasherBusy = errors.New("account: too many passwords are being checked")
	// ErrUnknownAccount says that there is no such account.
	ErrUnknownAccount = errors.New("account: no such account")
	// ErrNoKeeperKey says that the account has no keeper's key, or lost it with a forgotten password.
	ErrNoKeeperKey = errors.New("account: no keeper's key")
)

// ThrottledError says that a guess was not even looked at, and when to try again.
type ThrottledError struct{ Wait time.Duration }

// Error names the time left.
func (e *ThrottledError) Error() string {
	return fmt.Sprintf("account: too many wrong passwords, wait %s", e.Wait.Round(time.Second))
}

// RetryDelay reports whether err says that a password was not looked at, and how long to
// wait then: whole seconds, at least one.
func RetryDelay(err error) (time.Duration, bool) {
	if throttled, ok := errors.AsType[*ThrottledError](err); ok {
		return max(time.Second, (throttled.Wait + time.Second - 1).Truncate(time.Second)), true
	}
	return busyRetryDelay, errors.Is(err, ErrHasherBusy)
}

// SetRetryAfter is RetryDelay for a door, which then answers 429: it sets the header of that name.
func SetRetryAfter(h http.Header, err error) bool {
	wait, ok := RetryDelay(err)
	if ok {
		h.Set("Retry-After", strconv.Itoa(int(wait/time.Second)))
	}
	return ok
}

// busyRetryDelay is about how long a full line of hashes takes on a small board.
const busyRetryDelay = 5 * time.Second

// CircleStateReader gives a look at the directory; *raftnode.Node does.
type CircleStateReader interface {
	// ViewCircleState calls fn with a view that holds until fn returns.
	ViewCircleState(fn func(circlestate.View) error) error
}

// Config is what Accounts needs.
type Config struct {
	// Key signs the sessions that this box issues. Required.
	Key ident.Key
	// CircleState is required.
	CircleState CircleStateReader
	// Hasher is required; a box has one, so that its memory is bounded.
	Hasher *Hasher
	// Revocations has the sessions that were ended; nil: they end at this box alone, while it runs.
	Revocations *revocation.Store
	// KnownAddrsFile keeps the addresses at which people logged in; empty: none does.
	KnownAddrsFile string
	// OnUserActivity hears that a person has shown themselves: by a log-in, or by their password for something
	// that they sign. A program that sends a password by itself is no person. nil: nobody listens.
	OnUserActivity func(ident.AccountID)
	// CircleTime is the time by which sessions and codes end, which other boxes share; nil means Now.
	CircleTime func() time.Time
	// Now is the clock; nil means time.Now.
	Now func() time.Time
	// Logger hears when guessing is slowed down; nil means none.
	Logger *slog.Logger
}

// Authenticator answers who somebody is. It is safe for concurrent use.
type Authenticator struct {
	cfg                 Config
	throttler           *throttle.Throttler
	untrustedSlots      chan struct{} // the places in the line of hashes that strangers may take
	guessResults        *guessCache
	usedCodes           *replayGuard // that logged somebody in here
	collectedLoginFlows *replayGuard // whose password was collected here
	inflightHashes      singleflight.Group
	spellingCache       spellingCache
	guessCacheSecret    [32]byte // keys verdicts; drawn at start
	dummyRecord         []byte   // a password record that nothing matches
}

// New returns Accounts over a directory.
func New(cfg Config) (*Authenticator, error) {
	if cfg.Key.IsZero() || cfg.CircleState == nil || cfg.Hasher == nil {
		return nil, errors.New("account: key, directory and hasher are required")
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.CircleTime == nil {
		cfg.CircleTime = cfg.Now
	}
	if cfg.OnUserActivity == nil {
		cfg.OnUserActivity = func(ident.AccountID) {}
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	if cfg.Revocations == nil {
		cfg.Revocations = revocation.Open(revocation.Config{})
	}
	a := &Authenticator{
		cfg: cfg, throttler: throttle.New(throttle.Config{KnownAddrsFile: cfg.KnownAddrsFile, Now: cfg.Now, Logger: cfg.Logger}), untrustedSlots: make(chan struct{}, maxQueuedHashes/2),
		guessResults: newGuessCache(cfg.Now), usedCodes: newReplayGuard(cfg.CircleTime), collectedLoginFlows: newReplayGuard(cfg.CircleTime), dummyRecord: cfg.Hasher.newDummyRecord(),
	}
	rand.Read(a.guessCacheSecret[:]) // never fails (crypto/rand, Go 1.24)
	return a, nil
}

// Login checks the account's own password and issues a session; a name is any that Find
// knows. The errors are
// ErrWrongCredentials, *ThrottledError, ErrHasherBusy, ctx's, or the directory's.
func (a *Authenticator) Login(ctx context.Context, name, password string) (token string, s Session, err error) {
	user, err := a.authenticate(ctx, name, password, preferCurrentOwner)
	if err != nil {
		return "", Session{}, err
	}
	token, s = a.startSession(user)
	return token, s, nil
}

// CheckPassword returns the account if the password is its own or that of one of
// its devices. It is for doors that send the password with every request: only the
// first use of an account's own password costs a hash, a device's never does, and never waits.
// The errors are those of Login.
func (a *Authenticator) CheckPassword(ctx context.Context, name, password string) (ident.AccountID, error) {
	if secret, ok := normalizeAppPassword(password); ok {
		var user circlestate.Account
		err := a.readCircleState(func(v circlestate.View) {
			var known bool
			if user, known = v.AccountByName(NormalizeLoginName(name)); !known {
				user, _ = fuzzyFindAccount(v, name, a.spellingCache.get)
			}
		})
		if err != nil {
			return "", err
		}
		if !matchesAppPassword(user.AppPasswords, secret) {
			return a.candidateWithAppPassword(name, secret)
		}
		return user.ID, nil
	}
	user, err := a.authenticate(ctx, name, password, preferOriginalOwner)
	return user.ID, err
}

// checkAccountPassword finds the account and checks its own password: each new guess is counted
// before it is hashed; the same guess again, right or wrong, costs nothing.
func (a *Authenticator) checkAccountPassword(ctx context.Context, name, password string) (circlestate.Account, error) {
	if len(password) > maxPasswordBytes || len(name) > maxPasswordBytes {
		return circlestate.Account{}, ErrWrongCredentials
	}
	user, known, err := a.accountByLogin(NormalizeLoginName(name))
	isLoginName := known
	if err == nil && !isLoginName {
		user, known, err = a.searchByName(name)
	}
	if err != nil {
		return circlestate.Account{}, err
	}
	attempt := a.newAttempt(ctx, name, user)
	key := a.guessCacheKey(fmt.Sprint(attempt), user, password)
	// Invariant: who has to wait learns nothing of verdicts, or could guess at those without end.
	correct, cached, wait := false, false, a.throttler.RequiredDelay(attempt)
	if wait == 0 {
		correct, cached = a.guessResults.get(key)
	}
	if isLoginName && !correct {
		a.searchByName(name) // as for any other name, so that time does not tell
	}
	switch {
	case wait > 0:
		err = &ThrottledError{wait}
	case !cached:
		correct, err = a.verifyGuess(ctx, key, attempt, user, password)
	}
	switch {
	case err != nil:
		return circlestate.Account{}, err
	case !correct || !known:
		return circlestate.Account{}, ErrWrongCredentials
	}
	return user, nil
}

// throttleKey is what guesses are counted by: the account, however its name is spelled, or a name
// that is nobody's.
func throttleKey(typed string, user circlestate.Account) string {
	if user.ID != "" {
		return string(user.ID)
	}
	return "? " + strings.Join(foldSpellings(translit.ASCIIWords(stripDomain(typed))), "")
}

// verifyGuess hashes once for all who ask the same thing at the same time. The hash goes
// on when one of them leaves.
func (a *Authenticator) verifyGuess(ctx context.Context, key [32]byte, attempt throttle.Attempt, user circlestate.Account, password string) (bool, error) {
	done := a.inflightHashes.DoChan(string(key[:]), func() (any, error) {
		turn, wait := a.throttler.Begin(attempt)
		if wait > 0 {
			return false, &ThrottledError{wait}
		}
		correct, err := a.checkAgainstRecord(context.WithoutCancel(ctx), turn.IsUntrusted(), user.Password, password)
		if err != nil {
			turn.Undo()
			return false, err
		}
		if correct {
			turn.MarkCorrect()
		}
		a.guessResults.put(key, correct)
		return correct, nil
	})
	select {
	case <-ctx.Done():
		return false, ctx.Err()
	case r := <-done:
		return r.Val.(bool), r.Err
	}
}

// checkAgainstRecord checks a password against a record, which may be empty.
func (a *Authenticator) checkAgainstRecord(ctx context.Context, untrusted bool, record []byte, password string) (bool, error) {
	if untrusted {
		select {
		case a.untrustedSlots <- struct{}{}:
			defer func() { <-a.untrustedSlots }()
		default:
			return false, ErrHasherBusy
		}
	}
	if len(record) == 0 {
		record = a.dummyRecord
	}
	return a.cfg.Hasher.VerifyPassword(ctx, record, password)
}

// guessCacheKey names the guess of one caller against one version of an account, so that a changed
// password or a removed account makes it void.
func (a *Authenticator) guessCacheKey(caller string, user circlestate.Account, password string) [32]byte {
	m := hmac.New(sha256.New, a.guessCacheSecret[:])
	for _, s := range []string{caller, string(user.ID), password} {
		m.Write(binary.BigEndian.AppendUint64(nil, uint64(len(s))))
		m.Write([]byte(s))
	}
	m.Write(binary.BigEndian.AppendUint64(nil, user.Version))
	return [32]byte(m.Sum(nil))
}

func (a *Authenticator) accountByLogin(name string) (user circlestate.Account, ok bool, err error) {
	err = a.readCircleState(func(v circlestate.View) { user, ok = v.AccountByName(name) })
	return user, ok, err
}

func (a *Authenticator) searchByName(typed string) (user circlestate.Account, ok bool, err error) {
	err = a.readCircleState(func(v circlestate.View) { user, ok = fuzzyFindAccount(v, typed, a.spellingCache.get) })
	return user, ok, err
}

func (a *Authenticator) accountByID(id ident.AccountID) (user circlestate.Account, err error) {
	var ok bool
	err = a.readCircleState(func(v circlestate.View) { user, ok = v.Account(id) })
	if err == nil && (!ok || user.Removed) {
		err = ErrUnknownAccount
	}
	return user, err
}

// readCircleState takes nothing from a view that met a damaged record.
func (a *Authenticator) readCircleState(fn func(circlestate.View)) error {
	err := a.cfg.CircleState.ViewCircleState(func(v circlestate.View) error {
		fn(v)
		return v.Err()
	})
	if err != nil {
		return fmt.Errorf("account: look into the directory: %w", err)
	}
	return nil
}
