package catalog

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"sync"

	"redhen/provision/ident"
)

// BranchMergeConfig configures [BranchMergeWrites], which merges the changes of a diverged replica
// back into a space. It identifies the box that does the merge, and supplies the values that the
// generated writes need.
type BranchMergeConfig struct {
	Box ident.BoxID
	// Incarnation is used as the [WriteID.Incarnation] (normally a random number that a box draws
	// at startup) when a generated write needs a new ID because the diverged state has not kept the
	// original one. It must be the same in every merge of that state, so that the same write always
	// gets the same ID.
	Incarnation uint64
	// HouseNameOf returns the name of a box's house, for use in the names of conflict copies. The
	// name may be empty.
	HouseNameOf func(ident.BoxID) string
	Now         int64 // Unix milliseconds
	// IsProtectedBucket makes the objects that the merge replaces or deletes enter the history.
	IsProtectedBucket bool
}

// BranchMergeWrites yields the writes that merge a branch (source), which is the state of a
// diverged replica, back into the state that continues (target). Both states must descend from a
// common state.
//
// The log may have been truncated long ago, so BranchMergeWrites compares the complete states by
// write ID. It finds new versions, new directories, changed locations, removals, and changes to
// properties and objects. Each write is yielded after the writes that it depends on, and lists them
// in DependsOn. When the writes are applied to target, they follow the normal conflict rules and
// each takes effect once. Some writes are yielded only after others have been applied, so the caller
// repeats the comparison until nothing is left.
//
// If one side moved a file and the other side removed it, the file is restored from the trash,
// because the two states do not show which happened first. Locks are not merged, and nothing is
// purged. The writes have the format level of target and are marked as acknowledged before commit.
func BranchMergeWrites(source, target View, cfg BranchMergeConfig, yield func(Write) bool) {
	b := &branchDiff{source: source, target: target, cfg: cfg, yield: yield, targetDirs: map[NodeID]targetDirRef{}, locationWritesByNode: map[NodeID][]WriteID{}}
	b.targetFormatLevel = target.FormatLevel()
	b.sourceWrites = sync.OnceValue(func() *ownWrites { return source.writesUnknownTo(target) })
	b.targetWrites = sync.OnceValue(func() *ownWrites { return target.writesUnknownTo(source) })
	b.sourceVersions, b.targetVersions = sync.OnceValue(source.storedVersions), sync.OnceValue(target.storedVersions)
	sourceRoot, _ := source.entryByNode(RootNodeID, nodeLocation{IsDir: true})
	targetRoot, _ := target.entryByNode(RootNodeID, nodeLocation{IsDir: true})
	b.mergeProps(sourceRoot, targetRoot, nil)
	b.mergeLiveTree(RootNodeID, false)
	b.mergeTrash()
	b.mergePurgedTree(RootNodeID)
	b.mergeObjects()
}

// branchDiff holds the working data of one comparison between the catalog of a diverged replica
// (source) and the catalog into which its changes are merged (target).
type branchDiff struct {
	source, target    View
	cfg               BranchMergeConfig
	yield             func(Write) bool
	targetFormatLevel uint64 // format level of target
	// isStopped is set once yield has returned false.
	isStopped            bool
	targetDirs           map[NodeID]targetDirRef
	locationWritesByNode map[NodeID][]WriteID // for each visited node of the catalog being merged into, the generated writes that move or remove it

	// Each of these functions scans a state when it is first called.
	sourceWrites, targetWrites     func() *ownWrites
	sourceVersions, targetVersions func() versionSet
}

// targetDirRef identifies a directory of the diverged state (source) by the node ID that a write to
// the continuing state (target) must use for it. It also lists the writes that must be committed
// before the directory exists there.
type targetDirRef struct {
	node      NodeID
	dependsOn []WriteID
}

