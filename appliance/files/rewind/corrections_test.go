package rewind

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/manifest"
)

const (
	manyFiles = 300
	// roundTrip is so long that looking up manyFiles in turn exceeds keepTimeout.
	roundTrip = 2 * keepTimeout / manyFiles

	// A plan empties the folders that it is to remove in its first phase.
	singleRemovalPhase = 0
	usualPhase         = 3
)

var errLookup = errors.New("the lookup has failed")

// remoteStore is a space whose contents are all missing, at a box that asks another one for each lookup.
type remoteStore struct {
	*spacetest.Store
	unusedMethods
	delay       time.Duration
	failingNode catalog.NodeID
	hangingNode catalog.NodeID
	isComplete  bool // a house with all contents is still online

	failingNameLookups atomic.Int32 // so many of the next calls of LookupName fail
}

// unusedMethods completes [Store]. Its methods are one level deeper, so those of spacetest take precedence.
type unusedMethods struct{ Store }

func (s *remoteStore) HasAllContents(context.Context) bool                     { return s.isComplete }
func (*remoteStore) IsContentAvailable(context.Context, manifest.Content) bool { return false }

func (s *remoteStore) Locate(ctx context.Context, prefix []byte) (catalog.SearchResult, error) {
	time.Sleep(s.delay)
	if catalog.NodeID(prefix) == s.hangingNode {
		<-ctx.Done()
	}
	if catalog.NodeID(prefix) == s.failingNode {
		return catalog.SearchResult{}, errLookup
	}
	if ctx.Err() != nil {
		return catalog.SearchResult{}, ctx.Err()
	}
	return s.Store.Locate(ctx, prefix)
}

func (s *remoteStore) Stat(ctx context.Context, p string) (catalog.Entry, error) {
	time.Sleep(s.delay)
	if ctx.Err() != nil {
		return catalog.Entry{}, ctx.Err()
	}
	return s.Store.Stat(ctx, p)
}

func (s *remoteStore) LookupName(ctx context.Context, dir, name string) (*catalog.Entry, error) {
	if s.failingNameLookups.Add(-1) >= 0 {
		return nil, errLookup
	}
	return s.Store.LookupName(ctx, dir, name)
}

// correctionEnv imitates the steps of a rewind, in order to test the corrections that follow them.
type correctionEnv struct {
	Space
	t      *testing.T
	remote *remoteStore
}

func withCorrectionEnv(t *testing.T, fn func(*testing.T, correctionEnv)) {
	synctest.Test(t, func(t *testing.T) {
		remote := &remoteStore{Store: spacetest.New(t), failingNode: catalog.NodeID{0xff}, hangingNode: catalog.NodeID{0xff}}
		fn(t, correctionEnv{Space: Space{store: remote, user: "ada"}, t: t, remote: remote})
	})
}

func (e correctionEnv) put(p, content string) {
	testkit.Value(e.files().EnsureFolder(e.t.Context(), path.Dir(p)))
	testkit.Value(e.files().Put(e.t.Context(), p, strings.NewReader(content), space.PutOptions{}))
}

func (e correctionEnv) move(from, to string) {
	testkit.Value(e.files().EnsureFolder(e.t.Context(), path.Dir(to)))
	testkit.Value(e.files().Move(e.t.Context(), from, to, space.MoveOptions{}))
}

// step returns a step that removes the item at p, or restores its earlier content.
func (e correctionEnv) step(kind catalog.OpKind, p string) *catalog.RewindStep {
	entry := testkit.Value(e.remote.Store.Stat(e.t.Context(), p[1:]))
	dir := testkit.Value(e.remote.Store.Stat(e.t.Context(), path.Dir(p)[1:]))
	return &catalog.RewindStep{Phase: usualPhase, Kind: kind, Node: entry.Node, Dir: dir.Node, Name: entry.Name, BaseVersion: entry.VersionID}
}

