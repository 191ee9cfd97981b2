// Package sleep implements a wait that a context can cancel, as used between retries and polls. It
// imports only the standard library.
package sleep

import (
	"context"
	"time"
)

// For waits until d has passed or ctx is done, and returns ctx.Err(). It returns at once if d is
// zero or negative.
func For(ctx context.Context, d time.Duration) error {
	if d > 0 {
		select {
		case <-time.After(d):
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}
