package catalog

import (
	"cmp"
	"iter"
	"slices"
)

// TrashFile is a file that a Purge can delete individually: a removed file, a file inside a
// removed directory, or an old version.
type TrashFile struct {
	Ref       TrashRef
	Name      string // slash-separated path, starting at the removed entry
	RemovedAt int64  // date of the removal
}

// TrashFiles returns at most limit files that were removed until the given catalog time, earliest
// removal first. It includes hidden entries. The files of one directory are ordered by name.
func (v View) TrashFiles(until int64, limit int) (list []TrashFile) {
	for k, b := range v.Reader.ScanReverse([]byte{tableTrash}, nil) {
		var r TrashEntry
		if decode(k, b, &r); r.RemovedAt > until {
			break
		}
		for name, e := range v.walkFiles(r.Entry) {
			if len(list) >= limit {
				return list
			}
			list = append(list, TrashFile{r.fileRef(e), name, cmp.Or(r.StoredRemovalDate, r.RemovedAt)})
		}
	}
	return list
}

// fileRef returns the reference to one file of the trash entry. The reference stays valid while
// other files of the entry are purged. It becomes invalid once the file changes or the entry is
// restored.
func (t TrashEntry) fileRef(file Entry) TrashRef {
	m := TrashEntry{Entry: file}.Ref()
	if t.Entry.IsDir {
		m.ContentDigest = m.ContentDigest.Extend(t.Entry.Node[:]).Extend([]byte(t.Entry.LocationVersion.String()))
	}
	return m
}

// walkFiles yields e if it is a file, and otherwise all files below it. The paths start with the
// name of e.
func (v View) walkFiles(e Entry) iter.Seq2[string, Entry] {
	return func(yield func(string, Entry) bool) { v.yieldFiles(e.Name, e, yield) }
}

func (v View) yieldFiles(path string, e Entry, yield func(string, Entry) bool) bool {
	if !e.IsDir {
		return yield(path, e)
	}
	for child := range v.dirEntries(e.Node) {
		if !v.yieldFiles(path+"/"+child.Name, child, yield) {
			return false
		}
	}
	return true
}

func (v View) hasFiles(dir Entry) bool {
	for range v.walkFiles(dir) {
		return true
	}
	return false
}

// trashEntryOf returns the trash entry that is the given node or contains it. It returns false if
// the node is live or has been purged.
func (v View) trashEntryOf(n NodeID) (r TrashEntry, ok bool) {
	for at, known := v.locationOf(n); known && n != RootNodeID; at, known = v.locationOf(n) {
		if at.RemovedAt != 0 {
			ok = v.get(trashKey(at.RemovedAt, n), &r)
			break
		}
		n = at.Dir
	}
	return r, ok
}

// purgeByRefs permanently deletes the items that still match their references. A removed directory
// is deleted together with its last file.
func (t *writeTxn) purgeByRefs(refs []TrashRef) {
	var partlyPurged []NodeID
	for _, m := range refs {
		switch r, ok := t.trashEntryOf(m.Node); {
		case m.isVersion():
			t.purgeVersion(m)
		case !ok:
		case m == t.refOf(r):
			t.purgeTrashEntry(r)
		case t.purgeTrashFile(r, m) && !slices.Contains(partlyPurged, r.Entry.Node):
			partlyPurged = append(partlyPurged, r.Entry.Node)
		}
	}
	for _, dir := range partlyPurged {
		if r, ok := t.trashEntryOf(dir); ok && !t.hasFiles(r.Entry) {
			t.purgeTrashEntry(r)
		}
	}
}

// purgeTrashEntry permanently deletes a whole trash entry.
func (t *writeTxn) purgeTrashEntry(r TrashEntry) {
	key := trashKey(r.RemovedAt, r.Entry.Node)
	t.tx.Delete(expiryKey(r.expiresAt(), key))
	t.deleteExpiredRow(key)
}

// purgeTrashFile permanently deletes a file inside a trash entry if the file matches the reference,
// and reports whether it did.
func (t *writeTxn) purgeTrashFile(r TrashEntry, m TrashRef) bool {
	at, _ := t.locationOf(m.Node)
	e, ok := t.entryByNode(m.Node, at)
	if !ok || e.IsDir || r.fileRef(e) != m {
		return false
	}
	t.unlinkEntry(e.Dir, e.Name)
	t.adjustStats(e, -1)
	t.purgeFile(e)
	r.PurgedFileCount++
	t.tx.Put(trashKey(r.RemovedAt, r.Entry.Node), encode(r))
	return true
}
