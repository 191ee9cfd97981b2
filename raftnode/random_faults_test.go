package raftnode_test

import (
	"context"
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/network/transport/transporttest"
	"redhen/raftnode/raftnodetest"
)

// faultFunc injects one fault at box b. A fault that involves two boxes uses o as the second.
//
// The table lists the faults of [TestRandomCircles] (three to five houses) and
// [TestRandomTwoHouses]. The column "2 apart" lists the faults at the remaining house while the
// other house is offline. [testEnv.runOutageEpisode] does more to two houses than the table shows.
//
//	fault                                                   3–5 houses   2 together   2 apart
//	a link is cut in one direction                              x            x
//	a link is cut both ways; a partition; an isolated box       x            x           x
//	every box is isolated and keeps accepting writes            x                        x
//	a link flaps                                                x            x
//	packet delay, loss, duplication and reordering              x            x
//	power cut: any part of the unsynced data survives           x            x           x
//	power cut during a write, torn at any sector                x            x           x
//	power cut in all houses at once                             x            x
//	kill -9; graceful stop                                      x            x           x
//	a box is paused and resumes with stale state                x            x           x
//	a wall clock jumps by days, to 1970 or decades ahead        x            x           x
//	a disk is temporarily full                                  x            x           x
//	a disk ignores syncs and then loses power                   x            x
//	a disk is lost; the box returns with its old keys           x
//	a house burns, is declared lost and is replaced             x
//	all keepers declare the leader stolen at once               x
//	a house retires; another joins before or after              x            x
//	drill: a house goes offline; the initiator crashes          x            x
//	a house burns; takeover; another house joins                                         x
//	a house is wrongly declared lost and rejoins                                         x
//	the same, and the house has lost its log                                             x
//
// Data that a lying or lost disk drops is treated as if that house had burned. Every write that was
// durable in two houses must still be intact.
type faultFunc func(w *testEnv, b, o *raftnodetest.Box)

var (
	faultsWhileConnected = []faultFunc{
		cutOneWay, cutBothWays, flapLink, degradeLinks, (*testEnv).cutPower, (*testEnv).cutPowerMidWrite, (*testEnv).cutPowerEverywhere,
		(*testEnv).killBox, (*testEnv).stopGracefully, (*testEnv).pauseBox, (*testEnv).jumpClock, (*testEnv).fillDiskTemporarily,
	}
	faultsWhilePartitioned = []faultFunc{
		(*testEnv).cutPower, (*testEnv).cutPowerMidWrite, (*testEnv).killBox, (*testEnv).stopGracefully, (*testEnv).pauseBox, (*testEnv).jumpClock, (*testEnv).fillDiskTemporarily,
	}
	multiHouseFaults = append([]faultFunc{isolateTwoBoxes, isolateOneBox, isolateAllBoxes, healNetwork, healNetwork, healNetwork}, faultsWhileConnected...)
	severeFaults     = []faultFunc{(*testEnv).burnAndReplaceHouse, (*testEnv).injectLyingDisk, (*testEnv).injectDiskLoss, (*testEnv).injectLogLoss, (*testEnv).retireAndReplace, (*testEnv).runDrill, (*testEnv).declareLeaderStolen} // each waits for recovery
)

// injectFaults injects a random sequence of faults, including up to two severe ones.
func (te *testEnv) injectFaults() {
	severeLeft := te.rng.IntN(3)
	for range 10 + te.rng.IntN(12) {
		time.Sleep(200*time.Millisecond + te.randomDuration(6*time.Second))
		if severeLeft > 0 && te.rng.IntN(6) == 0 {
			severeLeft--
			te.healAll()
			te.injectRandomFault(severeFaults, te.randomBox(), nil)
			continue
		}
		te.injectRandomFault(multiHouseFaults, te.randomBox(), te.randomBox())
		for range 2 {
			te.ensureRunning(te.randomBox())
		}
		te.checkInvariants()
	}
}

func (te *testEnv) randomBox() *raftnodetest.Box { return te.pickBox(te.rng) }

