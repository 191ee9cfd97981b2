package raftnode_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/network/transport"
	"redhen/raftnode/raftnodetest"
)

// TestRandomCircles lets people write, move, remove and read at random boxes of a
// circle of three to five houses while things go wrong (see the table of faults). Then
// all heals, and the promises of the package are checked.
func TestRandomCircles(t *testing.T) {
	forEachSeedWithSyncClients(t, runCirclesScenario)
}

// testEnv is one random run.
type testEnv struct {
	*testing.T
	ctx          context.Context
	c            *raftnodetest.Circle
	space        ident.ShardID
	rng          *rand.Rand // of the faults
	registerOps  registerHistory
	upgrade      upgradeState
	firstFailure atomic.Pointer[violation]

	workers      sync.WaitGroup
	syncClients  []*syncClient
	sharing      sharingLog
	recordWrites []recordWritePair // one goroutine writes it, and the checker reads it when that has ended
	stop         chan struct{}

	mu            sync.Mutex // guards what follows
	ackedWrites   []ackedWrite
	destroyed     map[string]bool
	retired       map[string]bool   // retired: nothing of theirs is excused
	opCount       int               // operations begun, for the names of files
	splitCount    int               // how often both houses went on alone; the registers are others afterwards
	upgraded      bool              // see risen
	disksRollBack bool              // disks forget: the houses may part at any time, and only the end is judged
	splitBrain    bool              // they do now: reads and writes of two sides are not linearizable
	lastLossyRun  map[string]uint64 // the last life of which a box's disk may have lost something
}

// ackedWrite is a write that somebody was told is kept.
type ackedWrite struct {
	id              catalog.WriteID
	box             string    // where it was accepted
	runID           uint64    // of the box
	copies          int       // houses
	content         string    // its content
	mustStayVisible bool      // nobody removes it: it must be seen at its box at any time
	ackedAt         time.Time // when it was acknowledged
}

func runCirclesScenario(t *testing.T, seed uint64) *testEnv {
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Minute)
	defer cancel()
	w := newTestEnv(t, ctx, seed, rand.NewPCG(seed, 1))
	defer w.tearDown()
	w.setUp()
	w.startWorkers(seed, 6, 2, 2*time.Minute)
	w.workers.Go(func() { w.runSiteVisitor(rand.New(rand.NewPCG(seed, 400))) })
	w.workers.Go(func() { w.runStatusChecker(rand.New(rand.NewPCG(seed, 500))) })
	w.injectFaults()
	w.healAll()
	time.Sleep(5 * time.Second)
	w.stopWorkers()
	w.checkFinalInvariants()
	return w
}

// startWorkers lets people use the circle until stopWorkers, and update their boxes within span.
func (w *testEnv) startWorkers(seed uint64, users int, rngStream uint64, span time.Duration) {
	for _, b := range w.c.AllBoxes() {
		b.SetFreeSpace(1 << 30) // see purgeLargeFile
	}
	w.startSyncClients(seed)
	w.workers.Go(func() { w.runAlbumSharing(rand.New(rand.NewPCG(seed, 300))) })
	w.workers.Go(func() { w.runRollingUpgrade(rand.New(rand.NewPCG(seed, 100+rngStream)), span) })
	for i := range users {
		rng := rand.New(rand.NewPCG(seed, uint64(i)+rngStream))
		w.workers.Go(func() { w.runUser(rng) })
	}
}

func (w *testEnv) stopWorkers() {
	select {
	case <-w.stop:
	default:
		close(w.stop)
	}
	w.workers.Wait()
}

// tearDown ends a run, also one that has failed in the middle, so that the next can begin.
func (w *testEnv) tearDown() {
	w.stopWorkers()
	w.c.Close()
	if f := w.firstFailure.Load(); f != nil {
		w.c.Logs.DumpBefore(w.T, 150, f.occurredAt)
		w.Log("and then:", f.message)
	} else if w.Failed() {
		w.c.Logs.Dump(w.T, 150)
	}
}

// violation is a broken promise.
type violation struct {
	occurredAt time.Time
	message    string
}

// Errorf fails the run, which goes on. At its end it tells what led to the first failure.
func (w *testEnv) Errorf(format string, args ...any) {
	w.Helper()
	w.firstFailure.CompareAndSwap(nil, &violation{time.Now(), fmt.Sprintf(format, args...)})
	w.T.Errorf(format, args...)
}

