package raftnode_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/raftnodetest"
)

func allDone(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// withAnOldBox runs a test in a circle of three, of which c reads level 1 alone.
func withAnOldBox(t *testing.T, test func(t *testing.T, ctx context.Context, c *raftnodetest.Circle)) {
	inCircle(t, []string{"a", "b", "c"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		waitAllVote(t, ctx, c.All(), ident.CircleShard)
		allDone(t, c.Box("c").Reads(ctx, 1), c.Box("b").Reads(ctx, 2), c.Box("a").Reads(ctx, 2))
		test(t, ctx, c)
	})
}

func TestNoNewCommandReachesTheLogOfAnOldBox(t *testing.T) {
	withAnOldBox(t, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		b := c.Box("b")
		cmd := circlestate.Command{ID: [16]byte{1}, By: b.Key.BoxID(), EndSpace: &circlestate.EndSpace{Space: 7}}
		if _, err := b.Node.Command(ctx, cmd); !errors.Is(err, raftnode.ErrOldBox) {
			t.Errorf("got %v, want ErrOldBox", err)
		}
		try, end := context.WithTimeout(ctx, 5*time.Second)
		defer end()
		if err := b.Node.CommandAtAnyLevel(try, cmd); err == nil {
			t.Error("the leader took it")
		}
	})
}

func TestTheLevelRisesWhenTheLastOldBoxIsOut(t *testing.T) {
	for name, out := range map[string]func(context.Context, *raftnodetest.Circle) error{
		"retired": func(ctx context.Context, c *raftnodetest.Circle) error { return c.Box("c").Retire(ctx) },
		"gone":    func(ctx context.Context, c *raftnodetest.Circle) error { return c.Gone(ctx, "c", "") },
		"taken over": func(ctx context.Context, c *raftnodetest.Circle) error {
			c.Box("b").Crash()
			c.Box("c").Crash()
			time.Sleep(10 * time.Second)
			return c.TakeOver(ctx, "a")
		},
	} {
		t.Run(name, func(t *testing.T) {
			withAnOldBox(t, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
				allDone(t, out(ctx, c))
				until(t, ctx, "level 2", func() bool { return c.Box("a").Node.Level() == 2 })
			})
		})
	}
}

func TestTheRiseUndoesNoSettings(t *testing.T) {
	withAnOldBox(t, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		a := c.Box("a")
		allDone(t, c.Gone(ctx, "c", ""))
		if !shardAt(t, ctx, a, ident.CircleShard).Leads || a.Node.Level() != 1 {
			t.Fatal("a is not about to raise the level")
		}
		c.Mesh.Partition([]ident.BoxID{a.Key.BoxID()}) // the change waits in the log for more than a beat
		time.AfterFunc(1200*time.Millisecond, c.Mesh.Heal)
		allDone(t, a.Set(ctx, func(s *circlestate.BoxSettings) { s.Given = 5 }))
		time.Sleep(5 * time.Second)
		allDone(t, a.Node.Directory(func(v circlestate.View) error {
			if got := v.BoxSettings(a.Key.BoxID()).Given; got != 5 || v.Level() != 2 {
				t.Errorf("given %d at level %d", got, v.Level())
			}
			return nil
		}))
	})
}

func TestWhatABoxReadBeforeItLeftDoesNotCount(t *testing.T) {
	withAnOldBox(t, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		a, b := c.Box("a"), c.Box("b")
		b.Crash()
		allDone(t, c.Gone(ctx, "b", ""))
		waitVoters(t, ctx, c, ident.CircleShard, 2)
		_, _, err := c.Place(ctx, "b")
		allDone(t, err, c.Box("c").Reads(ctx, 2))
		time.Sleep(5 * time.Second)
		if a.Node.Level() != 1 {
			t.Fatal("the level rose over b")
		}
		allDone(t, b.Start(), c.Home(ctx, "b"), b.Reads(ctx, 2))
		until(t, ctx, "level 2", func() bool { return a.Node.Level() == 2 })
	})
}

func TestAnAdmissionOutlivesTheRise(t *testing.T) {
	withAnOldBox(t, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		c.Mesh.Partition([]ident.BoxID{c.Box("a").Key.BoxID()})
		allDone(t, c.Box("c").Reads(ctx, 2))
		time.AfterFunc(time.Second, c.Mesh.Heal)
		_, err := c.Add(ctx, "d", "d house") // by a, which knows of level 1
		allDone(t, err)
	})
}
