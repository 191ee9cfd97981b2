package catalog

import (
	"path"
	"slices"
	"strings"

	"redhen/raftnode/fsm/visibility"
)

// reader stands for people who can read a node because of one share. Two shares never count as
// having the same readers.
type reader struct {
	share   NodeID
	library int // 1 for the first of [Sharing.Libraries], and 0 for any other share
	sees    readerView
}

func (r reader) isOfLibrary() bool { return r.library > 0 }

// readerView says what a reader sees inside the shared node.
type readerView uint8

const (
	seesEverything  readerView = iota
	seesUnconcealed            // not what [Sharing.ConcealedNames] matches
	seesSharedTypes            // like seesUnconcealed, and only what [Sharing.SharedExtensions] matches
	seesLibrary                // like seesSharedTypes, and nothing in a directory that is left out of Photos
	seesRootFiles              // like seesSharedTypes, and nothing in the directories of the root
)

func containsAll(set, subset []reader) bool {
	return !slices.ContainsFunc(subset, func(r reader) bool { return !slices.Contains(set, r) })
}

// readersOf returns the readers of node n in the state s, if its directory has the given readers.
func (g *accessGuard) readersOf(n NodeID, s nodeState, ofDir []reader, hasSharedType bool) (list []reader) {
	if s.RemovedAt != 0 {
		return nil
	}
	isConcealed := len(ofDir) > 0 && g.isConcealed(s.Name)
	for _, r := range ofDir {
		if r.sees == seesEverything || !isConcealed && (r.sees == seesUnconcealed || hasSharedType) {
			list = append(list, r)
		}
	}
	if g.isShared[n] || hasMembers(s.DeadProps) {
		list = append(list, reader{share: n, sees: seesEverything}, reader{share: n, sees: seesUnconcealed})
	}
	return g.withLibraryReaders(list, n, s, hasSharedType)
}

// hasReaders reports whether others can read the file e once it has the state s.
func (g *accessGuard) hasReaders(e Entry, s nodeState) bool {
	readers := g.readersOf(e.Node, s, g.possibleReadersOf(s.Dir), g.hasSharedType(e, s.Name))
	return len(readers) > 0 && !s.isWithheld()
}

// isWithheld reports whether a file in the state s is kept from its readers.
func (s nodeState) isWithheld() bool { return visibility.IsWithheld(s.DeadProps, s.Size) }

func (g *accessGuard) isConcealed(name string) bool {
	name = strings.ToLower(name)
	return slices.ContainsFunc(g.ConcealedNames, func(pattern string) bool {
		matches, _ := path.Match(pattern, name) // a malformed pattern matches nothing
		return matches
	})
}

// hasMembers reports whether the properties of a directory give other users access to it.
func hasMembers(props map[string][]byte) bool {
	for name := range props {
		if strings.HasPrefix(name, memberPropPrefix) {
			return true
		}
	}
	return false
}

// hasSharedType reports whether e, under its name or an earlier one, is or holds a file with one of
// the [Sharing.SharedExtensions].
func (g *accessGuard) hasSharedType(e Entry, earlierName string) bool {
	if len(g.SharedExtensions) == 0 {
		return false
	}
	isShared := func(name string) bool { return slices.Contains(g.SharedExtensions, strings.ToLower(path.Ext(name))) }
	for _, file := range g.walkFiles(e) {
		if isShared(file.Name) {
			return true
		}
	}
	return !e.IsDir && isShared(earlierName)
}

// currentReadersOf returns the readers that a directory has now, or would have outside the trash.
func (g *accessGuard) currentReadersOf(dir NodeID) []reader {
	if list, isKnown := g.currentReaders[dir]; isKnown {
		return list
	}
	var list []reader
	if e, _, ok := g.retainedEntry(dir); ok && dir != RootNodeID {
		list = g.readersOf(dir, nodeState{Name: e.Name, DeadProps: e.DeadProps}, g.currentReadersOf(e.Dir), true)
	} else { // a node whose directory was purged may be restored to the root
		list = g.readersOf(RootNodeID, nodeState{}, nil, true)
		if len(g.SharedExtensions) > 0 {
			list = append(list, reader{share: RootNodeID, sees: seesSharedTypes})
		}
	}
	g.currentReaders[dir] = list
	return list
}

// possibleReadersOf is like currentReadersOf, but adds the readers that the directory may have after
// the rewind, which can move it or a directory above it.
func (g *accessGuard) possibleReadersOf(dir NodeID) []reader {
	if list, isKnown := g.possibleReaders[dir]; isKnown {
		return list
	}
	list := slices.Clone(g.currentReadersOf(dir))
	g.possibleReaders[dir] = list // ends the recursion, because two directories may have swapped places
	e, at, ok := g.retainedEntry(dir)
	if !ok || dir == RootNodeID || g.fixed[dir] {
		return list
	}
	t := g.targetOf(e, at)
	for _, s := range []nodeState{t.timeline.current, t.state} {
		s.RemovedAt = 0
		for _, r := range g.readersOf(dir, s, g.possibleReadersOf(s.Dir), true) {
			if !slices.Contains(list, r) {
				list = append(list, r)
			}
		}
	}
	g.possibleReaders[dir] = list
	return list
}
