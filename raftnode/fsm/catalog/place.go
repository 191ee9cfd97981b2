package catalog

import (
	"crypto/sha256"
	"encoding/hex"
)

// maxConflictNameAttempts is how many numbered conflict copy names are tried.
const maxConflictNameAttempts = 1000

// targetDir is a destination directory that exists or can be recreated. If a directory was removed
// while a user was putting something into it, it is created again without its removed contents.
type targetDir struct {
	dir         NodeID
	missingDirs []missingDir // nested directories to create below dir
	depth       int          // number of names in the path
	isFallback  bool         // a file blocks the path, and dir is the nearest usable directory
}

// missingDir is a removed directory, or one inside such a directory, whose place a new one takes.
type missingDir struct {
	name string
	node NodeID
}

// resolveTargetDir returns the destination that corresponds to directory d. The status is NotFound
// or NotDirectory on failure, and zero otherwise.
func (v View) resolveTargetDir(d NodeID) (targetDir, Status) {
	n, at, ok := v.resolveAlias(d)
	if !ok {
		return targetDir{}, NotFound
	}
	if !at.IsDir {
		return targetDir{}, NotDirectory
	}
	var dirs []missingDir // from d up to the root
	topRemoved := -1      // index in dirs of the topmost removed directory
	top := n              // the parent of the topmost removed directory
	for i := 0; n != RootNodeID; i++ {
		dirs = append(dirs, missingDir{at.Name, n})
		if at.RemovedAt != 0 {
			topRemoved, top = i, at.Dir
		}
		n = at.Dir
		if at, ok = v.locationOf(n); !ok {
			return targetDir{}, NotFound
		}
	}
	s := targetDir{dir: top, depth: len(dirs)}
	for i := topRemoved; i >= 0; i-- {
		e, taken := v.entryByName(s.dir, dirs[i].name)
		switch {
		case !taken:
			for ; i >= 0; i-- {
				s.missingDirs = append(s.missingDirs, dirs[i])
			}
		case !e.IsDir:
			s.isFallback, s.depth = true, len(dirs)-i-1
			return s, 0
		default:
			s.dir = e.Node
		}
	}
	return s, 0
}

// createMissingDirs creates the missing directories of s and returns the innermost directory.
func (t *writeTxn) createMissingDirs(s targetDir) NodeID {
	dir := s.dir
	for i, missing := range s.missingDirs {
		made := NodeIDFor(t.w.ID)
		sum := sha256.Sum256(append(made[:], byte(i)))
		e := t.newEntry(NodeID(sum[:16]), dir, missing.name)
		e.IsDir, e.ModTime = true, t.writeWallTime
		if t.wasLeftOut(missing) {
			t.leaveOutOfPhotos(&e)
		}
		t.linkEntry(e)
		t.meta.Stats.DirCount++
		dir = e.Node
	}
	return dir
}

// findFreeName returns a name under which an entry can be stored in dir: the wanted name if it is
// free, or else a conflict copy name. If an existing entry has one of the names tried and the
// function same returns true for that entry, findFreeName returns the entry too.
func (t *writeTxn) findFreeName(dir NodeID, name string, same func(Entry) bool) (string, *Entry) {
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
			return TruncateName(name, MaxNameLen-33) + " " + hex.EncodeToString(sum[:]), nil
		}
		candidate = conflictCopyName(name, t.w.HouseName, t.writeWallTime, i)
	}
}

// linkEntry stores an entry and its location. The name must be free or already belong to the entry.
func (t *writeTxn) linkEntry(e Entry) {
	t.tx.Put(locationKey(e.Node), encode(nodeLocation{Dir: e.Dir, Name: e.Name, IsDir: e.IsDir}))
	t.updateEntry(e)
}

// updateEntry stores an entry whose location does not change.
func (t *writeTxn) updateEntry(e Entry) {
	b := encode(e)
	t.tx.Put(t.nameKeyFor(e.Dir, e.Name), b)
	t.markDirChanged(e.Dir, b)
	if e.IsDir {
		below := t.dirDigest(e.Node)
		t.markDirChanged(e.Dir, below[:])
	}
}

// unlinkEntry deletes a name from a directory.
func (t *writeTxn) unlinkEntry(dir NodeID, name string) {
	key := t.nameKeyFor(dir, name)
	t.tx.Delete(key)
	t.markDirChanged(dir, key)
}

// moveToTrash moves an entry and its subtree to the trash, from where they can be restored.
func (t *writeTxn) moveToTrash(e Entry) {
	t.recordHistory(e)
	t.unlinkEntry(e.Dir, e.Name)
	t.adjustStats(e, -1)
	t.meta.Stats.RetainedBytes += e.Size
	t.dropLock(e.Node)
	t.putTrashEntry(TrashEntry{Entry: e})
	t.recordRemovedDir(e, t.meta.CatalogTime)
}

