package raftnode_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/raftnodetest"
)

// rotting is a box whose disk goes bad, and the files that it should have.
type rotting struct {
	*testing.T
	ctx   context.Context
	c     *raftnodetest.Circle
	a     *raftnodetest.Box
	space ident.ShardID
	files map[string][]byte
	puts  int
}

// cutSoon has logs that do not reach far back.
var cutSoon = raftnodetest.Config{KeepEntries: 1, CutEntries: 4, SweepEvery: 10 * time.Second, GarbageAfter: 10 * time.Second}

func inRotting(t *testing.T, cfg raftnodetest.Config, houses int, fn func(*rotting)) {
	inCircleOf(t, cfg, []string{"a", "b", "c"}[:houses], func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		waitVoters(t, ctx, c, ident.CircleShard, houses)
		r := &rotting{T: t, ctx: ctx, c: c, a: c.Box("a"), space: newSpace(t, ctx, c, houses), files: map[string][]byte{}}
		r.put("big", pattern(100_000))
		r.work(12)
		fn(r)
	})
}

func (r *rotting) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *rotting) put(name string, data []byte) {
	r.Helper()
	mustPut(r.T, r.ctx, r.a, r.space, name, data)
	r.files[name] = data
}

func (r *rotting) putNote() {
	r.Helper()
	r.puts++
	r.put(fmt.Sprintf("n%d", r.puts), note(r.puts))
}

// work changes both states so often, and waits until that is in their files.
func (r *rotting) work(n int) {
	r.Helper()
	for range n {
		r.putNote()
		_, err := r.a.Node.Command(r.ctx, circlestate.Command{Diary: &circlestate.Entry{What: "worked"}})
		r.must(err)
	}
	time.Sleep(5 * time.Second)
}

// state returns the path of a shard's state file.
func (r *rotting) state(shard ident.ShardID) string {
	r.Helper()
	paths, _ := statedir.Glob(filepath.Join(r.a.Dir(), statedir.Shards, shard.String()+"-*"+statedir.DotDB))
	if len(paths) != 1 {
		r.Fatalf("states of shard %s: %v", shard, paths)
	}
	return paths[0]
}

func (r *rotting) read(path string) []byte {
	r.Helper()
	synctest.Wait()
	b, err := os.ReadFile(path)
	r.must(err)
	return b
}

// change changes a file in its place.
func (r *rotting) change(path string, fn func([]byte) []byte) {
	r.Helper()
	r.must(os.WriteFile(path, fn(r.read(path)), 0o600))
}

// spoil changes so many bytes wherever a text stands in a file.
func (r *rotting) spoil(path string, text []byte, n int) {
	r.Helper()
	r.change(path, func(b []byte) []byte {
		if !bytes.Contains(b, text) {
			r.Fatalf("%s has no %q", path, text)
		}
		return bytes.ReplaceAll(b, text, append(bytes.Repeat([]byte{'#'}, n), text[n:]...))
	})
}

// harms are what happens to a file; old is what it had earlier.
func (r *rotting) harms(path string, old []byte) map[string]func() {
	every := func(from, to int) func() {
		return func() {
			r.change(path, func(b []byte) []byte {
				for at := from; at < min(to, len(b)); at += 4096 {
					b[at]--
				}
				return b
			})
		}
	}
	return map[string]func(){
		"records":    func() { r.spoil(path, []byte(r.a.Key.BoxID()), 3) },
		"page heads": every(2*4096+10, 1<<30),
		"meta pages": every(40, 2*4096),
		"cut":        func() { r.change(path, func(b []byte) []byte { return b[:9000] }) },
		"emptied":    func() { r.change(path, func([]byte) []byte { return nil }) },
		"old":        func() { r.change(path, func([]byte) []byte { return old }) },
		"missing":    func() { r.read(path); r.must(os.Remove(path)) },
	}
}

func (r *rotting) harmNames() []string { return slices.Sorted(maps.Keys(r.harms("", nil))) }

// hashes tells both states from all others.
func (r *rotting) hashes() (both [2][32]byte) {
	r.Helper()
	for i, shard := range []ident.ShardID{ident.CircleShard, r.space} {
		var err error
		_, both[i], err = r.a.Node.StateHash(shard)
		r.must(err)
	}
	return both
}

// wantServed wants the keeper known and every file read at the first try, and no other.
func (r *rotting) wantServed() {
	r.Helper()
	r.must(r.a.Node.Directory(func(v circlestate.View) error {
		if _, ok := v.Account(r.a.Account); !ok {
			return errors.New("the keeper is locked out")
		}
		return nil
	}))
	for name, want := range r.files {
		if got, err := r.a.Get(r.ctx, r.space, name); err != nil || !bytes.Equal(got, want) {
			r.Fatalf("%s: got %d bytes, %v; want %d", name, len(got), err, len(want))
		}
	}
	if list, err := r.a.Node.Space(r.space).List(r.ctx, "", "", 1000); err != nil || len(list) != len(r.files) {
		r.Fatalf("listed %d files, %v; want %d", len(list), err, len(r.files))
	}
}

