// Package account authenticates users. It checks passwords and throttles guessing, issues sessions
// that every box can verify on its own, manages app passwords and passkeys, and encrypts the
// private keys of keepers.
//
// All records are stored in the circle state, the data about the circle that is replicated to every
// box. This package creates and checks the records, and leaves it to the caller to propose changes.
//
// The roster is the part of the circle state that lists the boxes and their keepers. The format
// level identifies the data formats that all boxes of a circle can read.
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
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/lru"
	"redhen/provision/slots"
	"redhen/provision/text/translit"
	"redhen/raftnode/fsm/circlestate"
)

// Errors that a frontend turns into messages for the user. See also ThrottledError.
var (
	// ErrWrongCredentials means that the name and the password do not match. It never reveals which
	// of the two is wrong.
	ErrWrongCredentials = i18n.InField("password", i18n.Conflict("wrong-password", "error.old-password"))
	// ErrInvalidSession means that a session is invalid or has ended. The user must log in again.
	ErrInvalidSession = errors.New("account: no valid session")
	// ErrHasherBusy means that too many passwords are being checked at the moment.
	ErrHasherBusy = error(&i18n.Error{Key: "error.busy", StableCode: "busy", Status: http.StatusTooManyRequests, Field: "password"})
	// ErrUnknownAccount means that the account does not exist.
	ErrUnknownAccount = i18n.Conflict("no-account", "error.no-account")
	// ErrNoKeeperKey means that the account has no keeper key (the key with which a keeper signs
	// membership changes), or lost the key when a forgotten password was reset.
	ErrNoKeeperKey = i18n.Conflict("not-keeper", "error.no-word")
)

// ThrottledError means that a password was not checked because of too many wrong guesses. Wait is
// the time until the next attempt is allowed.
type ThrottledError struct{ Wait time.Duration }

// Error returns a message that includes the remaining wait.
func (e *ThrottledError) Error() string {
	return fmt.Sprintf("account: too many wrong passwords, wait %s", e.Wait.Round(time.Second))
}

// Unwrap returns the message for the user.
func (e *ThrottledError) Unwrap() error {
	wait := func(tr *i18n.Translator) string { return tr.FormatWaitTime(e.Wait) }
	return &i18n.Error{Key: "error.slow", Args: []any{"wait", wait}, StableCode: "slow", Status: http.StatusTooManyRequests, Field: "password"}
}

// RetryDelay reports whether err means that a password was not checked. If so, it also returns how
// long to wait, in whole seconds and at least one.
func RetryDelay(err error) (time.Duration, bool) {
	if throttled, ok := errors.AsType[*ThrottledError](err); ok {
		return max(time.Second, (throttled.Wait + time.Second - 1).Truncate(time.Second)), true
	}
	return hasherBusyRetryDelay, errors.Is(err, ErrHasherBusy)
}

// SetRetryAfter is RetryDelay for an HTTP handler. If the client must wait, it sets the Retry-After
// header and returns true. The handler should then respond with status 429.
func SetRetryAfter(h http.Header, err error) bool {
	wait, ok := RetryDelay(err)
	if ok {
		h.Set("Retry-After", strconv.Itoa(int(wait/time.Second)))
	}
	return ok
}

// hasherBusyRetryDelay is roughly how long a small board takes to work through a full queue of hashes.
const hasherBusyRetryDelay = 5 * time.Second

// CircleStateReader gives read access to the circle state. [raftnode.Node] implements it.
type CircleStateReader interface {
	// ViewCircleState calls fn with a view that is valid until fn returns.
	ViewCircleState(fn func(circlestate.View) error) error
}

// Config configures an Authenticator.
type Config struct {
	// BoxKey signs the sessions that this box issues. It is required.
	BoxKey ident.Key
	// CircleState gives access to the circle state. It is required.
	CircleState CircleStateReader
	// PasswordHasher is required. Sharing one Hasher per box bounds the memory used for hashing.
	PasswordHasher *Hasher
	// SessionRevocations records the sessions that were logged out. If it is nil, a logout applies only to
	// this box and only until the box restarts.
	SessionRevocations *revocation.Store
	// KnownLoginAddrsFile is the file that stores the addresses from which users have logged in. If it
	// is empty, the addresses are not stored.
	KnownLoginAddrsFile string
	// OnUserActivity is called when a user has authenticated in person, either by logging in or by
	// entering the password to sign something. A client that sends a password automatically does
	// not count. It may be nil.
	OnUserActivity func(ident.AccountID)
	// CircleTime returns the time that the boxes of the circle agree on, by which sessions and
	// codes expire. If it is nil, Now is used.
	CircleTime func() time.Time
	// Now returns the local time. If it is nil, time.Now is used.
	Now func() time.Time
	// Logger receives a message when guessing is throttled. If it is nil, nothing is logged.
	Logger *slog.Logger
}

