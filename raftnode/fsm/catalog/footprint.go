package catalog

import "slices"

// Footprint describes the nodes and names that a write touches. It is computed once per write,
// because each new write is compared with all writes that are pending before it.
type Footprint struct {
	id          WriteID
	op          *Op
	createdNode NodeID
	slots       []nameSlot
}

// nameSlot is a folded name in a directory. Names that collide at either format level share a slot.
type nameSlot struct {
	dir        NodeID
	foldedName string
}

// Footprint returns the footprint of the operation as part of the write with the given ID. The
// operation must not be modified afterwards.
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

// MustPrecede reports whether a later write depends on this one. That is the case if it uses a node
// that this write creates, changes, moves or removes, or a name that this write touches. Such
// writes must be committed in order.
func (t Footprint) MustPrecede(next Footprint) bool {
	o, later := t.op, next.op
	if later.BaseWrite == t.id || later.RestoreVersion == t.id || later.OverwriteVersion != nil && *later.OverwriteVersion == t.id {
		return true
	}
	// A purge must follow any write that may have put its items into the trash or that takes
	// something out of them.
	if later.Kind == Purge {
		return slices.ContainsFunc(later.PurgeRefs, func(m TrashRef) bool { return m.Node == t.createdNode || m.Node == o.Node }) ||
			o.Kind == Restore || o.Kind == Move || o.Kind == Remove || o.Kind == Purge
	}
	for _, n := range [...]NodeID{later.Node, later.Dir, later.ToDir} {
		if n != Root && (n == t.createdNode || n == o.Node) {
			return true
		}
	}
	// The move or removal of a directory must follow the writes into that directory.
	if later.Node != Root && (later.Node == o.Dir || later.Node == o.ToDir) && (later.Kind == Remove || later.Kind == Move) {
		return true
	}
	return slices.ContainsFunc(t.slots, func(p nameSlot) bool { return slices.Contains(next.slots, p) })
}
