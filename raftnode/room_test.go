package raftnode_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/network/transport"
	"redhen/raftnode/raftnodetest"
	"redhen/raftnode/storage/chunk"
)

// unit is the size of a file of one chunk in these tests.
const unit = 20_000

// tight is a circle of level 2 with a space of a's at all its boxes.
type tight struct {
	*testing.T
	ctx   context.Context
	c     *raftnodetest.Circle
	a     *raftnodetest.Box
	files ident.ShardID
}

func inTight(t *testing.T, boxes string, fn func(w tight)) {
	inCircle(t, strings.Fields(boxes), func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		waitVoters(t, ctx, c, ident.CircleShard, len(c.All()))
		w := tight{t, ctx, c, c.Box("a"), newSpace(t, ctx, c, len(c.All()))}
		w.must(c.Rise(ctx, 2))
		fn(w)
	})
}

func (w tight) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

// removes writes versions of a file and removes it.
func (w tight) removes(name string, versions ...[]byte) {
	w.Helper()
	for _, data := range versions {
		mustPut(w.T, w.ctx, w.a, w.files, name, data)
	}
	_, _, err := w.a.Remove(w.ctx, w.files, name)
	w.must(err)
	time.Sleep(time.Second)
}

func (w tight) fill() {
	for _, b := range w.c.Up() {
		b.SetRoom(0)
	}
}

// writes is a write of a's keeper at a.
func (w tight) writes(name string, data []byte, size int64) (kept int, err error) {
	s := w.a.Node.Space(w.files)
	c, err := s.UploadFor(w.ctx, w.a.Account, bytes.NewReader(data), size)
	if err == nil {
		_, kept, err = s.Write(w.ctx, w.a.Account, catalog.Op{Kind: catalog.Put, Name: name, Content: &c}, 0)
	}
	return kept, err
}

func (w tight) fits(data []byte, size int64) {
	w.Helper()
	if kept, err := w.writes("new", data, size); err != nil || kept < min(2, len(w.c.All())) {
		w.Fatalf("kept in %d houses, %v", kept, err)
	}
	mustGet(w.T, w.ctx, w.a, w.files, "new", data)
}

func (w tight) removed() []catalog.Removed {
	rows, err := w.a.Node.Space(w.files).Removed(w.ctx, "", 100)
	w.must(err)
	return rows
}

// left checks what can still come back, the oldest first.
func (w tight) left(want string) {
	w.Helper()
	var names []string
	for _, r := range slices.Backward(w.removed()) {
		names = append(names, r.Entry.Name)
	}
	if got := strings.Join(names, " "); got != want {
		w.Errorf("removed files: %q, want %q", got, want)
	}
}

func (w tight) purgeAll() {
	op := catalog.Op{Kind: catalog.Purge}
	for _, r := range w.removed() {
		op.Purge = append(op.Purge, r.Mark())
	}
	if len(op.Purge) > 0 {
		_, _, err := w.a.Node.Space(w.files).Write(w.ctx, w.a.Account, op, 0)
		w.must(err)
	}
	time.Sleep(2 * time.Second)
}

// at checks which boxes have a chunk.
func (w tight) at(data []byte, want string) {
	w.Helper()
	var names []string
	for _, b := range w.c.Up() {
		if b.Chunks.SizeOf(chunk.Sum(data)) > 0 {
			names = append(names, b.Name)
		}
	}
	if got := strings.Join(names, " "); got != want {
		w.Errorf("the chunk is at %q, want %q", got, want)
	}
}

func (w tight) whole() {
	w.Helper()
	ctx, end := context.WithTimeout(w.ctx, time.Minute)
	defer end()
	for _, b := range w.c.Up() {
		until(w.T, ctx, b.Name+" owes nothing", func() bool { return complete(w.T, ctx, w.c, w.files, b) })
	}
}

