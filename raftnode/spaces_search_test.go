package raftnode

import (
	"fmt"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/catalog"
)

// Rule: a small space has no file of names; one that has shows what waits and what came since, and spares the card.
func TestSearchesAskForASieve(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, rep := waitingSpace(t, 0)
		ss := &spaces{base: s.base, byID: map[ident.ShardID]*Space{s.id: s}, unsieved: make(chan ident.ShardID, 1)}
		s.replicas.put(rep)
		s.on.slowSearch = ss.wantSieve
		go ss.keepSieves(t.Context())
		index := rep.Applied()
		mkdir := func() {
			index++
			w := catalog.Write{ID: catalog.WriteID{Box: "other", Inc: 1, Seq: index}, Time: 1, Op: catalog.Op{Kind: catalog.Mkdir, Name: fmt.Sprint("folder ", index)}}
			applyWrite(t, rep, index, w.For(catalog.Level))
		}
		finds := func(want int) (file []byte) {
			t.Helper()
			if r, err := s.answerHere(rep, readCall{Kind: readSearch, Path: "FOLD", Limit: 10}); err != nil || len(r.Found) != want {
				t.Fatalf("got %v, %v; want %d", r.Found, err, want)
			}
			synctest.Wait()
			file, _ = os.ReadFile(s.folder.ShardPath(s.id, statedir.DotNames))
			return file
		}
		if mkdir(); finds(1) != nil {
			t.Error("a small space has a file")
		}
		s.cfg.SieveFrom = 1
		first := finds(1)
		mkdir()
		addWaiting(t, s, 1)
		if got := finds(3); first == nil || len(got) != len(first) {
			t.Errorf("a file of %d bytes, and at once one of %d", len(first), len(got))
		}
		if time.Sleep(2 * time.Minute); len(finds(3)) <= len(first) {
			t.Error("the file stays behind")
		}
	})
}
