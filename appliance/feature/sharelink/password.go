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

// MaxWrong is how many wrong passwords one link takes within an hour, at one box.
const MaxWrong = 10

// Unlock checks a password, and returns what the browser is to show from then on. Errors are
// account.ErrWrong and *account.SlowError.
func (v *Visit) Unlock(ctx context.Context, password string) (proof string, err error) {
	at, wait := v.links.tries.begin(v.Hash)
	if wait > 0 {
		return "", &account.SlowError{Wait: wait}
	}
	right, err := v.links.cfg.Hasher.Check(ctx, v.Password, password)
	if err == nil && !right {
		return "", account.ErrWrong
	}
	if v.links.tries.undo(v.Hash, at); err != nil {
		return "", err
	}
	return v.proof(), nil
}

// proof holds at every box, until the link gets another password.
func (v *Visit) proof() string { return hex.EncodeToString(mac(v.Password, "proof", v.Key)) }

// Admits reports whether the link has no password, or Unlock has given this proof.
func (v *Visit) Admits(proof string) bool {
	return len(v.Password) == 0 || subtle.ConstantTimeCompare([]byte(proof), []byte(v.proof())) == 1
}

// tries are the passwords of the last hour that were wrong, or are being looked at.
type tries struct {
	mu sync.Mutex // guards at
	at map[Hash][]time.Time
}

// begin counts one, or says how long it has to wait.
func (t *tries) begin(link Hash) (at time.Time, wait time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	old := func(at time.Time) bool { return time.Since(at) >= time.Hour }
	maps.DeleteFunc(t.at, func(_ Hash, list []time.Time) bool { return len(list) == 0 || old(list[len(list)-1]) })
	if t.at == nil {
		t.at = map[Hash][]time.Time{}
	}
	if t.at[link] = slices.DeleteFunc(t.at[link], old); len(t.at[link]) >= MaxWrong {
		return at, time.Hour - time.Since(t.at[link][0])
	}
	at = time.Now()
	t.at[link] = append(t.at[link], at)
	return at, 0
}

func (t *tries) undo(link Hash, at time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if i := slices.Index(t.at[link], at); i >= 0 {
		t.at[link] = slices.Delete(t.at[link], i, i+1)
	}
}
