package sleep

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestFor_EndsWithDurationOrContext(t *testing.T) {
	for _, c := range []struct {
		d, timeout, want time.Duration
		err              error
	}{
		{time.Second, time.Minute, time.Second, nil},
		{time.Minute, time.Second, time.Second, context.DeadlineExceeded},
		{-time.Second, time.Minute, 0, nil},
		{0, 0, 0, context.DeadlineExceeded},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), c.timeout)
			defer cancel()
			start := time.Now()
			if err := For(ctx, c.d); !errors.Is(err, c.err) || time.Since(start) != c.want {
				t.Errorf("%+v: %v after %v", c, err, time.Since(start))
			}
		})
	}
}

func TestWake_KeepsOneSignalPending(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 90*time.Second)
		defer cancel()
		wake, start := make(chan struct{}, 1), time.Now()
		Wake(wake)
		Wake(wake)
		// The signal ends the first wait, the duration the second, and the context the third.
		for _, want := range []time.Duration{0, time.Minute, 90 * time.Second} {
			if UntilWoken(ctx, wake, time.Minute); time.Since(start) != want {
				t.Errorf("the wait ended after %v, want %v", time.Since(start), want)
			}
		}
	})
}
