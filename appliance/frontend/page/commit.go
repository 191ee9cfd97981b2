package page

import (
	"context"
	"time"
)

// commitTimeout is how long a page waits for the circle to decide something; then it
// says that too few houses are in reach.
const commitTimeout = 10 * time.Second

// WithCommitTimeout bounds the time of what the circle has to decide, so that nobody looks at
// a page that does not come.
func WithCommitTimeout(fn Handler) Handler {
	return func(q *Request) error {
		ctx, cancel := context.WithTimeout(q.R.Context(), commitTimeout)
		defer cancel()
		q.R = q.R.WithContext(ctx)
		return fn(q)
	}
}

const (
	visibilityTimeout      = 5 * time.Second
	visibilityPollInterval = 200 * time.Millisecond
)

// WaitUntilVisible waits a moment until what was decided shows, so that the next page does not
// tell of how it was before.
func (q *Request) WaitUntilVisible(isVisible func(context.Context) bool) {
	ctx, cancel := context.WithTimeout(q.R.Context(), visibilityTimeout)
	defer cancel()
	for !isVisible(ctx) {
		select {
		case <-ctx.Done():
			return
		case <-time.After(visibilityPollInterval):
		}
	}
}
