package raftnode_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/raftnodetest"
)

// Every random story begins at level 1, and each box is updated at a moment of its own, whatever
// else goes on: so the switch meets journals, snapshots, takeovers, and branches of which one has risen.

// upgradeState is what a world knows of that.
type upgradeState struct {
	settingsLock    chan struct{} // holds a token while somebody changes the settings of a box
	listingByDigest sync.Map      // catalog.Digest → the list that it stood for
}

// lockSettings keeps updates from changing settings until the function that it returns is called.
func (w *testEnv) lockSettings() (unlock func()) {
	w.upgrade.settingsLock <- struct{}{}
	return func() { <-w.upgrade.settingsLock }
}

// runRollingUpgrade has boxes say that they read level 2, each within span from now, until people go home.
func (w *testEnv) runRollingUpgrade(rng *rand.Rand, span time.Duration) {
	span = time.Duration(1 + rng.Int64N(int64(span)))
	began, at := time.Now(), map[string]time.Duration{}
	for {
		select {
		case <-w.stop:
			return
		case <-time.After(time.Duration(rng.Int64N(int64(time.Second)))):
		}
		b := w.pickBox(rng)
		if _, drawn := at[b.Name]; !drawn {
			at[b.Name] = time.Duration(rng.Int64N(int64(span)))
		}
		if time.Since(began) >= at[b.Name] {
			w.reportLevel2(b)
		}
	}
}

// reportLevel2 tries once to have a box say that it reads level 2, and reports whether its circle has risen.
func (w *testEnv) reportLevel2(b *raftnodetest.Box) (upgraded bool) {
	defer w.lockSettings()()
	n, err := b.RunningNode()
	if err != nil {
		return false
	}
	settings := circlestate.BoxSettings{SupportedLevel: 2}
	_ = n.ViewCircleState(func(v circlestate.View) error { // without a circle there is nobody to tell
		settings = v.BoxSettings(b.Key.BoxID())
		return nil
	})
	if settings.SupportedLevel != 2 {
		settings.SupportedLevel = 2
		ctx, end := context.WithTimeout(w.ctx, 2*time.Second)
		defer end()
		_, _ = n.ProposeCommand(ctx, circlestate.Command{SetBoxSettings: &circlestate.SetBoxSettings{Settings: settings}}) // or next time
	}
	return n.Level() == 2
}

// upgradeAll updates the boxes that are left, and reports whether the space has switched at all of them.
func (w *testEnv) upgradeAll() (all bool, err error) {
	all = true
	for _, b := range w.remainingBoxes() {
		rules, err := b.Node.Space(w.space).Rules(w.ctx)
		all = w.reportLevel2(b) && err == nil && rules.Level == 2 && !rules.Converting && all
	}
	return all, nil
}

// isUpgraded reports whether every box has known the circle at level 2: no branch of level 1 can follow.
func (w *testEnv) isUpgraded() bool {
	all := !slices.ContainsFunc(w.remainingBoxes(), func(b *raftnodetest.Box) bool {
		n, err := b.RunningNode()
		return err != nil || n.Level() < 2
	})
	w.mu.Lock()
	defer w.mu.Unlock()
	w.upgraded = w.upgraded || all
	return w.upgraded
}

// pickPermanentName draws the name of a file that nobody removes, as a box spells it. Two of them become one at
// the switch, and one becomes two.
func (w *testEnv) pickPermanentName(ctx context.Context, rng *rand.Rand, b *raftnodetest.Box) string {
	name := []string{"k0", "k1", "Maße", "Masse", "ılık", "ilik"}[rng.IntN(6)]
	if n, err := b.RunningNode(); err == nil {
		if e, _ := n.Space(w.space).LookupName(ctx, "", name); e != nil { // without an answer it may stand beside
			return e.Name
		}
	}
	return name
}

// putConditional saves a file under the condition that it is as it was seen. A yes counts like any other.
func (w *testEnv) putConditional(ctx context.Context, b *raftnodetest.Box, name string, n int) {
	text, runID := contentForOp(n, false), b.Generation()
	op, err := b.PreparePut(ctx, w.space, name, []byte(text))
	node, down := b.RunningNode()
	if err != nil || down != nil {
		return
	}
	if op.If.Absent = op.BaseWrite.IsZero(); !op.If.Absent {
		op.If.Match = &op.BaseWrite
	}
	out, copies, err := node.Space(w.space).Write(ctx, b.Account, op, 0)
	if err == nil && !out.Status.IsRejected() && b.Generation() == runID && runID%2 == 1 {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.ackedWrites = append(w.ackedWrites, ackedWrite{out.Version, b.Name, runID, copies, text, true, time.Now()})
	}
}

// purgeLargeFile removes a large file for good, which has boxes with little room clear their garbage at once.
// Every other time the same bytes are saved again meanwhile, somewhere.
func (w *testEnv) purgeLargeFile(ctx context.Context, rng *rand.Rand, b *raftnodetest.Box, n int) {
	name := fmt.Sprint("junk", n)
	node, err := b.RunningNode()
	if err != nil || node.Level() < 2 {
		return
	}
	_, _, _ = b.Put(ctx, w.space, name, []byte(contentForOp(n, true))) // nothing is promised of it
	_, _, _ = b.Remove(ctx, w.space, name)
	rows, _ := node.Space(w.space).ListTrash(ctx, "", 10)
	if i := slices.IndexFunc(rows, func(r catalog.TrashEntry) bool { return r.Entry.Name == name }); i >= 0 {
		_, _, _ = node.Space(w.space).Write(ctx, b.Account, catalog.Op{Kind: catalog.Purge, PurgeRefs: []catalog.TrashRef{rows[i].Ref()}}, 0)
	}
	if rng.IntN(2) == 0 {
		w.putAndRecord(ctx, w.pickBox(rng), "k0", n, true, true)
	}
}

// checkAckedWritesVisible guards that nothing which got a yes, and which nobody removed, is among the removed.
func (w *testEnv) checkAckedWritesVisible() {
	seen, err := w.visibleVersions(w.ctx, w.remainingBoxes()[0])
	if err != nil {
		w.Errorf("what is in sight: %v", err)
		return
	}
	for _, k := range w.ackedWrites {
		if k.mustStayVisible && !seen[k.id] && !w.isLossExcused(k) {
			w.Errorf("%s, accepted at %s and kept in %d houses, is in no folder", k.id, k.box, k.copies)
			return
		}
	}
}

// checkDigestIdentifiesListing guards that a digest never stands for two lists, at any box and either level.
func (w *testEnv) checkDigestIdentifiesListing(ctx context.Context, b *raftnodetest.Box) {
	n, err := b.RunningNode()
	if err != nil {
		return
	}
	began := time.Now()
	before, _ := b.Stat(ctx, w.space, "") // without an answer it has no digest
	list, err := n.Space(w.space).List(ctx, "", "", 1000)
	after, _ := b.Stat(ctx, w.space, "")
	if err != nil || before.Digest != after.Digest || after.Digest == (catalog.Digest{}) || time.Since(began) > 0 { // else other boxes answered
		return
	}
	var sum catalog.Digest
	for _, e := range list {
		sum = sum.Extend([]byte(e.Name + e.Version.String()))
	}
	if other, _ := w.upgrade.listingByDigest.LoadOrStore(after.Digest, sum); other != sum {
		w.Errorf("at %s: digest %s stands for two lists", b.Name, after.Digest)
	}
}