func newTestEnv(t *testing.T, ctx context.Context, seed uint64, source *rand.PCG) *testEnv {
	return &testEnv{
		T: t, ctx: ctx, rng: rand.New(source), stop: make(chan struct{}), destroyed: map[string]bool{}, retired: map[string]bool{}, lastLossyRun: map[string]uint64{},
		upgrade: upgradeState{settingsLock: make(chan struct{}, 1)},
		c:       raftnodetest.New(t, raftnodetest.Config{Seed: seed, RetainedLogEntries: 16, CompactionThreshold: 48, Logger: testLogger()}),
	}
}

// setUp makes a circle of three to five boxes in at least three houses: a fourth may
// stand in the first one's.
func (w *testEnv) setUp() {
	names := []string{"a", "b", "c", "d", "e"}[:3+w.rng.IntN(3)]
	houses := map[string]bool{}
	for i, name := range names {
		house := name + " house"
		if i == 3 && w.rng.IntN(2) == 0 {
			house = "a house"
		}
		houses[house] = true
		if _, err := w.c.AddBox(w.ctx, name, house); err != nil {
			w.Fatalf("add %s: %v", name, err)
		}
	}
	waitForVoterCount(w.T, w.ctx, w.c, ident.CircleShard, (len(houses)-1)/2*2+1)
	var err error
	if w.space, err = w.c.AllBoxes()[0].CreateSpace(w.ctx, "files"); err != nil {
		w.Fatal(err)
	}
	waitForVoterCount(w.T, w.ctx, w.c, w.space, 3)
	w.c.Mesh.SetDefaultLink(transport.LinkConfig{Latency: 5 * time.Millisecond, Jitter: 20 * time.Millisecond})
}

// remainingBoxes returns the boxes that did neither burn nor retire.
func (w *testEnv) remainingBoxes() []*raftnodetest.Box {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.DeleteFunc(w.c.AllBoxes(), func(b *raftnodetest.Box) bool { return w.destroyed[b.Name] || w.retired[b.Name] })
}

func (w *testEnv) pickBox(rng *rand.Rand) *raftnodetest.Box {
	all := w.remainingBoxes()
	return all[rng.IntN(len(all))]
}

// runUser is one person, who uses whatever box is at hand.
func (w *testEnv) runUser(rng *rand.Rand) {
	for {
		select {
		case <-w.stop:
			return
		case <-time.After(time.Duration(20+rng.IntN(400)) * time.Millisecond):
		}
		w.doRandomOp(rng, w.pickBox(rng))
	}
}

func (w *testEnv) doRandomOp(rng *rand.Rand, b *raftnodetest.Box) {
	ctx, cancel := context.WithTimeout(w.ctx, 40*time.Second)
	defer cancel()
	w.mu.Lock()
	w.opCount++
	n, splitCount, splitBrain := w.opCount, w.splitCount, w.splitBrain
	w.mu.Unlock()
	switch k := rng.IntN(20); {
	case k < 2 && w.isUpgraded():
		w.putConditional(ctx, b, w.pickPermanentName(ctx, rng, b), n)
	case k < 6:
		w.putAndRecord(ctx, b, w.pickPermanentName(ctx, rng, b), n, rng.IntN(8) == 0, true)
	case k < 7 && n%4 == 0:
		w.purgeLargeFile(ctx, rng, b, n)
	case k < 9:
		w.putAndRecord(ctx, b, fmt.Sprintf("r%d", rng.IntN(3)), n, false, false)
	case k < 10:
		_, _, _ = b.Remove(ctx, w.space, fmt.Sprintf("r%d", rng.IntN(3))) // what it removes, check restores
	case k < 11:
		_, _, _ = b.Move(ctx, w.space, w.pickPermanentName(ctx, rng, b), fmt.Sprintf("moved-%d", n)) // nothing may get lost by it
	case w.disksRollBack:
	case k < 13:
		w.checkDigestIdentifiesListing(ctx, b)
		w.checkOwnWritesVisible(ctx, b)
	case splitBrain:
	case k < 17:
		w.readRegister(ctx, b, 2*splitCount+rng.IntN(2))
	default:
		w.writeRegister(ctx, b, 2*splitCount+rng.IntN(2), n)
	}
}

