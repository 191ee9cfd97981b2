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

// Errors that a door turns into sentences. See also SlowError.
var (
	// ErrWrong says that name and password do not belong together; never which is wrong.
	ErrWrong = errors.New("account: wrong name or password")
	// ErrSession says that a session is not, or no longer, good: log in again.
	ErrSession = errors.New("account: no valid session")
	// ErrBusy says that too many passwords are being checked just now.
	ErrBusy = errors.New("account: too many passwords are being checked")
	// ErrUnknown says that there is no such account.
	ErrUnknown = errors.New("account: no such account")
	// ErrNotKeeper says that the account has no keeper's key, or lost it with a forgotten password.
	ErrNotKeeper = errors.New("account: no keeper's key")
)

// SlowError says that a guess was not even looked at, and when to try again.
type SlowError struct{ Wait time.Duration }

// Error names the time left.
func (e *SlowError) Error() string {
	return fmt.Sprintf("account: too many wrong passwords, wait %s", e.Wait.Round(time.Second))
}

// MustWait reports whether err says that a password was not looked at, and how long to
// wait then: whole seconds, at least one.
func MustWait(err error) (time.Duration, bool) {
	if slow, ok := errors.AsType[*SlowError](err); ok {
		return max(time.Second, (slow.Wait + time.Second - 1).Truncate(time.Second)), true
	}
	return busyWait, errors.Is(err, ErrBusy)
}

// RetryAfter is MustWait for a door, which then answers 429: it sets the header of that name.
func RetryAfter(h http.Header, err error) bool {
	wait, ok := MustWait(err)
	if ok {
		h.Set("Retry-After", strconv.Itoa(int(wait/time.Second)))
	}
	return ok
}

// busyWait is about how long a full line of hashes takes on a small board.
const busyWait = 5 * time.Second

// Directory gives a look at the directory; *raftnode.Node does.
type Directory interface {
	// Directory calls fn with a view that holds until fn returns.
	Directory(fn func(circlestate.View) error) error
}

// Config is what Accounts needs.
type Config struct {
	// Key signs the sessions that this box issues. Required.
	Key ident.Key
	// Directory is required.
	Directory Directory
	// Hasher is required; a box has one, so that its memory is bounded.
	Hasher *Hasher
	// Logouts has the sessions that were ended; nil: they end at this box alone, while it runs.
	Logouts *revocation.Book
	// KnownFile keeps the addresses at which people logged in; empty: none does.
	KnownFile string
	// Seen hears that a person has shown themselves: by a log-in, or by their password for something
	// that they sign. A program that sends a password by itself is no person. nil: nobody listens.
	Seen func(ident.AccountID)
	// Date is the time by which sessions and codes end, which other boxes share; nil means Now.
	Date func() time.Time
	// Now is the clock; nil means time.Now.
	Now func() time.Time
	// Logger hears when guessing is slowed down; nil means none.
	Logger *slog.Logger
}

// Accounts answers who somebody is. It is safe for concurrent use.
type Accounts struct {
	cfg      Config
	guard    *throttle.Guard
	outside  chan struct{} // the places in the line of hashes that strangers may take
	verdicts *verdicts
	codes    *once // that logged somebody in here
	knocks   *once // whose password was collected here
	flights  singleflight.Group
	spelled  memory
	secret   [32]byte // keys verdicts; drawn at start
	nobody   []byte   // a password record that nothing matches
}

