//go:build long

package raftnode_test

import (
	"bytes"
	"errors"
	"os"
	"testing"
	"time"

	"redhen/provision/statedir"
	"redhen/raftnode/raftnodetest"
	"redhen/raftnode/storage/kv"
)

// Rule: a start does not read a large state, and what has rotted in it heals all the same: when the start comes upon it,
// or a reader, before a chunk may go, and else soon. After a power cut its second copy goes on from the log.
func TestALargeStateIsCheckedAsItIsRead(t *testing.T) {
	inRotting(t, raftnodetest.Config{KeepEntries: 1, CutEntries: 16}, 1, func(r *rotting) {
		r.cutForGood()
		r.scrub() // the next is a month away
		r.a.Stop()
		state := r.state(r.space)
		r.must(raftnodetest.Fill(state, 18_000))
		folder, name := raftnodetest.FilledName(9_000)
		read := func() {
			if got, err := r.a.Get(r.ctx, r.space, folder+"/"+name); err != nil || !bytes.Equal(got, r.files["big"]) {
				r.Fatalf("got %d bytes, %v", len(got), err)
			}
		}
		r.must(r.a.Start())
		r.secondGoesOn(state + statedir.DotSecond)
		for _, tt := range []struct {
			who, text string
			finds     func()
		}{
			{"the start", string(r.a.Key.BoxID()), nil},
			{"a reader", name, read},
			{"the search for garbage", name, func() {
				if _, err := r.a.Node.Needed(r.ctx); !errors.Is(err, kv.ErrDamaged) {
					r.Fatalf("what is needed is known: %v", err)
				}
			}},
			{"time", name, func() { time.Sleep(11 * time.Minute) }},
		} {
			want := r.hashes()
			r.a.Crash()
			r.spoil(state, []byte(tt.text), 1)
			r.c.Said.Forget()
			r.must(r.a.Start())
			if time.Sleep(2 * time.Second); tt.finds != nil {
				if got := r.c.Said.Of("a", "state restored"); len(got) != 0 {
					r.Fatalf("before %s, all was read: %v", tt.who, got)
				}
				tt.finds()
			}
			time.Sleep(4 * time.Second)
			if got := r.c.Said.Of("a", "state restored"); len(got) != 1 {
				r.Fatalf("after %s: restored: %v", tt.who, got)
			}
			if read(); r.hashes() != want {
				r.Fatalf("after %s the states are not those of before", tt.who)
			}
		}
	})
}

// secondGoesOn cuts the power while a second copy lags, and wants that very file to catch up.
func (r *rotting) secondGoesOn(second string) {
	r.work(1)
	r.work(1)
	r.a.Crash()
	before, err := os.Stat(second)
	r.must(err)
	first, _ := kv.Peek(r.state(r.space))
	if at, _ := kv.Peek(second); at >= first {
		r.Fatalf("the second copy is at entry %d of %d: it does not lag", at, first)
	}
	r.must(r.a.Start())
	time.Sleep(5 * time.Second)
	after, err := os.Stat(second)
	r.must(err)
	if at, _ := kv.Peek(second); at < first || !os.SameFile(before, after) {
		r.Fatalf("the second copy is at entry %d of %d, or was written anew", at, first)
	}
}