// wantWhole wants the very states of before, and no word of trouble or loss.
func (r *rotting) wantWhole(want [2][32]byte) {
	r.Helper()
	if r.hashes() != want {
		r.Fatal("the states are not those of before")
	}
	r.wantServed()
	for _, shard := range []ident.ShardID{ident.CircleShard, r.space} {
		if sh := shardAt(r.T, r.ctx, r.a, shard); sh.Failed+sh.Trouble+sh.Damaged != "" {
			r.Fatalf("status: %+v", sh)
		}
	}
}

func (r *rotting) scrub() {
	r.Helper()
	_, err := r.a.Node.Scrub(r.ctx, nil)
	r.must(err)
	time.Sleep(2 * time.Second)
}

func (r *rotting) friendsGo() { r.c.Mesh.Partition([]ident.BoxID{r.a.Key.BoxID()}) }

// friendsCome wants all houses to have the same then, and all files.
func (r *rotting) friendsCome() {
	r.Helper()
	r.c.Mesh.Heal()
	for _, shard := range []ident.ShardID{ident.CircleShard, r.space} {
		until(r.T, r.ctx, "all houses have the same", func() bool {
			same, _ := r.c.Same(shard)
			settled, _ := r.c.Settled(r.ctx, shard)
			return same && settled && failedAt(r.T, r.ctx, r.a, shard) == ""
		})
	}
	for name, want := range r.files {
		mustGet(r.T, r.ctx, r.c.Box("b"), r.space, name, want)
	}
}

func TestTheSecondCopyLosesNothing(t *testing.T) {
	for _, houses := range []int{1, 2} {
		for _, when := range []string{"off", "running"} {
			t.Run(fmt.Sprint(houses, " ", when), func(t *testing.T) {
				inRotting(t, cutSoon, houses, func(r *rotting) {
					paths := []string{r.state(ident.CircleShard), r.state(r.space)}
					old := [][]byte{r.read(paths[0]), r.read(paths[1])}
					r.cutForGood()
					r.friendsGo()
					time.Sleep(10 * time.Second)
					for _, harm := range r.harmNames() {
						r.Log(harm)
						r.putNote()
						time.Sleep(4 * time.Second)
						want := r.hashes()
						r.c.Said.Forget()
						if when == "off" {
							r.a.Crash()
						}
						for i, path := range paths {
							r.harms(path, old[i])[harm]()
						}
						if when == "off" {
							r.must(r.a.Start())
						} else {
							r.scrub()
						}
						r.wantWhole(want)
						if got := r.c.Said.Of("a", "state restored"); len(got) != 2 {
							r.Fatalf("restored: %v", got)
						}
					}
					if houses > 1 {
						r.friendsCome()
					}
				})
			})
		}
	}
}

func TestWhoComesUponRotIsServed(t *testing.T) {
	inRotting(t, cutSoon, 1, func(r *rotting) {
		want := r.hashes()
		r.spoil(r.state(r.space), note(3), 5)
		r.wantServed()
		r.wantWhole(want)
		time.Sleep(2 * time.Second)
		op, err := r.a.PutOp(r.ctx, r.space, "n4", note(0))
		r.must(err)
		r.spoil(r.state(r.space), note(4), 5)
		if out, _, err := r.a.Node.Space(r.space).Write(r.ctx, r.a.Account, op, 0); err != nil || out.Status != catalog.Done {
			r.Fatalf("write: %v, %v", out.Status, err)
		}
		r.files["n4"] = note(0)
		r.wantServed()
	})
}

func TestWithoutASecondCopyNothingIsLostThatCanBeKnown(t *testing.T) {
	for name, tc := range map[string]struct {
		cfg  raftnodetest.Config
		harm func(r *rotting, path string)
	}{
		"the log was never cut": {raftnodetest.Config{}, func(r *rotting, path string) { r.must(os.Remove(path)) }},
		"one byte of a record":  {cutSoon, func(r *rotting, path string) { r.spoil(path, []byte("\x01m\xa1"), 1) }},
	} {
		t.Run(name, func(t *testing.T) {
			inRotting(t, tc.cfg, 1, func(r *rotting) {
				r.cutForGood()
				want := r.hashes()
				r.a.Crash()
				for _, path := range []string{r.state(ident.CircleShard), r.state(r.space)} {
					r.must(os.Remove(path + statedir.DotSecond))
					tc.harm(r, path)
				}
				r.must(r.a.Start())
				r.wantWhole(want)
			})
		})
	}
}

// loseBig makes the record of the big file's content unreadable in both copies, while the box is off.
func (r *rotting) loseBig() (chunks []string) {
	e, err := r.a.Stat(r.ctx, r.space, "big")
	r.must(err)
	r.a.Stop()
	r.spoilBoth(e.Content.Chunks[0][:], 8)
	delete(r.files, "big")
	return r.a.ChunkFiles()
}

