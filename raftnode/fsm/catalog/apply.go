package catalog

import (
	"encoding/binary"
	"fmt"
	"slices"

	"redhen/raftnode/storage/kv"
	"redhen/raftnode/storage/manifest"
)

// forgetSteps bounds how many outcomes one write makes forgotten.
const forgetSteps = 256

// Apply decides one write that stands at index in the log, and returns what became
// of it. A write whose ID was decided before changes nothing and has the outcome it
// had then, unless it was refused and is binding now. Holders tells whether enough
// replicas hold the chunks of the write; nil says that it does not matter here. An error
// means a write that this program does not understand: the shard must stop.
func Apply(tx kv.Writer, index uint64, w Write, holders func() bool) (Outcome, error) {
	t := &txn{View: View{tx}, tx: tx, w: &w, op: &w.Op, base: w.Op.Base}
	if t.low = t.Floor(w.ID); w.ID.Seq < t.low {
		return Outcome{Status: Stale, Index: index}, nil
	}
	before, again := t.Outcome(w.ID)
	// mutant: forget dedup
	if again && !(before.Status.Refused() && w.Binding()) {
		return before, nil
	}
	// mutant: dedup by highest sequence
	for _, id := range w.After {
		if !t.Decided(id) {
			return Outcome{Status: Unresolved, Index: index}, nil
		}
	}
	if c := w.Op.Content; holders != nil && c != nil && len(c.Chunks) > 0 && !holders() {
		return Outcome{Status: NoHolders, Index: index}, nil
	}
	t.meta = t.View.meta()
	if t.old() && w.Level == Level {
		t.rise(index)
	}
	t.tick()
	out, err := t.run(again)
	if err != nil {
		return Outcome{}, fmt.Errorf("apply at index %d: %w", index, err)
	}
	out.Index = index
	t.remember(out)
	t.arrive(out)
	t.chain()
	t.purge()
	tx.Put(metaKey(), encode(t.meta))
	return out, nil
}

// txn is one write on its way. Its methods look first and write last: a refused
// write leaves nothing but its outcome and, for a Put, its bytes among the removed.
type txn struct {
	View
	tx   kv.Writer
	w    *Write
	op   *Op
	meta meta
	when int64   // the date of the write; at level 1 not too far ahead
	low  uint64  // the floor of the write's incarnation
	base WriteID // op.Base, or the version that has its bytes now (meant)

	touched []NodeID // directories whose digests change
	change  Digest   // of what changed in them
}

func (t *txn) run(again bool) (Outcome, error) {
	if again {
		return t.mend(), nil
	}
	switch t.op.Kind {
	case Put:
		return t.put(), nil
	case Mkdir:
		return t.mkdir(), nil
	case Move:
		return t.move(), nil
	case Remove:
		return t.remove(), nil
	case Restore:
		return t.restore(), nil
	case SetProps:
		return t.setProps(), nil
	case SetLock:
		return t.setLock(), nil
	case Unlock:
		return t.unlock(), nil
	case Purge:
		return t.purgeMarked(), nil
	case Tidy:
		return t.tidy(), nil
	}
	return Outcome{}, fmt.Errorf("%w: unknown kind %d, from a newer version", ErrInvalid, t.op.Kind)
}

// remember keeps the outcome, and forgets those that nobody will ask for.
func (t *txn) remember(out Outcome) {
	t.tx.Put(writeKey(tableOutcomes, t.w.ID), encode(out))
	if t.w.Floor <= t.low {
		return
	}
	first, end := t.w.ID, t.w.ID
	first.Seq, end.Seq = t.low, t.w.Floor
	old, reached := t.decidedBetween(first, end)
	for _, k := range old {
		t.tx.Delete(k)
	}
	t.tx.Put(incarnationKey(tableFloors, t.w.ID), encode(reached))
}

// decidedBetween returns the keys of at most forgetSteps outcomes of one
// incarnation from first on and below end, and the number that this reaches. From level 2 on
// it ends at a write that is not decided here: that was on a branch, and may yet come home.
func (t *txn) decidedBetween(first, end WriteID) (keys [][]byte, reached uint64) {
	stop, next := string(writeKey(tableOutcomes, end)), max(first.Seq, 1)
	for k := range t.tx.Scan(incarnationKey(tableOutcomes, first), writeKey(tableOutcomes, first)) {
		seq := binary.BigEndian.Uint64(k[len(k)-8:])
		if string(k) >= stop || seq > next && !t.old() {
			break
		}
		if len(keys) == forgetSteps {
			return keys, seq // the next write goes on
		}
		keys, next = append(keys, slices.Clone(k)), seq+1
	}
	// mutant: a floor above what a branch has
	if t.old() {
		return keys, end.Seq
	}
	return keys, next
}

// at tells where an entry is, as the outcome of a write.
func (t *txn) at(status Status, e Entry) Outcome {
	return Outcome{Status: status, Node: e.Node, Version: e.Version, Dir: e.Dir, Name: e.Name}
}

// refuse changes nothing, but keeps the bytes of a Put among the removed. A binding
// write is not refused.
func (t *txn) refuse(status Status) Outcome {
	if t.w.Binding() {
		return t.keepPromise()
	}
	if t.op.Kind != Put || t.op.Content.Size == 0 {
		return Outcome{Status: status}
	}
	e := t.fresh(t.op.Dir, t.op.Name)
	t.putContent(e.Node, *t.op.Content)
	t.meta.Stats.Kept += e.Size
	t.putRemoved(Removed{Entry: e, Refused: status})
	return Outcome{Status: status, Node: e.Node}
}

// fresh is the entry of the file that a Put makes.
func (t *txn) fresh(dir NodeID, name string) Entry {
	e := t.born(NodeOf(t.w.ID), dir, name)
	e.Size, e.Props = t.op.Content.Size, t.op.Props
	if t.op.Record {
		e.Record = t.accepted()
	}
	return e
}

// born is the entry of a node that this write makes.
func (t *txn) born(n, dir NodeID, name string) Entry {
	return Entry{Node: n, Dir: dir, Name: name, ModTime: t.op.ModTime, Version: t.w.ID, Placed: t.w.ID,
		Author: t.w.Author, Created: t.when, Changed: t.when}
}

func (t *txn) putContent(n NodeID, c manifest.Content) {
	if c.Size > 0 {
		t.tx.Put(contentKey(n), encode(c))
	} else {
		t.tx.Delete(contentKey(n))
	}
}

// expire has purge look at a record when its time is over.
func (t *txn) expire(at int64, key []byte) {
	t.tx.Put(expiryKey(at, key), nil)
	if t.meta.Next == 0 || at < t.meta.Next {
		t.meta.Next = at
	}
}
