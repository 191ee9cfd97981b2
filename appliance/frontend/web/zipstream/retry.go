package zipstream

import (
	"context"
	"time"
)

const (
	maxRetries    = 3 // after one, two and four seconds
	retryCooldown = time.Minute
)

// Retrier is that of one who saves many files: a line that is gone for seconds costs none
// of them, and a thousand that are missing cost the seconds of one. The zero value is ready.
type Retrier struct{ gaveUpAt time.Time }

// Do calls fn, and again after a pause while it says that this may help; but only once
// when pauses were in vain within the last minute.
func (p *Retrier) Do(ctx context.Context, fn func() (retry bool)) {
	for attempt := 0; fn() && time.Since(p.gaveUpAt) > retryCooldown; attempt++ {
		if attempt == maxRetries {
			p.gaveUpAt = time.Now()
			return
		}
		select {
		case <-time.After(time.Second << attempt):
		case <-ctx.Done():
			return
		}
	}
}
