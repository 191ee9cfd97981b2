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
