package raftnode_test

import (
	"context"
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/network/transport"
	"redhen/raftnode/raftnodetest"
)

// The faults of the two stories. "Apart": at the house that is left, while the other is
// away; more than that happens to two houses in runOutageEpisode.
//
//	fault                                                   3–5 houses   2 together   2 apart
//	one direction between two boxes is cut                      x            x
//	both directions, a partition, one box alone                 x            x           x
//	every box is alone, and all go on                           x                        x
//	flapping: a line that comes and goes                        x            x
//	delay, loss, duplicates, other order                        x            x
//	power cut: any of what was not synced is left               x            x           x
//	power cut within a write: torn at any sector                x            x           x
//	the power goes everywhere at once                           x            x
//	kill -9; planned stop                                       x            x           x
//	a box is paused, and goes on with what it believed          x            x           x
//	a clock on the wall jumps: days, to 1970, decades ahead     x            x           x
//	a full disk that later has room                             x            x           x
//	a disk that lies: no sync happens, then a power cut         x            x
//	a lost disk; the box returns with its old keys              x
//	a house burns, is declared gone, another replaces it        x
//	the leader is called stolen, by all keepers at once         x
//	a house retires, and another comes before or after it       x            x
//	a drill: a house plays dead, whoever ordered it dies        x            x
//	a house burns, is given up by takeover, another follows                              x
//	a house is given up, wrongly, and comes home                                         x
//	the same, and it has lost its log                                                    x
//
// Whatever a disk lost that lied or was lost counts as burnt with that house: what was
// kept in two houses must be whole all the same.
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
	severeFaults     = []faultFunc{(*testEnv).burnAndReplaceHouse, (*testEnv).injectLyingDisk, (*testEnv).injectDiskLoss, (*testEnv).injectLogLoss, (*testEnv).retireAndReplace, (*testEnv).runDrill, (*testEnv).declareLeaderStolen} // each ends in peace
)

// injectFaults has things go wrong for a while.
func (w *testEnv) injectFaults() {
	severeLeft := w.rng.IntN(3)
	for range 10 + w.rng.IntN(12) {
		time.Sleep(200*time.Millisecond + w.randomDuration(6*time.Second))
		if severeLeft > 0 && w.rng.IntN(6) == 0 {
			severeLeft--
			w.healAll()
			w.injectRandomFault(severeFaults, w.randomBox(), nil)
			continue
		}
		w.injectRandomFault(multiHouseFaults, w.randomBox(), w.randomBox())
		for range 2 {
			w.ensureRunning(w.randomBox())
		}
		w.checkInvariants()
	}
}

func (w *testEnv) randomBox() *raftnodetest.Box { return w.pickBox(w.rng) }

func (w *testEnv) injectRandomFault(fs []faultFunc, b, o *raftnodetest.Box) {
	fs[w.rng.IntN(len(fs))](w, b, o)
}

// shutDownRandomly ends a box in one of three ways.
func (w *testEnv) shutDownRandomly(b *raftnodetest.Box) {
	switch w.rng.IntN(4) {
	case 0:
		b.Crash()
	case 1:
		b.Stop()
	default:
		b.CutPower()
	}
}

// ensureRunning starts a box that is down, or whose power has gone.
func (w *testEnv) ensureRunning(b *raftnodetest.Box) {
	if b.Node != nil && b.Disk.IsPoweredOff() {
		b.CutPower()
	}
	if b.Node != nil {
		return
	}
	if err := b.Start(); err != nil {
		w.Errorf("start %s: %v", b.Name, err)
	}
}

// healAll ends all faults but those of the fires.
func (w *testEnv) healAll() {
	w.c.Mesh.Heal()
	w.c.Mesh.SetDefaultLink(transport.LinkConfig{Latency: 5 * time.Millisecond})
	for _, b := range w.remainingBoxes() {
		b.Disk.CutPowerAt(0)
		b.Disk.SetFull(false)
		w.ensureRunning(b)
	}
}

func cutOneWay(w *testEnv, b, o *raftnodetest.Box) { w.c.Mesh.CutLink(b.Key.BoxID(), o.Key.BoxID()) }

func cutBothWays(w *testEnv, b, o *raftnodetest.Box) {
	cutOneWay(w, b, o)
	cutOneWay(w, o, b)
}

func isolateTwoBoxes(w *testEnv, b, o *raftnodetest.Box) {
	w.c.Mesh.Partition([]ident.BoxID{b.Key.BoxID()}, []ident.BoxID{o.Key.BoxID()})
}