// syntheticID derives a deterministic ID for a generated write that changes node n, for use when
// the ID of the original write is unknown or already used. purpose distinguishes different writes
// to the same node.
func (b *branchDiff) syntheticID(purpose string, n NodeID) WriteID {
	sum := sha256.Sum256(append([]byte(purpose), n[:]...))
	return WriteID{Box: b.cfg.Box, Incarnation: b.cfg.Incarnation, Seq: binary.BigEndian.Uint64(sum[:]) | 1}
}

// emitWrite outputs w as the next write of a merge, unless the catalog that is being merged into
// (the target) has already committed it. It returns the write's ID for use as a dependency of later
// writes, or nil if the write is already committed.
func (b *branchDiff) emitWrite(w Write) []WriteID {
	if b.target.IsCommitted(w.ID) {
		return nil
	}
	if w.Op.Kind == Objects {
		b.targetFormatLevel = max(b.targetFormatLevel, LevelForCircle(w.Op.MinLevel())) // a bucket that is still empty has no level yet
	}
	if w.Time = max(w.Time, 0); w.Time == 0 {
		w.Time = b.cfg.Now
	}
	w.HouseName = b.cfg.HouseNameOf(w.ID.Box)
	w.DependsOn = slices.CompactFunc(slices.SortedFunc(slices.Values(w.DependsOn), WriteID.Compare), func(x, y WriteID) bool { return x == y })
	w.DependsOn = w.DependsOn[max(0, len(w.DependsOn)-MaxWriteDependencies):]
	if !b.isStopped {
		w.EarlyAck = true
		b.isStopped = !b.yield(w.ForLevel(b.targetFormatLevel))
	}
	return []WriteID{w.ID}
}

// mergeLiveTree recursively emits the writes that merge the entries of a directory in the diverged
// state (source) into the target. It leaves out entries that are in the trash. isRevived says
// that the target has purged the directory, and that the source has restored or moved it.
func (b *branchDiff) mergeLiveTree(dir NodeID, isRevived bool) {
	for e := range b.source.dirEntries(dir) {
		if b.isStopped {
			return
		}
		n, at, known := b.target.resolveAlias(e.Node)
		isNew := !b.target.IsCommitted(e.VersionID)
		revives := !known && !isNew && (isRevived || !b.target.IsCommitted(e.LocationVersion))
		switch {
		case known:
			b.mergeKnownNode(e, n, at)
		case e.IsDir && (isNew || revives):
			b.ensureDir(e.Node)
		case revives:
			b.mergeNewFile(e) // a journal may have brought the target the newest version, but not the older ones
			b.reviveFile(e)
		case !e.IsDir:
			b.mergeNewFile(e)
		}
		if e.IsDir {
			b.mergeLiveTree(e.Node, revives)
		}
	}
}

// mergeKnownNode merges the source's entry e, which the target has as node n with the location at.
// It repeats a move and the edits in their original order, so that a rewind finds their dates.
func (b *branchDiff) mergeKnownNode(e Entry, n NodeID, at nodeLocation) {
	targetEntry, _ := b.target.entryByNode(n, at)
	var after []WriteID
	if !b.target.isLive(n, at) || !b.wasMovedAfterEdit(e) {
		after = b.mergeLocation(n)
	}
	edits := b.mergeEdits(e, n, targetEntry)
	b.mergeLocation(n)
	b.mergeProps(e, targetEntry, slices.Concat(after, edits))
	b.restoreRejectedEdits(e)
}

func (b *branchDiff) wasMovedAfterEdit(e Entry) bool {
	if e.IsDir || b.target.IsCommitted(e.LocationVersion) {
		return false
	}
	edits, _ := b.unmergedVersions(e)
	return len(edits) > 0 && b.source.lastMove(e).Date > edits[0].AcceptedAt
}

// lastMove returns the change that gave e its location, or zero if the history does not show that.
func (v View) lastMove(e Entry) nodeChange {
	for k, b := range v.Reader.ScanReverse(nodeHistoryPrefix(e.Node), nil) {
		var c nodeChange
		if decode(k, b, &c); c.Before.Dir != e.Dir || c.Before.Name != e.Name || c.Before.RemovedAt != 0 {
			return c
		}
	}
	return nodeChange{}
}

