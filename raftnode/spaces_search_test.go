package raftnode

import (
	"context"
	"fmt"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/catalog"
)

// TestSearch_BuildsNameIndexForLargeSpace checks that a small space gets no name index file. In a
// space that has one, a search must also find uncommitted writes and newer entries. The file must
// not be rewritten for every change, to spare the SD card.
func TestSearch_BuildsNameIndexForLargeSpace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, rep := newSpaceWithPendingWrites(t, 0)
		ss := &spaceRegistry{core: s.core, byID: map[ident.ShardID]*Space{s.id: s}, nameIndexRequests: make(chan ident.ShardID, 1)}
		s.core.replicas.put(rep)
		s.core.hooks.onSlowSearch = ss.requestNameIndex
		go ss.runNameIndexer(t.Context())
		index := rep.AppliedIndex()
		mkdir := func() {
			index++
			w := catalog.Write{ID: catalog.WriteID{Box: "other", Incarnation: 1, Seq: index}, Time: 1, Op: catalog.Op{Kind: catalog.Mkdir, Name: fmt.Sprint("folder ", index)}}
			mustApplyWrite(t, rep, index, w.ForLevel(catalog.LatestFormatLevel))
		}
		search := func(want int) (file []byte) {
			t.Helper()
			if r, err := s.readLocal(rep, readRequest{Kind: readKindSearch, Path: "FOLD", Limit: 10}); err != nil || len(r.SearchResults) != want {
				t.Fatalf("got %v, %v; want %d", r.SearchResults, err, want)
			}
			synctest.Wait()
			file, _ = os.ReadFile(s.core.replicaDir.ShardPath(s.id, statedir.SuffixNameIndex))
			return file
		}
		if mkdir(); search(1) != nil {
			t.Error("a small space has a file")
		}
		s.core.cfg.NameIndexThreshold = 1
		first := search(1)
		mkdir()
		addPendingWrite(t, s, 1)
		if got := search(3); first == nil || len(got) != len(first) {
			t.Errorf("a file of %d bytes, and at once one of %d", len(first), len(got))
		}
		if time.Sleep(2 * time.Minute); len(search(3)) <= len(first) {
			t.Error("the file stays behind")
		}
	})
}

func TestNameIndexer_IndexesGrownSpaceWithoutSearch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, rep := newSpaceWithPendingWrites(t, 0)
		s.core.cfg.NameIndexThreshold = 100
		s.core.replicas.put(rep)
		ss := &spaceRegistry{core: s.core, byID: map[ident.ShardID]*Space{s.id: s}}
		ctx, stop := context.WithCancel(t.Context())
		go ss.runNameIndexer(ctx)
		// growAndPoll adds folders, waits for the next poll and returns the index file.
		growAndPoll := func(folders int) os.FileInfo {
			for range folders {
				index := rep.AppliedIndex() + 1
				w := catalog.Write{ID: catalog.WriteID{Box: "other", Incarnation: 1, Seq: index}, Time: 1, Op: catalog.Op{Kind: catalog.Mkdir, Name: fmt.Sprint("folder ", index)}}
				mustApplyWrite(t, rep, index, w.ForLevel(catalog.LatestFormatLevel))
			}
			rep.loadCatalogInfo() // mustApplyWrite bypasses the replica
			time.Sleep(maxIdlePollInterval)
			synctest.Wait()
			info, _ := os.Stat(s.core.replicaDir.ShardPath(s.id, statedir.SuffixNameIndex))
			return info
		}
		if growAndPoll(10) != nil {
			t.Error("a small space was indexed")
		}
		if growAndPoll(100) != nil {
			t.Error("the space was indexed while it grew")
		}
		first := growAndPoll(0)
		if first == nil {
			t.Fatal("the grown space was not indexed")
		}
		stop()
		go ss.runNameIndexer(t.Context())
		if !os.SameFile(first, growAndPoll(0)) {
			t.Error("a restart rewrote a current index")
		}
	})
}
