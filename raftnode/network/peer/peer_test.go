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
	"redhen/raftnode/network/transport"
)

func TestWhoIsThere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := NewList("self", time.Now)
		l.Add([]ident.BoxID{"self", "far", "near", "away"})
		if l.There("away") || !l.MayBeThere("away") {
			t.Error("at a start nobody is there, and everybody may be")
		}
		l.Hear("away", time.Now(), 0)
		time.Sleep(AwayAfter)
		l.FellSilent("away")
		l.Hear("far", time.Now(), time.Second)
		l.Hear("near", time.Now(), time.Millisecond)
		if got := l.Nearest(l.Others()); !slices.Equal(got, []ident.BoxID{"near", "far", "away"}) || l.MayBeThere("away") || !l.There("far") {
			t.Errorf("by distance: %q; away may be there: %v", got, l.MayBeThere("away"))
		}
	})
}

func TestAListComesWholeOrNotAtAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mesh, open := transport.NewMesh(1), make(chan struct{})
		defer mesh.Close()
		close(open)
		ServeList(Line{mesh.Join("b"), slog.New(slog.DiscardHandler), open}, "count", func(_ context.Context, _ ident.BoxID, n int) ([]int, error) {
			if n < 0 {
				return []int{1}, errors.New("cannot count that")
			}
			return make([]int, n), nil
		})
		a := Line{Net: mesh.Join("a")}
		for _, n := range []int{-1, 0, listPart, 2*listPart + 1} {
			if got, err := CallList[int](t.Context(), a, "b", "count", n); len(got) != max(n, 0) || (err != nil) != (n < 0) {
				t.Errorf("%d: got %d, %v", n, len(got), err)
			}
		}
	})
}
