package catalog

import (
	"bytes"
	"encoding/binary"
	"slices"

	"redhen/raftnode/fsm/visibility"
	"redhen/raftnode/storage/kv"
	"redhen/raftnode/storage/manifest"
)

// LostAndFoundDirName is the name of the top-level directory in which Repair puts nodes that have
// lost their name or location.
const LostAndFoundDirName = "lost+found"

// Repair makes a catalog state consistent again after arbitrary rows were lost or reverted to older
// values. It rebuilds what can be derived from the remaining rows. The rebuilt entries get the
// given date as their timestamp. Their write IDs are formed by incrementing the sequence number in
// the argument by, so no other write may use by.Incarnation. All locks are released.
//
// Repair returns the paths, without the leading slash, of the files whose newest content is lost.
// The keys of such objects follow them.
func Repair(tx kv.Writer, by WriteID, date int64) (lost []string) {
	w := &Write{ID: by, Time: date, Op: Op{ModTime: date}}
	r := &repairTxn{writeTxn: writeTxn{View: View{tx}, tx: tx, w: w, op: &w.Op, writeWallTime: date}}
	r.recoverMeta()
	r.rebuildLocations()
	r.restoreMissingEntries()
	r.repairParents()
	r.adoptOrphanContents()
	lost = r.recoverContents()
	r.recomputeTotals()
	lost = append(lost, r.repairObjects()...)
	tx.Put(incarnationKey(tableDedupFloors, by), encode(w.ID.Seq+1))
	return lost
}

// repairTxn holds the state of one call to Repair.
type repairTxn struct{ writeTxn }

// unknownSize is the size of a file whose entry was rebuilt and whose content is missing.
const unknownSize = -1

// forEachRow calls fn for each row of a table, with the value that the row has at that moment. The
// callback may modify the state.
func (r *repairTxn) forEachRow(table byte, fn func(key, value []byte)) {
	for from := []byte{table}; from != nil; {
		var keys [][]byte
		for k := range r.tx.Scan([]byte{table}, from) {
			if keys = append(keys, slices.Clone(k)); len(keys) == 1024 {
				break
			}
		}
		from = nil
		for _, k := range keys {
			if b := r.tx.Get(k); b != nil {
				fn(k, b)
			}
			from = append(k, 0)
		}
	}
}

// forEachEntry calls fn for every entry except the root's, including those in the trash. It passes
// the location that the entry itself records.
func (r *repairTxn) forEachEntry(fn func(key []byte, e Entry, at nodeLocation)) {
	r.forEachRow(tableNames, func(k, b []byte) {
		var e Entry
		if decode(k, b, &e); e.Name != "" {
			fn(k, e, nodeLocation{Dir: e.Dir, Name: e.Name, IsDir: e.IsDir})
		}
	})
	r.forEachRow(tableTrash, func(k, b []byte) {
		var row TrashEntry
		decode(k, b, &row)
		fn(k, row.Entry, nodeLocation{row.Entry.Dir, row.Entry.Name, row.Entry.IsDir, row.RemovedAt})
	})
}

// recoverMeta recovers the format level and the catalog time, and deletes the digests and locks,
// which need not be kept.
func (r *repairTxn) recoverMeta() {
	r.meta = r.View.readMeta()
	r.forEachRow(tableDigests, func(k, _ []byte) {
		r.meta.FormatLevel = max(r.meta.FormatLevel, 2)
		r.tx.Delete(k)
	})
	if !r.isLevel1() {
		r.meta.DigestSeed, r.meta.NameConversionCursor = digestSeed(r.w.ID, 0), []byte{tableNames}
	}
	for k := range r.tx.ScanReverse([]byte{tableExpiry}, nil) {
		if k[9] != tableLocks {
			r.meta.CatalogTime = max(r.meta.CatalogTime, int64(binary.BigEndian.Uint64(k[1:]))-RetentionPeriod)
			break
		}
	}
	for _, table := range []byte{tableLocks, tableLockTokens} {
		r.forEachRow(table, func(k, _ []byte) { r.tx.Delete(k) })
	}
	r.tx.Put(metaKey(), encode(r.meta)) // store the format level first, because name lookups read it to choose the case folding
}

// hasEntryAt reports whether the entry of a node exists at the node's recorded location.
func (r *repairTxn) hasEntryAt(n NodeID, at nodeLocation) bool {
	e, ok := r.entryByNode(n, at)
	return ok && e.Node == n && e.Name == at.Name && e.Dir == at.Dir
}