func isolateOneBox(w *testEnv, b, _ *raftnodetest.Box) {
	w.c.Mesh.Partition([]ident.BoxID{b.Key.BoxID()})
}

// isolateAllBoxes leaves nobody with a majority, for long enough that all know it and go on.
func isolateAllBoxes(w *testEnv, _, _ *raftnodetest.Box) {
	var each [][]ident.BoxID
	for _, b := range w.remainingBoxes() {
		each = append(each, []ident.BoxID{b.Key.BoxID()})
	}
	w.c.Mesh.Partition(each...)
	time.Sleep(5*time.Second + w.randomDuration(20*time.Second))
}

func healNetwork(w *testEnv, _, _ *raftnodetest.Box) { w.c.Mesh.Heal() }

func flapLink(w *testEnv, b, o *raftnodetest.Box) {
	for range 4 + w.rng.IntN(8) {
		cutBothWays(w, b, o)
		time.Sleep(w.randomDuration(1500 * time.Millisecond))
		w.c.Mesh.RestoreLink(b.Key.BoxID(), o.Key.BoxID())
		w.c.Mesh.RestoreLink(o.Key.BoxID(), b.Key.BoxID())
		time.Sleep(w.randomDuration(1500 * time.Millisecond))
	}
}

func degradeLinks(w *testEnv, _, _ *raftnodetest.Box) {
	w.c.Mesh.SetDefaultLink(transport.LinkConfig{
		Latency: w.randomDuration(100 * time.Millisecond), Jitter: w.randomDuration(50 * time.Millisecond),
		LossRate: w.rng.Float64() / 5, DuplicateRate: w.rng.Float64() / 5,
	})
}

func (w *testEnv) killBox(b, _ *raftnodetest.Box) { w.downThenMaybeRestart(b, b.Crash) }

func (w *testEnv) stopGracefully(b, _ *raftnodetest.Box) { w.downThenMaybeRestart(b, b.Stop) }

func (w *testEnv) cutPower(b, _ *raftnodetest.Box) { w.downThenMaybeRestart(b, b.CutPower) }

// downThenMaybeRestart starts the box again: at once, soon, or with the next fault.
func (w *testEnv) downThenMaybeRestart(b *raftnodetest.Box, down func()) {
	down()
	if w.rng.IntN(3) > 0 {
		time.Sleep(w.randomDuration(5 * time.Second))
		w.ensureRunning(b)
	}
}

// cutPowerMidWrite cuts the power within one of the next writes.
func (w *testEnv) cutPowerMidWrite(b, _ *raftnodetest.Box) {
	if b.Node == nil {
		return
	}
	b.Disk.SetGarbageOnPowerCut(w.rng.IntN(2) == 0)
	b.Disk.CutPowerAt(1 + w.rng.IntN(60))
	time.Sleep(w.randomDuration(10 * time.Second))
	b.Disk.CutPowerAt(0)
	w.ensureRunning(b)
}

func (w *testEnv) cutPowerEverywhere(_, _ *raftnodetest.Box) {
	for _, b := range w.remainingBoxes() {
		b.CutPower()
	}
	time.Sleep(w.randomDuration(5 * time.Second))
	for _, b := range w.remainingBoxes() {
		w.ensureRunning(b)
		time.Sleep(w.randomDuration(2 * time.Second))
	}
}

// pauseBox has a box neither hear, say nor decide anything for a while, and then go on
// with what it believed before.
func (w *testEnv) pauseBox(b, _ *raftnodetest.Box) {
	if n, err := b.RunningNode(); err == nil {
		n.PauseLoop(w.randomDuration(15 * time.Second))
	}
}

// jumpClock keeps any two boxes of level 1 within 30 days: there a write that is so much younger than an
// older version of a file ends it.
func (w *testEnv) jumpClock(b, _ *raftnodetest.Box) {
	const days = 86400
	b.SetClockOffset(w.rng.Int64N(28*days) - 14*days)
	if w.isUpgraded() {
		b.SetClockOffset(randomLargeClockOffset(w.rng))
	}
}

func (w *testEnv) fillDiskTemporarily(b, _ *raftnodetest.Box) {
	b.Disk.SetFull(true)
	time.Sleep(w.randomDuration(15 * time.Second))
	b.Disk.SetFull(false)
}

