package catalog

import (
	"cmp"
	"iter"
	"slices"
)

// TrashFile is a file that a Purge can end by itself: one that was removed, or is inside a removed directory.
type TrashFile struct {
	Ref  TrashRef
	Name string // behind that of the removed directory and those between, with slashes
	Time int64  // the date of the removal
}

// TrashFiles returns at most limit of them, the earliest removed first; those of one directory by their names.
func (v View) TrashFiles(limit int) (list []TrashFile) {
	for k, b := range v.Reader.ScanReverse([]byte{tableTrash}, nil) {
		var r TrashEntry
		decode(k, b, &r)
		for name, e := range v.walkFiles(r.Entry) {
			if len(list) >= limit {
				return list
			}
			list = append(list, TrashFile{r.fileRef(e), name, cmp.Or(r.Date, r.Time)})
		}
	}
	return list
}

// fileRef names a file of the row. The mark holds while other files of it go, and no longer
// once the file has changed or the row was restored.
func (r TrashEntry) fileRef(file Entry) TrashRef {
	m := TrashEntry{Entry: file}.Ref()
	if r.Entry.IsDir {
		m.ContentDigest = m.ContentDigest.Extend(r.Entry.Node[:]).Extend([]byte(r.Entry.LocationVersion.String()))
	}
	return m
}

// walkFiles goes through e, or all files below it, with their paths from its name on.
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

// trashEntryOf returns the row of the removed that is a node or has it inside; false when it lives, or has ended.
func (v View) trashEntryOf(n NodeID) (r TrashEntry, ok bool) {
	for at, known := v.locationOf(n); known && n != Root; at, known = v.locationOf(n) {
		if at.RemovedAt != 0 {
			ok = v.get(trashKey(at.RemovedAt, n), &r)
			break
		}
		n = at.Dir
	}
	return r, ok
}

// purgeByRefs ends what is as the marks say, and a removed directory with its last file.
func (t *txn) purgeByRefs(refs []TrashRef) {
	var partlyPurged []NodeID
	for _, m := range refs {
		switch r, ok := t.trashEntryOf(m.Node); {
		case !ok:
		case m == TrashEntry{Entry: t.forListing(r.Entry)}.Ref():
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

func (t *txn) purgeTrashEntry(r TrashEntry) {
	key := trashKey(r.Time, r.Entry.Node)
	t.tx.Delete(expiryKey(r.Time+RetentionPeriod, key))
	t.dropRow(key)
}

// purgeTrashFile ends a file inside a row if it is as the mark says, and reports whether it was.
func (t *txn) purgeTrashFile(r TrashEntry, m TrashRef) bool {
	at, _ := t.locationOf(m.Node)
	e, ok := t.entryByNode(m.Node, at)
	if !ok || e.IsDir || r.fileRef(e) != m {
		return false
	}
	t.unlinkEntry(e.Dir, e.Name)
	t.adjustStats(e, -1)
	t.purgeFile(e)
	r.PurgedFiles++
	t.tx.Put(trashKey(r.Time, r.Entry.Node), encode(r))
	return true
}
