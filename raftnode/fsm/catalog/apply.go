package catalog

import (
	"encoding/binary"
	"fmt"
	"slices"

	"redhen/raftnode/storage/kv"
	"redhen/raftnode/storage/manifest"
)

// maxOutcomesForgotten bounds how many outcomes one write makes forgotten.
const maxOutcomesForgotten = 256

// Apply decides one write that stands at index in the log, and returns what became
// of it. A write whose ID was decided before changes nothing and has the outcome it
// had then, unless it was refused and is binding now. Holders tells whether enough
// replicas hold the chunks of the write; nil says that it does not matter here. An error
// means a write that this program does not understand: the shard must stop.
func Apply(tx kv.Writer, index uint64, w Write, holders func() bool) (Outcome, error) {
	t := &txn{View: View{tx}, tx: tx, w: &w, op: &w.Op, baseWrite: w.Op.BaseWrite}
	if t.dedupFloor = t.DedupFloor(w.ID); w.ID.Seq < t.dedupFloor {
		return Outcome{Status: StaleDuplicate, Index: index}, nil
	}
	previous, isRepeat := t.Outcome(w.ID)
	// mutant: forget dedup
	if isRepeat && !(previous.Status.IsRejected() && w.MustSucceed()) {
		return previous, nil
	}
	// mutant: dedup by highest sequence
	for _, id := range w.DependsOn {
		if !t.IsCommitted(id) {
			return Outcome{Status: DependencyPending, Index: index}, nil
		}
	}
	if c := w.Op.Content; holders != nil && c != nil && len(c.Chunks) > 0 && !holders() {
		return Outcome{Status: TooFewHolders, Index: index}, nil
	}
	t.meta = t.View.readMeta()
	if t.isLevel1() && w.Level == Level {
		t.upgradeLevel(index)
	}
	t.advanceClock()
	out, err := t.execute(isRepeat)
	if err != nil {
		return Outcome{}, fmt.Errorf("apply at index %d: %w", index, err)
	}
	out.Index = index
	t.storeOutcome(out)
	t.recordArrival(out)
	t.updateDigests()
	t.purgeStep()
	tx.Put(metaKey(), encode(t.meta))
	return out, nil
}

// txn is one write on its way. Its methods look first and write last: a refused
// write leaves nothing but its outcome and, for a Put, its bytes among the removed.
type txn struct {
	View
	tx         kv.Writer
	w          *Write
	op         *Op
	meta       catalogMeta
	writeDate  int64   // the date of the write; at level 1 not too far ahead
	dedupFloor uint64  // the floor of the write's incarnation
	baseWrite  WriteID // op.Base, or the version that has its bytes now (meant)

	dirtyDirs    []NodeID // directories whose digests change
	changeDigest Digest   // of what changed in them
}

func (t *txn) execute(isRetry bool) (Outcome, error) {
	if isRetry {
		return t.redoRejected(), nil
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
		return t.applyPurge(), nil
	case Cleanup:
		return t.cleanup(), nil
	}
	return Outcome{}, fmt.Errorf("%w: unknown kind %d, from a newer version", ErrInvalidWrite, t.op.Kind)
}

// storeOutcome keeps the outcome, and forgets those that nobody will ask for.
func (t *txn) storeOutcome(out Outcome) {
	t.tx.Put(writeKey(tableOutcomes, t.w.ID), encode(out))
	if t.w.DedupFloor <= t.dedupFloor {
		return
	}
	first, end := t.w.ID, t.w.ID
	first.Seq, end.Seq = t.dedupFloor, t.w.DedupFloor
	old, reached := t.forgettableOutcomes(first, end)
	for _, k := range old {
		t.tx.Delete(k)
	}
	t.tx.Put(incarnationKey(tableDedupFloors, t.w.ID), encode(reached))
}

// forgettableOutcomes returns the keys of at most maxOutcomesForgotten outcomes of one
// incarnation from first on and below end, and the number that this reaches. From level 2 on
// it ends at a write that is not decided here: that was on a branch, and may yet come home.
func (t *txn) forgettableOutcomes(first, end WriteID) (keys [][]byte, reached uint64) {
	stop, next := string(writeKey(tableOutcomes, end)), max(first.Seq, 1)
	for k := range t.tx.Scan(incarnationKey(tableOutcomes, first), writeKey(tableOutcomes, first)) {
		seq := binary.BigEndian.Uint64(k[len(k)-8:])
		if string(k) >= stop || seq > next && !t.isLevel1() {
			break
		}
		if len(keys) == maxOutcomesForgotten {
			return keys, seq // the next write goes on
		}
		keys, next = append(keys, slices.Clone(k)), seq+1
	}
	// mutant: a floor above what a branch has
	if t.isLevel1() {
		return keys, end.Seq
	}
	return keys, next
}

// outcomeFor tells where an entry is, as the outcome of a write.
func (t *txn) outcomeFor(status Status, e Entry) Outcome {
	return Outcome{Status: status, Node: e.Node, Version: e.Version, Dir: e.Dir, Name: e.Name}
}

// reject changes nothing, but keeps the bytes of a Put among the removed. A binding
// write is not refused.
func (t *txn) reject(status Status) Outcome {
	if t.w.MustSucceed() {
		return t.forceCreate()
	}
	if t.op.Kind != Put || t.op.Content.Size == 0 {
		return Outcome{Status: status}
	}
	e := t.newFileEntry(t.op.Dir, t.op.Name)
	t.putContent(e.Node, *t.op.Content)
	t.meta.Stats.RetainedBytes += e.Size
	t.putTrashEntry(TrashEntry{Entry: e, RejectedStatus: status})
	return Outcome{Status: status, Node: e.Node}
}

// newFileEntry is the entry of the file that a Put makes.
func (t *txn) newFileEntry(dir NodeID, name string) Entry {
	e := t.newEntry(NodeIDFor(t.w.ID), dir, name)
	e.Size, e.Props = t.op.Content.Size, t.op.Props
	if t.op.LastWriterWins {
		e.RecordChangedAt = t.acceptedTime()
	}
	return e
}

// newEntry is the entry of a node that this write makes.
func (t *txn) newEntry(n, dir NodeID, name string) Entry {
	return Entry{Node: n, Dir: dir, Name: name, ModTime: t.op.ModTime, Version: t.w.ID, LocationVersion: t.w.ID,
		Author: t.w.Author, Created: t.writeDate, Changed: t.writeDate}
}

func (t *txn) putContent(n NodeID, c manifest.Content) {
	if c.Size > 0 {
		t.tx.Put(contentKey(n), encode(c))
	} else {
		t.tx.Delete(contentKey(n))
	}
}

// scheduleExpiry has purge look at a record when its time is over.
func (t *txn) scheduleExpiry(at int64, key []byte) {
	t.tx.Put(expiryKey(at, key), nil)
	if t.meta.NextExpiry == 0 || at < t.meta.NextExpiry {
		t.meta.NextExpiry = at
	}
}
