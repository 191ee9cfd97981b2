package catalog

import (
	"encoding/binary"
	"slices"
)

// purgeBatchSize limits how many rows one purge step deletes. A write must not be slow because a
// user removed a large directory a month ago.
const purgeBatchSize = 32

// purgeStepsPerCleanup is how many purge steps a Cleanup or Purge write performs. An ordinary write
// performs one.
const purgeStepsPerCleanup = 32

// IsPurge reports whether the operation may permanently delete retained data before it expires.
func (o *Op) IsPurge() bool {
	return o.Kind == Purge || o.Kind == HideTrash || o.Objects != nil && o.Objects.PurgeHistory
}

// NeedsCleanup reports whether a Cleanup write would have work to do immediately.
func (v View) NeedsCleanup() bool {
	m := v.readMeta()
	return m.NameConversionCursor != nil || m.PurgeQueueLen > 0 || m.NextExpiry != 0 && m.NextExpiry <= m.CatalogTime
}

// NextCleanupTime returns the catalog time (the space's replicated clock) at which the next Cleanup
// write is due. It returns false if nothing is waiting to expire. While something is waiting, a
// Cleanup is due at least once a day, to keep that clock current. A box that restarts advances the
// clock by at most a day from the last write, so a longer gap between writes would delay the
// expiry.
func (v View) NextCleanupTime() (int64, bool) {
	m := v.readMeta()
	if v.NeedsCleanup() {
		return m.CatalogTime, true
	}
	return m.CatalogTime + maxClockJumpMillis, m.NextExpiry != 0
}

// cleanup applies a Cleanup write. It converts a large batch of file names to the keys of format
// level 2, and purges a large batch of expired data.
func (t *writeTxn) cleanup() Outcome {
	t.convertNameKeys(cleanupNameBatchSize)
	return t.applyPurge()
}

// applyPurge permanently deletes trash entries, or files inside them, before they expire. It skips
// items that have changed since the author saw them.
func (t *writeTxn) applyPurge() Outcome {
	t.purgeByRefs(t.op.PurgeRefs)
	for range purgeStepsPerCleanup {
		t.purgeStep()
	}
	return Outcome{Status: Done}
}

// purgeStep deletes a small batch of expired rows and continues the purge of queued nodes.
func (t *writeTxn) purgeStep() {
	if t.meta.NextExpiry != 0 && t.meta.NextExpiry <= t.meta.CatalogTime {
		t.purgeExpired()
	}
	if t.meta.PurgeQueueLen > 0 {
		t.purgeNextQueuedNode()
	}
}

func (t *writeTxn) purgeExpired() {
	t.meta.NextExpiry = 0
	var due [][]byte
	for k := range t.tx.Scan([]byte{tableExpiry}, nil) {
		at := int64(binary.BigEndian.Uint64(k[1:]))
		if at > t.meta.CatalogTime || len(due) == purgeBatchSize {
			t.meta.NextExpiry = at
			break
		}
		due = append(due, slices.Clone(k))
	}
	for _, k := range due {
		t.tx.Delete(k)
		t.deleteExpiredRow(k[9:])
	}
}

// deleteExpiredRow deletes the expired row at key.
func (t *writeTxn) deleteExpiredRow(key []byte) {
	switch key[0] {
	case tableVersions:
		var v FileVersion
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
	case tableObjects:
		t.expireObject(string(key[1:]))
	case tableObjectHistory:
		t.deleteHistoryRow(key)
	case tableLocks:
		if l, active := t.lockOn(NodeID(key[1:])); !active && l.Token != "" {
			t.dropLock(l.Node) // delete the lock only if it has not been refreshed since this expiry was scheduled
		}
	default:
		t.tx.Delete(key)
	}
}

// purgeNode permanently deletes a removed node. A directory is queued, so that it is emptied in
// steps first.
func (t *writeTxn) purgeNode(e Entry) {
	if e.IsDir {
		t.queueForPurge(e.Node)
		return
	}
	t.meta.Stats.RetainedBytes -= e.Size
	t.purgeFile(e)
}

// purgeFile deletes the rows of a file, except for its directory entry. At format level 1, its old
// versions stay until their own expiry times.
func (t *writeTxn) purgeFile(e Entry) {
	t.tx.Delete(contentKey(e.Node))
	t.tx.Delete(locationKey(e.Node))
	t.purgeNodeHistory(e.Node)
	t.dropLock(e.Node)
	if !t.isLevel1() && e.OldVersionCount > 0 {
		t.queueForPurge(e.Node)
	}
}

// queueForPurge queues a node, so that later purge steps delete its children or old versions.
func (t *writeTxn) queueForPurge(n NodeID) {
	if t.tx.Get(purgeQueueKey(n)) == nil {
		t.tx.Put(purgeQueueKey(n), nil)
		t.meta.PurgeQueueLen++
	}
}

// purgeNextQueuedNode performs one purge step on the first queued node.
func (t *writeTxn) purgeNextQueuedNode() {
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
		t.purgeNodeHistory(n)
		if !t.isLevel1() {
			t.tx.Delete(subtreeWriteCountsKey(n))
		}
		t.dropLock(n)
	}
}

// purgeVersions deletes a batch of a file's old versions and returns how many it deleted.
func (t *writeTxn) purgeVersions(file NodeID) int {
	var keys [][]byte
	for k := range t.tx.Scan(versionsPrefix(file), nil) {
		if keys = append(keys, slices.Clone(k)); len(keys) == purgeBatchSize {
			break
		}
	}
	for _, k := range keys {
		t.deleteExpiredRow(k)
	}
	return len(keys)
}

// purgeChildren deletes a batch of a directory's entries and returns how many it deleted.
func (t *writeTxn) purgeChildren(dir NodeID) int {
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
		t.tx.Put(locationKey(e.Node), encode(nodeLocation{Dir: dir, Name: e.Name, IsDir: true, RemovedAt: t.meta.CatalogTime}))
		t.purgeNode(e)
	}
	return len(children)
}
