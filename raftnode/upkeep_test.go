package raftnode_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/raftnodetest"
	"redhen/raftnode/storage/chunk"
)

// noise returns n bytes that repeat nothing, drawn from a seed.
func noise(seed byte, n int) []byte {
	b := make([]byte, n)
	rand.NewChaCha8([32]byte{seed}).Read(b) // never fails
	return b
}

// A scrub finds what has rotted and what is missing, and both are fetched from
// another house, although nobody has read them.
func TestAScrubMends(t *testing.T) {
	inThree(t, raftnodetest.Config{}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		mustPut(t, ctx, c.Box("a"), space, "photo", noise(1, 5<<20))
		wait(t, ctx, "complete", func() (bool, error) { return c.Complete(ctx, space) })
		b := c.Box("b")
		files := b.ChunkFiles()
		if len(files) < 5 {
			t.Fatalf("%d chunks", len(files))
		}
		if err := errors.Join(b.Disk.Flip(files[1], 7, 0), b.Disk.Remove(files[3])); err != nil {
			t.Fatal(err)
		}
		round, err := b.Node.Scrub(ctx, nil)
		if err != nil {
			t.Fatal(err)
		}
		if round.Bad != 1 || round.Left != 0 || round.Lists != 2 || round.BadLists != 0 {
			t.Errorf("got %+v", round)
		}
		wait(t, ctx, "complete", func() (bool, error) { return c.Complete(ctx, space) })
		c.Mesh.Partition([]ident.BoxID{b.Key.BoxID()})
		mustGet(t, ctx, b, space, "photo", noise(1, 5<<20))
		st, err := b.Node.Status(ctx)
		if err != nil || st.Care.Scrub.Last != round {
			t.Errorf("status: %+v, %v", st.Care.Scrub, err)
		}
		if sh := shardAt(t, ctx, b, space); sh.Mended != 1 || sh.Owes {
			t.Errorf("mended %d, owes %v", sh.Mended, sh.Owes)
		}
	})
}

// What no other house has is told, and owed until one has it.
func TestAScrubOfABoxThatIsAlone(t *testing.T) {
	inThree(t, raftnodetest.Config{}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		mustPut(t, ctx, c.Box("a"), space, "photo", noise(1, 3<<20))
		wait(t, ctx, "complete", func() (bool, error) { return c.Complete(ctx, space) })
		b := c.Box("b")
		c.Mesh.Partition([]ident.BoxID{b.Key.BoxID()})
		flipChunks(t, b)
		round, err := b.Node.Scrub(ctx, nil)
		if err != nil || round.Bad != 3 || round.Left != 3 {
			t.Fatalf("got %+v, %v", round, err)
		}
		if sh := shardAt(t, ctx, b, space); !sh.Owes {
			t.Error("it counts as a copy")
		}
		c.Mesh.Heal()
		until(t, ctx, "b owes nothing", func() bool { return !shardAt(t, ctx, b, space).Owes })
		if round, err = b.Node.Scrub(ctx, nil); err != nil || round.Bad != 0 || round.Left != 0 {
			t.Errorf("again: %+v, %v", round, err)
		}
	})
}

// A scrub finds a state file that has rotted, and a second copy, and either is made good without another house.
func TestAScrubFindsARottenState(t *testing.T) {
	burning(t, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		b := c.Box("b")
		time.Sleep(10 * time.Second) // it is flushed
		c.Mesh.Partition([]ident.BoxID{b.Key.BoxID()})
		for i, file := range []string{"-*.db.second", "-*.db"} {
			time.Sleep(time.Minute)
			flip(t, filepath.Join(b.Dir(), "shards", space.String()+file))
			if round, err := b.Node.Scrub(ctx, nil); err != nil || round.BadLists != 1 || round.Lists != 2 {
				t.Fatalf("%s: %+v, %v", file, round, err)
			}
			until(t, ctx, "the list is made good", func() bool {
				sh := shardAt(t, ctx, b, space)
				return sh.Rebuilt == i+1 && sh.Failed == ""
			})
		}
		c.Mesh.Heal()
	})
}

// here reports whether a chunk lies on a box's disk.
func here(b *raftnodetest.Box, h chunk.Hash) bool {
	f, err := b.Disk.OpenFile(filepath.Join(b.Dir(), "chunks", h.String()[:2], h.String()), os.O_RDONLY)
	if err == nil {
		f.Close()
	}
	return err == nil
}

// A disk confirms what it has not written, and loses it with the power. The box reads again what it wrote
// last and fetches what is bad: when the only other house burns afterwards, nothing is lost.
func TestWhatADiskOnlyConfirmedIsFetchedAgain(t *testing.T) {
	inCircle(t, []string{"a", "b"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		a, b := c.Box("a"), c.Box("b")
		waitAllVote(t, ctx, c.All(), ident.CircleShard)
		space := newSpace(t, ctx, c, 2)
		waitAllVote(t, ctx, c.All(), space)
		mustPut(t, ctx, a, space, "old", pattern(100_000))
		time.Sleep(3 * time.Minute)
		if err := b.Disk.Lie(); err != nil {
			t.Fatal(err)
		}
		for i := range 10 {
			if kept := mustPut(t, ctx, a, space, fmt.Sprint(i), pattern(100_000+i)); kept != 2 {
				t.Errorf("kept in %d houses", kept)
			}
		}
		b.CutPower()
		if err := b.Start(); err != nil {
			t.Fatal(err)
		}
		waitAllVote(t, ctx, c.All(), space)
		time.Sleep(10 * time.Second)
		until(t, ctx, "b is whole", func() bool { ok, err := c.Complete(ctx, space); return ok && err == nil })
		if err := a.Burn(); err != nil {
			t.Fatal(err)
		}
		for i := range 10 {
			mustGet(t, ctx, b, space, fmt.Sprint(i), pattern(100_000+i))
		}
	})
}
