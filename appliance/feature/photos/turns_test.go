package photos

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/feature/photos/thumbstore"
)

func TestWorkAheadOfTimeGivesWayToPeople(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		decoder := make(chan struct{}, 1)
		work := func(ctx context.Context) error {
			enter(context.Background(), decoder)
			defer leave(decoder)
			pause(ctx, 10*time.Second)
			return ctx.Err()
		}
		turns, begun, done := newTurns(), time.Now(), make(chan error)
		for range 2 {
			go func() { done <- turns.later(t.Context(), picture{key: 1}, work) }()
		}
		time.Sleep(time.Second)
		if turns.now(t.Context(), picture{key: 2}, work); time.Since(begun) != 11*time.Second {
			t.Errorf("the person has it after %v", time.Since(begun))
		}
		for _, want := range []time.Duration{21 * time.Second, 31 * time.Second} {
			if err := <-done; err != nil || time.Since(begun) != want {
				t.Errorf("other work ends after %v, want %v: %v", time.Since(begun), want, err)
			}
		}
	})
}

func TestRecentPicturesAreBounded(t *testing.T) {
	var r recent
	for key := range 20 {
		r.put(picture{key: thumbstore.Key(key)}, make([]byte, 1<<20))
		r.get(picture{key: 0})
	}
	_, used := r.get(picture{key: 0})
	_, old := r.get(picture{key: 1})
	if !used || old || len(r.kept) != recentBytes>>20 {
		t.Errorf("%d are kept: the used one %v, an old one %v", len(r.kept), used, old)
	}
}
