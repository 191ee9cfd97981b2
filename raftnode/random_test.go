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
	"redhen/raftnode/network/transport/transporttest"
	"redhen/raftnode/raftnodetest"
)

// TestRandomCircles has users write, move, delete and read files at random boxes of a circle of
// three to five houses while faults occur (see [faultFunc]). It then heals all faults and checks
// the guarantees of the package.
func TestRandomCircles(t *testing.T) {
	forEachSeedWithSyncClients(t, runCirclesScenario)
}

// testEnv is the environment of one run of a random scenario. It holds the simulated circle, the
// goroutines that use it, and a record of what they were told.
type testEnv struct {
	*testing.T
	ctx          context.Context
	c            *raftnodetest.Circle
	space        ident.ShardID
	rng          *rand.Rand // chooses the faults
	registerOps  registerHistory
	upgrade      upgradeState
	firstFailure atomic.Pointer[violation]

	workers      sync.WaitGroup
	syncClients  []*syncClient
	sharing      sharingLog
	recordWrites []recordWritePair // written by one goroutine; checked after it has exited
	stop         chan struct{}

	mu            sync.Mutex // guards the fields below
	ackedWrites   []ackedWrite
	destroyed     map[string]bool
	retired       map[string]bool   // none of these boxes' writes may be lost
	opCount       int               // operations started so far; used in file names
	splitCount    int               // split-brain episodes so far; after each, the linearizability check uses new files
	upgraded      bool              // see isUpgraded
	disksRollBack bool              // replicas may diverge at any time, so only the final state is checked
	splitBrain    bool              // both sides commit, so operations are not linearizable
	lastLossyRun  map[string]uint64 // by box: the last run from which its disk may have lost data
}

