package sharelink

import (
	"context"
	"crypto/subtle"
	"encoding/hex"
	"maps"
	"slices"
	"sync"
	"time"

	"redhen/appliance/account"
)

// MaxWrongPasswordsPerHour is the number of wrong passwords that one box accepts for one link
// within an hour.
const MaxWrongPasswordsPerHour = 10

// Unlock checks the password of a link and returns a proof that the browser presents on later
// requests. It returns [account.ErrWrongCredentials] for a wrong password and an
// [account.ThrottledError] after too many attempts.
func (v *Visit) Unlock(ctx context.Context, password string) (proof string, err error) {
	at, wait := v.manager.passwordLimiter.recordAttempt(v.KeyHash)
	if wait > 0 {
		return "", &account.ThrottledError{Wait: wait}
	}
	correct, err := v.manager.cfg.PasswordHasher.VerifyPassword(ctx, v.PasswordRecord, password)
	if err == nil && !correct {
		return "", account.ErrWrongCredentials
	}
	if v.manager.passwordLimiter.forgetAttempt(v.KeyHash, at); err != nil {
		return "", err
	}
	return v.passwordProof(), nil
}

// passwordProof returns the token with which a browser proves that it has entered the link's
// password. The token is valid at every box until the password changes.
func (v *Visit) passwordProof() string {
	return hex.EncodeToString(computeMAC(v.PasswordRecord, "proof", v.Key))
}

// IsUnlockedBy reports whether the link has no password or proof was returned by [Visit.Unlock].
func (v *Visit) IsUnlockedBy(proof string) bool {
	return len(v.PasswordRecord) == 0 || subtle.ConstantTimeCompare([]byte(proof), []byte(v.passwordProof())) == 1
}

// passwordAttemptLimiter records the password attempts of the last hour that failed or are still being
// checked.
type passwordAttemptLimiter struct {
	mu       sync.Mutex // guards attempts
	attempts map[KeyHash][]time.Time
}

// recordAttempt records a password attempt for a link and returns its time. If the link has reached
// MaxWrongPasswordsPerHour, it instead returns how long the caller must wait.
func (l *passwordAttemptLimiter) recordAttempt(link KeyHash) (at time.Time, wait time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	expired := func(at time.Time) bool { return time.Since(at) >= time.Hour }
	maps.DeleteFunc(l.attempts, func(_ KeyHash, list []time.Time) bool { return len(list) == 0 || expired(list[len(list)-1]) })
	if l.attempts == nil {
		l.attempts = map[KeyHash][]time.Time{}
	}
	if l.attempts[link] = slices.DeleteFunc(l.attempts[link], expired); len(l.attempts[link]) >= MaxWrongPasswordsPerHour {
		return at, time.Hour - time.Since(l.attempts[link][0])
	}
	at = time.Now()
	l.attempts[link] = append(l.attempts[link], at)
	return at, 0
}

// forgetAttempt removes an attempt that should not count as a wrong password.
func (l *passwordAttemptLimiter) forgetAttempt(link KeyHash, at time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if i := slices.Index(l.attempts[link], at); i >= 0 {
		l.attempts[link] = slices.Delete(l.attempts[link], i, i+1)
	}
}
