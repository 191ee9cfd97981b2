package peer

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/network/transport/transporttest"
)

func TestTracker_TracksLivenessAndRTT(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := NewTracker("self", time.Now)
		l.AddMembers([]ident.BoxID{"self", "far", "near", "away"})
		if l.IsOnline("away") || !l.MayBeOnline("away") {
			t.Error("at a start nobody is there, and everybody may be")
		}
		l.RecordHeartbeat("away", time.Now(), 0)
		time.Sleep(OfflineTimeout)
		l.ForgetRTT("away")
		l.RecordHeartbeat("far", time.Now(), time.Second)
		l.RecordHeartbeat("near", time.Now(), time.Millisecond)
		if got := l.SortByRTT(l.OtherMembers()); !slices.Equal(got, []ident.BoxID{"near", "far", "away"}) || l.MayBeOnline("away") || !l.IsOnline("far") {
			t.Errorf("by distance: %q; away may be there: %v", got, l.MayBeOnline("away"))
		}
	})
}

func TestCallList_ReturnsCompleteListOrError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mesh, open := transporttest.NewMemNetwork(1), make(chan struct{})
		defer mesh.Close()
		close(open)
		ServeList(RPC{mesh.Join("b"), slog.New(slog.DiscardHandler), open}, "count", func(_ context.Context, _ ident.BoxID, n int) ([]int, error) {
			if n < 0 {
				return []int{1}, errors.New("cannot count that")
			}
			return make([]int, n), nil
		})
		a := RPC{Net: mesh.Join("a")}
		for _, n := range []int{-1, 0, listPageSize, 2*listPageSize + 1} {
			if got, err := CallList[int](t.Context(), a, "b", "count", n); len(got) != max(n, 0) || (err != nil) != (n < 0) {
				t.Errorf("%d: got %d, %v", n, len(got), err)
			}
		}
	})
}