// contentForOp is the content of a call; a large one has a chunk.
func contentForOp(n int, large bool) string {
	text := fmt.Sprintf("<%d>", n)
	if large {
		text += strings.Repeat(".", 40_000)
	}
	return text
}

func (w *testEnv) putAndRecord(ctx context.Context, b *raftnodetest.Box, name string, n int, large, mustStayVisible bool) {
	text, runID := contentForOp(n, large), b.Generation()
	out, copies, err := b.Put(ctx, w.space, name, []byte(text))
	if err != nil || b.Generation() != runID || runID%2 == 0 {
		return // nobody was told anything
	}
	if out.Status != catalog.Done && out.Status != catalog.ConflictCopy {
		w.Errorf("put %s at %s: %v", name, b.Name, out.Status)
		return
	}
	w.mu.Lock()
	w.ackedWrites = append(w.ackedWrites, ackedWrite{out.Version, b.Name, runID, copies, text, mustStayVisible, time.Now()})
	w.mu.Unlock()
}

// checkOwnWritesVisible looks for everything that this box accepted.
func (w *testEnv) checkOwnWritesVisible(ctx context.Context, b *raftnodetest.Box) {
	runID := b.Generation()
	n, err := b.RunningNode()
	if err != nil {
		return
	}
	_, _, err = n.StateHash(w.space)
	hasReplica := err == nil
	w.mu.Lock()
	var want []catalog.WriteID
	for _, k := range w.ackedWrites {
		// A box without a replica forgets, when it restarts, what it wrote at others:
		// one of them that lags may answer while there is no leader.
		if k.box == b.Name && k.mustStayVisible && (hasReplica || k.runID == runID) && k.runID > w.lastLossyRun[b.Name] {
			want = append(want, k.id)
		}
	}
	w.mu.Unlock()
	for attempt := 0; ; attempt++ {
		seen, err := w.visibleVersions(ctx, b)
		if err != nil || b.Generation() != runID || runID%2 == 0 {
			return
		}
		i := slices.IndexFunc(want, func(id catalog.WriteID) bool { return !seen[id] })
		if i < 0 {
			return
		}
		if w.isRecoveringLog(ctx, b, n) { // it shows what its state has, until it has heard from the others
			return
		}
		if attempt == 5 { // moved between one look and the next, perhaps; not five times
			w.Errorf("%s at %s: %s was accepted here and is not to be seen", time.Now().Format("15:04:05.000"), b.Name, want[i])
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// isRecoveringLog reports whether a box has lost the log of the space, and has not caught up with the entry that gives it a new place.
func (w *testEnv) isRecoveringLog(ctx context.Context, b *raftnodetest.Box, n *raftnode.Node) bool {
	st, err := n.Status(ctx)
	renumbered := len(w.c.Logs.Find(b.Name, "replica begins anew")) > 0
	return err != nil || slices.ContainsFunc(st.Shards, func(sh raftnode.ShardStatus) bool {
		listsOldReplica := slices.ContainsFunc(sh.Members, func(m raftnode.MemberStatus) bool { return m.Box == st.Box && m.Replica < sh.Replica })
		return sh.Shard == w.space && (sh.FailureReason == raftnode.ErrLogLost.Error() || renumbered && listsOldReplica)
	})
}

// visibleVersions returns every version of every file that a box shows.
func (w *testEnv) visibleVersions(ctx context.Context, b *raftnodetest.Box) (map[catalog.WriteID]bool, error) {
	n, err := b.RunningNode()
	if err != nil {
		return nil, err
	}
	s := n.Space(w.space)
	seen := map[catalog.WriteID]bool{}
	for after := ""; ; {
		list, err := s.List(ctx, "", after, 1000)
		if err != nil || len(list) == 0 {
			return seen, err
		}
		for _, e := range list {
			seen[e.Version] = true
			versions, err := s.Versions(ctx, e.Name)
			if err != nil && !errors.Is(err, catalog.ErrNotFound) {
				return seen, err
			}
			for _, v := range versions {
				seen[v.ID] = true
			}
		}
		after = list[len(list)-1].Name
	}
}
