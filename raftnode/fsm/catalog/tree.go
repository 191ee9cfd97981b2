package catalog

import "strings"

// mkdir makes a directory. One of that name is used instead.
func (t *txn) mkdir() Outcome {
	s, status := t.spotOf(t.op.Dir)
	switch {
	case status != 0:
		return t.refuse(status)
	case s.depth >= MaxDepth:
		return t.refuse(TooMany)
	case t.locked(s.dir):
		return t.refuse(Locked)
	}
	if _, taken := t.entryAt(s.dir, t.op.Name); taken && t.op.If.Absent && len(s.missing) == 0 {
		return t.refuse(Precondition)
	}
	return t.placeDir(s)
}

// placeDir makes the directory in a place, under its name or one beside it.
func (t *txn) placeDir(s spot) Outcome {
	dir := t.make(s)
	name, same := t.free(dir, t.op.Name, func(e Entry) bool { return e.IsDir })
	status := Done
	if name != t.op.Name || s.moved {
		status = Beside
	}
	if same != nil {
		t.useInstead(*same)
		return t.at(status, *same)
	}
	e := t.born(NodeOf(t.w.ID), dir, name)
	e.IsDir, e.Props = true, t.op.Props
	t.count(e, +1)
	t.attach(e)
	return t.at(status, e)
}

// move gives a node another name or directory.
func (t *txn) move() Outcome {
	e, at, ok := t.meant()
	if !ok || e.Node == Root || !t.lives(e.Node, at) {
		return t.refuse(NotFound)
	}
	s, status := t.spotOf(t.op.ToDir)
	if status == 0 && (len(s.missing) > 0 || s.moved) {
		status = NotFound // it was removed: the node had better stay where it is
	}
	if status != 0 {
		return t.refuse(status)
	}
	if e.Dir == s.dir && e.Name == t.op.ToName {
		return t.at(Done, e)
	}
	name := t.nameMeant(s.dir)
	target, taken := t.entryAt(s.dir, name)
	taken = taken && target.Node != e.Node
	if status := t.mayMove(e, s, target, taken); status != 0 {
		return t.refuse(status)
	}
	locks := t.liftLocks(e.Node)
	if taken && t.replaces(target) {
		locks = append(locks, t.liftLocks(target.Node)...)
		t.takeAway(target)
	} else if taken {
		name, _ = t.free(s.dir, name, nil)
	}
	t.detach(e.Dir, e.Name)
	name, _ = t.free(s.dir, name, nil) // while names are converted, a second one may count as the same
	e.Dir, e.Name, e.Placed = s.dir, name, t.w.ID
	t.attach(e)
	t.layLocks(locks)
	if name == t.op.ToName {
		return t.at(Done, e)
	}
	if t.op.Over != nil {
		t.landAs(e.Version, e)
	}
	return t.at(Beside, e)
}

// nameMeant returns the name that a move is to take: ToName, or the one beside it where the version has
// landed that it replaces. So the saves of a program that renames follow each other, as edits do.
func (t *txn) nameMeant(dir NodeID) string {
	if t.op.Over == nil {
		return t.op.ToName
	}
	landed := landing{Node: NodeOf(*t.op.Over)}
	t.get(writeKey(tableLanded, *t.op.Over), &landed)
	stem, _ := splitExt(t.op.ToName)
	if at, ok := t.node(landed.Node); ok && at.Removed == 0 && at.Dir == dir && strings.HasPrefix(at.Name, stem+besideMark) {
		return at.Name
	}
	return t.op.ToName
}

// replaces reports whether a move removes what has the new name: not what its author never saw.
func (t *txn) replaces(target Entry) bool {
	saw := landing{Version: target.Version}
	if t.op.Over != nil && *t.op.Over != target.Version {
		saw.Version = *t.op.Over
		t.get(writeKey(tableLanded, *t.op.Over), &saw) // the same bytes may be another version
	}
	return t.op.Overwrite && target.Name == t.nameMeant(target.Dir) && saw.Version == target.Version && !t.unseenIn(target)
}

// mayMove judges a move of e to a place where target may stand; 0 allows it.
func (t *txn) mayMove(e Entry, s spot, target Entry, taken bool) Status {
	replaces := taken && t.replaces(target)
	switch {
	case !t.op.Base.IsZero() && e.Placed != t.op.Base, !t.matches(e), taken && t.op.If.Absent:
		return Precondition // somebody else moved it first, and knows where it is
	case e.IsDir && t.inside(s.dir, e.Node), replaces && t.inside(e.Dir, target.Node):
		return Cycle
	case s.depth >= MaxDepth:
		return TooMany
	case t.locked(e.Dir), t.lockedBelow(e), t.locked(s.dir), replaces && t.lockedBelow(target):
		return Locked
	}
	return 0
}

// matches judges If.Match and If.Digest. What the author saw may have become another version
// with the same bytes.
func (t *txn) matches(e Entry) bool {
	if d := t.op.If.Digest; d != (Digest{}) && d != t.digest(e.Node) {
		return false
	}
	m := t.op.If.Match
	if m != nil && !t.old() && !t.w.Promised && t.op.Node != Root {
		if n, _, _ := t.resolve(t.op.Node); n != e.Node {
			return false // that version stands beside by now, and its author can still be told
		}
	}
	return m == nil || *m == e.Version || *m == t.op.Base && t.base == e.Version
}

// remove takes a node away. A file that has changed since its author looked stays.
func (t *txn) remove() Outcome {
	e, at, ok := t.meant()
	switch {
	case !ok || e.Node == Root:
		return t.refuse(NotFound)
	case !t.lives(e.Node, at):
		return t.at(Done, e)
	case !e.IsDir && !t.op.Base.IsZero() && e.Version != t.base, !t.matches(e), t.unseenIn(e):
		return t.refuse(Precondition)
	case t.locked(e.Dir), t.lockedBelow(e):
		return t.refuse(Locked)
	}
	t.liftLocks(e.Node)
	t.takeAway(e)
	return t.at(Done, e)
}