func (te *testEnv) injectRandomFault(fs []faultFunc, b, o *raftnodetest.Box) {
	fs[te.rng.IntN(len(fs))](te, b, o)
}

// shutDownRandomly stops a box by a crash, a graceful stop or a power cut.
func (te *testEnv) shutDownRandomly(b *raftnodetest.Box) {
	switch te.rng.IntN(4) {
	case 0:
		b.Crash()
	case 1:
		b.Stop()
	default:
		b.CutPower()
	}
}

// ensureRunning starts a box that is stopped or whose disk has lost power.
func (te *testEnv) ensureRunning(b *raftnodetest.Box) {
	if b.Node != nil && b.Disk.IsPoweredOff() {
		b.CutPower()
	}
	if b.Node != nil {
		return
	}
	if err := b.Start(); err != nil {
		te.Errorf("start %s: %v", b.Name, err)
	}
}

// healAll ends all network and disk faults and starts all remaining boxes. Destroyed boxes stay
// destroyed.
func (te *testEnv) healAll() {
	te.c.Network.Heal()
	te.c.Network.SetDefaultLink(transporttest.LinkConfig{Latency: 5 * time.Millisecond})
	for _, b := range te.remainingBoxes() {
		b.Disk.CutPowerAtOperation(0)
		b.Disk.SetFull(false)
		te.ensureRunning(b)
	}
}

func cutOneWay(w *testEnv, b, o *raftnodetest.Box) {
	w.c.Network.CutLink(b.BoxKey.BoxID(), o.BoxKey.BoxID())
}

func cutBothWays(w *testEnv, b, o *raftnodetest.Box) {
	cutOneWay(w, b, o)
	cutOneWay(w, o, b)
}

func isolateTwoBoxes(w *testEnv, b, o *raftnodetest.Box) {
	w.c.Network.Partition([]ident.BoxID{b.BoxKey.BoxID()}, []ident.BoxID{o.BoxKey.BoxID()})
}

func isolateOneBox(w *testEnv, b, _ *raftnodetest.Box) {
	w.c.Network.Partition([]ident.BoxID{b.BoxKey.BoxID()})
}

// isolateAllBoxes isolates every box, for long enough that each notices that it has no majority and
// continues on its own.
func isolateAllBoxes(w *testEnv, _, _ *raftnodetest.Box) {
	var each [][]ident.BoxID
	for _, b := range w.remainingBoxes() {
		each = append(each, []ident.BoxID{b.BoxKey.BoxID()})
	}
	w.c.Network.Partition(each...)
	time.Sleep(5*time.Second + w.randomDuration(20*time.Second))
}

func healNetwork(w *testEnv, _, _ *raftnodetest.Box) { w.c.Network.Heal() }

func flapLink(w *testEnv, b, o *raftnodetest.Box) {
	for range 4 + w.rng.IntN(8) {
		cutBothWays(w, b, o)
		time.Sleep(w.randomDuration(1500 * time.Millisecond))
		w.c.Network.RestoreLink(b.BoxKey.BoxID(), o.BoxKey.BoxID())
		w.c.Network.RestoreLink(o.BoxKey.BoxID(), b.BoxKey.BoxID())
		time.Sleep(w.randomDuration(1500 * time.Millisecond))
	}
}

func degradeLinks(w *testEnv, _, _ *raftnodetest.Box) {
	w.c.Network.SetDefaultLink(transporttest.LinkConfig{
		Latency: w.randomDuration(100 * time.Millisecond), Jitter: w.randomDuration(50 * time.Millisecond),
		LossRate: w.rng.Float64() / 5, DuplicateRate: w.rng.Float64() / 5,
	})
}

func (te *testEnv) killBox(b, _ *raftnodetest.Box) { te.downThenMaybeRestart(b, b.Crash) }

func (te *testEnv) stopGracefully(b, _ *raftnodetest.Box) { te.downThenMaybeRestart(b, b.Stop) }

func (te *testEnv) cutPower(b, _ *raftnodetest.Box) { te.downThenMaybeRestart(b, b.CutPower) }

