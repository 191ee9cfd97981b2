package catalog

// LiveFile returns the file with the given node, including its content. It returns false if the
// node is a directory, is in the trash or does not exist.
func (v View) LiveFile(n NodeID) (Entry, bool) {
	n, at, ok := v.resolveAlias(n)
	if !ok || at.IsDir || !v.isLive(n, at) {
		return Entry{}, false
	}
	return v.Lookup(at.Dir, at.Name)
}

// NodeState reports whether a node exists, and whether it is outside the trash.
func (v View) NodeState(n NodeID) (exists, isLive bool) {
	n, at, ok := v.resolveAlias(n)
	return ok, ok && v.isLive(n, at)
}

// IsInside reports whether n is the directory dir or lies below it, even if both are in the trash.
func (v View) IsInside(n, dir NodeID) bool {
	dir, _, _ = v.resolveAlias(dir)
	for n, at, ok := v.resolveAlias(n); ok && n != RootNodeID; n, at, ok = v.resolveAlias(at.Dir) {
		if n == dir {
			return true
		}
	}
	return false
}