func TestRoomIsMadeOfTheOldestThatHelps(t *testing.T) {
	for _, boxes := range []string{"a", "a b c"} {
		inTight(t, boxes, func(w tight) {
			other, err := w.a.NewSpace(w.ctx, "other")
			w.must(err)
			waitVoters(w.T, w.ctx, w.c, other, len(w.c.All()))
			mustPut(w.T, w.ctx, w.a, other, "same", noise(1, unit))
			w.removes("shared", noise(1, unit))
			w.removes("note", []byte("small"))
			w.removes("twin1", noise(2, unit))
			w.removes("versions", noise(3, unit), noise(4, unit))
			w.removes("twin2", noise(2, unit))
			w.removes("young", noise(5, unit))
			w.fill()
			for _, b := range w.c.All() {
				b.CutPower()
				w.must(b.Start())
			}
			w.whole()
			if _, err := w.writes("huge", noise(6, 5*unit), 5*unit); !errors.Is(err, chunk.ErrFull) {
				w.Errorf("what cannot fit: %v", err)
			}
			if _, err := w.a.Node.Space(w.files).UploadFor(w.ctx, "00000000000000ee", bytes.NewReader(noise(6, unit)), unit); !errors.Is(err, chunk.ErrFull) {
				w.Errorf("of somebody else: %v", err)
			}
			w.left("shared note twin1 versions twin2 young")
			w.fits(noise(7, 3*unit), 3*unit)
			w.left("shared note young")
			time.Sleep(2 * time.Second)
			w.whole()
			w.at(noise(3, unit), "")
			w.at(noise(1, unit), boxes)
			w.must(w.a.Node.Directory(func(v circlestate.View) error {
				if r, _ := v.Diary(1)[0].Named(); r.Whose != w.a.Account || strings.Join(r.Names, " ") != "twin1 versions twin2" {
					w.Errorf("the diary: %+v", r)
				}
				return nil
			}))
		})
	}
}

func TestRoomTakesAFolderFileByFile(t *testing.T) {
	for _, boxes := range []string{"a", "a b c"} {
		inTight(t, boxes, func(w tight) {
			_, _, err := w.a.Node.Space(w.files).Write(w.ctx, w.a.Account, catalog.Op{Kind: catalog.Mkdir, Name: "films"}, 0)
			w.must(err)
			for i := range 5 {
				mustPut(w.T, w.ctx, w.a, w.files, "films/"+strconv.Itoa(i), noise(byte(i), unit))
			}
			w.removes("films")
			w.removes("young", noise(5, unit))
			w.fill()
			w.fits(noise(6, 2*unit), 2*unit)
			w.left("films young")
			time.Sleep(2 * time.Second)
			w.whole()
			w.at(noise(2, unit), boxes)
			w.must(w.a.Node.Directory(func(v circlestate.View) error {
				if r, _ := v.Diary(1)[0].Named(); !slices.Equal(r.Names, []string{"films/0", "films/1"}) {
					w.Errorf("the diary: %+v", r)
				}
				return nil
			}))
			_, err = w.writes("more", noise(7, 3*unit), 3*unit)
			w.must(err)
			w.left("young")
		})
	}
}

func TestRoomForAnUnknownLength(t *testing.T) {
	inTight(t, "a", func(w tight) {
		for i, name := range strings.Fields("1 2 3 4") {
			w.removes(name, noise(byte(i), chunk.Size))
		}
		w.fill()
		w.fits(noise(9, 3*chunk.Size), 0)
		w.left("4")
		if _, err := w.writes("long", noise(8, 2*chunk.Size), 0); !errors.Is(err, raftnode.ErrTooLittle) {
			w.Errorf("too long: %v", err)
		}
	})
}

func TestRoomIsMadeOfGarbageFirst(t *testing.T) {
	inTight(t, "a", func(w tight) {
		w.removes("old", noise(1, unit))
		_, err := w.a.Node.Space(w.files).Upload(w.ctx, io.MultiReader(bytes.NewReader(noise(2, unit)), iotest.ErrReader(io.ErrUnexpectedEOF)))
		w.must(err)
		w.fill()
		w.fits(noise(3, unit), unit)
		w.left("old")
	})
}

func TestRoomIsMadeForAMajorityAlone(t *testing.T) {
	inTight(t, "a b c", func(w tight) {
		for i, name := range strings.Fields("1 2 3") {
			w.removes(name, noise(byte(i), unit))
		}
		w.c.Box("b").SetRoom(-unit)
		_, err := w.writes("c has room", noise(7, unit), unit)
		w.must(err)
		w.c.Box("c").SetRoom(0)
		if kept, err := w.writes("huge", noise(8, 9*unit), 0); err != nil || kept != 1 {
			w.Errorf("what fits here alone: kept in %d houses, %v", kept, err)
		}
		w.left("1 2 3")
		w.fits(noise(9, unit), unit)
		w.left("2 3")
	})
}