// New returns Accounts over a directory.
func New(cfg Config) (*Accounts, error) {
	if cfg.Key.IsZero() || cfg.Directory == nil || cfg.Hasher == nil {
		return nil, errors.New("account: key, directory and hasher are required")
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Date == nil {
		cfg.Date = cfg.Now
	}
	if cfg.Seen == nil {
		cfg.Seen = func(ident.AccountID) {}
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	if cfg.Logouts == nil {
		cfg.Logouts = revocation.Open(revocation.Config{})
	}
	a := &Accounts{
		cfg: cfg, guard: throttle.New(throttle.Config{File: cfg.KnownFile, Now: cfg.Now, Logger: cfg.Logger}), outside: make(chan struct{}, maxQueue/2),
		verdicts: newVerdicts(cfg.Now), codes: newOnce(cfg.Date), knocks: newOnce(cfg.Date), nobody: cfg.Hasher.nobody(),
	}
	rand.Read(a.secret[:]) // never fails (crypto/rand, Go 1.24)
	return a, nil
}

// Login checks the account's own password and issues a session; a name is any that Find
// knows. The errors are
// ErrWrong, *SlowError, ErrBusy, ctx's, or the directory's.
func (a *Accounts) Login(ctx context.Context, name, password string) (token string, s Session, err error) {
	person, err := a.check(ctx, name, password, holderFirst)
	if err != nil {
		return "", Session{}, err
	}
	token, s = a.begin(person)
	return token, s, nil
}

// CheckPassword returns the account if the password is its own or that of one of
// its devices. It is for doors that send the password with every request: only the
// first use of an account's own password costs a hash, a device's never does, and never waits.
// The errors are those of Login.
func (a *Accounts) CheckPassword(ctx context.Context, name, password string) (ident.AccountID, error) {
	if secret, ok := cleanDevicePassword(password); ok {
		var person circlestate.Account
		err := a.look(func(v circlestate.View) {
			var known bool
			if person, known = v.AccountByName(CleanName(name)); !known {
				person, _ = search(v, name, a.spelled.spell)
			}
		})
		if err != nil {
			return "", err
		}
		if !matchDevice(person.Devices, secret) {
			return a.namesakeWith(name, secret)
		}
		return person.ID, nil
	}
	person, err := a.check(ctx, name, password, asEverHere)
	return person.ID, err
}

// checkOne finds the account and checks its own password: each new guess is counted
// before it is hashed; the same guess again, right or wrong, costs nothing.
func (a *Accounts) checkOne(ctx context.Context, name, password string) (circlestate.Account, error) {
	if len(password) > maxPassword || len(name) > maxPassword {
		return circlestate.Account{}, ErrWrong
	}
	person, known, err := a.byName(CleanName(name))
	named := known
	if err == nil && !named {
		person, known, err = a.search(name)
	}
	if err != nil {
		return circlestate.Account{}, err
	}
	try := a.try(ctx, name, person)
	key := a.verdictKey(fmt.Sprint(try), person, password)
	// Invariant: who has to wait learns nothing of verdicts, or could guess at those without end.
	right, judged, wait := false, false, a.guard.Wait(try)
	if wait == 0 {
		right, judged = a.verdicts.get(key)
	}
	if named && !right {
		a.search(name) // as for any other name, so that time does not tell
	}
	switch {
	case wait > 0:
		err = &SlowError{wait}
	case !judged:
		right, err = a.judge(ctx, key, try, person, password)
	}
	switch {
	case err != nil:
		return circlestate.Account{}, err
	case !right || !known:
		return circlestate.Account{}, ErrWrong
	}
	return person, nil
}

// whose is what guesses are counted by: the account, however its name is spelled, or a name
// that is nobody's.
func whose(typed string, person circlestate.Account) string {
	if person.ID != "" {
		return string(person.ID)
	}
	return "? " + strings.Join(loosely(translit.Words(bare(typed))), "")
}

// judge hashes once for all who ask the same thing at the same time. The hash goes
// on when one of them leaves.
func (a *Accounts) judge(ctx context.Context, key [32]byte, try throttle.Try, person circlestate.Account, password string) (bool, error) {
	done := a.flights.DoChan(string(key[:]), func() (any, error) {
		turn, wait := a.guard.Begin(try)
		if wait > 0 {
			return false, &SlowError{wait}
		}
		right, err := a.hash(context.WithoutCancel(ctx), turn.Stranger(), person.Password, password)
		if err != nil {
			turn.Undo()
			return false, err
		}
		if right {
			turn.Right()
		}
		a.verdicts.put(key, right)
		return right, nil
	})
	select {
	case <-ctx.Done():
		return false, ctx.Err()
	case r := <-done:
		return r.Val.(bool), r.Err
	}
}

// hash checks a password against a record, which may be empty.
func (a *Accounts) hash(ctx context.Context, stranger bool, record []byte, password string) (bool, error) {
	if stranger {
		select {
		case a.outside <- struct{}{}:
			defer func() { <-a.outside }()
		default:
			return false, ErrBusy
		}
	}
	if len(record) == 0 {
		record = a.nobody
	}
	return a.cfg.Hasher.Check(ctx, record, password)
}

// verdictKey names the guess of one caller against one version of an account, so that a changed
// password or a removed account makes it void.
func (a *Accounts) verdictKey(who string, person circlestate.Account, password string) [32]byte {
	m := hmac.New(sha256.New, a.secret[:])
	for _, s := range []string{who, string(person.ID), password} {
		m.Write(binary.BigEndian.AppendUint64(nil, uint64(len(s))))
		m.Write([]byte(s))
	}
	m.Write(binary.BigEndian.AppendUint64(nil, person.Version))
	return [32]byte(m.Sum(nil))
}

func (a *Accounts) byName(name string) (person circlestate.Account, ok bool, err error) {
	err = a.look(func(v circlestate.View) { person, ok = v.AccountByName(name) })
	return person, ok, err
}

func (a *Accounts) search(typed string) (person circlestate.Account, ok bool, err error) {
	err = a.look(func(v circlestate.View) { person, ok = search(v, typed, a.spelled.spell) })
	return person, ok, err
}

func (a *Accounts) byID(id ident.AccountID) (person circlestate.Account, err error) {
	var ok bool
	err = a.look(func(v circlestate.View) { person, ok = v.Account(id) })
	if err == nil && (!ok || person.Removed) {
		err = ErrUnknown
	}
	return person, err
}

// look takes nothing from a view that met a damaged record.
func (a *Accounts) look(fn func(circlestate.View)) error {
	err := a.cfg.Directory.Directory(func(v circlestate.View) error {
		fn(v)
		return v.Err()
	})
	if err != nil {
		return fmt.Errorf("account: look into the directory: %w", err)
	}
	return nil
}