// downThenMaybeRestart calls down and then either restarts the box within five seconds or leaves
// that to a later fault.
func (te *testEnv) downThenMaybeRestart(b *raftnodetest.Box, down func()) {
	down()
	if te.rng.IntN(3) > 0 {
		time.Sleep(te.randomDuration(5 * time.Second))
		te.ensureRunning(b)
	}
}

// cutPowerMidWrite cuts the power during one of the box's next disk writes.
func (te *testEnv) cutPowerMidWrite(b, _ *raftnodetest.Box) {
	if b.Node == nil {
		return
	}
	b.Disk.SetGarbageOnPowerCut(te.rng.IntN(2) == 0)
	b.Disk.CutPowerAtOperation(1 + te.rng.IntN(60))
	time.Sleep(te.randomDuration(10 * time.Second))
	b.Disk.CutPowerAtOperation(0)
	te.ensureRunning(b)
}

func (te *testEnv) cutPowerEverywhere(_, _ *raftnodetest.Box) {
	for _, b := range te.remainingBoxes() {
		b.CutPower()
	}
	time.Sleep(te.randomDuration(5 * time.Second))
	for _, b := range te.remainingBoxes() {
		te.ensureRunning(b)
		time.Sleep(te.randomDuration(2 * time.Second))
	}
}

// pauseBox stops a box from receiving, sending and committing for a while. The box then resumes
// with its stale view of the circle.
func (te *testEnv) pauseBox(b, _ *raftnodetest.Box) {
	if n, err := b.RunningNode(); err == nil {
		n.PauseLoop(te.randomDuration(15 * time.Second))
	}
}

// jumpClock sets a box's wall clock to a wrong time. At format level 1 it keeps all clocks within
// 30 days of each other, because at that level a write that is 30 days newer than an old version of
// a file expires that version.
func (te *testEnv) jumpClock(b, _ *raftnodetest.Box) {
	const days = 86400
	b.SetClockOffset(te.rng.Int64N(28*days) - 14*days)
	if te.isUpgraded() {
		b.SetClockOffset(randomLargeClockOffset(te.rng))
	}
}

func (te *testEnv) fillDiskTemporarily(b, _ *raftnodetest.Box) {
	b.Disk.SetFull(true)
	time.Sleep(te.randomDuration(15 * time.Second))
	b.Disk.SetFull(false)
}

// burnAndReplaceHouse destroys all boxes of one house and replaces them with one new box.
func (te *testEnv) burnAndReplaceHouse(old, _ *raftnodetest.Box) {
	house := slices.DeleteFunc(te.remainingBoxes(), func(b *raftnodetest.Box) bool { return b.HouseName != old.HouseName })
	for _, b := range house {
		te.destroyBox(b)
	}
	time.Sleep(te.randomDuration(20 * time.Second))
	fresh, err := te.c.AddBox(te.ctx, "new-"+old.Name, "new house of "+old.Name)
	if err != nil {
		te.Errorf("add the box after the fire: %v", err)
		return
	}
	by := fresh.BoxKey.BoxID()
	for _, b := range house {
		if err := te.c.DeclareLost(te.ctx, b.Name, by); err != nil {
			te.Errorf("declare %s gone: %v", b.Name, err)
			return
		}
		by = ""
	}
	te.waitForRecovery("the fire")
	te.checkInvariants()
}

// declareLeaderStolen has all keepers declare the running leader of the circle state stolen, in the
// same instant. The other boxes must keep committing while the stolen box still runs. A new box
// then replaces it.
func (te *testEnv) declareLeaderStolen(_, _ *raftnodetest.Box) {
	te.waitForRecovery("the healing")
	var leader *raftnodetest.Box
	waitUntilOK(te.T, te.ctx, "a leader", func() (bool, error) {
		for _, b := range te.remainingBoxes() {
			if leads, _ := te.c.IsLeader(te.ctx, ident.CircleShard, b.Name); leads {
				leader = b
			}
		}
		return leader != nil, nil
	})
	te.mu.Lock()
	te.destroyed[leader.Name] = true // users stop using the box
	te.mu.Unlock()
	if err := te.c.DeclareStolen(te.ctx, leader.Name); err != nil {
		te.Fatalf("declare %s stolen: %v", leader.Name, err)
	}
	other := te.remainingBoxes()[0]
	if !te.eventually("the theft counts", func() (bool, error) { return other.RosterEntry(leader).Status == roster.StatusStolen, nil }) {
		te.FailNow()
	}
	ctx, cancel := context.WithTimeout(te.ctx, time.Minute)
	defer cancel()
	if _, err := other.Node.ProposeCommand(ctx, circlestate.Command{LogEvent: &circlestate.Event{Type: "after-the-theft"}}); err != nil {
		te.Fatalf("the circle decides nothing after its leader was stolen: %v", err)
	}
	te.destroyBox(leader)
	te.addSuccessor(leader)
	te.waitForRecovery("the theft")
	te.checkInvariants()
}

