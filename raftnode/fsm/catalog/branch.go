package catalog

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"maps"
	"slices"

	"redhen/provision/ident"
)

// BranchMergeConfig is who brings a branch home.
type BranchMergeConfig struct {
	Box ident.BoxID
	// Incarnation is the incarnation of the writes whose own IDs the branch does not know any
	// more: always the same for one branch, so that the same write has the same ID.
	Incarnation uint64
	// HouseName names the house of a box, for what is kept beside. It may be empty.
	HouseName func(ident.BoxID) string
	Now       int64 // Unix milliseconds
}

// BranchWrites yields the writes that bring what one state, mine, has and another, theirs,
// has not, when both went on from one state without each other. They are found by
// comparing the whole states, by write ID, as the log may be cut long since: versions
// and directories that were made, places that changed, what was removed. A write goes
// after those that it builds on, and names them. Applied to theirs they obey the table
// of conflicts, each once; after all of them nothing is left to yield. Of a place that
// one side changed and the other removed, the file comes back: which was first cannot
// be told. Locks are left behind, and removals that mine has forgotten after 30 days
// or purged. The writes are of the level of theirs, and promised.
func BranchWrites(source, target View, cfg BranchMergeConfig, yield func(Write) bool) {
	b := &branchDiff{source: source, target: target, cfg: cfg, yield: yield, dirs: map[NodeID]dirRef{}, locationWrites: map[NodeID][]WriteID{}}
	b.level = target.Level()
	b.mergeLiveTree(Root)
	b.mergeTrash()
}

// branchDiff is one comparison on its way.
type branchDiff struct {
	source, target View
	cfg            BranchMergeConfig
	yield          func(Write) bool
	level          uint64 // of theirs
	stopped        bool
	dirs           map[NodeID]dirRef
	locationWrites map[NodeID][]WriteID // what moved or removed a node of theirs; an entry for each that was looked at
}

// dirRef is a directory of mine as a write must name it, and what must come before.
type dirRef struct {
	node      NodeID
	dependsOn []WriteID
}

// syntheticID is the ID of a write of which only its effect on a node is known.
func (b *branchDiff) syntheticID(purpose string, n NodeID) WriteID {
	sum := sha256.Sum256(append([]byte(purpose), n[:]...))
	return WriteID{Box: b.cfg.Box, Incarnation: b.cfg.Incarnation, Seq: binary.BigEndian.Uint64(sum[:]) | 1}
}

// emit yields a write that theirs has not decided, and returns its ID for what comes after.
func (b *branchDiff) emit(w Write) []WriteID {
	if b.target.IsCommitted(w.ID) {
		return nil
	}
	if w.Time = max(w.Time, 0); w.Time == 0 {
		w.Time = b.cfg.Now
	}
	w.HouseName = b.cfg.HouseName(w.ID.Box)
	w.DependsOn = slices.CompactFunc(slices.SortedFunc(slices.Values(w.DependsOn), WriteID.Compare), func(x, y WriteID) bool { return x == y })
	w.DependsOn = w.DependsOn[max(0, len(w.DependsOn)-MaxDependencies):]
	if !b.stopped {
		w.EarlyAck = true
		b.stopped = !b.yield(w.ForLevel(b.level))
	}
	return []WriteID{w.ID}
}

// mergeLiveTree goes through what is in a directory of mine.
func (b *branchDiff) mergeLiveTree(dir NodeID) {
	for e := range b.source.dirEntries(dir) {
		if b.stopped {
			return
		}
		n, at, known := b.target.resolveAlias(e.Node)
		switch {
		case known:
			b.mergeLocation(n)
			targetEntry, _ := b.target.entryByNode(n, at)
			b.mergeEdits(e, n, targetEntry)
			b.mergeProps(e, n, targetEntry)
			b.restoreRejectedEdit(e)
		case e.IsDir:
			if !b.target.IsCommitted(e.Version) {
				b.ensureDir(e.Node)
			}
		default:
			b.mergeNewFile(e)
		}
		if e.IsDir {
			b.mergeLiveTree(e.Node)
		}
	}
}

