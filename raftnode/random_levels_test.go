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

// Every random scenario starts at format level 1, and each box is upgraded at its own random time,
// independently of the faults. The switch to level 2 can therefore happen while journals hold
// uncommitted writes, during snapshots, while a box continues the circle without lost boxes, or on
// only one side of a split brain.

// upgradeState is the part of a [testEnv] that supports the upgrade to format level 2 and its
// checks.
type upgradeState struct {
	settingsLock    chan struct{} // holds a token while a goroutine changes a box's settings
	listingByDigest sync.Map      // maps a catalog.Digest to a hash of the listing seen with it
}

// lockSettings prevents the rolling upgrade from changing box settings until the returned function
// is called.
func (te *testEnv) lockSettings() (unlock func()) {
	te.upgrade.settingsLock <- struct{}{}
	return func() { <-te.upgrade.settingsLock }
}

// runRollingUpgrade has each box report that it reads format level 2, at a random time within span.
// It runs until the workers are stopped.
func (te *testEnv) runRollingUpgrade(rng *rand.Rand, span time.Duration) {
	span = time.Duration(1 + rng.Int64N(int64(span)))
	began, at := time.Now(), map[string]time.Duration{}
	for {
		select {
		case <-te.stop:
			return
		case <-time.After(time.Duration(rng.Int64N(int64(time.Second)))):
		}
		b := te.pickBox(rng)
		if _, drawn := at[b.Name]; !drawn {
			at[b.Name] = time.Duration(rng.Int64N(int64(span)))
		}
		if time.Since(began) >= at[b.Name] {
			te.reportLevel2(b)
		}
	}
}

// reportLevel2 tries once to have a box report that it reads format level 2. It returns whether the
// box sees its circle at level 2.
func (te *testEnv) reportLevel2(b *raftnodetest.Box) (upgraded bool) {
	defer te.lockSettings()()
	n, err := b.RunningNode()
	if err != nil {
		return false
	}
	settings := circlestate.BoxSettings{SupportedLevel: 2}
	_ = n.ViewCircleState(func(v circlestate.View) error { // a box without a circle has nothing to report
		settings = v.BoxSettings(b.BoxKey.BoxID())
		return nil
	})
	if settings.SupportedLevel < 2 {
		settings.SupportedLevel = 2
		ctx, end := context.WithTimeout(te.ctx, 2*time.Second)
		defer end()
		_, _ = n.ProposeCommand(ctx, circlestate.Command{SetBoxSettings: &circlestate.SetBoxSettings{Settings: settings}}) // a failure is retried on the next call
	}
	return n.CircleFormatLevel() >= 2
}

// upgradeAll tries to upgrade all remaining boxes, and reports whether the space has finished
// converting to level 2 at all of them.
func (te *testEnv) upgradeAll() (all bool, err error) {
	all = true
	for _, b := range te.remainingBoxes() {
		rules, err := b.Node.Space(te.space).FormatState(te.ctx)
		all = te.reportLevel2(b) && err == nil && rules.FormatLevel >= 2 && !rules.IsConvertingNames && all
	}
	return all, nil
}

// isUpgraded reports whether all boxes have seen the circle at format level 2. From then on no
// level 1 branch can appear.
func (te *testEnv) isUpgraded() bool {
	all := !slices.ContainsFunc(te.remainingBoxes(), func(b *raftnodetest.Box) bool {
		n, err := b.RunningNode()
		return err != nil || n.CircleFormatLevel() < 2
	})
	te.mu.Lock()
	defer te.mu.Unlock()
	te.upgraded = te.upgraded || all
	return te.upgraded
}

// pickPermanentName picks the name of a file that is never deleted, in the spelling that the box
// uses for it. The upgrade to level 2 makes two of the names equivalent, and makes two equivalent
// names distinct.
func (te *testEnv) pickPermanentName(ctx context.Context, rng *rand.Rand, b *raftnodetest.Box) string {
	name := []string{"k0", "k1", "Maße", "Masse", "ılık", "ilik"}[rng.IntN(6)]
	if n, err := b.RunningNode(); err == nil {
		if e, _ := n.Space(te.space).LookupName(ctx, "", name); e != nil { // without an answer, the write may become a conflict copy
			return e.Name
		}
	}
	return name
}