// retireAndReplace has a box retire while users are using it, and then wipes its disk. None of its
// writes may be lost. A new box joins before or after the retirement.
func (te *testEnv) retireAndReplace(old, _ *raftnodetest.Box) {
	te.waitForRecovery("the healing")
	first := te.rng.IntN(2) == 0
	if first {
		te.addSuccessor(old)
	}
	te.retireAndWipe(old)
	if !first {
		te.addSuccessor(old)
	}
	te.waitForRecovery("the leave")
	te.checkInvariants()
}

func (te *testEnv) addSuccessor(old *raftnodetest.Box) {
	if _, err := te.c.AddBox(te.ctx, "next-"+old.Name, "next house of "+old.Name); err != nil {
		te.Fatalf("add a box for %s, which retires: %v", old.Name, err)
	}
}

// retireAndWipe retires a box and destroys its disk. It returns when the box has left the circle
// and is off.
func (te *testEnv) retireAndWipe(b *raftnodetest.Box) {
	defer te.lockSettings()()
	if err := b.Retire(te.ctx); err != nil {
		te.Fatalf("%s retires: %v", b.Name, err)
	}
	te.mu.Lock()
	te.retired[b.Name] = true
	te.mu.Unlock()
	if err := b.Destroy(); err != nil {
		te.Error(err)
	}
}

// runDrill simulates an outage drill, a planned test that takes one house offline, here for a
// minute. A drill ends automatically, so the box that started it may crash in the meantime.
func (te *testEnv) runDrill(b, _ *raftnodetest.Box) {
	te.waitForCompleteReplicas()
	for _, o := range te.remainingBoxes() {
		if o.HouseName == b.HouseName {
			te.c.Network.Partition([]ident.BoxID{o.BoxKey.BoxID()})
		}
	}
	const drillDuration = time.Minute
	before := te.randomDuration(drillDuration / 2)
	time.Sleep(before)
	others := slices.DeleteFunc(te.remainingBoxes(), func(o *raftnodetest.Box) bool { return o.HouseName == b.HouseName })
	if by := others[te.rng.IntN(len(others))]; te.rng.IntN(2) == 0 {
		te.downThenMaybeRestart(by, by.Crash)
	}
	time.Sleep(drillDuration - before)
	te.healAll()
	te.waitForCompleteReplicas()
	te.checkInvariants()
}

// waitForCompleteReplicas waits until all replicas of the space have every entry and chunk. An
// outage drill, which takes a house offline on purpose, never starts before that.
func (te *testEnv) waitForCompleteReplicas() {
	waitUntilOK(te.T, te.ctx, "complete", func() (bool, error) { return te.c.AllReplicasComplete(te.ctx, te.space) })
}

func (te *testEnv) destroyBox(b *raftnodetest.Box) {
	te.mu.Lock()
	te.destroyed[b.Name] = true
	te.mu.Unlock()
	if err := b.Destroy(); err != nil {
		te.Error(err)
	}
}

// waitForRecovery waits until the space has three voters and all its replicas are complete.
func (te *testEnv) waitForRecovery(after string) {
	waitForVoterCount(te.T, te.ctx, te.c, te.space, 3)
	waitUntilOK(te.T, te.ctx, "complete after "+after, func() (bool, error) { return te.c.AllReplicasComplete(te.ctx, te.space) })
}