// rebuildLocations ensures that every entry has a location row. If two entries belong to the same
// node, one of them is deleted.
func (r *repairTxn) rebuildLocations() {
	r.forEachEntry(func(key []byte, e Entry, recorded nodeLocation) {
		at, ok := r.locationOf(e.Node)
		if !ok || !r.hasEntryAt(e.Node, at) {
			at = recorded
			r.tx.Put(locationKey(e.Node), encode(at))
		}
		if at != recorded || at.RemovedAt == 0 && !bytes.Equal(key, r.nameKeyFor(e.Dir, e.Name)) {
			r.tx.Delete(key)
		} else {
			r.cancelPurge(e.Node)
		}
	})
}

// cancelPurge removes a node from the purge queue.
func (r *repairTxn) cancelPurge(n NodeID) {
	if r.tx.Get(purgeQueueKey(n)) != nil {
		r.tx.Delete(purgeQueueKey(n))
	}
}

// restoreMissingEntries ensures that every location row has an entry.
func (r *repairTxn) restoreMissingEntries() {
	r.forEachRow(tableLocations, func(k, _ []byte) {
		n := NodeID(k[1:])
		at, _ := r.locationOf(n)
		if beingPurged := at.IsDir && at.RemovedAt != 0 && r.tx.Get(purgeQueueKey(n)) != nil; !beingPurged && !r.hasEntryAt(n, at) {
			r.recreateEntry(n, at)
		}
	})
}

// recreateEntry creates a new entry for a node.
func (r *repairTxn) recreateEntry(n NodeID, at nodeLocation) {
	r.w.ID.Seq++
	r.cancelPurge(n)
	e := r.newEntry(n, at.Dir, at.Name)
	if e.IsDir = at.IsDir; !e.IsDir {
		c := manifest.Content{Size: unknownSize}
		r.get(contentKey(n), &c)
		e.Size = c.Size
	}
	e.DeadProps = r.formerRestrictions(e)
	for i := 2; at.RemovedAt == 0 && r.tx.Get(r.nameKeyFor(e.Dir, e.Name)) != nil; i++ {
		e.Name = numberedName(at.Name, i)
	}
	r.storeEntry(e, at.RemovedAt)
}

// formerRestrictions returns the properties of an entry that had to be recreated. The values of its own
// are lost, so it gets each restriction that was ever switched on or off for its node.
func (r *repairTxn) formerRestrictions(e Entry) map[string][]byte {
	versions := r.propVersions(e.Node)
	wasChanged := func(name string) bool {
		_, ok := versions[name]
		return ok
	}
	switch {
	case e.IsDir && wasChanged(notInPhotosProp):
		return map[string][]byte{notInPhotosProp: []byte("1")}
	case !e.IsDir && slices.ContainsFunc(visibility.WithholdingProps(), wasChanged):
		return map[string][]byte{visibility.Prop: visibility.Hidden.Value()}
	}
	return nil
}

// storeEntry stores an entry and its location row. If removed is not zero, the entry goes into the
// trash with that removal time.
func (r *repairTxn) storeEntry(e Entry, removed int64) {
	r.tx.Put(locationKey(e.Node), encode(nodeLocation{e.Dir, e.Name, e.IsDir, removed}))
	if removed == 0 {
		r.tx.Put(r.nameKeyFor(e.Dir, e.Name), encode(e))
		return
	}
	row := TrashEntry{RemovedAt: removed}
	r.get(trashKey(removed, e.Node), &row)
	row.Entry = e
	r.tx.Put(trashKey(removed, e.Node), encode(row))
}

// moveToLostAndFound creates an entry for a node in the directory named by LostAndFoundDirName.
func (r *repairTxn) moveToLostAndFound(n NodeID, name string, isDir bool) {
	dir, taken := r.entryByName(RootNodeID, LostAndFoundDirName)
	if !taken {
		r.w.ID.Seq++
		dir = Entry{Node: NodeIDFor(r.w.ID), IsDir: true}
		r.recreateEntry(dir.Node, nodeLocation{Name: LostAndFoundDirName, IsDir: true})
	}
	if !dir.IsDir {
		dir.Node = RootNodeID
	}
	r.recreateEntry(n, nodeLocation{Dir: dir.Node, Name: name, IsDir: isDir})
}

