package raftnode_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"testing"
	"time"

	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/raftnodetest"
	"redhen/raftnode/storage/chunk"
)

func TestAFullHousePassesBytesOn(t *testing.T) {
	inTight(t, "a b c", func(w tight) {
		w.removes("old", noise(1, 3*unit))
		for name, tc := range map[string]struct {
			room int64
			data []byte
		}{"byte": {-1, []byte("x")}, "chunk": {0, noise(2, unit)}, "partly here": {chunk.Size, noise(3, 5*chunk.Size)}} {
			w.a.SetRoom(tc.room)
			if kept, err := w.writes(name, tc.data, 0); err != nil || kept != 2 {
				w.Fatalf("%s: kept in %d houses, %v", name, kept, err)
			}
			mustGet(w.T, w.ctx, w.a, w.files, name, tc.data)
		}
		w.at(noise(3, 5*chunk.Size)[4*chunk.Size:], "b c")
		w.left("old")
		w.a.SetRoom(9 * chunk.Size)
		w.whole()
	})
}

// midway is a reader of nothing, at which something happens.
type midway func()

func (m midway) Read([]byte) (int, error) {
	time.Sleep(time.Second)
	m()
	return 0, io.EOF
}

// uploads two chunks at a.
func (w tight) uploads(between midway) error {
	r := io.MultiReader(bytes.NewReader(noise(8, chunk.Size)), between, bytes.NewReader(noise(9, unit)))
	_, err := w.a.Node.Space(w.files).UploadFor(w.ctx, w.a.Account, r, 0)
	return err
}

func TestClearingLeavesWhatPassesThrough(t *testing.T) {
	inTight(t, "a b c", func(w tight) {
		w.removes("old", noise(1, unit))
		w.a.SetRoom(-unit)
		w.c.Box("b").SetRoom(2 * chunk.Size)
		w.c.Box("c").SetRoom(2 * chunk.Size)
		w.must(w.uploads(w.purgeAll))
		w.at(noise(1, unit), "")
		w.at(noise(8, chunk.Size), "b c")
	})
}

func TestWhatPassedComesBackWhenOthersFillUp(t *testing.T) {
	inTight(t, "a b c", func(w tight) {
		w.removes("old", noise(1, 2*chunk.Size))
		w.a.SetRoom(0)
		w.must(w.uploads(w.fill))
		w.at(noise(8, chunk.Size), "a b c")
	})
}

func TestWhatDidNotFitLeavesTheOthers(t *testing.T) {
	inTight(t, "a b c", func(w tight) {
		w.removes("too little", noise(1, unit))
		w.a.SetRoom(0)
		if err := w.uploads(w.fill); !errors.Is(err, chunk.ErrFull) {
			w.Errorf("without room anywhere: %v", err)
		}
		time.Sleep(5 * time.Second)
		w.at(noise(8, chunk.Size), "")
		w.left("too little")
	})
}

func TestWhatPassedIsNotAnsweredAsKeptHere(t *testing.T) {
	inTight(t, "a b c", func(w tight) {
		w.a.SetRoom(0)
		op, err := w.a.PutOp(w.ctx, w.files, "new", noise(1, unit))
		w.must(err)
		w.c.Box("c").Crash()
		if _, kept, err := w.a.Node.Space(w.files).Write(w.ctx, w.a.Account, op, 0); err == nil || kept != 0 {
			w.Errorf("kept in %d houses, %v", kept, err)
		}
		w.a.SetRoom(unit) // it waits for no house that may have burnt
		time.Sleep(time.Minute)
		mustGet(w.T, w.ctx, w.c.Box("b"), w.files, "new", noise(1, unit))
	})
}

func TestWhatCannotFitIsKnownBefore(t *testing.T) {
	inTight(t, "a b c", func(w tight) {
		w.removes("old", noise(1, 2*chunk.Size))
		mustPut(w.T, w.ctx, w.a, w.files, "there", noise(2, 2*chunk.Size+9))
		w.whole()
		fits := func(what string, size int64, want error) {
			if err := w.a.Node.Space(w.files).Fits(w.ctx, w.a.Account, size); !errors.Is(err, want) {
				w.Errorf("%s: %v, want %v", what, err, want)
			}
		}
		w.fill()
		fits("in the place of removed files", chunk.Size+1, nil)
		fits("more than those", 2*chunk.Size+1, chunk.ErrFull)
		fits("perhaps the same again", 2*chunk.Size+9, nil)
		w.c.Box("b").SetRoom(20e9)
		fits("at one other house", 10e9, chunk.ErrFull)
		w.c.Box("c").SetRoom(10e9)
		fits("at two", 10e9, nil)
		if got := w.a.Node.Space(w.files).FreeElsewhere(w.ctx); got != 10e9 {
			w.Errorf("free elsewhere: %d", got)
		}
		w.left("old")
	})
}

func TestNoCommandWaitsForEver(t *testing.T) {
	inTight(t, "a b", func(w tight) {
		w.c.Box("b").Crash()
		ctx, end := context.WithCancel(context.Background())
		defer time.AfterFunc(time.Minute, end).Stop()
		if _, err := w.a.Node.Command(ctx, circlestate.Command{SetBox: &circlestate.SetBox{}}); !errors.Is(err, raftnode.ErrApart) || ctx.Err() != nil {
			w.Errorf("%v; the caller: %v", err, ctx.Err())
		}
	})
}

func TestBytesPassToOldBoxes(t *testing.T) {
	inCircle(t, []string{"a", "b", "c"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		w := tight{t, ctx, c, c.Box("a"), newSpace(t, ctx, c, 3)}
		w.a.SetRoom(0)
		w.fits(noise(1, unit), unit)
		if err := w.a.Node.Space(w.files).Fits(ctx, w.a.Account, 10e9); !errors.Is(err, raftnode.ErrOldBox) {
			t.Errorf("very much, for boxes that do not tell their room: %v", err)
		}
	})
}