func TestRoomWhileHousesAreAway(t *testing.T) {
	inTight(t, "a b c", func(w tight) {
		c := w.c.Box("c")
		mustPut(w.T, w.ctx, c, w.files, "leased", noise(1, unit))
		time.Sleep(time.Second)
		_, err := w.a.Chunks.LeaseTo(chunk.Holder(string(c.Key.BoxID())), []chunk.Hash{chunk.Sum(noise(1, unit))}, time.Now().Add(time.Hour).UnixMilli())
		w.must(err) // its push may have been cut when b had answered
		w.removes("leased")
		w.removes("free", noise(2, unit))
		w.removes("last", noise(3, unit))
		w.fill()
		c.Stop()
		time.Sleep(10 * time.Second)
		w.fits(noise(4, unit), unit)
		w.left("leased last")
		w.c.Box("b").Stop()
		time.Sleep(10 * time.Second)
		if _, err := w.writes("apart", noise(5, unit), unit); !errors.Is(err, raftnode.ErrRoomLater) {
			w.Errorf("apart: %v", err)
		}
		w.left("leased last")
	})
}

func TestRoomWaitsForTheLevel(t *testing.T) {
	inCircle(t, []string{"a"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		w := tight{t, ctx, c, c.Box("a"), newSpace(t, ctx, c, 1)}
		w.removes("old", noise(1, unit))
		w.fill()
		if _, err := w.writes("new", noise(2, unit), unit); !errors.Is(err, chunk.ErrFull) || !errors.Is(err, raftnode.ErrOldBox) {
			t.Errorf("at level 1: %v", err)
		}
		w.must(c.Rise(ctx, 2))
		w.fits(noise(2, unit), unit)
	})
}

func TestClearingLeavesWhatIsOnItsWay(t *testing.T) {
	inTight(t, "a b c", func(w tight) {
		runs, waits, silent, nobodys := noise(1, chunk.Size), noise(2, unit), noise(3, chunk.Size), noise(4, unit)
		w.removes("old", runs, waits, silent, nobodys)
		for box, data := range map[string][]byte{"b": runs, "c": silent} {
			r, pipe := io.Pipe()
			defer pipe.CloseWithError(io.ErrClosedPipe)
			go w.c.Box(box).Node.Space(w.files).Upload(w.ctx, r)
			pipe.Write(data)
		}
		_, err := w.a.PutOp(w.ctx, w.files, "waits", waits)
		w.must(err)
		time.Sleep(time.Second)
		c, second := w.c.Box("c").Key.BoxID(), "b c" // its upload goes to one other house
		if w.a.Chunks.LeasedTo(chunk.Sum(silent))&chunk.Holder(string(c)) != 0 {
			second = "a c"
		}
		w.c.Mesh.Partition([]ident.BoxID{c})
		time.Sleep(20 * time.Second)
		w.fill()
		w.purgeAll()
		w.at(nobodys, "c")
		w.at(runs, "a b c")
		w.at(waits, "a b c")
		w.at(silent, second)
		w.c.Box("c").Crash()
		w.must(w.c.Box("c").Start())
		w.c.Mesh.Heal()
		time.Sleep(time.Minute)
		w.at(silent, "")
		w.at(nobodys, "")
	})
}

// A write's chunks come by a stream, its entry by frames: b is one of its two holders, and has not heard of it.
func TestClearingLeavesWhatWasPushed(t *testing.T) {
	inTight(t, "a b c", func(w tight) {
		a := leaderOf(w.T, w.ctx, w.c, w.files)
		others := slices.DeleteFunc(w.c.All(), func(o *raftnodetest.Box) bool { return o == a })
		b, data := others[0], noise(1, unit)
		others[1].SetRoom(0)
		w.c.Mesh.SetFilter(func(_, to ident.BoxID, frame []byte) bool {
			return to != b.Key.BoxID() || !bytes.Contains(frame, []byte("unheard"))
		})
		mustPut(w.T, w.ctx, a, w.files, "unheard", data)
		time.Sleep(time.Second)
		b.SetRoom(0)
		if _, err := b.PutOp(w.ctx, w.files, "more", noise(2, unit)); !errors.Is(err, chunk.ErrFull) || !here(b, chunk.Sum(data)) {
			w.Errorf("a holder gave the chunk up: %v", err)
		}
	})
}