// ensureDir returns a reference by which merge writes can address directory n of the diverged state
// (source) in the catalog that is being merged into (target). If the target does not know the
// directory, ensureDir emits a write that creates it.
func (b *branchDiff) ensureDir(n NodeID) targetDirRef {
	if ref, ok := b.targetDirs[n]; ok || n == RootNodeID {
		return ref
	}
	if targetID, at, ok := b.target.resolveAlias(n); ok && at.IsDir {
		b.targetDirs[n] = targetDirRef{node: targetID}
		return b.targetDirs[n]
	}
	at, ok := b.source.locationOf(n)
	e, found := b.source.entryByNode(n, at)
	if !ok || !found {
		return targetDirRef{} // fall back to the root
	}
	id := e.VersionID
	if NodeIDFor(id) != n || b.target.IsCommitted(id) { // the original ID cannot be reused if its write only created the directory implicitly, or if the target has purged the directory
		id = b.syntheticID("directory", n)
	}
	parent := b.ensureDir(at.Dir)
	ref := targetDirRef{node: NodeIDFor(id)}
	ref.dependsOn = b.emitWrite(Write{ID: id, Author: e.Author, Device: e.StoredDevice, Time: e.CreatedAt,
		DependsOn: slices.Concat(parent.dependsOn, b.vacateName(parent.node, e.Name)),
		Op:        Op{Kind: Mkdir, Dir: parent.node, Name: e.Name, DeadProps: e.DeadProps}})
	b.targetDirs[n] = ref
	return ref
}

// vacateName frees a name in the catalog that is being merged into (target). If the diverged state
// (source) moved or removed the node that has the name there, vacateName emits the writes that do
// the same in the target. It returns their IDs, so that a write which needs the name can depend on
// them.
func (b *branchDiff) vacateName(dir NodeID, name string) []WriteID {
	x, taken := b.target.entryByName(dir, name)
	if !taken {
		return nil
	}
	return b.mergeLocation(x.Node)
}

// mergeLocation emits the writes that repeat in the target how the diverged state (source) moved,
// restored or removed node n. It returns the IDs of those writes.
func (b *branchDiff) mergeLocation(n NodeID) []WriteID {
	if ids, seen := b.locationWritesByNode[n]; seen {
		return ids // nil while the node is being visited, since renames can form a cycle
	}
	b.locationWritesByNode[n] = nil
	at, ok := b.target.locationOf(n)
	targetEntry, found := b.target.entryByNode(n, at)
	if !ok || !found {
		return nil
	}
	m, sourceLoc, ok := b.source.resolveAlias(n)
	if !ok || !b.source.isLive(m, sourceLoc) {
		b.locationWritesByNode[n] = b.mergeRemoval(m, sourceLoc, ok, n, at, targetEntry)
	} else if e, found := b.source.entryByNode(m, sourceLoc); found && (!b.target.IsCommitted(e.LocationVersion) || b.isRejectedInTarget(n, at)) {
		b.locationWritesByNode[n] = b.mergeMove(e, n, at, targetEntry)
	}
	return b.locationWritesByNode[n]
}

// isRejectedInTarget reports whether node n, whose location is at, holds the content of a write
// that the catalog being merged into (the target) rejected and therefore put into its trash.
func (b *branchDiff) isRejectedInTarget(n NodeID, at nodeLocation) bool {
	var r TrashEntry
	return at.RemovedAt != 0 && b.target.get(trashKey(at.RemovedAt, n), &r) && r.RejectedStatus != 0
}

// restoreRejectedEdits handles the edits of file e that are visible in the diverged state (source),
// as its content or in its history, but that the target rejected and put into its trash. It emits
// writes that restore them, because the box that accepted an edit never learned of the rejection.
func (b *branchDiff) restoreRejectedEdits(e Entry) {
	b.restoreRejectedEdit(e.Node, e.VersionID, e.Author)
	for _, v := range b.oldVersions(e) {
		b.restoreRejectedEdit(e.Node, v.ID, v.Author)
	}
}

