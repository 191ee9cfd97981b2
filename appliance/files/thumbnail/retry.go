package thumbnail

import (
	"errors"
	"fmt"
	"sync"
	"time"
)

// ErrRetryLater indicates that the child process timed out, was killed or crashed, now or recently.
// The box may only have been busy or low on memory, so callers must not store the failure.
var ErrRetryLater = errors.New("thumbnail generation was interrupted")

var errChildCrashed = fmt.Errorf("%w: the process crashed", ErrRetryLater)

const (
	minRetryDelay    = time.Minute // after the second failure; the first is retried without delay
	maxRetryDelay    = 6 * time.Hour
	maxTimeoutFactor = 4 // a retry may take up to this multiple of Config.ChildTimeout
	maxCrashes       = 3 // a file that crashes the decoder this often is undecodable
	maxRetryStates   = 4096
)

// retryKey separates small and large images of a file version, so that a full-screen image that
// times out does not delay the much cheaper thumbnail.
type retryKey struct {
	fileVersion string
	isLarge     bool
}

func (k cacheKey) retryKey() retryKey {
	return retryKey{k.fileVersion, min(k.size.Width, k.size.Height) > 512}
}

type retryState struct {
	failures, crashes int
	delay             time.Duration
	notBefore         time.Time
}

// retryTracker applies exponential back-off to files whose decoding was interrupted, so that they
// do not occupy the decoder on every request. The zero value is ready for concurrent use.
type retryTracker struct {
	mu     sync.Mutex
	states map[retryKey]retryState
}

// check returns the factor for the time limit of the next attempt, or ErrRetryLater if no attempt
// is due.
func (t *retryTracker) check(k retryKey, now time.Time) (timeoutFactor int, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.states[k]
	if now.Before(s.notBefore) {
		return 0, ErrRetryLater
	}
	return min(1+s.failures, maxTimeoutFactor), nil
}

// record notes the result of an attempt and reports whether that result is final.
func (t *retryTracker) record(k retryKey, now time.Time, err error) (isFinal bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if err != nil && !errors.Is(err, ErrRetryLater) {
		return false
	}
	s := t.states[k]
	delete(t.states, k)
	if errors.Is(err, errChildCrashed) {
		s.crashes++
	}
	if err == nil || s.crashes == maxCrashes {
		return true
	}
	if t.states == nil || len(t.states) == maxRetryStates { // forgotten files are only retried earlier
		t.states = map[retryKey]retryState{}
	}
	t.states[k] = retryState{s.failures + 1, s.crashes, min(max(2*s.delay, minRetryDelay), maxRetryDelay), now.Add(s.delay)}
	return false
}
