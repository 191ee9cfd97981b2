package catalog

// The catalog also lists versions whose content is missing. The caller finds those in a first plan, and
// names their files in [Sharing.MissingContents] for the next one.

// MissingContentMinFormatLevel is the format level that a box must support to understand
// [Sharing.ListsContents] and [Sharing.MissingContents]. The space need not have reached it.
const MissingContentMinFormatLevel = 6

// keepNewerContent makes a file keep its content and its properties, except that a photo is hidden again.
func (t *rewindTarget) keepNewerContent() {
	current := t.timeline.current
	t.state.Size, t.state.Content, t.state.ModTime = current.Size, current.Content, current.ModTime
	if !t.state.isWithheld() {
		t.state.DeadProps = current.DeadProps
	}
	t.isReshared = false
}

// withholdNewerContents corrects the targets of the files in [Sharing.MissingContents].
func (g *accessGuard) withholdNewerContents() {
	var files []*rewindNode
	for _, n := range g.ordered {
		if n.lacksContent && !n.wasSkipped && !n.then.isRemoved {
			files = append(files, n)
			g.possibleReadersOf(n.now.dir) // so that the entries exist, and are completed
			g.possibleReadersOf(n.then.dir)
		}
	}
	g.completePossibleReaders()
	for _, n := range files {
		g.withholdNewerContent(n)
	}
}

// withholdNewerContent gives a file that keeps its newer content a place where it gains no readers: its
// earlier place, its current one, a directory above that, or else the trash.
func (g *accessGuard) withholdNewerContent(n *rewindNode) {
	gainsReaders := g.readerGainOf(n.id)
	mayReturn := !gainsReaders(n.then)
	if !mayReturn {
		g.keepOccupant(n.then)
		n.then, n.isPinned = n.now, false
	}
	if n.now.isRemoved || (mayReturn && !gainsReaders(n.now)) {
		return
	}
	safe, ok := g.nearestLivePlace(n.now, gainsReaders)
	if ok && safe != n.now {
		n.stopover = &safe
	}
	switch {
	case mayReturn:
	case ok:
		n.then, n.isPinned = safe, true
	default:
		n.then.isRemoved = true
	}
}

// readerGainOf returns a function that reports whether a file would gain readers in a place, before or
// after the directories have moved.
func (g *accessGuard) readerGainOf(file NodeID) func(place) bool {
	e, at, _ := g.retainedEntry(file)
	current := g.targetOf(e, at).timeline.current
	if current.isWithheld() { // the earlier state does not count, because the properties change last
		return func(place) bool { return false }
	}
	var actual []reader
	if g.isLive(file, at) {
		actual = g.readersOf(file, current, g.currentReadersOf(current.Dir), g.hasSharedType(e, e.Name))
	}
	return func(to place) bool {
		readers := g.readersOf(file, nodeState{Name: to.name}, g.possibleReadersOf(to.dir), g.hasSharedType(e, to.name))
		return !containsAll(actual, readers)
	}
}

// nearestLivePlace returns the first place that is live and not excluded, going from at up to the root.
func (p *rewindPlanner) nearestLivePlace(at place, isExcluded func(place) bool) (_ place, ok bool) {
	for at.dir != RootNodeID {
		if p.isLiveNode(at.dir) && !isExcluded(at) {
			return at, true
		}
		dir, _, _ := p.retainedEntry(at.dir)
		at.dir = p.dirOrRoot(dir.Dir)
	}
	return at, !isExcluded(at)
}

// addStopoverStep takes a file to its stopover at depth 0, which is before any directory moves.
func (p *rewindPlanner) addStopoverStep(n *rewindNode, e Entry, isLive bool) {
	to := n.then
	if _, isTaken := p.entryByName(to.dir, to.name); isTaken || to.dir != n.stopover.dir {
		to = place{dir: n.stopover.dir, name: p.claimName(*n.stopover, neverVacates)}
	}
	var s *RewindStep
	if isLive {
		s = p.addStep(phaseMove, Move, n, e.LocationVersion)
	} else {
		s = p.addStep(phaseRestore, Restore, n, WriteID{})
	}
	s.ToDir, s.ToName = to.dir, to.name
	n.now, n.wasSetAside = to, true
}

// keepOccupant keeps a new file that has taken the place of one that does not return.
func (p *rewindPlanner) keepOccupant(at place) {
	e, isTaken := p.entryByName(at.dir, at.name)
	if n := p.nodes[e.Node]; isTaken && n != nil && n.isNew && !n.isDir && p.isLiveNode(n.id) {
		n.isPinned = true
	}
}