func (b *branchDiff) restoreRejectedEdit(file NodeID, version WriteID, author ident.AccountID) {
	n := NodeIDFor(version)
	if at, _ := b.target.locationOf(n); n != file && b.isRejectedInTarget(n, at) {
		b.emitWrite(Write{ID: b.syntheticID("place", n), Author: author, Op: Op{Kind: Restore, Node: n}})
	}
}

// mergeMove emits the write that repeats a move from a diverged state in the catalog that is being
// merged into (the target). The node's entry in the diverged state is e. In the target, its ID is
// n, its location is at, and its entry is targetEntry. If the target also moved the node, the
// target's location wins.
func (b *branchDiff) mergeMove(e Entry, n NodeID, at nodeLocation, targetEntry Entry) []WriteID {
	to := b.ensureDir(e.Dir)
	isLive := b.target.isLive(n, at)
	if isLive && (targetEntry.Dir == to.node && targetEntry.Name == e.Name || !b.source.IsCommitted(targetEntry.LocationVersion)) {
		return nil
	}
	move := b.source.lastMove(e)
	w := Write{ID: b.locationWriteID(e, n), Author: cmp.Or(move.Author, e.Author), Device: move.Device, Time: move.Date,
		DependsOn: slices.Concat(to.dependsOn, b.vacateName(to.node, e.Name)),
		Op:        Op{Kind: Restore, Node: n, ToDir: to.node, ToName: e.Name}}
	if isLive {
		w.Op.Kind, w.Op.Dir, w.Op.Name, w.Op.BaseVersion = Move, targetEntry.Dir, targetEntry.Name, targetEntry.LocationVersion
	}
	return b.emitWrite(w)
}

// locationWriteID returns the ID for the merge write that moves node n to the location that its
// entry e has in the diverged state. That is normally the ID of the original write that put e
// there. Because the catalog applies each ID only once, a synthetic ID is used in two cases. First,
// the original write may be an edit that also restored the file from the trash. The merge repeats
// such an edit as a separate Put, which takes the original ID. Second, the catalog being merged
// into may already have committed the original write as rejected.
func (b *branchDiff) locationWriteID(e Entry, n NodeID) WriteID {
	list, _ := b.unmergedVersions(e)
	if b.target.IsCommitted(e.LocationVersion) || slices.ContainsFunc(list, func(v FileVersion) bool { return v.ID == e.LocationVersion }) {
		return b.syntheticID("place", n)
	}
	return e.LocationVersion
}

// mergeRemoval emits the write that removes node n from the catalog being merged into (target)
// because the diverged state (source) removed it, unless the target has changed the node since.
// Changes that the source made before the removal are merged first. m and sourceLoc are the node's
// ID and location in the source, and known reports whether the source has the node at all. at and
// targetEntry are its location and entry in the target.
func (b *branchDiff) mergeRemoval(m NodeID, sourceLoc nodeLocation, known bool, n NodeID, at nodeLocation, targetEntry Entry) []WriteID {
	if !known && !b.isPurgedInSource(targetEntry) || !b.target.isLive(n, at) || b.target.IsCommitted(b.syntheticID("removal", n)) {
		return nil
	}
	if known && sourceLoc.RemovedAt == 0 { // the node is inside a removed directory, and that directory's removal is merged separately
		return nil
	}
	w := Write{ID: b.syntheticID("removal", n), Op: Op{Kind: Remove, Dir: targetEntry.Dir, Name: targetEntry.Name, Node: n, BaseVersion: targetEntry.VersionID}}
	changed := !b.source.IsCommitted(targetEntry.LocationVersion) || !b.source.IsCommitted(targetEntry.VersionID)
	var r TrashEntry
	if b.source.get(trashKey(sourceLoc.RemovedAt, m), &r) {
		w.Author, w.Time = r.RemovedBy, cmp.Or(r.StoredRemovalDate, r.RemovedAt)
		removal := b.source.removalOf(m)
		w.Device, w.Op.IsRewind = removal.Device, removal.IsRewind
		if targetEntry.IsDir {
			w.DependsOn, changed = b.mergeTrashedDir(m), changed || b.hasUnseenChanges(n)
		} else if w.DependsOn = b.mergeEdits(r.Entry, n, targetEntry); len(w.DependsOn) > 0 {
			w.Op.BaseVersion, changed = r.Entry.VersionID, false
		}
	}
	if changed {
		return nil
	}
	return b.emitWrite(w)
}

