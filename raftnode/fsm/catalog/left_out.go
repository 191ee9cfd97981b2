package catalog

import (
	"crypto/sha256"
	"encoding/binary"
	"maps"
	"slices"
)

// From format level 6 on, a new directory that takes the place of a removed one is left out of Photos if
// that one was. Otherwise a restored file, a late edit or a sync app would share the directory's photos.

// A directory is left out of Photos by the property notInPhotosProp, or by a file named noMediaName.
const (
	notInPhotosProp = "redhen:not-in-photos"
	noMediaName     = ".nomedia"
)

// The properties of a file that a member or a guest has added.
const (
	addedByProp  = "redhen:added-by"
	guestTagProp = "redhen:guest"
)

// maxRemovedDirsPerName is how many removed directories of one name are searched, latest first.
const maxRemovedDirsPerName = 8

// maxUpgradeTrashRows is how many rows of the trash, latest first, the write that upgrades a space to
// format level 6 reads. It is part of the state machine's rules.
const maxUpgradeTrashRows = 20_000

// removedDirsPrefix returns the prefix of the rows for the directories that were removed from dir under
// a name. The name is hashed, so that it does not outlast a permanent deletion.
func removedDirsPrefix(dir NodeID, name string) []byte {
	sum := sha256.Sum256(append(dir[:], foldName(name)...))
	return append([]byte{tableRemovedDirs}, sum[:16]...)
}

// recordRemovedDir lets later writes find the removed directory e by its name.
func (t *writeTxn) recordRemovedDir(e Entry, removedAt int64) {
	if !e.IsDir || !t.isLevel6() {
		return
	}
	key := binary.BigEndian.AppendUint64(removedDirsPrefix(e.Dir, e.Name), ^uint64(removedAt))
	t.tx.Put(key, e.Node[:])
	t.scheduleExpiry(removedAt+RetentionPeriod, key)
}

// recordEarlierRemovedDirs calls recordRemovedDir for the directories that went to the trash below
// format level 6.
func (t *writeTxn) recordEarlierRemovedDirs() {
	var dirs []TrashEntry
	scanned := 0
	for key, value := range t.tx.Scan([]byte{tableTrash}, nil) {
		var row TrashEntry
		decode(key, value, &row)
		if row.Entry.IsDir {
			dirs = append(dirs, row)
		}
		scanned++
		if scanned == maxUpgradeTrashRows {
			break
		}
	}
	for _, row := range dirs {
		t.recordRemovedDir(row.Entry, row.RemovedAt)
	}
}

// findRemovedDir returns the directory in the trash that was last at the path names below dir, and that
// went there with the first directory of that path.
func (v View) findRemovedDir(dir NodeID, names []string) (Entry, bool) {
	searched := 0
	for _, node := range v.Reader.Scan(removedDirsPrefix(dir, names[0]), nil) {
		var n NodeID
		copy(n[:], node)
		e, at, ok := v.retainedEntry(n)
		ok = ok && at.RemovedAt != 0 // it may have been restored
		for i := 1; ok && i < len(names); i++ {
			e, ok = v.entryByName(e.Node, names[i])
		}
		if ok && e.IsDir {
			return e, true
		}
		searched++
		if searched == maxRemovedDirsPerName {
			break
		}
	}
	return Entry{}, false
}

// succeedsLeftOutDir reports whether a new directory in dir takes the place of a removed one that was
// left out of Photos. That one may have been removed with a directory above it.
func (v View) succeedsLeftOutDir(dir NodeID, name string) bool {
	names := []string{name}
	for {
		if former, ok := v.findRemovedDir(dir, names); ok {
			return v.isLeftOutDir(former)
		}
		at, ok := v.locationOf(dir)
		if !ok || dir == RootNodeID {
			return false
		}
		dir = at.Dir
		names = append([]string{at.Name}, names...)
	}
}

// isLeftOutDir reports whether e is a directory that leaves itself out of Photos. It may be in the trash.
func (v View) isLeftOutDir(e Entry) bool {
	if !e.IsDir {
		return false
	}
	if e.DeadProps[notInPhotosProp] != nil {
		return true
	}
	marker, hasMarker := v.entryByName(e.Node, noMediaName)
	isByOther := string(marker.DeadProps[addedByProp]) == "member" || marker.DeadProps[guestTagProp] != nil
	return hasMarker && !marker.IsDir && !isByOther
}

// wasLeftOut reports whether a missing directory was left out of Photos.
func (v View) wasLeftOut(dir missingDir) bool {
	removed, _, _ := v.retainedEntry(dir.node)
	return v.isLeftOutDir(removed)
}

// staysLeftOut reports whether the removed entry e is out of Photos after it has been restored, because
// of itself or of a directory that is created again for it. It is false below format level 6, where a box
// of the circle may not know [TrashEntry.StaysLeftOut].
func (v View) staysLeftOut(e Entry) bool {
	if v.FormatLevel() < 6 {
		return false
	}
	if v.isLeftOutDir(e) {
		return true
	}
	s, _ := v.resolveTargetDir(e.Dir) // after a failure, no directory is missing
	return slices.ContainsFunc(s.missingDirs, v.wasLeftOut)
}

// leaveOutOfPhotos gives the new directory e the property notInPhotosProp, from format level 6 on.
func (t *writeTxn) leaveOutOfPhotos(e *Entry) {
	// mutant: forget that a recreated folder was left out of Photos
	if !t.isLevel6() {
		return
	}
	restriction := map[string][]byte{notInPhotosProp: []byte("1")}
	props := maps.Clone(restriction)
	maps.Copy(props, e.DeadProps)
	if !PropsWithinLimits(props) {
		props = restriction
	}
	e.DeadProps = props
}

// isNewlyLeftOut reports whether the source has left its directory e out of Photos with a write that the
// target lacks.
func (b *branchDiff) isNewlyLeftOut(e Entry) bool {
	if !b.source.isLeftOutDir(e) {
		return false
	}
	if change, ok := b.source.propVersions(e.Node)[notInPhotosProp]; ok && !b.target.IsCommitted(change.Write) {
		return true
	}
	marker, hasMarker := b.source.entryByName(e.Node, noMediaName)
	return hasMarker && !b.target.IsCommitted(marker.VersionID)
}

// mergeLeftOut emits the write that leaves the target's directory n out of Photos, if the source has
// removed it in that state as e. A removal merges no other property. The write follows those in after.
func (b *branchDiff) mergeLeftOut(e Entry, n NodeID, after []WriteID) []WriteID {
	t, isLive := b.target.EntryByNodeID(n)
	if b.targetFormatLevel < 6 || !isLive || b.target.isLeftOutDir(t) || !b.isNewlyLeftOut(e) {
		return after
	}
	w := Write{ID: b.syntheticID("left out", n), Author: e.Author, DependsOn: after, Op: Op{Kind: SetProps, Dir: t.Dir, Name: t.Name, Node: t.Node}}
	setPropChanges(&w.Op, t.DeadProps, []propChange{{name: notInPhotosProp, value: []byte("1")}})
	if ids := b.emitWrite(w); ids != nil {
		return ids
	}
	return after
}