// putConditional writes a file on the condition that it is unchanged since it was read. An
// acknowledged write is recorded like any other.
func (te *testEnv) putConditional(ctx context.Context, b *raftnodetest.Box, name string, n int) {
	text, runID := contentForOp(n, false), b.RunGeneration()
	op, err := b.PreparePutFile(ctx, te.space, name, []byte(text))
	node, down := b.RunningNode()
	if err != nil || down != nil {
		return
	}
	if op.Precondition.MustNotExist = op.BaseVersion.IsZero(); !op.Precondition.MustNotExist {
		op.Precondition.MatchVersion = &op.BaseVersion
	}
	out, copies, err := node.Space(te.space).Write(ctx, b.KeeperAccountID, op, 0)
	if err == nil && !out.Status.IsRejected() && b.RunGeneration() == runID && runID%2 == 1 {
		te.mu.Lock()
		defer te.mu.Unlock()
		te.ackedWrites = append(te.ackedWrites, ackedWrite{out.VersionID, b.Name, runID, copies, text, true, time.Now()})
	}
}

// purgeLargeFile writes a large file and deletes it permanently, which makes boxes with little free
// space collect garbage immediately. Half of the time it then writes the same content again at a
// random box.
func (te *testEnv) purgeLargeFile(ctx context.Context, rng *rand.Rand, b *raftnodetest.Box, n int) {
	name := fmt.Sprint("junk", n)
	node, err := b.RunningNode()
	if err != nil || node.CircleFormatLevel() < 2 {
		return
	}
	_, _, _ = b.PutFile(ctx, te.space, name, []byte(contentForOp(n, true))) // this write is not recorded or checked
	_, _, _ = b.Remove(ctx, te.space, name)
	rows, _ := node.Space(te.space).ListTrash(ctx, "", 10)
	if i := slices.IndexFunc(rows, func(r catalog.TrashEntry) bool { return r.Entry.Name == name }); i >= 0 {
		_, _, _ = node.Space(te.space).Write(ctx, b.KeeperAccountID, catalog.Op{Kind: catalog.Purge, PurgeRefs: []catalog.TrashRef{rows[i].Ref()}}, 0)
	}
	if rng.IntN(2) == 0 {
		te.putAndRecord(ctx, te.pickBox(rng), "k0", n, true, true)
	}
}

// checkAckedWritesVisible checks that every acknowledged write that no user deleted is in a folder
// and not in the trash.
func (te *testEnv) checkAckedWritesVisible() {
	seen, err := te.visibleVersions(te.ctx, te.remainingBoxes()[0])
	if err != nil {
		te.Errorf("what is in sight: %v", err)
		return
	}
	for _, k := range te.ackedWrites {
		if k.mustStayVisible && !seen[k.id] && !te.isLossExcused(k) {
			te.Errorf("%s, accepted at %s and kept in %d houses, is in no folder", k.id, k.box, k.copies)
			return
		}
	}
}

// checkDigestIdentifiesListing checks that a folder digest never stands for two different listings,
// at any box and at either format level.
func (te *testEnv) checkDigestIdentifiesListing(ctx context.Context, b *raftnodetest.Box) {
	n, err := b.RunningNode()
	if err != nil {
		return
	}
	began := time.Now()
	before, _ := b.Stat(ctx, te.space, "") // on error the digest is zero
	list, err := n.Space(te.space).List(ctx, "", "", 1000)
	after, _ := b.Stat(ctx, te.space, "")
	if err != nil || before.SubtreeDigest != after.SubtreeDigest || after.SubtreeDigest == (catalog.Digest{}) || time.Since(began) > 0 { // simulated time passes only if the reads went to other boxes
		return
	}
	var sum catalog.Digest
	for _, e := range list {
		sum = sum.Extend([]byte(e.Name + e.VersionID.String()))
	}
	if other, _ := te.upgrade.listingByDigest.LoadOrStore(after.SubtreeDigest, sum); other != sum {
		te.Errorf("at %s: digest %s stands for two lists", b.Name, after.SubtreeDigest)
	}
}
