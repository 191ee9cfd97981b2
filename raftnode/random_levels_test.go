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

// levels is what a world knows of that.
type levels struct {
	settings chan struct{} // holds a token while somebody changes the settings of a box
	lists    sync.Map      // catalog.Digest → the list that it stood for
}

// ownSettings keeps updates from changing settings until the function that it returns is called.
func (w *world) ownSettings() (done func()) {
	w.levels.settings <- struct{}{}
	return func() { <-w.levels.settings }
}

// update has boxes say that they read level 2, each within span from now, until people go home.
func (w *world) update(rng *rand.Rand, span time.Duration) {
	span = time.Duration(1 + rng.Int64N(int64(span)))
	began, at := time.Now(), map[string]time.Duration{}
	for {
		select {
		case <-w.stop:
			return
		case <-time.After(time.Duration(rng.Int64N(int64(time.Second)))):
		}
		b := w.oneOf(rng)
		if _, drawn := at[b.Name]; !drawn {
			at[b.Name] = time.Duration(rng.Int64N(int64(span)))
		}
		if time.Since(began) >= at[b.Name] {
			w.tell(b)
		}
	}
}

// tell tries once to have a box say that it reads level 2, and reports whether its circle has risen.
func (w *world) tell(b *raftnodetest.Box) (risen bool) {
	defer w.ownSettings()()
	n, err := b.Running()
	if err != nil {
		return false
	}
	settings := circlestate.BoxSettings{Reads: 2}
	_ = n.Directory(func(v circlestate.View) error { // without a circle there is nobody to tell
		settings = v.BoxSettings(b.Key.BoxID())
		return nil
	})
	if settings.Reads != 2 {
		settings.Reads = 2
		ctx, end := context.WithTimeout(w.ctx, 2*time.Second)
		defer end()
		_, _ = n.Command(ctx, circlestate.Command{SetBox: &circlestate.SetBox{Settings: settings}}) // or next time
	}
	return n.Level() == 2
}

// allSwitch updates the boxes that are left, and reports whether the space has switched at all of them.
func (w *world) allSwitch() (all bool, err error) {
	all = true
	for _, b := range w.standing() {
		rules, err := b.Node.Space(w.space).Rules(w.ctx)
		all = w.tell(b) && err == nil && rules.Level == 2 && !rules.Converting && all
	}
	return all, nil
}

// risen reports whether every box has known the circle at level 2: no branch of level 1 can follow.
func (w *world) risen() bool {
	all := !slices.ContainsFunc(w.standing(), func(b *raftnodetest.Box) bool {
		n, err := b.Running()
		return err != nil || n.Level() < 2
	})
	w.mu.Lock()
	defer w.mu.Unlock()
	w.rose = w.rose || all
	return w.rose
}

// keptName draws the name of a file that nobody removes, as a box spells it. Two of them become one at
// the switch, and one becomes two.
func (w *world) keptName(ctx context.Context, rng *rand.Rand, b *raftnodetest.Box) string {
	name := []string{"k0", "k1", "Maße", "Masse", "ılık", "ilik"}[rng.IntN(6)]
	if n, err := b.Running(); err == nil {
		if e, _ := n.Space(w.space).Named(ctx, "", name); e != nil { // without an answer it may stand beside
			return e.Name
		}
	}
	return name
}

// putIf saves a file under the condition that it is as it was seen. A yes counts like any other.
func (w *world) putIf(ctx context.Context, b *raftnodetest.Box, name string, n int) {
	text, life := textOf(n, false), b.Life()
	op, err := b.PutOp(ctx, w.space, name, []byte(text))
	node, down := b.Running()
	if err != nil || down != nil {
		return
	}
	if op.If.Absent = op.Base.IsZero(); !op.If.Absent {
		op.If.Match = &op.Base
	}
	out, kept, err := node.Space(w.space).Write(ctx, b.Account, op, 0)
	if err == nil && !out.Status.Refused() && b.Life() == life && life%2 == 1 {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.kept = append(w.kept, keptWrite{out.Version, b.Name, life, kept, text, true, time.Now()})
	}
}

// forGood removes a large file for good, which has boxes with little room clear their garbage at once.
// Every other time the same bytes are saved again meanwhile, somewhere.
func (w *world) forGood(ctx context.Context, rng *rand.Rand, b *raftnodetest.Box, n int) {
	name := fmt.Sprint("junk", n)
	node, err := b.Running()
	if err != nil || node.Level() < 2 {
		return
	}
	_, _, _ = b.Put(ctx, w.space, name, []byte(textOf(n, true))) // nothing is promised of it
	_, _, _ = b.Remove(ctx, w.space, name)
	rows, _ := node.Space(w.space).Removed(ctx, "", 10)
	if i := slices.IndexFunc(rows, func(r catalog.Removed) bool { return r.Entry.Name == name }); i >= 0 {
		_, _, _ = node.Space(w.space).Write(ctx, b.Account, catalog.Op{Kind: catalog.Purge, Purge: []catalog.Mark{rows[i].Mark()}}, 0)
	}
	if rng.IntN(2) == 0 {
		w.put(ctx, w.oneOf(rng), "k0", n, true, true)
	}
}

// allInSight guards that nothing which got a yes, and which nobody removed, is among the removed.
func (w *world) allInSight() {
	seen, err := w.versions(w.ctx, w.standing()[0])
	if err != nil {
		w.Errorf("what is in sight: %v", err)
		return
	}
	for _, k := range w.kept {
		if k.audit && !seen[k.id] && !w.excused(k) {
			w.Errorf("%s, accepted at %s and kept in %d houses, is in no folder", k.id, k.box, k.kept)
			return
		}
	}
}

// oneListADigest guards that a digest never stands for two lists, at any box and either level.
func (w *world) oneListADigest(ctx context.Context, b *raftnodetest.Box) {
	n, err := b.Running()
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
		sum = sum.And([]byte(e.Name + e.Version.String()))
	}
	if other, _ := w.levels.lists.LoadOrStore(after.Digest, sum); other != sum {
		w.Errorf("at %s: digest %s stands for two lists", b.Name, after.Digest)
	}
}
