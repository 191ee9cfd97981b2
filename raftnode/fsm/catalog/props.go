package catalog

import "maps"

// setProps changes the dead properties of a node. They are not content: of two
// that come together the later stays.
func (t *txn) setProps() Outcome {
	e, at, ok := t.meant()
	switch {
	case !ok || !t.lives(e.Node, at):
		return t.refuse(NotFound)
	case !t.matches(e):
		return t.refuse(Precondition)
	case t.locked(e.Node):
		return t.refuse(Locked)
	}
	if e.Props, ok = t.props(e.Props); !ok {
		return t.refuse(TooMany)
	}
	t.rewrite(e)
	if e.IsDir {
		t.touch(e.Node, nil)
	}
	return t.at(Done, e)
}

// props returns the properties that the op makes of old ones; those, and false, when they would be too many.
func (t *txn) props(old map[string][]byte) (map[string][]byte, bool) {
	if len(t.op.Only) == 0 {
		return t.op.Props, true
	}
	all := map[string][]byte{}
	maps.Copy(all, old)
	for _, name := range t.op.Only {
		if value, set := t.op.Props[name]; set {
			all[name] = value
		} else {
			delete(all, name)
		}
	}
	if !PropsFit(all) {
		return old, false
	}
	return all, true
}

// PropsFit reports whether one node can have the properties.
func PropsFit(props map[string][]byte) bool {
	size := 0
	for name, value := range props {
		size += len(name) + len(value)
	}
	return size <= MaxProps && len(props) <= maxPropNames
}