// Authenticator establishes which account a password, session or code belongs to. It is safe for
// concurrent use.
type Authenticator struct {
	cfg                     Config
	throttler               *throttle.Throttler
	untrustedHashQueueSlots *slots.Pool // the slots of the hash queue that unknown internet clients may use
	guessResults            *passwordGuessCache
	usedCodesAndTickets     *replayGuard // one-time login codes and single-use tickets that were already redeemed on this box
	collectedLoginFlows     *replayGuard // app logins (see LoginFlow) whose app has already fetched its password from this box
	inflightHashes          singleflight.Group
	nameSpellingCache       *lru.Cache[string, nameSpellings]
	guessCacheHMACKey       [32]byte // HMAC key for the guess cache; generated at startup
	dummyPasswordRecord     []byte   // a password record that no password matches
}

// New returns an Authenticator for the accounts in the circle state.
func New(cfg Config) (*Authenticator, error) {
	if cfg.BoxKey.IsZero() || cfg.CircleState == nil || cfg.PasswordHasher == nil {
		return nil, errors.New("account: key, circle state and hasher are required")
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
	if cfg.SessionRevocations == nil {
		cfg.SessionRevocations = revocation.Open(revocation.Config{})
	}
	a := &Authenticator{
		cfg: cfg, throttler: throttle.New(throttle.Config{KnownAddrsFile: cfg.KnownLoginAddrsFile, Now: cfg.Now, Logger: cfg.Logger}), untrustedHashQueueSlots: slots.NewPool(maxQueuedHashes*2/3, 0, 0),
		nameSpellingCache: lru.New[string, nameSpellings](maxCachedSpellings),
		guessResults:      newPasswordGuessCache(cfg.Now), usedCodesAndTickets: newReplayGuard(cfg.CircleTime), collectedLoginFlows: newReplayGuard(cfg.CircleTime), dummyPasswordRecord: cfg.PasswordHasher.newDummyRecord(),
	}
	rand.Read(a.guessCacheHMACKey[:]) // never fails (crypto/rand, Go 1.24)
	return a, nil
}

// Login checks the account password and issues a session. The name may be anything that FindByName
// accepts. The error is ErrWrongCredentials, a *ThrottledError, ErrHasherBusy, the error of ctx, or
// an error from reading the circle state.
func (a *Authenticator) Login(ctx context.Context, name, password string) (token string, s Session, err error) {
	user, err := a.authenticate(ctx, name, password, preferCurrentLoginNameOwner)
	if err != nil {
		return "", Session{}, err
	}
	token, s = a.startSession(user)
	return token, s, nil
}

// CheckPassword returns the ID of the named account if password is the account password or one of
// its app passwords. It is for frontends that receive the password with every request. Only the
// first use of an account password costs a slow hash. An app password never costs one and is never
// throttled. The errors are the same as for Login.
func (a *Authenticator) CheckPassword(ctx context.Context, name, password string) (ident.AccountID, error) {
	if secret, ok := normalizeAppPassword(password); ok {
		var user circlestate.Account
		err := a.readCircleState(func(v circlestate.View) {
			var known bool
			if user, known = v.AccountByName(NormalizeLoginName(name)); !known {
				user, _ = fuzzyFindAccount(v, name, a.cachedSpellings)
			}
		})
		if err != nil {
			return "", err
		}
		if !matchesAppPassword(user.AppPasswords, secret) {
			if user, err = a.candidateWithAppPassword(name, secret); err != nil {
				return "", err
			}
		}
		notifyAppPasswordObserver(ctx, user, func(r appPasswordRecord) bool { return r.PasswordHash == hashAppPassword(secret) })
		slots.SetUser(ctx, user.ID)
		return user.ID, nil
	}
	user, err := a.authenticate(ctx, name, password, preferOriginalLoginNameOwner)
	if err == nil {
		recordUsedPassword(ctx, user, "")
		slots.SetUser(ctx, user.ID)
	}
	return user.ID, err
}

// checkAccountPassword finds the one account that name refers to and checks its main password, as
// opposed to an app password. Each new guess counts against the rate limit before it is hashed. The
// result is cached, so repeating the same guess, right or wrong, is neither counted nor hashed
// again. Every use of an account password passes through here, so this is also where a password that
// works only at home is refused.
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
	attempt := a.newThrottleAttempt(ctx, name, user)
	isRefused := a.refusesPassword(ctx, user)
	if isRefused {
		// mutant: accept a password from the internet that works only at home
		user.PasswordRecord = nil // no password matches, but the check takes as long
	}
	key := a.guessCacheKey(fmt.Sprint(attempt, isRefused), user, password)
	// Invariant: a throttled caller learns nothing from the guess cache. Otherwise the caller could
	// test unlimited guesses against the cache.
	correct, cached, wait := false, false, a.throttler.RequiredDelay(attempt)
	if wait == 0 {
		correct, cached = a.guessResults.get(key)
	}
	if isLoginName && !correct {
		a.searchByName(name) // the result is unused; the search keeps the timing from revealing that the login name exists
	}
	switch {
	case wait > 0:
		err = &ThrottledError{wait}
	case !cached:
		correct, err = a.verifyPasswordGuess(ctx, key, attempt, user, password)
	}
	switch {
	case err != nil:
		return circlestate.Account{}, err
	case !correct || !known:
		return circlestate.Account{}, ErrWrongCredentials
	}
	return user, nil
}

