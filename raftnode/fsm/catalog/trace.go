package catalog

import "slices"

// Trace is what a write touches, worked out once: each write is held against all that wait before it.
type Trace struct {
	id     WriteID
	op     *Op
	made   NodeID
	places []place
}

// place is a name in a directory; names that look alike at either level are one.
type place struct {
	dir  NodeID
	fold string
}

// Trace returns that of the op, which the write id does. The op must not change any more.
func (o *Op) Trace(id WriteID) Trace {
	t := Trace{id: id, op: o, made: NodeOf(id)}
	if o.Name != "" {
		t.places = append(t.places, place{o.Dir, fold(o.Name)}, place{o.Dir, oldFold(o.Name)})
	}
	if o.ToName != "" {
		t.places = append(t.places, place{o.ToDir, fold(o.ToName)}, place{o.ToDir, oldFold(o.ToName)})
	}
	t.places = slices.Compact(t.places)
	return t
}

// Shares reports whether a later write builds on this one: on the node that it makes, changes, moves or
// removes, or on a name it touches. Such writes must be decided in their order.
func (t Trace) Shares(next Trace) bool {
	o, later := t.op, next.op
	if later.Base == t.id || later.Version == t.id || later.Over != nil && *later.Over == t.id {
		return true
	}
	// A purge goes after what may have put its rows among the removed, or takes something out of them.
	if later.Kind == Purge {
		return slices.ContainsFunc(later.Purge, func(m Mark) bool { return m.Node == t.made || m.Node == o.Node }) ||
			o.Kind == Restore || o.Kind == Move || o.Kind == Remove || o.Kind == Purge
	}
	for _, n := range [...]NodeID{later.Node, later.Dir, later.ToDir} {
		if n != Root && (n == t.made || n == o.Node) {
			return true
		}
	}
	// A directory goes after what was put into it.
	if later.Node != Root && (later.Node == o.Dir || later.Node == o.ToDir) && (later.Kind == Remove || later.Kind == Move) {
		return true
	}
	return slices.ContainsFunc(t.places, func(p place) bool { return slices.Contains(next.places, p) })
}