// repairParents ensures that the parent chain of every node ends at the root or at a removed node.
func (r *repairTxn) repairParents() {
	r.forEachRow(tableLocations, func(k, _ []byte) {
		var visited []NodeID
		var child nodeLocation
		for n := NodeID(k[1:]); n != RootNodeID; n = child.Dir {
			at, ok := r.locationOf(n)
			switch {
			case !ok && child.RemovedAt != 0: // a node in the trash may outlive its parent directory, so a missing parent needs no repair
				return
			case !ok:
				r.moveToLostAndFound(n, n.String()[:8], true)
				return
			case slices.Contains(visited, n) && at.RemovedAt != 0:
				r.tx.Delete(trashKey(at.RemovedAt, n))
				r.moveToLostAndFound(n, at.Name, true)
				return
			case slices.Contains(visited, n):
				r.tx.Delete(r.nameKeyFor(at.Dir, at.Name))
				r.moveToLostAndFound(n, at.Name, true)
				return
			}
			visited, child = append(visited, n), at
		}
	})
}

// adoptOrphanContents creates a file for each stored file content whose node has been lost, so that
// users can reach the content again.
func (r *repairTxn) adoptOrphanContents() {
	r.forEachRow(tableContents, func(k, _ []byte) {
		if n := NodeID(k[1:]); r.tx.Get(locationKey(n)) == nil {
			r.moveToLostAndFound(n, n.String()[:8], false)
		}
	})
}

// recoverContents gives each file whose content is lost the newest content that remains. A file
// with no remaining content is deleted.
func (r *repairTxn) recoverContents() (lost []string) {
	r.forEachEntry(func(key []byte, e Entry, at nodeLocation) {
		var c manifest.Content
		has := r.get(contentKey(e.Node), &c)
		older, count := r.newestOldVersion(e.Node)
		if count > e.OldVersionCount {
			e.OldVersionCount = count
			r.storeEntry(e, at.RemovedAt)
		}
		if c.Size == e.Size {
			return
		}
		if path, ok := r.Path(e.Node); ok {
			lost = append(lost, path[1:])
		}
		if !has {
			c = older.Content
		}
		if c.Size == 0 {
			r.tx.Delete(key)
			r.tx.Delete(locationKey(e.Node))
			return
		}
		r.w.ID.Seq++
		e.Size, e.VersionID = c.Size, r.w.ID
		r.putContent(e.Node, c)
		r.storeEntry(e, at.RemovedAt)
	})
	slices.Sort(lost)
	return lost
}

// newestOldVersion returns the newest old version of a file and the number that the next old
// version gets.
func (r *repairTxn) newestOldVersion(n NodeID) (v FileVersion, next uint32) {
	for k, b := range r.tx.ScanReverse(versionsPrefix(n), nil) {
		decode(k, b, &v)
		return v, binary.BigEndian.Uint32(k[len(k)-4:]) + 1
	}
	return v, 0
}

// recomputeTotals recomputes the space's file and byte counts from the tables, and ensures that all
// old versions and trash entries are scheduled to expire.
func (r *repairTxn) recomputeTotals() {
	r.meta.Stats, r.meta.LockCount, r.meta.PurgeQueueLen, r.meta.NextExpiry = Stats{}, 0, 0, 0
	countRetained := func(key []byte, size, until int64) {
		if r.meta.Stats.RetainedBytes += size; r.tx.Get(expiryKey(until, key)) == nil {
			r.scheduleExpiry(until, key)
		}
	}
	r.forEachEntry(func(key []byte, e Entry, at nodeLocation) {
		if at.RemovedAt == 0 {
			r.adjustStats(e, +1)
		} else {
			var row TrashEntry
			r.get(key, &row)
			countRetained(key, e.Size, row.expiresAt())
			r.recordRemovedDir(e, at.RemovedAt)
		}
	})
	r.forEachRow(tableVersions, func(k, b []byte) {
		var v FileVersion
		decode(k, b, &v)
		countRetained(k, v.Content.Size, v.ExpiresAt)
	})
	r.forEachRow(tableNodeHistory, func(k, _ []byte) { countRetained(k, 0, nodeHistoryTime(k)+RetentionPeriod) })
	r.forEachRow(tablePurgeQueue, func(_, _ []byte) { r.meta.PurgeQueueLen++ })
	for k := range r.tx.Scan([]byte{tableExpiry}, nil) {
		r.meta.NextExpiry = int64(binary.BigEndian.Uint64(k[1:]))
		break
	}
	r.tx.Put(metaKey(), encode(r.meta))
}