// ensureDir returns a directory of mine as theirs knows it; one that it does not know is made.
func (b *branchDiff) ensureDir(n NodeID) dirRef {
	if ref, ok := b.dirs[n]; ok || n == Root {
		return ref
	}
	if targetID, at, ok := b.target.resolveAlias(n); ok && at.IsDir {
		b.dirs[n] = dirRef{node: targetID}
		return b.dirs[n]
	}
	at, ok := b.source.locationOf(n)
	e, found := b.source.entryByNode(n, at)
	if !ok || !found {
		return dirRef{} // as near as can be
	}
	id := e.Version
	if NodeIDFor(id) != n || b.target.IsCommitted(id) { // made on the way to something else, or purged there
		id = b.syntheticID("directory", n)
	}
	parent := b.ensureDir(at.Dir)
	ref := dirRef{node: NodeIDFor(id)}
	ref.dependsOn = b.emit(Write{ID: id, Author: e.Author, Time: e.Created, DependsOn: slices.Concat(parent.dependsOn, b.vacateName(parent.node, e.Name)),
		Op: Op{Kind: Mkdir, Dir: parent.node, Name: e.Name, Props: e.Props}})
	b.dirs[n] = ref
	return ref
}

// vacateName has what theirs has under a name go away first, if mine moved or removed it.
func (b *branchDiff) vacateName(dir NodeID, name string) []WriteID {
	x, taken := b.target.entryByName(dir, name)
	if !taken {
		return nil
	}
	return b.mergeLocation(x.Node)
}

// mergeLocation brings home that mine moved, restored or removed a node that theirs has.
func (b *branchDiff) mergeLocation(n NodeID) []WriteID {
	if ids, seen := b.locationWrites[n]; seen {
		return ids // nil for one that is being looked at: names may go round
	}
	b.locationWrites[n] = nil
	at, ok := b.target.locationOf(n)
	targetEntry, found := b.target.entryByNode(n, at)
	if !ok || !found {
		return nil
	}
	m, sourceLoc, ok := b.source.resolveAlias(n)
	if !ok || !b.source.isLive(m, sourceLoc) {
		b.locationWrites[n] = b.mergeRemoval(m, sourceLoc, ok, n, at, targetEntry)
	} else if e, found := b.source.entryByNode(m, sourceLoc); found && (!b.target.IsCommitted(e.LocationVersion) || b.isRejectedInTarget(n, at)) {
		b.locationWrites[n] = b.mergeMove(e, n, at, targetEntry)
	}
	return b.locationWrites[n]
}

// isRejectedInTarget reports whether theirs has a node as the bytes of a refused write.
func (b *branchDiff) isRejectedInTarget(n NodeID, at nodeLocation) bool {
	var r TrashEntry
	return at.RemovedAt != 0 && b.target.get(trashKey(at.RemovedAt, n), &r) && r.RejectedStatus != 0
}

// restoreRejectedEdit brings into sight an edit that mine shows and theirs has refused: its box never heard of that.
func (b *branchDiff) restoreRejectedEdit(e Entry) {
	n := NodeIDFor(e.Version)
	if at, _ := b.target.locationOf(n); n != e.Node && b.isRejectedInTarget(n, at) {
		b.emit(Write{ID: b.syntheticID("place", n), Author: e.Author, Op: Op{Kind: Restore, Node: n}})
	}
}

// mergeMove brings home another place. Where theirs was moved too, theirs stands.
func (b *branchDiff) mergeMove(e Entry, n NodeID, at nodeLocation, targetEntry Entry) []WriteID {
	to := b.ensureDir(e.Dir)
	isLive := b.target.isLive(n, at)
	if isLive && (targetEntry.Dir == to.node && targetEntry.Name == e.Name || !b.source.IsCommitted(targetEntry.LocationVersion)) {
		return nil
	}
	w := Write{ID: b.locationWriteID(e, n), Author: e.Author, DependsOn: slices.Concat(to.dependsOn, b.vacateName(to.node, e.Name)),
		Op: Op{Kind: Restore, Node: n, ToDir: to.node, ToName: e.Name}}
	if isLive {
		w.Op.Kind, w.Op.Dir, w.Op.Name, w.Op.BaseWrite = Move, targetEntry.Dir, targetEntry.Name, targetEntry.LocationVersion
	}
	return b.emit(w)
}