func (e correctionEnv) remove(p string) *catalog.RewindStep {
	s := e.step(catalog.Remove, p)
	testkit.Value(e.files().Remove(e.t.Context(), p, space.WriteOptions{}))
	return s
}

func (e correctionEnv) formerPlaces(steps ...*catalog.RewindStep) []formerPlace {
	return testkit.Value(e.findFormerPlaces(e.t.Context(), Request{Reopen: catalog.Withdrawals{Moved: true}}, steps))
}

// slowly calls fn with slow lookups and the time limit of the corrections.
func (e correctionEnv) slowly(fn func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(e.t.Context(), keepTimeout)
	defer cancel()
	e.remote.delay = roundTrip
	defer func() { e.remote.delay = 0 }()
	return fn(ctx)
}

// currentPath returns "" if the node of the step is in the trash.
func (e correctionEnv) currentPath(s *catalog.RewindStep) string {
	found, _ := e.remote.Store.Locate(e.t.Context(), s.Node[:])
	return found.Path
}

func (e correctionEnv) wantPath(s *catalog.RewindStep, want string) {
	e.t.Helper()
	if got := e.currentPath(s); got != want {
		e.t.Errorf("%s is at %q, want %q", s.Name, got, want)
	}
}

func TestPutBackNewerContent_HandlesManyFilesInTime(t *testing.T) {
	withCorrectionEnv(t, func(t *testing.T, e correctionEnv) {
		var steps []*catalog.RewindStep
		for i := range manyFiles {
			p := fmt.Sprint("/Private/", i)
			e.put(p, "")
			steps = append(steps, e.step(catalog.Restore, p))
		}
		var places []formerPlace
		start := time.Now()
		testkit.Must(t, e.slowly(func(context.Context) error {
			places = e.formerPlaces(steps...)
			return nil
		}))
		if took := time.Since(start); took > 10*roundTrip {
			t.Errorf("finding the former places has taken %d round trips", took/roundTrip)
		}
		last := steps[manyFiles-1]
		e.move("/Private/"+last.Name, "/Shared/last")

		err := e.slowly(func(ctx context.Context) error { return e.putBackNewerContent(ctx, places, &catalog.RewindGroup{}) })
		if err != nil {
			t.Error(err)
		}
		e.wantPath(last, "/Private/"+last.Name)
	})
}

func TestPutBackNewerContent_WorksIfAHouseGoesOfflineDuringTheRewind(t *testing.T) {
	withCorrectionEnv(t, func(t *testing.T, e correctionEnv) {
		e.put("/Private/a", "")
		a := e.step(catalog.Restore, "/Private/a")
		e.remote.isComplete = true
		places := e.formerPlaces(a)
		e.move("/Private/a", "/Shared/a")
		e.remote.isComplete = false

		testkit.Must(t, e.putBackNewerContent(t.Context(), places, &catalog.RewindGroup{}))
		e.wantPath(a, "/Private/a")
	})
}

func TestPutBackNewerContent_ContinuesAfterAnError(t *testing.T) {
	withCorrectionEnv(t, func(t *testing.T, e correctionEnv) {
		e.put("/Private/a", "")
		e.put("/Private/b", "")
		a, b := e.step(catalog.Restore, "/Private/a"), e.step(catalog.Restore, "/Private/b")
		places := e.formerPlaces(a, b)
		e.move("/Private", "/Shared/Private")
		e.remote.failingNode = a.Node

		if err := e.putBackNewerContent(t.Context(), places, &catalog.RewindGroup{}); !errors.Is(err, errLookup) {
			t.Errorf("got %v, want the error of the lookup", err)
		}
		e.wantPath(b, "/Private/b")
	})
}

func TestPutBackNewerContent_LeavesAFileThatHasReturnedWithItsFolder(t *testing.T) {
	withCorrectionEnv(t, func(t *testing.T, e correctionEnv) {
		e.put("/Trip/New/a", "")
		folder, file := e.step(catalog.Remove, "/Trip/New"), e.step(catalog.Restore, "/Trip/New/a")
		places := e.formerPlaces(folder, file)
		e.move("/Trip", "/Shared/Trip")

		testkit.Must(t, e.putBackNewerContent(t.Context(), places, &catalog.RewindGroup{}))
		e.wantPath(file, "/Trip/New/a")
	})
}