func (t *writeTxn) putTrashEntry(r TrashEntry) {
	r.RemovedAt, r.RemovedBy = t.meta.CatalogTime, t.w.Author
	if !t.isLevel1() {
		r.StoredRemovalDate = t.writeWallTime
	}
	e := r.Entry
	t.tx.Put(locationKey(e.Node), encode(nodeLocation{Dir: e.Dir, Name: e.Name, IsDir: e.IsDir, RemovedAt: r.RemovedAt}))
	key := trashKey(r.RemovedAt, e.Node)
	t.tx.Put(key, encode(r))
	t.scheduleExpiry(r.RemovedAt+RetentionPeriod, key)
}

// restoreFromTrash takes the entry e out of the trash and links it into the directory s under the
// given name. The entry was removed itself or is inside a removed directory, and the argument at is
// its current location. The results are the updated entry and whether it got exactly the requested
// directory and name.
func (t *writeTxn) restoreFromTrash(e Entry, at nodeLocation, s targetDir, name string) (Entry, bool) {
	t.recordHistory(e)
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

// targetDirForRestore returns the directory into which a removed node would be restored.
func (t *writeTxn) targetDirForRestore(at nodeLocation) targetDir {
	s, status := t.resolveTargetDir(at.Dir)
	if status != 0 {
		return targetDir{dir: RootNodeID, isFallback: true}
	}
	return s
}

// adjustStats adds an entry to the totals of the space (by is +1) or subtracts it (by is -1).
func (t *writeTxn) adjustStats(e Entry, by int64) {
	if e.IsDir {
		t.meta.Stats.DirCount += by
		return
	}
	t.meta.Stats.FileCount += by
	t.meta.Stats.TotalBytes += by * e.Size
}

// isInSubtree reports whether n is top or a descendant of top.
func (v View) isInSubtree(n, top NodeID) bool {
	for n != top {
		at, ok := v.locationOf(n)
		if !ok || n == RootNodeID {
			return false
		}
		n = at.Dir
	}
	return true
}

// writeRedirect records the node and version that hold the content of a write, if they are not the
// ones that its author expects. For example, the content may have become a conflict copy, or been
// identical to an existing version. Later writes that name the write as their base version follow
// the redirect.
type writeRedirect struct {
	Node    NodeID  `cbor:"1,keyasint"`
	Version WriteID `cbor:"2,keyasint"`
}

// recordRedirect records that the content of this write is stored in e, for later writes that build
// on it.
func (t *writeTxn) recordRedirect(e Entry) { t.recordRedirectFor(t.w.ID, e) }

func (t *writeTxn) recordRedirectFor(id WriteID, e Entry) {
	key := writeIDKey(tableWriteRedirects, id)
	t.tx.Put(key, encode(writeRedirect{e.Node, e.VersionID}))
	t.scheduleExpiry(t.meta.CatalogTime+RetentionPeriod, key)
}

// aliasToExistingEntry records that this write reused the existing entry e instead of creating a
// node, so that later writes that refer to the node that it would have created find e.
func (t *writeTxn) aliasToExistingEntry(e Entry) {
	if NodeIDFor(t.w.ID) != e.Node {
		t.addNodeAlias(e.Node)
		t.recordRedirect(e)
	}
}

// addNodeAlias makes references to the node that this write would have created resolve to n.
func (t *writeTxn) addNodeAlias(n NodeID) {
	key := aliasKey(NodeIDFor(t.w.ID))
	t.tx.Put(key, n[:])
	t.scheduleExpiry(t.meta.CatalogTime+RetentionPeriod, key)
}

// targetNode returns the node that the operation applies to. This is op.Node or, if that is zero,
// the entry with the operation's name. The version that the author saw (op.BaseVersion) may have been
// stored in another node, such as a conflict copy. In that case targetNode returns that other node,
// and sets t.baseWrite to the ID of the version there.
func (t *writeTxn) targetNode() (e Entry, at nodeLocation, ok bool) {
	n := t.op.Node
	if n == RootNodeID && t.op.Name != "" {
		if e, ok = t.entryByName(t.op.Dir, t.op.Name); !ok || e.Name != t.op.Name {
			return Entry{}, nodeLocation{}, false
		}
		n = e.Node
	}
	n, at, ok = t.resolveAlias(n)
	if ok {
		e, ok = t.entryByNode(n, at)
	}
	if ok && e.VersionID == t.op.BaseVersion || t.op.BaseVersion.IsZero() || t.op.Kind == Move {
		return e, at, ok
	}
	redirect := writeRedirect{NodeIDFor(t.op.BaseVersion), t.op.BaseVersion}
	t.get(writeIDKey(tableWriteRedirects, t.op.BaseVersion), &redirect)
	if loc, known := t.locationOf(redirect.Node); known && !loc.IsDir {
		if other, found := t.entryByNode(redirect.Node, loc); found {
			t.baseWrite = redirect.Version
			return other, loc, true
		}
	}
	return e, at, ok
}