// locationWriteID is the ID of what put an entry of mine where it is. An edit that brought its file
// back needs its own for the bytes, and what theirs refused has used it up.
func (b *branchDiff) locationWriteID(e Entry, n NodeID) WriteID {
	list, _ := b.unmergedVersions(e)
	if b.target.IsCommitted(e.LocationVersion) || slices.ContainsFunc(list, func(v Version) bool { return v.ID == e.LocationVersion }) {
		return b.syntheticID("place", n)
	}
	return e.LocationVersion
}

// mergeRemoval brings home a removal: of what theirs did not change since. What was changed
// in it before comes home first.
func (b *branchDiff) mergeRemoval(m NodeID, sourceLoc nodeLocation, known bool, n NodeID, at nodeLocation, targetEntry Entry) []WriteID {
	if !known || !b.target.isLive(n, at) || b.target.IsCommitted(b.syntheticID("removal", n)) {
		return nil
	}
	if sourceLoc.RemovedAt == 0 { // it went with its directory, which is looked at on its own
		return nil
	}
	w := Write{ID: b.syntheticID("removal", n), Op: Op{Kind: Remove, Dir: targetEntry.Dir, Name: targetEntry.Name, Node: n, BaseWrite: targetEntry.Version}}
	changed := !b.source.IsCommitted(targetEntry.LocationVersion) || !b.source.IsCommitted(targetEntry.Version)
	var r TrashEntry
	if b.source.get(trashKey(sourceLoc.RemovedAt, m), &r) {
		w.Author, w.Time = r.RemovedBy, cmp.Or(r.Date, r.Time)
		if targetEntry.IsDir {
			w.DependsOn, changed = b.mergeTrashedDir(m), changed || b.hasUnseenChanges(n)
		} else if w.DependsOn = b.mergeEdits(r.Entry, n, targetEntry); len(w.DependsOn) > 0 {
			w.Op.BaseWrite, changed = r.Entry.Version, false
		}
	}
	if changed {
		return nil
	}
	return b.emit(w)
}

// mergeTrashedDir brings home what was changed in a directory before it was removed: one after
// the other, so that the removal comes after all.
func (b *branchDiff) mergeTrashedDir(dir NodeID) (last []WriteID) {
	for e := range b.source.dirEntries(dir) {
		n, at, known := b.target.resolveAlias(e.Node)
		var ids []WriteID
		switch {
		case e.IsDir:
			ids = b.mergeTrashedDir(e.Node)
		case !known || !b.target.isLive(n, at):
			b.mergeIntoTrash(e)
		default:
			targetEntry, _ := b.target.entryByNode(n, at)
			ids = b.mergeEdits(e, n, targetEntry, last...)
		}
		if len(ids) > 0 {
			last = ids
		}
	}
	return last
}

// mergeTrash goes through what mine keeps among the removed.
func (b *branchDiff) mergeTrash() {
	for k, v := range b.source.Reader.Scan([]byte{tableTrash}, nil) {
		if b.stopped {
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
			b.mergeIntoTrash(r.Entry)
		}
	}
}

// oldVersions returns the older versions of a file of mine, the oldest first.
func (b *branchDiff) oldVersions(e Entry) (all []Version) {
	for k, v := range b.source.Reader.Scan(versionsPrefix(e.Node), nil) {
		var old Version
		decode(k, v, &old)
		all = append(all, old)
	}
	return all
}

// unmergedVersions returns the versions of a file of mine that theirs has not decided, the oldest
// first, and the one before them.
func (b *branchDiff) unmergedVersions(e Entry) (list []Version, before WriteID) {
	all := append(b.oldVersions(e), Version{ID: e.Version, Content: b.source.contentOf(e), ModTime: e.ModTime, Author: e.Author, Time: e.Changed})
	for _, v := range all {
		switch {
		case !b.target.IsCommitted(v.ID):
			list = append(list, v)
		case len(list) == 0:
			before = v.ID
		}
	}
	return list, before
}

