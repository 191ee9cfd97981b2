package catalog

import (
	"crypto/sha256"
	"encoding/hex"
)

// maxConflictNameAttempts is how many numbered names are tried.
const maxConflictNameAttempts = 1000

// targetDir is a directory that is there, or can be made again: a directory that was
// removed while somebody put something into it is made anew, without what was
// removed with it.
type targetDir struct {
	dir        NodeID
	missing    []string // to make below dir, one in the other
	depth      int      // names in its path
	isFallback bool     // a file has the name of a directory: dir is as near as can be
}

// resolveTargetDir finds the place of directory d; NotFound or NotDirectory.
func (t *txn) resolveTargetDir(d NodeID) (targetDir, Status) {
	n, at, ok := t.resolveAlias(d)
	if !ok {
		return targetDir{}, NotFound
	}
	if !at.IsDir {
		return targetDir{}, NotDirectory
	}
	var names []string // from d upwards
	topRemoved := -1   // the highest of them that was removed
	top := n           // where that one was
	for i := 0; n != Root; i++ {
		names = append(names, at.Name)
		if at.RemovedAt != 0 {
			topRemoved, top = i, at.Dir
		}
		n = at.Dir
		if at, ok = t.locationOf(n); !ok {
			return targetDir{}, NotFound
		}
	}
	s := targetDir{dir: top, depth: len(names)}
	for i := topRemoved; i >= 0; i-- {
		e, taken := t.entryByName(s.dir, names[i])
		switch {
		case !taken:
			for ; i >= 0; i-- {
				s.missing = append(s.missing, names[i])
			}
		case !e.IsDir:
			s.isFallback, s.depth = true, len(names)-i-1
			return s, 0
		default:
			s.dir = e.Node
		}
	}
	return s, 0
}

// createMissingDirs makes what is missing and returns the directory.
func (t *txn) createMissingDirs(s targetDir) NodeID {
	dir := s.dir
	for i, name := range s.missing {
		made := NodeIDFor(t.w.ID)
		sum := sha256.Sum256(append(made[:], byte(i)))
		e := t.newEntry(NodeID(sum[:16]), dir, name)
		e.IsDir, e.ModTime = true, t.writeDate
		t.linkEntry(e)
		t.meta.Stats.Dirs++
		dir = e.Node
	}
	return dir
}

// findFreeName returns a name for something that is to be called name in dir: that name,
// or one beside it. If same accepts what has such a name already, that is returned.
func (t *txn) findFreeName(dir NodeID, name string, same func(Entry) bool) (string, *Entry) {
	candidate := name
	for i := 1; ; i++ {
		e, taken := t.entryByName(dir, candidate)
		if !taken {
			return candidate, nil
		}
		if same != nil && e.Name == candidate && same(e) {
			return candidate, &e
		}
		if i > maxConflictNameAttempts {
			sum := NodeIDFor(t.w.ID)
			return truncateName(name, MaxNameLen-33) + " " + hex.EncodeToString(sum[:]), nil
		}
		candidate = conflictCopyName(name, t.w.HouseName, t.writeDate, i)
	}
}

// linkEntry writes an entry at its place, which is free or its own.
func (t *txn) linkEntry(e Entry) {
	t.tx.Put(locationKey(e.Node), encode(nodeLocation{Dir: e.Dir, Name: e.Name, IsDir: e.IsDir}))
	t.updateEntry(e)
}

// updateEntry writes an entry that stays where it is.
func (t *txn) updateEntry(e Entry) {
	b := encode(e)
	t.tx.Put(t.nameKeyFor(e.Dir, e.Name), b)
	t.markDirty(e.Dir, b)
	if e.IsDir {
		below := t.dirDigest(e.Node)
		t.markDirty(e.Dir, below[:])
	}
}

// unlinkEntry takes a name out of a directory.
func (t *txn) unlinkEntry(dir NodeID, name string) {
	key := t.nameKeyFor(dir, name)
	t.tx.Delete(key)
	t.markDirty(dir, key)
}

// moveToTrash removes an entry, and with it what is in it. It stays restorable.
func (t *txn) moveToTrash(e Entry) {
	t.unlinkEntry(e.Dir, e.Name)
	t.adjustStats(e, -1)
	t.meta.Stats.RetainedBytes += e.Size
	t.dropLock(e.Node)
	t.putTrashEntry(TrashEntry{Entry: e})
}

