package catalog

import "strings"

// mkdir makes a directory. One of that name is used instead.
func (t *txn) mkdir() Outcome {
	s, status := t.resolveTargetDir(t.op.Dir)
	switch {
	case status != 0:
		return t.reject(status)
	case s.depth >= MaxPathDepth:
		return t.reject(LimitExceeded)
	case t.isLockedByOther(s.dir):
		return t.reject(Locked)
	}
	if _, taken := t.entryByName(s.dir, t.op.Name); taken && t.op.If.Absent && len(s.missing) == 0 {
		return t.reject(PreconditionFailed)
	}
	return t.createDir(s)
}

// createDir makes the directory in a place, under its name or one beside it.
func (t *txn) createDir(s targetDir) Outcome {
	dir := t.createMissingDirs(s)
	name, same := t.findFreeName(dir, t.op.Name, func(e Entry) bool { return e.IsDir })
	status := Done
	if name != t.op.Name || s.isFallback {
		status = ConflictCopy
	}
	if same != nil {
		t.reuseExisting(*same)
		return t.outcomeFor(status, *same)
	}
	e := t.newEntry(NodeIDFor(t.w.ID), dir, name)
	e.IsDir, e.Props = true, t.op.Props
	t.adjustStats(e, +1)
	t.linkEntry(e)
	return t.outcomeFor(status, e)
}

// move gives a node another name or directory.
func (t *txn) move() Outcome {
	e, at, ok := t.targetNode()
	if !ok || e.Node == Root || !t.isLive(e.Node, at) {
		return t.reject(NotFound)
	}
	s, status := t.resolveTargetDir(t.op.ToDir)
	if status == 0 && (len(s.missing) > 0 || s.isFallback) {
		status = NotFound // it was removed: the node had better stay where it is
	}
	if status != 0 {
		return t.reject(status)
	}
	if e.Dir == s.dir && e.Name == t.op.ToName {
		return t.outcomeFor(Done, e)
	}
	name := t.moveTargetName(s.dir)
	target, taken := t.entryByName(s.dir, name)
	taken = taken && target.Node != e.Node
	if status := t.checkMove(e, s, target, taken); status != 0 {
		return t.reject(status)
	}
	locks := t.detachLocks(e.Node)
	if taken && t.canOverwrite(target) {
		locks = append(locks, t.detachLocks(target.Node)...)
		t.moveToTrash(target)
	} else if taken {
		name, _ = t.findFreeName(s.dir, name, nil)
	}
	t.unlinkEntry(e.Dir, e.Name)
	name, _ = t.findFreeName(s.dir, name, nil) // while names are converted, a second one may count as the same
	e.Dir, e.Name, e.LocationVersion = s.dir, name, t.w.ID
	t.linkEntry(e)
	t.reattachLocks(locks)
	if name == t.op.ToName {
		return t.outcomeFor(Done, e)
	}
	if t.op.OverwriteVersion != nil {
		t.recordRedirectFor(e.Version, e)
	}
	return t.outcomeFor(ConflictCopy, e)
}

// moveTargetName returns the name that a move is to take: ToName, or the one beside it where the version has
// landed that it replaces. So the saves of a program that renames follow each other, as edits do.
func (t *txn) moveTargetName(dir NodeID) string {
	if t.op.OverwriteVersion == nil {
		return t.op.ToName
	}
	redirect := writeRedirect{Node: NodeIDFor(*t.op.OverwriteVersion)}
	t.get(writeKey(tableRedirects, *t.op.OverwriteVersion), &redirect)
	stem, _ := splitExt(t.op.ToName)
	if at, ok := t.locationOf(redirect.Node); ok && at.RemovedAt == 0 && at.Dir == dir && strings.HasPrefix(at.Name, stem+conflictCopyMarker) {
		return at.Name
	}
	return t.op.ToName
}

// canOverwrite reports whether a move removes what has the new name: not what its author never saw.
func (t *txn) canOverwrite(target Entry) bool {
	expected := writeRedirect{Version: target.Version}
	if t.op.OverwriteVersion != nil && *t.op.OverwriteVersion != target.Version {
		expected.Version = *t.op.OverwriteVersion
		t.get(writeKey(tableRedirects, *t.op.OverwriteVersion), &expected) // the same bytes may be another version
	}
	return t.op.Overwrite && target.Name == t.moveTargetName(target.Dir) && expected.Version == target.Version && !t.hasUnseenArrivals(target)
}

// checkMove judges a move of e to a place where target may stand; 0 allows it.
func (t *txn) checkMove(e Entry, s targetDir, target Entry, taken bool) Status {
	replaces := taken && t.canOverwrite(target)
	switch {
	case !t.op.BaseWrite.IsZero() && e.LocationVersion != t.op.BaseWrite, !t.meetsCondition(e), taken && t.op.If.Absent:
		return PreconditionFailed // somebody else moved it first, and knows where it is
	case e.IsDir && t.isInSubtree(s.dir, e.Node), replaces && t.isInSubtree(e.Dir, target.Node):
		return DirectoryCycle
	case s.depth >= MaxPathDepth:
		return LimitExceeded
	case t.isLockedByOther(e.Dir), t.isSubtreeLocked(e), t.isLockedByOther(s.dir), replaces && t.isSubtreeLocked(target):
		return Locked
	}
	return 0
}

// meetsCondition judges If.Match and If.Digest. What the author saw may have become another version
// with the same bytes.
func (t *txn) meetsCondition(e Entry) bool {
	if d := t.op.If.Digest; d != (Digest{}) && d != t.dirDigest(e.Node) {
		return false
	}
	m := t.op.If.Match
	if m != nil && !t.isLevel1() && !t.w.EarlyAck && t.op.Node != Root {
		if n, _, _ := t.resolveAlias(t.op.Node); n != e.Node {
			return false // that version stands beside by now, and its author can still be told
		}
	}
	return m == nil || *m == e.Version || *m == t.op.BaseWrite && t.baseWrite == e.Version
}

// remove takes a node away. A file that has changed since its author looked stays.
func (t *txn) remove() Outcome {
	e, at, ok := t.targetNode()
	switch {
	case !ok || e.Node == Root:
		return t.reject(NotFound)
	case !t.isLive(e.Node, at):
		return t.outcomeFor(Done, e)
	case !e.IsDir && !t.op.BaseWrite.IsZero() && e.Version != t.baseWrite, !t.meetsCondition(e), t.hasUnseenArrivals(e):
		return t.reject(PreconditionFailed)
	case t.isLockedByOther(e.Dir), t.isSubtreeLocked(e):
		return t.reject(Locked)
	}
	t.detachLocks(e.Node)
	t.moveToTrash(e)
	return t.outcomeFor(Done, e)
}
