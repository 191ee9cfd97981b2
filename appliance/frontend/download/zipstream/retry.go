package zipstream

import (
	"context"
	"time"
)

const (
	maxRetries = 3 // the retries follow pauses of one, two and four seconds
	// retryCooldown is how long a [Retrier] stops retrying after one operation has failed all of
	// its retries.
	retryCooldown = time.Minute
)

// Retrier retries failed reads for a caller that saves many files, so that a connection outage of a
// few seconds loses no file. After one file has failed all of its retries, the Retrier stops
// retrying for a while, so a thousand unavailable files cause no more delay than one. The zero
// value is ready to use.
type Retrier struct{ gaveUpAt time.Time }

// Do calls fn, and calls it again after a pause for as long as fn returns true, up to maxRetries
// times. If the retries of an earlier call were exhausted within the last minute, it calls fn only
// once.
func (r *Retrier) Do(ctx context.Context, fn func() (retry bool)) {
	for attempt := 0; fn() && time.Since(r.gaveUpAt) > retryCooldown; attempt++ {
		if attempt == maxRetries {
			r.gaveUpAt = time.Now()
			return
		}
		select {
		case <-time.After(time.Second << attempt):
		case <-ctx.Done():
			return
		}
	}
}
