package catalog

import (
	"encoding/binary"
	"slices"
)

// purgeBatchSize bounds how many records one write purges: nobody should wait long for
// a write because somebody removed a large directory a month ago.
const purgeBatchSize = 32

// purgeStepsPerCleanup is for how many writes a Tidy or a Purge purges.
const purgeStepsPerCleanup = 32

// NeedsCleanup reports whether a Tidy has something to do at once.
func (v View) NeedsCleanup() bool {
	m := v.readMeta()
	return m.ConvertCursor != nil || m.PurgeQueueLen > 0 || m.NextExpiry != 0 && m.NextExpiry <= m.Time
}

// NextCleanupTime returns the catalog's time at which the next Tidy should come; false when nothing waits
// for its end. One comes every day then, so that no start of a box loses time.
func (v View) NextCleanupTime() (int64, bool) {
	m := v.readMeta()
	if v.NeedsCleanup() {
		return m.Time, true
	}
	return m.Time + maxClockJump, m.NextExpiry != 0
}

// cleanup takes a large step of what is left to do.
func (t *txn) cleanup() Outcome {
	t.convertNames(cleanupConvertBatch)
	return t.applyPurge()
}

// applyPurge ends rows of the removed, or files inside them, before their time. What is not there
// as the author saw it is passed over.
func (t *txn) applyPurge() Outcome {
	t.purgeByRefs(t.op.PurgeRefs)
	for range purgeStepsPerCleanup {
		t.purgeStep()
	}
	return Outcome{Status: Done}
}

// purgeStep drops what has been kept long enough, a few records at a time.
func (t *txn) purgeStep() {
	if t.meta.NextExpiry != 0 && t.meta.NextExpiry <= t.meta.Time {
		t.purgeExpired()
	}
	if t.meta.PurgeQueueLen > 0 {
		t.purgeQueued()
	}
}

func (t *txn) purgeExpired() {
	t.meta.NextExpiry = 0
	var due [][]byte
	for k := range t.tx.Scan([]byte{tableExpiry}, nil) {
		at := int64(binary.BigEndian.Uint64(k[1:]))
		if at > t.meta.Time || len(due) == purgeBatchSize {
			t.meta.NextExpiry = at
			break
		}
		due = append(due, slices.Clone(k))
	}
	for _, k := range due {
		t.tx.Delete(k)
		t.dropRow(k[9:])
	}
}

// dropRow ends the record at key, whose time is over.
func (t *txn) dropRow(key []byte) {
	switch key[0] {
	case tableVersions:
		var v Version
		if t.get(key, &v) {
			t.meta.Stats.RetainedBytes -= v.Content.Size
			t.tx.Delete(key)
		}
	case tableTrash:
		var r TrashEntry
		if t.get(key, &r) {
			t.tx.Delete(key)
			t.purgeNode(r.Entry)
		}
	case tableLocks:
		if l, active := t.lockOn(NodeID(key[1:])); !active && l.Token != "" {
			t.dropLock(l.Node) // not one that was refreshed since
		}
	default:
		t.tx.Delete(key)
	}
}

// purgeNode ends a removed node for good. A directory is emptied first, step by step.
func (t *txn) purgeNode(e Entry) {
	if e.IsDir {
		t.queueForPurge(e.Node)
		return
	}
	t.meta.Stats.RetainedBytes -= e.Size
	t.purgeFile(e)
}

// purgeFile ends a file's records, but for its name. At level 1 its older versions wait for their own dates.
func (t *txn) purgeFile(e Entry) {
	t.tx.Delete(contentKey(e.Node))
	t.tx.Delete(locationKey(e.Node))
	t.dropLock(e.Node)
	if !t.isLevel1() && e.OldVersionCount > 0 {
		t.queueForPurge(e.Node)
	}
}

// queueForPurge has later steps end what hangs on a node.
func (t *txn) queueForPurge(n NodeID) {
	if t.tx.Get(purgeQueueKey(n)) == nil {
		t.tx.Put(purgeQueueKey(n), nil)
		t.meta.PurgeQueueLen++
	}
}

// purgeQueued takes a step with a node that ends.
func (t *txn) purgeQueued() {
	var n NodeID
	for k := range t.tx.Scan([]byte{tablePurgeQueue}, nil) {
		n = NodeID(k[1:])
		break
	}
	if t.purgeVersions(n)+t.purgeChildren(n) == purgeBatchSize {
		return
	}
	t.tx.Delete(purgeQueueKey(n))
	t.meta.PurgeQueueLen--
	if at, _ := t.locationOf(n); at.IsDir {
		t.tx.Delete(locationKey(n))
		t.tx.Delete(digestKey(n))
		if !t.isLevel1() {
			t.tx.Delete(arrivalsKey(n))
		}
		t.dropLock(n)
	}
}

// purgeVersions ends some older versions of a file, and returns how many.
func (t *txn) purgeVersions(file NodeID) int {
	var keys [][]byte
	for k := range t.tx.Scan(versionsPrefix(file), nil) {
		if keys = append(keys, slices.Clone(k)); len(keys) == purgeBatchSize {
			break
		}
	}
	for _, k := range keys {
		t.dropRow(k)
	}
	return len(keys)
}

// purgeChildren takes some entries out of a directory, and returns how many.
func (t *txn) purgeChildren(dir NodeID) int {
	var children []Entry
	for e := range t.dirEntries(dir) {
		if children = append(children, e); len(children) == purgeBatchSize {
			break
		}
	}
	for _, e := range children {
		t.tx.Delete(t.nameKeyFor(dir, e.Name))
		t.adjustStats(e, -1)
		if !e.IsDir {
			t.purgeFile(e)
			continue
		}
		t.tx.Put(locationKey(e.Node), encode(nodeLocation{Dir: dir, Name: e.Name, IsDir: true, RemovedAt: t.meta.Time}))
		t.purgeNode(e)
	}
	return len(children)
}