// burnAndReplaceHouse burns one house, with all boxes in it, and has a fresh box take its place.
func (w *testEnv) burnAndReplaceHouse(old, _ *raftnodetest.Box) {
	house := slices.DeleteFunc(w.remainingBoxes(), func(b *raftnodetest.Box) bool { return b.House != old.House })
	for _, b := range house {
		w.destroyBox(b)
	}
	time.Sleep(w.randomDuration(20 * time.Second))
	fresh, err := w.c.AddBox(w.ctx, "new-"+old.Name, "new house of "+old.Name)
	if err != nil {
		w.Errorf("add the box after the fire: %v", err)
		return
	}
	by := fresh.Key.BoxID()
	for _, b := range house {
		if err := w.c.DeclareLost(w.ctx, b.Name, by); err != nil {
			w.Errorf("declare %s gone: %v", b.Name, err)
			return
		}
		by = ""
	}
	w.waitForRecovery("the fire")
	w.checkInvariants()
}

// declareLeaderStolen has all keepers declare the running leader of the circle state stolen, in the same instant.
// The others must go on deciding while it runs. Then a fresh box takes its place.
func (w *testEnv) declareLeaderStolen(_, _ *raftnodetest.Box) {
	w.waitForRecovery("the healing")
	var leader *raftnodetest.Box
	waitUntilOK(w.T, w.ctx, "a leader", func() (bool, error) {
		for _, b := range w.remainingBoxes() {
			if leads, _ := w.c.IsLeader(w.ctx, ident.CircleShard, b.Name); leads {
				leader = b
			}
		}
		return leader != nil, nil
	})
	w.mu.Lock()
	w.destroyed[leader.Name] = true // people stop using it
	w.mu.Unlock()
	if err := w.c.DeclareStolen(w.ctx, leader.Name); err != nil {
		w.Fatalf("declare %s stolen: %v", leader.Name, err)
	}
	other := w.remainingBoxes()[0]
	if !w.eventually("the theft counts", func() (bool, error) { return other.RosterEntry(leader).Status == roster.StatusStolen, nil }) {
		w.FailNow()
	}
	ctx, cancel := context.WithTimeout(w.ctx, time.Minute)
	defer cancel()
	if _, err := other.Node.ProposeCommand(ctx, circlestate.Command{LogEvent: &circlestate.Event{Type: "after-the-theft"}}); err != nil {
		w.Fatalf("the circle decides nothing after its leader was stolen: %v", err)
	}
	w.destroyBox(leader)
	w.addSuccessor(leader)
	w.waitForRecovery("the theft")
	w.checkInvariants()
}

// retireAndReplace has a box leave by its own word, while people use it; then its disk is wiped.
// Nothing of it is excused. A fresh box comes before or after it.
func (w *testEnv) retireAndReplace(old, _ *raftnodetest.Box) {
	w.waitForRecovery("the healing")
	first := w.rng.IntN(2) == 0
	if first {
		w.addSuccessor(old)
	}
	w.retireAndWipe(old)
	if !first {
		w.addSuccessor(old)
	}
	w.waitForRecovery("the leave")
	w.checkInvariants()
}

func (w *testEnv) addSuccessor(old *raftnodetest.Box) {
	if _, err := w.c.AddBox(w.ctx, "next-"+old.Name, "next house of "+old.Name); err != nil {
		w.Fatalf("add a box for %s, which retires: %v", old.Name, err)
	}
}

// retireAndWipe ends when the box is out of the circle and off.
func (w *testEnv) retireAndWipe(b *raftnodetest.Box) {
	defer w.lockSettings()()
	if err := b.Retire(w.ctx); err != nil {
		w.Fatalf("%s retires: %v", b.Name, err)
	}
	w.mu.Lock()
	w.retired[b.Name] = true
	w.mu.Unlock()
	if err := b.Destroy(); err != nil {
		w.Error(err)
	}
}

// runDrill has a house play dead for a minute, which ends by itself: the box that ordered
// it may die meanwhile.
func (w *testEnv) runDrill(b, _ *raftnodetest.Box) {
	w.waitForCompleteReplicas()
	for _, o := range w.remainingBoxes() {
		if o.House == b.House {
			w.c.Mesh.Partition([]ident.BoxID{o.Key.BoxID()})
		}
	}
	const drillDuration = time.Minute
	before := w.randomDuration(drillDuration / 2)
	time.Sleep(before)
	others := slices.DeleteFunc(w.remainingBoxes(), func(o *raftnodetest.Box) bool { return o.House == b.House })
	if by := others[w.rng.IntN(len(others))]; w.rng.IntN(2) == 0 {
		w.downThenMaybeRestart(by, by.Crash)
	}
	time.Sleep(drillDuration - before)
	w.healAll()
	w.waitForCompleteReplicas()
	w.checkInvariants()
}