// mergeNewFile brings home a file that theirs never had.
func (b *branchDiff) mergeNewFile(e Entry) {
	list, _ := b.unmergedVersions(e)
	if len(list) == 0 {
		return
	}
	dir := b.ensureDir(e.Dir)
	node, base, after := Root, WriteID{}, slices.Concat(dir.dependsOn, b.vacateName(dir.node, e.Name))
	for i, v := range list {
		w := b.versionWrite(e, v, Op{Dir: dir.node, Name: e.Name, Node: node, BaseWrite: base})
		if w.DependsOn = after; i == len(list)-1 {
			w.Op.Props = e.Props
		}
		after = b.emit(w)
		if base = v.ID; node == Root {
			node = NodeIDFor(v.ID)
		}
	}
}

// mergeEdits brings home the versions of a file that theirs has as n, and returns the last.
func (b *branchDiff) mergeEdits(e Entry, n NodeID, targetEntry Entry, after ...WriteID) []WriteID {
	if e.IsDir || targetEntry.IsDir {
		return nil
	}
	list, base := b.unmergedVersions(e)
	if b.source.IsCommitted(targetEntry.Version) {
		base = targetEntry.Version // theirs is as it was
	}
	var last []WriteID
	for i, v := range list {
		w := b.versionWrite(e, v, Op{Dir: targetEntry.Dir, Name: targetEntry.Name, Node: n, BaseWrite: base})
		if w.DependsOn = after; i == len(list)-1 {
			w.Op.Props, w.Op.ChangedProps = e.Props, slices.Sorted(maps.Keys(e.Props))
		}
		after, base = b.emit(w), v.ID
		last = after
	}
	return last
}

// versionWrite is the write that makes a version of a file again. The older ones of a record lose
// against whatever is there, and so become older versions again; the newest does not go on from them,
// or it would take their place.
func (b *branchDiff) versionWrite(e Entry, v Version, op Op) Write {
	op.Kind, op.Content, op.ModTime, op.LastWriterWins = Put, &v.Content, v.ModTime, e.RecordChangedAt != 0 && b.level >= 2
	w := Write{ID: v.ID, Author: v.Author, Time: v.Time, AcceptedAt: e.RecordChangedAt, Op: op}
	if op.LastWriterWins && v.ID != e.Version {
		w.Op.BaseWrite, w.AcceptedAt = WriteID{}, earliestTime
	} else if op.LastWriterWins && slices.ContainsFunc(b.oldVersions(e), func(old Version) bool { return old.ID == op.BaseWrite }) {
		w.Op.BaseWrite = WriteID{}
	}
	return w
}

// mergeIntoTrash brings home bytes that were removed or refused: they are kept among the
// removed there too, and touch nothing else.
func (b *branchDiff) mergeIntoTrash(e Entry) {
	list, _ := b.unmergedVersions(e)
	var dir NodeID
	if n, at, ok := b.target.resolveAlias(e.Dir); ok && at.IsDir {
		dir = n
	}
	for _, v := range list {
		if v.Content.Size > 0 {
			b.emit(b.versionWrite(e, v, Op{Dir: dir, Name: e.Name, If: Condition{Match: &v.ID}}))
		}
	}
}

// mergeProps brings home properties that theirs has not. Of two values theirs stays.
func (b *branchDiff) mergeProps(e Entry, n NodeID, targetEntry Entry) {
	id := b.syntheticID("properties", n)
	if !b.target.IsCommitted(e.Version) || b.target.IsCommitted(id) {
		return
	}
	all := map[string][]byte{}
	maps.Copy(all, e.Props)
	maps.Copy(all, targetEntry.Props)
	missing := slices.DeleteFunc(slices.Sorted(maps.Keys(e.Props)), func(name string) bool { _, has := targetEntry.Props[name]; return has })
	if len(missing) > 0 && PropsWithinLimits(all) {
		b.emit(Write{ID: id, Author: e.Author, Op: Op{Kind: SetProps, Dir: targetEntry.Dir, Name: targetEntry.Name, Node: n, BaseWrite: targetEntry.Version, Props: all, ChangedProps: missing}})
	}
}