// injectLyingDisk has a disk acknowledge syncs without performing them for a while, and then cuts
// its power. The box may or may not notice the loss. No other fault is injected until the box has
// recovered, because the circle is already short of that house.
//
// A replica that lost the end of its log restarts under a new replica ID, either when the box
// starts or when the leader reports the loss. This fault runs only with the -lies flag, as in "make
// night-seeds", until many seeds have shown that no other case exists.
func (te *testEnv) injectLyingDisk(b, _ *raftnodetest.Box) {
	if !*lyingDisksFlag {
		return
	}
	te.waitForRecovery("the healing")
	te.dropSyncsThenCutPower(b)
	te.waitForRecovery("the lie")
}

func (te *testEnv) dropSyncsThenCutPower(b *raftnodetest.Box) {
	if err := b.Disk.StartDroppingSyncs(); err != nil {
		te.Error(err)
	}
	time.Sleep(te.randomDuration(20 * time.Second))
	te.excuseLocalWrites(b)
	b.CutPower()
	time.Sleep(te.randomDuration(10 * time.Second))
	te.ensureRunning(b)
	time.Sleep(10 * time.Second) // the box verifies its most recent writes
}

// excuseLocalWrites allows the loss of all writes so far that were durable only at this box.
func (te *testEnv) excuseLocalWrites(b *raftnodetest.Box) {
	te.mu.Lock()
	defer te.mu.Unlock()
	te.lastLossyRun[b.Name] = b.RunGeneration()
}

// allowLostContents raises the circle to the format level of loss records if writes stay pending after a
// disk has lied. That disk may have lost the only copy of a content, whose write cannot commit at a lower
// level.
func (te *testEnv) allowLostContents() {
	if !*lyingDisksFlag || len(te.lastLossyRun) == 0 {
		return
	}
	time.Sleep(2 * time.Minute)
	if isResolved, _ := te.c.AllWritesResolved(te.ctx, te.space); !isResolved { // the caller checks again
		requireNoErrors(te.T, te.c.RaiseFormatLevel(te.ctx, circlestate.LostChunksMinFormatLevel))
	}
}

// injectLogLoss has a box lose its Raft log and nothing else. No acknowledged write may be lost.
func (te *testEnv) injectLogLoss(b, _ *raftnodetest.Box) {
	te.waitForRecovery("the healing")
	te.cutPowerAndLoseLog(b)
	te.waitForRecovery("the lost log")
}

// cutPowerAndLoseLog cuts a box's power and deletes its Raft log. While the box gets its new
// replica, the power may fail again there or at another box.
func (te *testEnv) cutPowerAndLoseLog(b *raftnodetest.Box) {
	b.CutPower()
	if err := b.DeleteRaftLog(); err != nil {
		te.Error(err)
	}
	time.Sleep(te.randomDuration(10 * time.Second))
	te.ensureRunning(b)
	for range te.rng.IntN(3) {
		time.Sleep(te.randomDuration(10 * time.Second))
		o := te.randomBox()
		te.downThenMaybeRestart(o, o.CutPower)
	}
	te.healAll()
}

// injectDiskLoss restarts a box with an empty disk and its old keys. Its peers still count on data
// that the box knows nothing about. The keepers declare the box lost and admit it again.
func (te *testEnv) injectDiskLoss(b, _ *raftnodetest.Box) {
	te.waitForRecovery("the healing")
	te.excuseLocalWrites(b)
	if err := b.Destroy(); err != nil {
		te.Error(err)
	}
	time.Sleep(te.randomDuration(10 * time.Second))
	te.ensureRunning(b)
	time.Sleep(te.randomDuration(20 * time.Second))
	if err := te.c.DeclareLost(te.ctx, b.Name, ""); err != nil {
		te.Errorf("declare %s gone: %v", b.Name, err)
		return
	}
	time.Sleep(te.randomDuration(5 * time.Second))
	if err := te.c.Rejoin(te.ctx, b.Name); err != nil {
		te.Errorf("%s comes back: %v", b.Name, err)
		return
	}
	te.waitForRecovery("the lost disk")
}