// A write waits for a space whose only house is away.
func TestClearingLeavesWhatAWriteWaitsWith(t *testing.T) {
	inTight(t, "a b c", func(w tight) {
		b, c, data := w.c.Box("b"), w.c.Box("c"), noise(1, unit)
		solo, err := c.NewSpaceOf(w.ctx, "solo", 1)
		w.must(err)
		waitVoters(w.T, w.ctx, w.c, solo, 1)
		w.removes("old", data, noise(2, unit))
		op, err := b.PutOp(w.ctx, solo, "waits", data)
		w.must(err)
		c.Stop()
		_, _, err = b.Node.Space(solo).Write(w.ctx, b.Account, op, 0)
		w.must(err)
		w.fill()
		w.purgeAll()
		w.at(data, "a b")
		w.at(noise(2, unit), "")
	})
}

// Each box writes the same bytes again and again, while the others remove theirs for good and clear.
func TestClearingRacesWithWrites(t *testing.T) {
	inTight(t, "a b c", func(w tight) {
		w.c.Mesh.SetLinks(transport.Link{Latency: 10 * time.Millisecond})
		data := noise(1, unit)
		var all sync.WaitGroup
		for i, b := range w.c.All() {
			b.SetRoom(9 * unit)
			all.Go(func() {
				for round := range 12 {
					time.Sleep(time.Duration(i*round) * 23 * time.Millisecond)
					kept := mustPut(w.T, w.ctx, b, w.files, b.Name, data)
					time.Sleep(30 * time.Millisecond)
					lack := slices.DeleteFunc(w.c.All(), func(o *raftnodetest.Box) bool { return o.Chunks.SizeOf(chunk.Sum(data)) > 0 })
					if kept < 2 || len(lack) > 1 {
						w.Errorf("kept in %d houses, and %d lack it", kept, len(lack))
					}
					_, _, err := b.Remove(w.ctx, w.files, b.Name)
					w.must(err)
					time.Sleep(30 * time.Millisecond)
					w.purgeAll()
				}
			})
		}
		all.Wait()
		w.at(data, "")
	})
}

func TestRoomForUploadsSideBySide(t *testing.T) {
	inTight(t, "a b c", func(w tight) {
		for i := range 9 {
			w.removes(strconv.Itoa(i), noise(byte(i), unit))
		}
		w.fill()
		var all sync.WaitGroup
		for i := range 8 {
			all.Go(func() {
				if kept, err := w.writes(strconv.Itoa(i), noise(byte(20+i), unit), unit); err != nil || kept < 2 {
					w.Errorf("kept in %d houses, %v", kept, err)
				}
			})
		}
		all.Wait()
		// What goes makes room at three boxes, and two are enough for an upload: one that goes past a may spare a removed file.
		// Sixteen chunks need the room of six.
		stay := min(max(len(w.removed()), 1), 3)
		w.left(strings.Join([]string{"6", "7", "8"}[3-stay:], " "))
		for i := range 8 {
			data := noise(byte(20+i), unit)
			mustGet(w.T, w.ctx, w.a, w.files, strconv.Itoa(i), data)
			without := slices.DeleteFunc(w.c.Up(), func(b *raftnodetest.Box) bool { return b.Chunks.Has(chunk.Sum(data)) })
			if len(without) > 1 {
				w.Errorf("%d boxes lack file %d", len(without), i)
			}
		}
	})
}

func TestNobodyOwesWhatWasRemovedForGood(t *testing.T) {
	inTight(t, "a b c", func(w tight) {
		w.c.Box("c").SetRoom(0)
		w.removes("old", noise(1, unit))
		time.Sleep(10 * time.Second)
		w.fill()
		w.purgeAll()
		w.at(noise(1, unit), "")
		w.whole()
	})
}

func TestWeighingIsTheSameAtEveryBox(t *testing.T) {
	inTight(t, "a b", func(w tight) {
		var err error
		w.files, err = w.a.NewSpaceOf(w.ctx, "solo", 1)
		w.must(err)
		waitVoters(w.T, w.ctx, w.c, w.files, 1)
		mustPut(w.T, w.ctx, w.a, w.files, "stays", noise(1, unit))
		w.removes("old", noise(1, unit), noise(2, unit), []byte("small"))
		for _, b := range w.c.All() {
			contents, frees, err := b.Node.Space(w.files).Weigh(w.ctx, []catalog.NodeID{w.removed()[0].Entry.Node})
			if err != nil || len(contents) != 3 || frees != unit+5 {
				w.Errorf("at %s: %d contents, %d bytes, %v", b.Name, len(contents), frees, err)
			}
		}
	})
}
