package draft_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/feature/websites/draft"
	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
)

// remoteStore counts the writes to a store and delays each by a round trip.
type remoteStore struct {
	space.Store
	writes atomic.Int64
}

func (s *remoteStore) Write(ctx context.Context, author ident.AccountID, op catalog.Op, minCopies int) (catalog.Outcome, int, error) {
	s.writes.Add(1)
	time.Sleep(100 * time.Millisecond)
	return s.Store.Write(ctx, author, op, minCopies)
}

// preparedSite is a published site whose editor has just been opened.
type preparedSite struct {
	testEditor
	preparer     *draft.Preparer
	store        *remoteStore
	files        siteFiles
	stopPreparer func() // as if the box had stopped
}

func withPreparedSite(t *testing.T, fileCount int, test func(*testing.T, preparedSite)) {
	synctest.Test(t, func(t *testing.T) {
		s := preparedSite{preparer: draft.NewPreparer(), store: &remoteStore{Store: spacetest.New(t)}, files: siteFiles{}}
		s.testEditor = editorForStore(t, s.store, "ada")
		for i := range fileCount {
			s.files[fmt.Sprintf("%d/%d.md", i%3, i)] = fmt.Sprint(i)
		}
		s.mustResult(s.PublishSource(s.ctx, s.files.source()))
		var running sync.WaitGroup
		ctx, cancel := context.WithCancel(s.ctx)
		running.Go(func() { s.preparer.Run(ctx) })
		s.stopPreparer = func() { cancel(); running.Wait() }
		t.Cleanup(running.Wait)
		s.store.writes.Store(0)
		s.preparer.Prepare(s.ctx, s.Publisher)
		test(t, s)
	})
}

func (s preparedSite) stagingFolders() (paths []string) {
	list, err := s.fs.List(site.WithStagingAccess(s.ctx), "/")
	s.must(err)
	for _, info := range list {
		if info.IsDir && strings.HasPrefix(info.Path, site.StagingPathPrefix) {
			paths = append(paths, info.Path)
		}
	}
	return paths
}

func TestPreparer_BeginsDraftWithOneWrite(t *testing.T) {
	withPreparedSite(t, 70, func(t *testing.T, s preparedSite) {
		time.Sleep(time.Minute)
		s.assertNoLeftovers(site.PublicDir)
		s.store.writes.Store(0)
		s.preparer.Prepare(s.ctx, s.Publisher)
		s.must(s.preparer.BeginDraft(s.ctx, s.Publisher))
		if n := s.store.writes.Load(); n != 1 {
			t.Errorf("beginning the draft took %d writes, want 1", n)
		}
		s.putFile("/next/0/0.md", "edited")
		s.putFile("/public/1/1.md", "changed meanwhile")
		time.Sleep(24 * time.Hour)
		s.mustResult(s.Publish(s.ctx))
		s.assertFolder(site.PublicDir, s.files.with("0/0.md", "edited").with("1/1.md", "changed meanwhile"))
	})
}

func TestPreparer_EarlySavesShareUnfinishedCopy(t *testing.T) {
	withPreparedSite(t, 70, func(t *testing.T, s preparedSite) {
		other := make(chan error)
		go func() { other <- s.preparer.BeginDraft(s.ctx, s.Publisher) }()
		s.must(s.preparer.BeginDraft(s.ctx, s.Publisher))
		s.must(<-other)
		s.assertFolder(site.DraftDir, s.files)
		if n := s.store.writes.Load(); n >= 2*70 {
			t.Errorf("%d writes: the site was copied twice", n)
		}
	})
}

func TestPreparer_IgnoresUnusableCopy(t *testing.T) {
	for name, change := range map[string]func(preparedSite){
		"file changed":    func(s preparedSite) { s.putFile("/public/1/1.md", "new") },
		"file removed":    func(s preparedSite) { s.putFile("/public/1/1.md", "") },
		"published again": func(s preparedSite) { s.mustResult(s.PublishSource(s.ctx, siteWithText("new").source())) },
		"copy damaged":    func(s preparedSite) { s.putFile(s.stagingFolders()[0]+"/1/1.md", "") },
	} {
		t.Run(name, func(t *testing.T) {
			withPreparedSite(t, 70, func(t *testing.T, s preparedSite) {
				time.Sleep(time.Minute)
				change(s)
				s.must(s.preparer.BeginDraft(s.ctx, s.Publisher))
				s.assertFolder(site.DraftDir, s.readFolder(site.PublicDir))
			})
		})
	}
}

func TestPreparer_DeletesOutdatedAndUnusedCopies(t *testing.T) {
	withPreparedSite(t, 70, func(t *testing.T, s preparedSite) {
		time.Sleep(time.Minute)
		first := s.stagingFolders()[0]
		s.putFile("/public/1/1.md", "new")
		s.preparer.Prepare(s.ctx, s.Publisher)
		time.Sleep(time.Minute)
		if got := s.stagingFolders(); len(got) != 1 || got[0] == first {
			t.Errorf("the copies after a change are %q, want only a new one", got)
		}
		time.Sleep(4 * time.Hour)
		if got := s.stagingFolders(); len(got) > 0 {
			t.Errorf("the unused copies %q remain", got)
		}
		s.assertNoLeftovers(site.PublicDir)
	})
}

func TestPreparer_WritesNothingForSmallSite(t *testing.T) {
	withPreparedSite(t, 10, func(t *testing.T, s preparedSite) {
		time.Sleep(time.Minute)
		if n := s.store.writes.Load(); n != 0 {
			t.Errorf("opening the editor caused %d writes", n)
		}
	})
}
