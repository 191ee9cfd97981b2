package catalog

import (
	"encoding/binary"
	"slices"
)

// purgeSteps bounds how many records one write purges: nobody should wait long for
// a write because somebody removed a large directory a month ago.
const purgeSteps = 32

// tidyRounds is for how many writes a Tidy or a Purge purges.
const tidyRounds = 32

// Untidy reports whether a Tidy has something to do at once.
func (v View) Untidy() bool {
	m := v.meta()
	return m.Convert != nil || m.Doomed > 0 || m.Next != 0 && m.Next <= m.Time
}

// Due returns the catalog's time at which the next Tidy should come; false when nothing waits
// for its end. One comes every day then, so that no start of a box loses time.
func (v View) Due() (int64, bool) {
	m := v.meta()
	if v.Untidy() {
		return m.Time, true
	}
	return m.Time + maxAhead, m.Next != 0
}

// tidy takes a large step of what is left to do.
func (t *txn) tidy() Outcome {
	t.convertNames(convertByTidy)
	return t.purgeMarked()
}

// purgeMarked ends rows of the removed, or files inside them, before their time. What is not there
// as the author saw it is passed over.
func (t *txn) purgeMarked() Outcome {
	t.endMarked(t.op.Purge)
	for range tidyRounds {
		t.purge()
	}
	return Outcome{Status: Done}
}

// purge drops what has been kept long enough, a few records at a time.
func (t *txn) purge() {
	if t.meta.Next != 0 && t.meta.Next <= t.meta.Time {
		t.purgeExpired()
	}
	if t.meta.Doomed > 0 {
		t.purgeDoomed()
	}
}

func (t *txn) purgeExpired() {
	t.meta.Next = 0
	var due [][]byte
	for k := range t.tx.Scan([]byte{tableExpiry}, nil) {
		at := int64(binary.BigEndian.Uint64(k[1:]))
		if at > t.meta.Time || len(due) == purgeSteps {
			t.meta.Next = at
			break
		}
		due = append(due, slices.Clone(k))
	}
	for _, k := range due {
		t.tx.Delete(k)
		t.drop(k[9:])
	}
}

// drop ends the record at key, whose time is over.
func (t *txn) drop(key []byte) {
	switch key[0] {
	case tableVersions:
		var v Version
		if t.get(key, &v) {
			t.meta.Stats.Kept -= v.Content.Size
			t.tx.Delete(key)
		}
	case tableRemoved:
		var r Removed
		if t.get(key, &r) {
			t.tx.Delete(key)
			t.dropRemoved(r.Entry)
		}
	case tableLocks:
		if l, inForce := t.lockOn(NodeID(key[1:])); !inForce && l.Token != "" {
			t.dropLock(l.Node) // not one that was refreshed since
		}
	default:
		t.tx.Delete(key)
	}
}

// dropRemoved ends a removed node for good. A directory is emptied first, step by step.
func (t *txn) dropRemoved(e Entry) {
	if e.IsDir {
		t.doom(e.Node)
		return
	}
	t.meta.Stats.Kept -= e.Size
	t.dropFile(e)
}

// dropFile ends a file's records, but for its name. At level 1 its older versions wait for their own dates.
func (t *txn) dropFile(e Entry) {
	t.tx.Delete(contentKey(e.Node))
	t.tx.Delete(nodeKey(e.Node))
	t.dropLock(e.Node)
	if !t.old() && e.Older > 0 {
		t.doom(e.Node)
	}
}

// doom has later steps end what hangs on a node.
func (t *txn) doom(n NodeID) {
	if t.tx.Get(doomedKey(n)) == nil {
		t.tx.Put(doomedKey(n), nil)
		t.meta.Doomed++
	}
}

// purgeDoomed takes a step with a node that ends.
func (t *txn) purgeDoomed() {
	var n NodeID
	for k := range t.tx.Scan([]byte{tableDoomed}, nil) {
		n = NodeID(k[1:])
		break
	}
	if t.purgeVersions(n)+t.purgeInside(n) == purgeSteps {
		return
	}
	t.tx.Delete(doomedKey(n))
	t.meta.Doomed--
	if at, _ := t.node(n); at.IsDir {
		t.tx.Delete(nodeKey(n))
		t.tx.Delete(digestKey(n))
		if !t.old() {
			t.tx.Delete(arrivalsKey(n))
		}
		t.dropLock(n)
	}
}

// purgeVersions ends some older versions of a file, and returns how many.
func (t *txn) purgeVersions(file NodeID) int {
	var keys [][]byte
	for k := range t.tx.Scan(versionsKey(file), nil) {
		if keys = append(keys, slices.Clone(k)); len(keys) == purgeSteps {
			break
		}
	}
	for _, k := range keys {
		t.drop(k)
	}
	return len(keys)
}

// purgeInside takes some entries out of a directory, and returns how many.
func (t *txn) purgeInside(dir NodeID) int {
	var inside []Entry
	for e := range t.entries(dir) {
		if inside = append(inside, e); len(inside) == purgeSteps {
			break
		}
	}
	for _, e := range inside {
		t.tx.Delete(t.keyOf(dir, e.Name))
		t.count(e, -1)
		if !e.IsDir {
			t.dropFile(e)
			continue
		}
		t.tx.Put(nodeKey(e.Node), encode(node{Dir: dir, Name: e.Name, IsDir: true, Removed: t.meta.Time}))
		t.dropRemoved(e)
	}
	return len(inside)
}
