package catalog

import "maps"

// setProps changes the WebDAV dead properties of a node. Properties are not content, so the later
// of two concurrent changes wins.
func (t *writeTxn) setProps() Outcome {
	e, at, ok := t.targetNode()
	switch {
	case !ok || !t.isLive(e.Node, at):
		return t.reject(NotFound)
	case !t.meetsCondition(e):
		return t.reject(PreconditionFailed)
	case t.isLockedByOtherAccount(e.Node):
		return t.reject(Locked)
	}
	props, ok := t.applyPropChanges(e.DeadProps)
	if !ok {
		return t.reject(LimitExceeded)
	}
	if names := changedProps(e.DeadProps, props); len(names) > 0 {
		t.recordHistory(e)
		// mutant: record no version of a property
		t.recordPropVersions(e, names...)
	}
	e.DeadProps = props
	t.updateEntry(e)
	if e.IsDir {
		t.markDirChanged(e.Node, nil)
	}
	return t.outcomeFor(Done, e)
}

// applyPropChanges returns the result of applying the operation's property changes to old. If the
// result would exceed the limits, it returns old and false.
func (t *writeTxn) applyPropChanges(old map[string][]byte) (map[string][]byte, bool) {
	if len(t.op.ChangedProps) == 0 {
		return t.op.DeadProps, true
	}
	all := map[string][]byte{}
	maps.Copy(all, old)
	for _, name := range t.op.ChangedProps {
		if value, set := t.op.DeadProps[name]; set {
			all[name] = value
		} else {
			delete(all, name)
		}
	}
	if !PropsWithinLimits(all) {
		return old, false
	}
	return all, true
}

// PropsWithinLimits reports whether the properties are within the limits for one node.
func PropsWithinLimits(props map[string][]byte) bool {
	size := 0
	for name, value := range props {
		size += len(name) + len(value)
	}
	return size <= MaxPropsSize && len(props) <= maxPropCount
}
