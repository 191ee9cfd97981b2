package catalog

import "slices"

// Footprint describes the nodes and names that a write touches. It is computed once per write,
// because each new write is compared with all writes that are pending before it.
type Footprint struct {
	writeID      WriteID
	op           *Op
	createdNode  NodeID
	touchedNames []FootprintKey
}

// FootprintKey identifies a case-folded name in a directory or, without a name, a node. Names that
// collide at either format level have the same value.
type FootprintKey struct {
	dir        NodeID
	foldedName string
}

// Footprint returns the footprint of the operation as part of the write with the given ID. The
// operation must not be modified afterwards.
func (o *Op) Footprint(writeID WriteID) Footprint {
	t := Footprint{writeID: writeID, op: o, createdNode: NodeIDFor(writeID)}
	if o.Name != "" {
		t.touchedNames = append(t.touchedNames, FootprintKey{o.Dir, foldName(o.Name)}, FootprintKey{o.Dir, foldNameLevel1(o.Name)})
	}
	if o.ToName != "" {
		t.touchedNames = append(t.touchedNames, FootprintKey{o.ToDir, foldName(o.ToName)}, FootprintKey{o.ToDir, foldNameLevel1(o.ToName)})
	}
	t.touchedNames = slices.Compact(t.touchedNames)
	return t
}

// NodeFootprintKey returns the key of a node.
func NodeFootprintKey(n NodeID) FootprintKey { return FootprintKey{dir: n} }

// Keys returns the names and nodes of the footprint. A write that must follow the creation of a file
// shares a key with it, unless it is a move, a removal or a purge.
func (f Footprint) Keys() []FootprintKey {
	keys := append(slices.Clip(f.touchedNames), NodeFootprintKey(f.createdNode))
	if f.op.Node != RootNodeID {
		keys = append(keys, NodeFootprintKey(f.op.Node))
	}
	return keys
}

// MustPrecede reports whether the later write next depends on the write of this footprint. That is
// the case if next uses a node that this write creates, changes, moves or removes, or a name that
// this write touches. Such writes must be committed in order.
func (f Footprint) MustPrecede(next Footprint) bool {
	o, later := f.op, next.op
	if later.BaseVersion == f.writeID || later.RestoreVersion == f.writeID || later.OverwriteVersion != nil && *later.OverwriteVersion == f.writeID {
		return true
	}
	// A purge must follow any write that may have put its items into the trash or that takes
	// something out of them.
	if len(later.PurgeRefs) > 0 {
		return slices.ContainsFunc(later.PurgeRefs, func(m TrashRef) bool { return m.Node == f.createdNode || m.Node == o.Node }) ||
			o.Kind == Restore || o.Kind == Move || o.Kind == Remove || len(o.PurgeRefs) > 0
	}
	for _, n := range [...]NodeID{later.Node, later.Dir, later.ToDir} {
		if n != RootNodeID && (n == f.createdNode || n == o.Node) {
			return true
		}
	}
	// The move or removal of a directory must follow the writes into that directory.
	if later.Node != RootNodeID && (later.Node == o.Dir || later.Node == o.ToDir) && (later.Kind == Remove || later.Kind == Move) {
		return true
	}
	return slices.ContainsFunc(f.touchedNames, func(p FootprintKey) bool { return slices.Contains(next.touchedNames, p) })
}
