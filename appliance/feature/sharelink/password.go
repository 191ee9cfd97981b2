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

// MaxWrongPasswordsPerHour is how many wrong passwords one link takes within an hour, at one box.
const MaxWrongPasswordsPerHour = 10

// Unlock checks a password, and returns what the browser is to show from then on. Errors are
// account.ErrWrongCredentials and *account.ThrottledError.
func (v *Visit) Unlock(ctx context.Context, password string) (proof string, err error) {
	at, wait := v.manager.passwordLimiter.recordAttempt(v.Hash)
	if wait > 0 {
		return "", &account.ThrottledError{Wait: wait}
	}
	correct, err := v.manager.cfg.Hasher.VerifyPassword(ctx, v.Password, password)
	if err == nil && !correct {
		return "", account.ErrWrongCredentials
	}
	if v.manager.passwordLimiter.forgetAttempt(v.Hash, at); err != nil {
		return "", err
	}
	return v.passwordProof(), nil
}

// passwordProof holds at every box, until the link gets another password.
func (v *Visit) passwordProof() string {
	return hex.EncodeToString(computeMAC(v.Password, "proof", v.Key))
}

// IsUnlockedBy reports whether the link has no password, or Unlock has given this proof.
func (v *Visit) IsUnlockedBy(proof string) bool {
	return len(v.Password) == 0 || subtle.ConstantTimeCompare([]byte(proof), []byte(v.passwordProof())) == 1
}

// attemptLimiter are the passwords of the last hour that were wrong, or are being looked at.
type attemptLimiter struct {
	mu       sync.Mutex // guards at
	attempts map[KeyHash][]time.Time
}

// recordAttempt counts one, or says how long it has to wait.
func (t *attemptLimiter) recordAttempt(link KeyHash) (at time.Time, wait time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	expired := func(at time.Time) bool { return time.Since(at) >= time.Hour }
	maps.DeleteFunc(t.attempts, func(_ KeyHash, list []time.Time) bool { return len(list) == 0 || expired(list[len(list)-1]) })
	if t.attempts == nil {
		t.attempts = map[KeyHash][]time.Time{}
	}
	if t.attempts[link] = slices.DeleteFunc(t.attempts[link], expired); len(t.attempts[link]) >= MaxWrongPasswordsPerHour {
		return at, time.Hour - time.Since(t.attempts[link][0])
	}
	at = time.Now()
	t.attempts[link] = append(t.attempts[link], at)
	return at, 0
}

func (t *attemptLimiter) forgetAttempt(link KeyHash, at time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if i := slices.Index(t.attempts[link], at); i >= 0 {
		t.attempts[link] = slices.Delete(t.attempts[link], i, i+1)
	}
}