func (t *txn) putTrashEntry(r TrashEntry) {
	r.Time, r.RemovedBy = t.meta.Time, t.w.Author
	if !t.isLevel1() {
		r.Date = t.writeDate
	}
	e := r.Entry
	t.tx.Put(locationKey(e.Node), encode(nodeLocation{Dir: e.Dir, Name: e.Name, IsDir: e.IsDir, RemovedAt: r.Time}))
	key := trashKey(r.Time, e.Node)
	t.tx.Put(key, encode(r))
	t.scheduleExpiry(r.Time+RetentionPeriod, key)
}

// restoreFromTrash puts a node that was removed, or is inside a removed directory, under
// name in a place. It returns the entry and whether it has that name there.
func (t *txn) restoreFromTrash(e Entry, at nodeLocation, s targetDir, name string) (Entry, bool) {
	if at.RemovedAt != 0 {
		t.tx.Delete(trashKey(at.RemovedAt, e.Node))
		t.adjustStats(e, +1)
		t.meta.Stats.RetainedBytes -= e.Size
	} else {
		t.unlinkEntry(at.Dir, at.Name)
	}
	e.Dir = t.createMissingDirs(s)
	e.Name, _ = t.findFreeName(e.Dir, name, nil)
	e.LocationVersion = t.w.ID
	t.linkEntry(e)
	return e, e.Name == name && !s.isFallback
}

// originalDir returns where a node that is gone would come back.
func (t *txn) originalDir(at nodeLocation) targetDir {
	s, status := t.resolveTargetDir(at.Dir)
	if status != 0 {
		return targetDir{dir: Root, isFallback: true}
	}
	return s
}

func (t *txn) adjustStats(e Entry, by int64) {
	if e.IsDir {
		t.meta.Stats.Dirs += by
		return
	}
	t.meta.Stats.Files += by
	t.meta.Stats.Bytes += by * e.Size
}

// isInSubtree reports whether n is top or below it.
func (t *txn) isInSubtree(n, top NodeID) bool {
	for n != top {
		at, ok := t.locationOf(n)
		if !ok || n == Root {
			return false
		}
		n = at.Dir
	}
	return true
}

// writeRedirect says where the content of a write is, if not in a version of its own of
// the node that the write named or made.
type writeRedirect struct {
	Node    NodeID  `cbor:"1,keyasint"`
	Version WriteID `cbor:"2,keyasint"`
}

// recordRedirect remembers where this write's content is, for later writes that build on it.
func (t *txn) recordRedirect(e Entry) { t.recordRedirectFor(t.w.ID, e) }

func (t *txn) recordRedirectFor(id WriteID, e Entry) {
	key := writeKey(tableRedirects, id)
	t.tx.Put(key, encode(writeRedirect{e.Node, e.Version}))
	t.scheduleExpiry(t.meta.Time+RetentionPeriod, key)
}

// reuseExisting remembers that the node which this write would have made is e.
func (t *txn) reuseExisting(e Entry) {
	if NodeIDFor(t.w.ID) != e.Node {
		t.addAlias(e.Node)
		t.recordRedirect(e)
	}
}

// addAlias has whoever means the node that this write would have made find n.
func (t *txn) addAlias(n NodeID) {
	key := aliasKey(NodeIDFor(t.w.ID))
	t.tx.Put(key, n[:])
	t.scheduleExpiry(t.meta.Time+RetentionPeriod, key)
}

// targetNode returns the node that the op means: Node, or what has the name when there
// is none; and if Node has another version than the author saw, the node where
// that version landed. There t.base is what the version now is.
func (t *txn) targetNode() (e Entry, at nodeLocation, ok bool) {
	n := t.op.Node
	if n == Root && t.op.Name != "" {
		if e, ok = t.entryByName(t.op.Dir, t.op.Name); !ok || e.Name != t.op.Name {
			return Entry{}, nodeLocation{}, false
		}
		n = e.Node
	}
	n, at, ok = t.resolveAlias(n)
	if ok {
		e, ok = t.entryByNode(n, at)
	}
	if ok && e.Version == t.op.BaseWrite || t.op.BaseWrite.IsZero() || t.op.Kind == Move {
		return e, at, ok
	}
	redirect := writeRedirect{NodeIDFor(t.op.BaseWrite), t.op.BaseWrite}
	t.get(writeKey(tableRedirects, t.op.BaseWrite), &redirect)
	if loc, known := t.locationOf(redirect.Node); known && !loc.IsDir {
		if other, found := t.entryByNode(redirect.Node, loc); found {
			t.baseWrite = redirect.Version
			return other, loc, true
		}
	}
	return e, at, ok
}
