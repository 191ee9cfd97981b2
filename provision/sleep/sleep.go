// Package sleep implements waits that a context can cancel, as used between retries and polls, and
// wakes a goroutine that waits on a channel. It imports only the standard library.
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

// UntilWoken waits until wake delivers a value or is closed, until d has passed, or until ctx is done.
func UntilWoken(ctx context.Context, wake <-chan struct{}, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-wake:
	case <-time.After(d):
	}
}

// Wake sends on c without blocking. On a channel of capacity 1, one signal stays pending until the
// receiver is ready, and further ones are dropped.
func Wake(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