// cutForGood has the log forget what was cut from it: until it takes a fresh segment, a start brings that back.
func (r *rotting) cutForGood() { r.work(40) }

func TestWhatIsLostIsNamedAndTheRestWorks(t *testing.T) {
	inRotting(t, cutSoon, 1, func(r *rotting) {
		r.cutForGood()
		chunks := r.loseBig()
		for range 2 {
			r.a.Crash()
			r.must(r.a.Start())
			r.putNote()
			r.wantServed()
			time.Sleep(time.Minute)
		}
		var told []string
		r.must(r.a.Node.Directory(func(v circlestate.View) error {
			for _, e := range v.Diary(100) {
				if l, ok := e.Loss(); ok && l.Whose == r.a.Account {
					told = append(told, l.Paths...)
				}
			}
			return nil
		}))
		if !slices.Equal(told, []string{"big"}) || !slices.Equal(r.a.ChunkFiles(), chunks) {
			r.Fatalf("told of %q; %d of %d chunks are left", told, len(r.a.ChunkFiles()), len(chunks))
		}
		r.must(r.a.Node.GiveUpDamaged())
		until(r.T, r.ctx, "the garbage goes", func() bool { return len(r.a.ChunkFiles()) == 0 })
		_, err := r.c.Add(r.ctx, "b", "b house")
		r.must(err)
		waitVoters(r.T, r.ctx, r.c, r.space, 2)
		r.friendsCome()
	})
}

// loseDiary makes rows of the circle's records unreadable in both copies.
func (r *rotting) loseDiary() {
	for _, suffix := range []string{"", statedir.DotSecond} {
		r.spoil(r.state(ident.CircleShard)+suffix, []byte("worked"), 5)
	}
}

func TestALoneBoxGoesOnWhenMuchIsLost(t *testing.T) {
	inRotting(t, cutSoon, 1, func(r *rotting) {
		r.cutForGood()
		r.a.Stop()
		r.loseDiary()
		path := r.state(r.space)
		r.must(errors.Join(os.Remove(path), os.Remove(path+statedir.DotSecond), r.a.LoseLog(), r.a.Start()))
		clear(r.files)
		r.work(1)
		r.wantServed()
		if got := r.a.Node.Damaged(); len(got) != 2 {
			r.Errorf("losses: %v", got)
		}
	})
}

func TestAStateWithLossesOnlyStandsIn(t *testing.T) {
	inRotting(t, cutSoon, 2, func(r *rotting) {
		r.cutForGood()
		r.friendsGo()
		r.loseBig()
		r.loseDiary()
		for range 2 {
			r.a.Crash()
			r.must(r.a.Start())
			r.putNote()
			r.wantServed()
		}
		r.files["big"] = pattern(100_000)
		r.friendsCome()
		r.wantWhole(r.hashes())
	})
}

func TestALostLogLocksNobodyOutWhileFriendsAreAway(t *testing.T) {
	for _, houses := range []int{2, 3} {
		inRotting(t, cutSoon, houses, func(r *rotting) {
			r.putNote() // in the log alone
			r.a.Crash()
			r.friendsGo()
			_, err := r.a.FlipInLog("<note 12>")
			r.must(errors.Join(err, r.a.Start()))
			r.putNote()
			r.wantServed()
			if failedAt(r.T, r.ctx, r.a, r.space) == "" {
				r.Fatal("the log is not lost")
			}
			r.friendsCome()
		})
	}
}

func TestACopyThatCannotBeMadeDoesNotHoldTheLog(t *testing.T) {
	inRotting(t, cutSoon, 1, func(r *rotting) {
		second := r.state(r.space) + statedir.DotSecond
		r.must(os.Remove(second))
		r.block(second)
		r.work(12)
		first, _ := r.a.Log.Shard(r.space).FirstIndex()
		if last, _ := r.a.Log.Shard(r.space).LastIndex(); last-first > 5 || len(r.c.Said.Of("a", "no second copy")) != 1 {
			r.Errorf("the log has %d to %d; said %v", first, last, r.c.Said.Of("a", "no second copy"))
		}
	})
}

// A version that knows no second copy may leave one behind that has nothing to do with the log.
func TestACopyOfAnotherLineageIsNotTaken(t *testing.T) {
	inRotting(t, raftnodetest.Config{}, 1, func(r *rotting) {
		path := r.state(r.space)
		r.a.Stop()
		putBack, err := r.a.CopyCard()
		r.must(errors.Join(err, r.a.Start()))
		mustPut(r.T, r.ctx, r.a, r.space, "elsewhere", note(0))
		r.a.Stop()
		foreign := r.read(path)
		r.must(errors.Join(putBack(), r.a.Start()))
		time.Sleep(time.Second)
		r.a.Stop()
		r.must(r.a.Start())
		r.work(3)
		want := r.hashes()
		r.a.Stop()
		r.must(errors.Join(os.Remove(path), os.WriteFile(path+statedir.DotSecond, foreign, 0o600), r.a.Start()))
		r.wantWhole(want)
	})
}
