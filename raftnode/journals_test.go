package raftnode

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/kv"
)

// damagedJournal has a box accept three writes apart, of which its disk then damages the second in all copies.
func damagedJournal(t *testing.T, n *lone, space ident.ShardID) {
	t.Helper()
	n.following(space, boxNamed(t, "other").BoxID())
	time.Sleep(apartAfter + time.Second)
	for _, name := range []string{"first", "second", "third"} {
		op := catalog.Op{Kind: catalog.Mkdir, Dir: catalog.Root, Name: name}
		if _, kept, err := n.spaces.Space(space).Write(t.Context(), "", op, 0); err != nil || kept != 1 {
			t.Fatalf("%s: kept in %d houses, %v", name, kept, err)
		}
	}
	if err := n.end(); err != nil {
		t.Fatal(err)
	}
	for _, path := range n.spaces.journals.Paths(space) {
		b, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, bytes.Replace(b, []byte("second"), []byte("rotten"), 1), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	n.start()
}

func (n *lone) names(space ident.ShardID) (names []string) {
	n.t.Helper()
	list, err := n.spaces.Space(space).List(n.t.Context(), "", "", 0)
	if err != nil {
		n.t.Error(err)
	}
	for _, e := range list {
		names = append(names, e.Name)
	}
	return names
}

// The chunks of what a damaged journal had are known to nobody. They stay until somebody gives them up,
// whatever else goes wrong and is over meanwhile.
func TestNoGarbageGoesBesideADamagedJournal(t *testing.T) {
	alone(t, func(t *testing.T, n *lone) {
		damagedJournal(t, n, 7)
		for range 2 {
			if err := n.roots.keepsAll(t.Context()); !errors.Is(err, ErrJournalDamaged) {
				t.Errorf("garbage: %v, want %v", err, ErrJournalDamaged)
			}
			n.health.trouble(7, errors.New("the disk is full"))
			n.health.trouble(7, nil)
		}
		if err := n.GiveUpDamaged(); err != nil {
			t.Fatal(err)
		}
		if err := n.roots.keepsAll(t.Context()); errors.Is(err, ErrJournalDamaged) {
			t.Errorf("garbage, once the journal was given up: %v", err)
		}
	})
}

// What can be read of a damaged journal goes its way like all other writes, and outlives the file.
func TestADamagedJournalIsReadAndGivenUp(t *testing.T) {
	alone(t, func(t *testing.T, n *lone) {
		damagedJournal(t, n, 7)
		want := []string{"first", "third"}
		if aside := n.health.Damaged(); len(aside) != 1 || aside[0].Read != len(want) || !slices.Equal(aside[0].Lost, []string{"second"}) {
			t.Errorf("kept aside: %+v, want one of which %d writes were read", aside, len(want))
		}
		if got := n.names(7); !slices.Equal(got, want) {
			t.Errorf("readers see %q, want %q", got, want)
		}
		if err := n.GiveUpDamaged(); err != nil {
			t.Fatal(err)
		}
		st, err := n.reporter.Status(t.Context())
		if err != nil || len(st.Shards) != 1 || st.Shards[0].Damaged != "" || st.Shards[0].Journaled != len(want) {
			t.Errorf("status: %+v, %v; want nothing damaged, %d writes in the journal", st.Shards, err, len(want))
		}
		if err := n.end(); err != nil {
			t.Fatal(err)
		}
		n.start()
		if got := n.names(7); !slices.Equal(got, want) {
			t.Errorf("after a restart readers see %q, want %q", got, want)
		}
		if files, _ := filepath.Glob(filepath.Join(n.dir, "journal", "*damaged*")); len(files) != 0 {
			t.Errorf("still kept aside: %v", files)
		}
	})
}

func TestAJournalOutlivesItsDirectory(t *testing.T) {
	alone(t, func(t *testing.T, n *lone) {
		n.following(7, boxNamed(t, "other").BoxID())
		time.Sleep(apartAfter + time.Second)
		_, _, err := n.spaces.Space(7).Write(t.Context(), "", catalog.Op{Kind: catalog.Mkdir, Name: "kept"}, 0)
		if err := errors.Join(err, n.end(), os.RemoveAll(filepath.Join(n.cfg.Dir, statedir.Journals)), os.Remove(n.spaces.journals.Paths(7)[2])); err != nil {
			t.Fatal(err)
		}
		n.start()
		if got := n.names(7); len(got) != 1 || len(n.health.Damaged()) != 0 {
			t.Errorf("readers see %q; damaged: %v", got, n.health.Damaged())
		}
	})
}

// What only an old era has goes into the journal once, however soon the others decide it: else a box with much of it
// would never come to an end.
func TestAnOldEraIsWrittenOnce(t *testing.T) {
	const all = 2*1024 + 1 // more than is brought in two rounds
	s, rep := waitingSpace(t, 0)
	s.stop() // nobody sends it; it is decided below
	for i := range uint64(all) {
		applyWrite(t, rep, i+2, catalog.Write{
			ID: catalog.WriteID{Box: s.cfg.Box, Inc: 1, Seq: i + 1}, Time: 1,
			Op: catalog.Op{Kind: catalog.Mkdir, Dir: catalog.Root, Name: fmt.Sprint(i), ModTime: 1},
		})
	}
	theirs, err := kv.Open(s.folder.ShardPath(rep.Shard, statedir.DotTheirs))
	if err != nil {
		t.Fatal(err)
	}
	theirs.Close()
	decided, ended := 0, make(chan struct{})
	decide := func() {
		for _, p := range s.out.Writes() {
			p.Drop()
			decided++
		}
		if decided > 2*all { // it would go on for ever
			s.close()
		}
	}
	go func() {
		defer close(ended)
		if err := s.recovery.Finish(rep.Replica, 1); err != nil {
			t.Error(err)
		}
	}()
	for running := true; running; decide() {
		select {
		case <-ended:
			running = false
		default:
			runtime.Gosched()
		}
	}
	if decided != all {
		t.Errorf("%d writes were kept, want %d", decided, all)
	}
}