func TestKeepReplacedFiles_HandlesManyFilesInTimeDespiteAnError(t *testing.T) {
	withCorrectionEnv(t, func(t *testing.T, e correctionEnv) {
		e.put("/Failing/a", "")
		steps := []*catalog.RewindStep{e.remove("/Failing/a")}
		for i := range manyFiles {
			p := fmt.Sprint("/New/", i)
			e.put(p, "")
			steps = append(steps, e.remove(p))
		}
		e.put("/Trip/newer", "")
		replaced := e.remove("/Trip")
		for i := range manyFiles {
			e.put(fmt.Sprint("/Trip/", i), "")
		}
		e.put("/Trip/z", strings.Repeat("lost", 1<<14)) // too large to be stored in the catalog
		e.remote.MakeChunksUnavailable()
		e.remote.failingNode = steps[0].Dir

		var kept catalog.RewindGroup
		err := e.slowly(func(ctx context.Context) error { return e.keepReplacedFiles(ctx, append(steps, replaced), &kept) })
		if !errors.Is(err, errLookup) {
			t.Errorf("got %v, want the error of the lookup", err)
		}
		if kept.Count != 1 || e.currentPath(replaced) == "" {
			t.Errorf("the rewind has kept %q, want the replaced folder", kept.Paths)
		}
	})
}

func TestRefillFolders_HandlesManyFilesInTimeDespiteAnError(t *testing.T) {
	withCorrectionEnv(t, func(t *testing.T, e correctionEnv) {
		e.put("/Failing/a", "")
		steps := []*catalog.RewindStep{e.remove("/Failing/a")}
		for i := range manyFiles {
			p := fmt.Sprint("/Kept/", i)
			e.put(p, "")
			steps = append(steps, e.remove(p))
		}
		for _, s := range steps {
			s.Phase = singleRemovalPhase
		}
		e.remote.failingNode = steps[0].Dir

		err := e.slowly(func(ctx context.Context) error { return e.refillFolders(ctx, steps, map[string]bool{"/Kept": true}) })
		if !errors.Is(err, errLookup) {
			t.Errorf("got %v, want the error of the lookup", err)
		}
		if n := len(testkit.Value(e.files().List(t.Context(), "/Kept"))); n != manyFiles {
			t.Errorf("the folder has %d files, want %d", n, manyFiles)
		}
	})
}

func TestPutBackNewerContent_FindsAPlaceIfNamesAreTaken(t *testing.T) {
	for _, tc := range []struct{ name, occupant, want string }{
		{"same name", "/Private/a", "/Private/a (2)"},
		{"name in another case", "/Private/A", "/Private/a (2)"},
		{"folder in another case", "/PRIVATE/b", "/Private (2)/a"},
		{"file in place of the folder", "/Private", "/Private (2)/a"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			withCorrectionEnv(t, func(t *testing.T, e correctionEnv) {
				e.put("/Private/a", "")
				file := e.step(catalog.Restore, "/Private/a")
				places := e.formerPlaces(file)
				e.move("/Private/a", "/Shared/a")
				if path.Dir(tc.occupant) != "/Private" {
					e.remove("/Private")
				}
				e.put(tc.occupant, "")

				if err := e.putBackNewerContent(t.Context(), places, &catalog.RewindGroup{}); err != nil {
					t.Error(err)
				}
				e.wantPath(file, tc.want)
			})
		})
	}
}

