package catalog

import "slices"

// Footprint is what a write touches, worked out once: each write is held against all that wait before it.
type Footprint struct {
	id          WriteID
	op          *Op
	createdNode NodeID
	slots       []nameSlot
}

// nameSlot is a name in a directory; names that look alike at either level are one.
type nameSlot struct {
	dir        NodeID
	foldedName string
}

// Footprint returns that of the op, which the write id does. The op must not change any more.
func (o *Op) Footprint(id WriteID) Footprint {
	t := Footprint{id: id, op: o, createdNode: NodeIDFor(id)}
	if o.Name != "" {
		t.slots = append(t.slots, nameSlot{o.Dir, foldName(o.Name)}, nameSlot{o.Dir, foldNameLevel1(o.Name)})
	}
	if o.ToName != "" {
		t.slots = append(t.slots, nameSlot{o.ToDir, foldName(o.ToName)}, nameSlot{o.ToDir, foldNameLevel1(o.ToName)})
	}
	t.slots = slices.Compact(t.slots)
	return t
}

// MustPrecede reports whether a later write builds on this one: on the node that it makes, changes, moves or
// removes, or on a name it touches. Such writes must be decided in their order.
func (t Footprint) MustPrecede(next Footprint) bool {
	o, later := t.op, next.op
	if later.BaseWrite == t.id || later.RestoreVersion == t.id || later.OverwriteVersion != nil && *later.OverwriteVersion == t.id {
		return true
	}
	// A purge goes after what may have put its rows among the removed, or takes something out of them.
	if later.Kind == Purge {
		return slices.ContainsFunc(later.PurgeRefs, func(m TrashRef) bool { return m.Node == t.createdNode || m.Node == o.Node }) ||
			o.Kind == Restore || o.Kind == Move || o.Kind == Remove || o.Kind == Purge
	}
	for _, n := range [...]NodeID{later.Node, later.Dir, later.ToDir} {
		if n != Root && (n == t.createdNode || n == o.Node) {
			return true
		}
	}
	// A directory goes after what was put into it.
	if later.Node != Root && (later.Node == o.Dir || later.Node == o.ToDir) && (later.Kind == Remove || later.Kind == Move) {
		return true
	}
	return slices.ContainsFunc(t.slots, func(p nameSlot) bool { return slices.Contains(next.slots, p) })
}
