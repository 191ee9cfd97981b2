package photos

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/feature/photos/thumbstore"
	"redhen/provision/sleep"
)

func TestScheduler_ForegroundPreemptsBackground(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		decoder := make(chan struct{}, 1)
		work := func(ctx context.Context) error {
			acquireSem(context.Background(), decoder)
			defer releaseSem(decoder)
			_ = sleep.For(ctx, 10*time.Second)
			return ctx.Err()
		}
		scheduler, start, done := newPriorityScheduler(), time.Now(), make(chan error)
		for range 2 {
			go func() { done <- scheduler.runBackground(t.Context(), imageKey{key: 1}, work) }()
		}
		time.Sleep(time.Second)
		if scheduler.runForeground(t.Context(), imageKey{key: 2}, work); time.Since(start) != 11*time.Second {
			t.Errorf("the person has it after %v", time.Since(start))
		}
		for _, want := range []time.Duration{21 * time.Second, 31 * time.Second} {
			if err := <-done; err != nil || time.Since(start) != want {
				t.Errorf("other work ends after %v, want %v: %v", time.Since(start), want, err)
			}
		}
	})
}

func TestImageCache_EvictsLeastRecentlyUsed(t *testing.T) {
	var r lruImageCache
	for key := range 20 {
		r.put(imageKey{key: thumbstore.Key(key)}, make([]byte, 1<<20))
		r.get(imageKey{key: 0})
	}
	_, used := r.get(imageKey{key: 0})
	_, old := r.get(imageKey{key: 1})
	if !used || old || len(r.entries) != maxImageCacheBytes>>20 {
		t.Errorf("%d are kept: the used one %v, an old one %v", len(r.entries), used, old)
	}
}