// ackedWrite is a write that was acknowledged to a user.
type ackedWrite struct {
	id              catalog.WriteID
	box             string // the box that accepted the write
	runID           uint64 // identifies the run of that box
	copies          int    // the number of houses in which the write was durable
	content         string
	mustStayVisible bool // the file is never deleted, so its box must always show it
	ackedAt         time.Time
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

// startWorkers starts the users, the sync clients, the album sharing and a rolling upgrade of the
// boxes within span. They run until [testEnv.stopWorkers] is called.
func (te *testEnv) startWorkers(seed uint64, users int, rngStream uint64, span time.Duration) {
	for _, b := range te.c.AllBoxes() {
		b.SetFreeSpace(1 << 30) // little free space, so that purgeLargeFile triggers garbage collection immediately
	}
	te.startSyncClients(seed)
	te.workers.Go(func() { te.runAlbumSharing(rand.New(rand.NewPCG(seed, 300))) })
	te.workers.Go(func() { te.runRollingUpgrade(rand.New(rand.NewPCG(seed, 100+rngStream)), span) })
	for i := range users {
		rng := rand.New(rand.NewPCG(seed, uint64(i)+rngStream))
		te.workers.Go(func() { te.runUser(rng) })
	}
}

func (te *testEnv) stopWorkers() {
	select {
	case <-te.stop:
	default:
		close(te.stop)
	}
	te.workers.Wait()
}

// tearDown stops the workers and the boxes, even if the run failed partway, so that the next run
// can start. After a failure it prints the boxes' logs.
func (te *testEnv) tearDown() {
	te.stopWorkers()
	te.c.Close()
	if f := te.firstFailure.Load(); f != nil {
		te.c.Logs.DumpBefore(te.T, 150, f.occurredAt)
		te.Log("and then:", f.message)
	} else if te.Failed() {
		te.c.Logs.Dump(te.T, 150)
	}
}

// violation is a failed check of a guarantee.
type violation struct {
	occurredAt time.Time
	message    string
}

// Errorf marks the run as failed and lets it continue. It records the first failure, so that
// [testEnv.tearDown] can print the log lines that led up to it.
func (te *testEnv) Errorf(format string, args ...any) {
	te.Helper()
	te.firstFailure.CompareAndSwap(nil, &violation{time.Now(), fmt.Sprintf(format, args...)})
	te.T.Errorf(format, args...)
}

func newTestEnv(t *testing.T, ctx context.Context, seed uint64, source *rand.PCG) *testEnv {
	return &testEnv{
		T: t, ctx: ctx, rng: rand.New(source), stop: make(chan struct{}), destroyed: map[string]bool{}, retired: map[string]bool{}, lastLossyRun: map[string]uint64{},
		upgrade: upgradeState{settingsLock: make(chan struct{}, 1)},
		c:       raftnodetest.New(t, raftnodetest.Config{Seed: seed, RetainedLogEntries: 16, CompactionThreshold: 48, Logger: testLogger()}),
	}
}

// setUp creates a circle of three to five boxes in at least three houses, and one space. The fourth
// box may share the house of the first.
func (te *testEnv) setUp() {
	names := []string{"a", "b", "c", "d", "e"}[:3+te.rng.IntN(3)]
	houses := map[string]bool{}
	for i, name := range names {
		house := name + " house"
		if i == 3 && te.rng.IntN(2) == 0 {
			house = "a house"
		}
		houses[house] = true
		if _, err := te.c.AddBox(te.ctx, name, house); err != nil {
			te.Fatalf("add %s: %v", name, err)
		}
	}
	waitForVoterCount(te.T, te.ctx, te.c, ident.CircleShard, (len(houses)-1)/2*2+1)
	var err error
	if te.space, err = te.c.AllBoxes()[0].CreateSpace(te.ctx, "files"); err != nil {
		te.Fatal(err)
	}
	waitForVoterCount(te.T, te.ctx, te.c, te.space, 3)
	te.c.Network.SetDefaultLink(transporttest.LinkConfig{Latency: 5 * time.Millisecond, Jitter: 20 * time.Millisecond})
}

// remainingBoxes returns the boxes that have been neither destroyed nor retired.
func (te *testEnv) remainingBoxes() []*raftnodetest.Box {
	te.mu.Lock()
	defer te.mu.Unlock()
	return slices.DeleteFunc(te.c.AllBoxes(), func(b *raftnodetest.Box) bool { return te.destroyed[b.Name] || te.retired[b.Name] })
}

func (te *testEnv) pickBox(rng *rand.Rand) *raftnodetest.Box {
	all := te.remainingBoxes()
	return all[rng.IntN(len(all))]
}

// runUser simulates one user who performs each operation at a random box, until the workers are
// stopped.
func (te *testEnv) runUser(rng *rand.Rand) {
	for {
		select {
		case <-te.stop:
			return
		case <-time.After(time.Duration(20+rng.IntN(400)) * time.Millisecond):
		}
		te.doRandomOp(rng, te.pickBox(rng))
	}
}

func (te *testEnv) doRandomOp(rng *rand.Rand, b *raftnodetest.Box) {
	ctx, cancel := context.WithTimeout(te.ctx, 40*time.Second)
	defer cancel()
	te.mu.Lock()
	te.opCount++
	n, splitCount, splitBrain := te.opCount, te.splitCount, te.splitBrain
	te.mu.Unlock()
	switch k := rng.IntN(20); {
	case k < 2 && te.isUpgraded():
		te.putConditional(ctx, b, te.pickPermanentName(ctx, rng, b), n)
	case k < 6:
		te.putAndRecord(ctx, b, te.pickPermanentName(ctx, rng, b), n, rng.IntN(8) == 0, true)
	case k < 7 && n%4 == 0:
		te.purgeLargeFile(ctx, rng, b, n)
	case k < 9:
		te.putAndRecord(ctx, b, fmt.Sprintf("r%d", rng.IntN(3)), n, false, false)
	case k < 10:
		_, _, _ = b.Remove(ctx, te.space, fmt.Sprintf("r%d", rng.IntN(3))) // the final check restores deleted files
	case k < 11:
		_, _, _ = b.Move(ctx, te.space, te.pickPermanentName(ctx, rng, b), fmt.Sprintf("moved-%d", n)) // a move must not lose any version
	case te.disksRollBack:
	case k < 13:
		te.checkDigestIdentifiesListing(ctx, b)
		te.checkOwnWritesVisible(ctx, b)
	case splitBrain:
	case k < 17:
		te.readRegister(ctx, b, 2*splitCount+rng.IntN(2))
	default:
		te.writeRegister(ctx, b, 2*splitCount+rng.IntN(2), n)
	}
}

// contentForOp returns the file content for operation n. A large content is stored as a chunk.
func contentForOp(n int, large bool) string {
	text := fmt.Sprintf("<%d>", n)
	if large {
		text += strings.Repeat(".", 40_000)
	}
	return text
}

func (te *testEnv) putAndRecord(ctx context.Context, b *raftnodetest.Box, name string, n int, large, mustStayVisible bool) {
	text, runID := contentForOp(n, large), b.RunGeneration()
	if n%3 == 0 {
		ctx = fromPhone(ctx)
	}
	out, copies, err := b.PutFile(ctx, te.space, name, []byte(text))
	if err != nil || b.RunGeneration() != runID || runID%2 == 0 {
		return // the write was not acknowledged
	}
	if out.Status != catalog.Done && out.Status != catalog.ConflictCopy {
		te.Errorf("put %s at %s: %v", name, b.Name, out.Status)
		return
	}
	te.mu.Lock()
	te.ackedWrites = append(te.ackedWrites, ackedWrite{out.VersionID, b.Name, runID, copies, text, mustStayVisible, time.Now()})
	te.mu.Unlock()
}

// checkOwnWritesVisible checks that a box shows all the writes that it has accepted and that must
// stay visible.
func (te *testEnv) checkOwnWritesVisible(ctx context.Context, b *raftnodetest.Box) {
	runID := b.RunGeneration()
	n, err := b.RunningNode()
	if err != nil {
		return
	}
	_, _, err = n.StateHash(te.space)
	hasReplica := err == nil
	te.mu.Lock()
	var want []catalog.WriteID
	for _, k := range te.ackedWrites {
		// When a box without a replica restarts, it forgets what it wrote at other boxes. While
		// there is no leader, a lagging holder may then answer its reads.
		if k.box == b.Name && k.mustStayVisible && (hasReplica || k.runID == runID) && k.runID > te.lastLossyRun[b.Name] {
			want = append(want, k.id)
		}
	}
	te.mu.Unlock()
	for attempt := 0; ; attempt++ {
		seen, err := te.visibleVersions(ctx, b)
		if err != nil || b.RunGeneration() != runID || runID%2 == 0 {
			return
		}
		i := slices.IndexFunc(want, func(id catalog.WriteID) bool { return !seen[id] })
		if i < 0 {
			return
		}
		if te.isRecoveringLog(ctx, b, n) { // the box shows only its state file until it hears from its peers
			return
		}
		if attempt == 5 { // a file may move between two reads, but not five times
			te.Errorf("%s at %s: %s was accepted here and is not to be seen", time.Now().Format("15:04:05.000"), b.Name, want[i])
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// isRecoveringLog reports whether a box has lost the log of the space and has not yet applied the
// entry that adds its new replica.
func (te *testEnv) isRecoveringLog(ctx context.Context, b *raftnodetest.Box, n *raftnode.Node) bool {
	st, err := n.Status(ctx)
	renumbered := len(te.c.Logs.Find(b.Name, "restarting replica after log loss")) > 0
	return err != nil || slices.ContainsFunc(st.Shards, func(sh raftnode.ShardStatus) bool {
		listsOldReplica := slices.ContainsFunc(sh.Members, func(m raftnode.MemberStatus) bool { return m.Box == st.Box && m.ReplicaID < sh.LocalReplicaID })
		return sh.Shard == te.space && (sh.FailureReason == raftnode.ErrLogLost.Error() || renumbered && listsOldReplica)
	})
}

// visibleVersions returns the ID of every version of every file that a box shows.
func (te *testEnv) visibleVersions(ctx context.Context, b *raftnodetest.Box) (map[catalog.WriteID]bool, error) {
	n, err := b.RunningNode()
	if err != nil {
		return nil, err
	}
	s := n.Space(te.space)
	seen := map[catalog.WriteID]bool{}
	for after := ""; ; {
		list, err := s.List(ctx, "", after, 1000)
		if err != nil || len(list) == 0 {
			return seen, err
		}
		for _, e := range list {
			seen[e.VersionID] = true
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