// mergeTrashedDir merges the changes that the diverged state made inside a directory before it
// removed that directory. Each emitted edit depends on the previous one, so the removal only needs
// to depend on the last edit, whose ID is returned.
func (b *branchDiff) mergeTrashedDir(dir NodeID) (last []WriteID) {
	for e := range b.source.dirEntries(dir) {
		n, at, known := b.target.resolveAlias(e.Node)
		var ids []WriteID
		switch {
		case e.IsDir:
			ids = b.mergeTrashedDir(e.Node)
		case !known || !b.target.isLive(n, at):
			b.copyContentToTrash(e)
		default:
			targetEntry, _ := b.target.entryByNode(n, at)
			ids = b.mergeEdits(e, n, targetEntry, last...)
		}
		if len(ids) > 0 {
			last = ids
		}
	}
	removed, _, _ := b.source.retainedEntry(dir)
	return b.mergeLeftOut(removed, dir, last)
}

// mergeTrash emits the writes that merge the entries in the trash of the diverged state (source)
// into the target.
func (b *branchDiff) mergeTrash() {
	for k, v := range b.source.Reader.Scan([]byte{tableTrash}, nil) {
		if b.isStopped {
			return
		}
		var r TrashEntry
		decode(k, v, &r)
		n, at, known := b.target.resolveAlias(r.Entry.Node)
		switch {
		case r.RejectedStatus == 0 && known && b.target.isLive(n, at):
			b.mergeLocation(n)
		case r.Entry.IsDir:
			b.mergeTrashedDir(r.Entry.Node)
		default:
			b.copyContentToTrash(r.Entry)
		}
		b.mergeHiddenFlag(r, n)
	}
}

// oldVersions returns the replaced versions of the file e in the diverged state, oldest first.
func (b *branchDiff) oldVersions(e Entry) (all []FileVersion) {
	for k, v := range b.source.Reader.Scan(versionsPrefix(e.Node), nil) {
		var old FileVersion
		decode(k, v, &old)
		all = append(all, old)
	}
	return all
}

// unmergedVersions returns the versions of the diverged state's file e that the catalog being
// merged into has not committed, oldest first, and the ID of the version that precedes them.
func (b *branchDiff) unmergedVersions(e Entry) (list []FileVersion, before WriteID) {
	for _, v := range append(b.oldVersions(e), b.source.currentVersion(e)) {
		switch {
		case !b.target.IsCommitted(v.ID):
			list = append(list, v)
		case len(list) == 0:
			before = v.ID
		}
	}
	return list, before
}

// mergeNewFile emits the writes that recreate the file e, with its versions, from a diverged state
// in the catalog that is being merged into, which never had the file.
func (b *branchDiff) mergeNewFile(e Entry) {
	list, _ := b.unmergedVersions(e)
	if len(list) == 0 {
		return
	}
	dir := b.ensureDir(e.Dir)
	node, base, after := RootNodeID, WriteID{}, slices.Concat(dir.dependsOn, b.vacateName(dir.node, e.Name))
	for i, v := range list {
		w := b.putForVersion(e, v, Op{Dir: dir.node, Name: e.Name, Node: node, BaseVersion: base})
		if w.DependsOn = after; i == len(list)-1 {
			w.Op.DeadProps = e.DeadProps
		}
		after = b.emitWrite(w)
		if base = v.ID; node == RootNodeID {
			node = NodeIDFor(v.ID)
		}
	}
}