// throttleKey returns the key under which guesses are counted. The key is the account ID, however
// the name was spelled, or the normalized name if no account has that name.
func throttleKey(typed string, user circlestate.Account) string {
	if user.ID != "" {
		return string(user.ID)
	}
	return "? " + strings.Join(foldSpellings(translit.ASCIIWords(stripDomain(typed))), "")
}

// verifyPasswordGuess checks a guess with one hash that all concurrent callers with the same guess share.
// The hash continues if one of the callers gives up.
func (a *Authenticator) verifyPasswordGuess(ctx context.Context, key [32]byte, attempt throttle.Attempt, user circlestate.Account, password string) (bool, error) {
	done := a.inflightHashes.DoChan(string(key[:]), func() (any, error) {
		turn, wait := a.throttler.Begin(attempt)
		if wait > 0 {
			return false, &ThrottledError{wait}
		}
		correct, err := a.checkAgainstPasswordRecord(context.WithoutCancel(ctx), turn.IsUntrusted(), user.PasswordRecord, password)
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

// checkAgainstPasswordRecord checks a password against record, a stored password hash. An empty
// record never matches but takes the same time. Untrusted callers, which are internet clients that
// have never logged in to the account, may use only half of the hash queue, and one
// address only half of that.
func (a *Authenticator) checkAgainstPasswordRecord(ctx context.Context, untrusted bool, record []byte, password string) (bool, error) {
	if untrusted {
		release, ok := a.untrustedHashQueueSlots.TryAcquire(slots.Anonymous(sourceFromContext(ctx).addr))
		if !ok {
			return false, ErrHasherBusy
		}
		defer release()
	}
	if len(record) == 0 {
		record = a.dummyPasswordRecord
	}
	return a.cfg.PasswordHasher.VerifyPassword(ctx, record, password)
}

// guessCacheKey returns the cache key for one caller's guess against one version of an account.
// Changing the password or removing the account therefore invalidates the cached result.
func (a *Authenticator) guessCacheKey(caller string, user circlestate.Account, password string) [32]byte {
	m := hmac.New(sha256.New, a.guessCacheHMACKey[:])
	for _, s := range []string{caller, string(user.ID), password} {
		m.Write(binary.BigEndian.AppendUint64(nil, uint64(len(s))))
		m.Write([]byte(s))
	}
	m.Write(binary.BigEndian.AppendUint64(nil, user.ModifiedAtIndex))
	return [32]byte(m.Sum(nil))
}

func (a *Authenticator) accountByLogin(name string) (user circlestate.Account, ok bool, err error) {
	err = a.readCircleState(func(v circlestate.View) { user, ok = v.AccountByName(name) })
	return user, ok, err
}

func (a *Authenticator) searchByName(typed string) (user circlestate.Account, ok bool, err error) {
	err = a.readCircleState(func(v circlestate.View) { user, ok = fuzzyFindAccount(v, typed, a.cachedSpellings) })
	return user, ok, err
}

// accountByID returns the account with the given ID. It returns ErrUnknownAccount if the account
// does not exist or was removed.
func (a *Authenticator) accountByID(id ident.AccountID) (user circlestate.Account, err error) {
	var ok bool
	err = a.readCircleState(func(v circlestate.View) { user, ok = v.Account(id) })
	if err == nil && (!ok || user.IsRemoved) {
		err = ErrUnknownAccount
	}
	return user, err
}

// readCircleState calls fn with a view of the circle state. It returns an error if the view met a
// corrupt record, in which case the results of fn must not be used.
func (a *Authenticator) readCircleState(fn func(circlestate.View)) error {
	err := a.cfg.CircleState.ViewCircleState(func(v circlestate.View) error {
		fn(v)
		return v.Err()
	})
	if err != nil {
		return fmt.Errorf("account: read circle state: %w", err)
	}
	return nil
}