func TestPutBackNewerContent_AvoidsAFolderThatHasTakenTheFormerFoldersName(t *testing.T) {
	withCorrectionEnv(t, func(t *testing.T, e correctionEnv) {
		e.put("/Old trip/earlier", "") // this folder is shared, and was called "Trip"
		e.put("/Trip/a", "")
		e.put("/Trip/Drafts/b", "")
		e.put("/Trip (2)/other", "")
		a, b := e.step(catalog.Restore, "/Trip/a"), e.step(catalog.Restore, "/Trip/Drafts/b")
		places := e.formerPlaces(a, b)
		e.move("/Trip/a", "/Old trip/a")
		e.move("/Trip/Drafts/b", "/Old trip/b")
		e.remove("/Trip")
		e.move("/Old trip", "/Trip")
		kept := catalog.RewindGroup{Paths: []string{"/Trip/a"}}

		testkit.Must(t, e.putBackNewerContent(t.Context(), places, &kept))
		e.wantPath(a, "/Trip (3)/a")
		e.wantPath(b, "/Trip (3)/Drafts/b")
		if kept.Paths[0] != "/Trip (3)/a" {
			t.Errorf("the result names %s", kept.Paths[0])
		}
	})
}

func TestPutBackNewerContent_AvoidsAFolderThatItCannotLookUp(t *testing.T) {
	withCorrectionEnv(t, func(t *testing.T, e correctionEnv) {
		e.put("/Trip/a", "")
		a := e.step(catalog.Restore, "/Trip/a")
		places := e.formerPlaces(a)
		e.move("/Trip/a", "/Old trip/a")
		e.remove("/Trip")
		e.move("/Old trip", "/Trip")
		e.remote.failingNameLookups.Store(2)

		if err := e.putBackNewerContent(t.Context(), places, &catalog.RewindGroup{}); err != nil {
			t.Error(err)
		}
		e.wantPath(a, "/Trip (2)/a")
	})
}

func TestPutBackNewerContent_ChecksFoldersBelowOneWhoseCaseHasChanged(t *testing.T) {
	withCorrectionEnv(t, func(t *testing.T, e correctionEnv) {
		e.put("/Trips/Rome/a", "")
		e.put("/Trips/Oslo/b", "")
		a, b := e.step(catalog.Restore, "/Trips/Rome/a"), e.step(catalog.Restore, "/Trips/Oslo/b")
		places := e.formerPlaces(a, b)
		e.move("/Trips/Rome/a", "/Shared/a")
		e.remove("/Trips/Rome")
		e.move("/Shared", "/Trips/Rome")
		e.move("/Trips", "/trips")

		testkit.Must(t, e.putBackNewerContent(t.Context(), places, &catalog.RewindGroup{}))
		e.wantPath(a, "/trips/Rome (2)/a")
		e.wantPath(b, "/trips/Oslo/b")
	})
}

func TestPutBackNewerContent_LeavesAMembersFileInTheKeptFolder(t *testing.T) {
	withCorrectionEnv(t, func(t *testing.T, e correctionEnv) {
		e.put("/Trip/a", "")
		file, folder := e.step(catalog.Remove, "/Trip/a"), e.step(catalog.Remove, "/Trip")
		file.Phase = singleRemovalPhase
		places := e.formerPlaces(file, folder)
		e.move("/Trip", "/Trip (kept)")
		e.put("/Trip/earlier", "") // the earlier folder, which may be shared, has taken the name back

		testkit.Must(t, e.putBackNewerContent(t.Context(), places, &catalog.RewindGroup{}))
		e.wantPath(file, "/Trip (kept)/a")
	})
}

func TestApplyCorrections_PutsContentBackAfterTheFirstCorrectionTimesOut(t *testing.T) {
	withCorrectionEnv(t, func(t *testing.T, e correctionEnv) {
		e.put("/Private/a", "")
		e.put("/Slow/b", "")
		file, removal := e.step(catalog.Restore, "/Private/a"), e.remove("/Slow/b")
		places := e.formerPlaces(file)
		e.move("/Private/a", "/Shared/a")
		e.remote.hangingNode = removal.Dir

		err := e.applyCorrections(t.Context(), []*catalog.RewindStep{removal, file}, places, &catalog.RewindGroup{})
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v, want a timeout", err)
		}
		e.wantPath(file, "/Private/a")
	})
}