// mergeEdits emits a write for each version of the diverged state's file e that the target lacks.
// The target has the file as node n. The first write depends on the writes in after. mergeEdits
// returns the ID of the last write.
func (b *branchDiff) mergeEdits(e Entry, n NodeID, targetEntry Entry, after ...WriteID) []WriteID {
	if e.IsDir || targetEntry.IsDir {
		return nil
	}
	list, base := b.unmergedVersions(e)
	if b.source.IsCommitted(targetEntry.VersionID) {
		base = targetEntry.VersionID // the source knows the target's current version, so the target has not changed the file since
	}
	if len(list) == 0 {
		return nil
	}
	var last []WriteID
	changes, props := b.diffProps(e, targetEntry, true), propsForEdit(e, targetEntry)
	for i, v := range list {
		w := b.putForVersion(e, v, Op{Dir: targetEntry.Dir, Name: targetEntry.Name, Node: n, BaseVersion: base})
		if w.DependsOn = after; i == len(list)-1 {
			setPropChanges(&w.Op, props, changesBy(changes, v.ID, WriteID{}))
		} else if own := changesBy(changes, v.ID); len(own) > 0 {
			setPropChanges(&w.Op, props, own)
		}
		after, base = b.emitWrite(w), v.ID
		last = after
	}
	return last
}

// putForVersion returns the Put that recreates version v of the diverged state's file e during a
// merge. The argument op supplies the file's location and the base version that the Put replaces.
//
// A file with [Op.LastWriterWins] needs special handling to keep its history. The Puts of its old
// versions get the earliest possible time, so that they lose against the current content and become
// old versions again. The Put of its newest version does not name an old version as its base,
// because the catalog could then discard that version instead of keeping it.
func (b *branchDiff) putForVersion(e Entry, v FileVersion, op Op) Write {
	op.Kind, op.Content, op.ModTime, op.LastWriterWins = Put, &v.Content, v.ModTime, e.RecordChangedAt != 0 && b.targetFormatLevel >= 2
	w := Write{ID: v.ID, Author: v.Author, Device: v.StoredDevice, Time: v.AcceptedAt, AcceptedAt: e.RecordChangedAt, Op: op}
	if op.LastWriterWins && v.ID != e.VersionID {
		w.Op.BaseVersion, w.AcceptedAt = WriteID{}, earliestTime
	} else if op.LastWriterWins && slices.ContainsFunc(b.oldVersions(e), func(old FileVersion) bool { return old.ID == op.BaseVersion }) {
		w.Op.BaseVersion = WriteID{}
	}
	return w
}

// copyContentToTrash merges the content of a file that was removed or rejected in the diverged state
// (source). It emits Puts whose precondition cannot hold, so that the target rejects them and
// stores the content in its trash. Nothing else changes.
func (b *branchDiff) copyContentToTrash(e Entry) {
	list, _ := b.unmergedVersions(e)
	var dir NodeID
	if n, at, ok := b.target.resolveAlias(e.Dir); ok && at.IsDir {
		dir = n
	}
	for _, v := range list {
		if v.Content.Size > 0 {
			w := b.putForVersion(e, v, Op{Dir: dir, Name: e.Name, Precondition: Precondition{MatchVersion: &v.ID}})
			w.Op.FormerPlaces = b.formerPlaces(w, e.Node)
			b.emitWrite(w)
		}
	}
}

// formerPlaces returns where the content of w was current in the source's deleted file n, so that a
// rewind in the target restores it. It omits files that the target has, and deleted directories that
// the target lacks.
func (b *branchDiff) formerPlaces(w Write, n NodeID) []FormerPlace {
	if known, _ := b.target.NodeState(n); known || w.Op.LastWriterWins {
		return nil
	}
	return slices.DeleteFunc(b.source.FormerPlaces(w, n, b.source.LastWriteClock()), func(p FormerPlace) bool {
		_, isLive := b.source.NodeState(p.Dir)
		known, _ := b.target.NodeState(p.Dir)
		return p.isInvalid() || !isLive && !known
	})
}