// waitForCompleteReplicas waits until the circle is whole: no drill begins before that.
func (w *testEnv) waitForCompleteReplicas() {
	waitUntilOK(w.T, w.ctx, "complete", func() (bool, error) { return w.c.AllReplicasComplete(w.ctx, w.space) })
}

func (w *testEnv) destroyBox(b *raftnodetest.Box) {
	w.mu.Lock()
	w.destroyed[b.Name] = true
	w.mu.Unlock()
	if err := b.Destroy(); err != nil {
		w.Error(err)
	}
}

// waitForRecovery waits until three houses have everything.
func (w *testEnv) waitForRecovery(after string) {
	waitForVoterCount(w.T, w.ctx, w.c, w.space, 3)
	waitUntilOK(w.T, w.ctx, "complete after "+after, func() (bool, error) { return w.c.AllReplicasComplete(w.ctx, w.space) })
}

// injectLyingDisk has a disk say that it synced for a while, and then loses the power. The
// box may find out or not. Until it is whole again, the others go on undisturbed: with
// that house they are short of one already.
//
// A shard whose log lost its end there begins anew under another number, found at the
// start or by the leader's word. Disks lie only with -lies, as in make night-seeds, until
// many seeds have shown that this is all.
func (w *testEnv) injectLyingDisk(b, _ *raftnodetest.Box) {
	if !*lyingDisksFlag {
		return
	}
	w.waitForRecovery("the healing")
	w.dropSyncsThenCutPower(b)
	w.waitForRecovery("the lie")
}

func (w *testEnv) dropSyncsThenCutPower(b *raftnodetest.Box) {
	if err := b.Disk.StartDroppingSyncs(); err != nil {
		w.Error(err)
	}
	time.Sleep(w.randomDuration(20 * time.Second))
	w.excuseLocalWrites(b)
	b.CutPower()
	time.Sleep(w.randomDuration(10 * time.Second))
	w.ensureRunning(b)
	time.Sleep(10 * time.Second) // it reads again what it wrote last
}

// excuseLocalWrites excuses what the box has kept alone so far.
func (w *testEnv) excuseLocalWrites(b *raftnodetest.Box) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lastLossyRun[b.Name] = b.Generation()
}

// injectLogLoss has a box lose what it noted last, and nothing else. Nothing that anybody was told is excused.
func (w *testEnv) injectLogLoss(b, _ *raftnodetest.Box) {
	w.waitForRecovery("the healing")
	w.cutPowerAndLoseLog(b)
	w.waitForRecovery("the lost log")
}

// cutPowerAndLoseLog has the power go, and the raft log with it; it may go again, there or elsewhere, while the
// box is given a new place.
func (w *testEnv) cutPowerAndLoseLog(b *raftnodetest.Box) {
	b.CutPower()
	if err := b.DeleteLog(); err != nil {
		w.Error(err)
	}
	time.Sleep(w.randomDuration(10 * time.Second))
	w.ensureRunning(b)
	for range w.rng.IntN(3) {
		time.Sleep(w.randomDuration(10 * time.Second))
		o := w.randomBox()
		w.downThenMaybeRestart(o, o.CutPower)
	}
	w.healAll()
}

// injectDiskLoss has a box come back with an empty disk and its old keys. It was promised
// much, and knows nothing of it. Its keepers declare it gone and let it in again.
func (w *testEnv) injectDiskLoss(b, _ *raftnodetest.Box) {
	w.waitForRecovery("the healing")
	w.excuseLocalWrites(b)
	if err := b.Destroy(); err != nil {
		w.Error(err)
	}
	time.Sleep(w.randomDuration(10 * time.Second))
	w.ensureRunning(b)
	time.Sleep(w.randomDuration(20 * time.Second))
	if err := w.c.DeclareLost(w.ctx, b.Name, ""); err != nil {
		w.Errorf("declare %s gone: %v", b.Name, err)
		return
	}
	time.Sleep(w.randomDuration(5 * time.Second))
	if err := w.c.Rejoin(w.ctx, b.Name); err != nil {
		w.Errorf("%s comes back: %v", b.Name, err)
		return
	}
	w.waitForRecovery("the lost disk")
}
