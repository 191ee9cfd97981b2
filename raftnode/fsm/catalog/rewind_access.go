package catalog

import (
	"bytes"
	"cmp"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/visibility"
)

// Sharing tells a rewind who else can read a space, so that it gives no access back that was
// withdrawn on purpose. DESIGN.md has the rules.
type Sharing struct {
	// User asks for the rewind. Managers includes the space's owner.
	User     ident.AccountID   `cbor:"1,keyasint,omitempty"`
	Managers []ident.AccountID `cbor:"2,keyasint,omitempty"`
	// SharedNodes lists the files and directories that others can read, and may include the root. A
	// directory whose properties grant access need not be listed.
	SharedNodes []NodeID `cbor:"3,keyasint,omitempty"`
	// MemberFolders lists those shared directories through which users reach their deleted files.
	MemberFolders []NodeID `cbor:"4,keyasint,omitempty"`
	// SharedExtensions lists lower-case extensions, such as ".jpg", whose files others can read
	// throughout the space.
	SharedExtensions []string `cbor:"5,keyasint,omitempty"`
	// ConcealedNames lists lower-case patterns for [path.Match]. Some readers do not see what has
	// such a name, or lies in a directory that has one.
	ConcealedNames []string `cbor:"6,keyasint,omitempty"`
	// ConfirmedUntil is the date up to which the user has said that the bursts were on purpose.
	ConfirmedUntil int64 `cbor:"7,keyasint,omitempty"`
	// Reopen selects the withdrawals that the rewind undoes anyway.
	Reopen Withdrawals `cbor:"8,keyasint,omitzero"`
	// AlbumOwner is set if the space is an album. The rewind then leaves alone what the album withholds
	// from User: the hidden files of others, and the trash entries that User may not restore.
	AlbumOwner ident.AccountID `cbor:"12,keyasint,omitempty"`
	// WithheldCopies lists the files in an album's trash whose originals are deleted or hidden. They
	// count as hidden files.
	WithheldCopies []NodeID `cbor:"13,keyasint,omitempty"`
	// Libraries has one element for each user with whom the owner shares the photo library.
	Libraries []SharedLibrary `cbor:"16,keyasint,omitempty"`
}

// Withdrawals is a set of the ways in which access is withdrawn.
type Withdrawals struct {
	Deleted bool `cbor:"1,keyasint,omitempty" json:"deleted,omitempty"` // deleted from a shared place
	Moved   bool `cbor:"2,keyasint,omitempty" json:"moved,omitempty"`   // moved out of a shared place
	Hidden  bool `cbor:"3,keyasint,omitempty" json:"hidden,omitempty"`  // a photo was hidden or archived, or a folder left out of Photos
	Rights  bool `cbor:"4,keyasint,omitempty" json:"rights,omitempty"`  // a member's right was reduced or removed
}

// WithheldItems lists, for each of the [Withdrawals], the items on which a rewind keeps it.
type WithheldItems struct {
	Deleted RewindGroup `cbor:"1,keyasint,omitzero" json:"deleted"`
	Moved   RewindGroup `cbor:"2,keyasint,omitzero" json:"moved"`
	Hidden  RewindGroup `cbor:"3,keyasint,omitzero" json:"hidden"`
	Rights  RewindGroup `cbor:"4,keyasint,omitzero" json:"rights"`
}

// accessGuard limits the targets of a rewind to those that undo no withdrawal of access.
type accessGuard struct {
	*rewindPlanner
	Sharing
	isShared    map[NodeID]bool
	holdsShared map[NodeID]bool // the directories above the shared nodes
	// libraryReaders has the readers that [Sharing.Libraries] adds at a directory.
	libraryReaders map[NodeID][]reader
	// currentReaders and possibleReaders cache the readers of directories.
	currentReaders, possibleReaders map[NodeID][]reader
	finder                          *burstFinder // nil until the bursts are needed
	bursts                          []burstTally
	// hasOnlyDeletions means that nothing but deletions has happened since the requested time, from
	// the date firstDeletion to the date lastDeletion.
	hasOnlyDeletions            bool
	firstDeletion, lastDeletion int64
}

func newAccessGuard(p *rewindPlanner, s Sharing) *accessGuard {
	g := &accessGuard{
		rewindPlanner:    p,
		Sharing:          s,
		isShared:         map[NodeID]bool{},
		holdsShared:      map[NodeID]bool{},
		libraryReaders:   p.readersOfLibraries(s.Libraries),
		currentReaders:   map[NodeID][]reader{},
		possibleReaders:  map[NodeID][]reader{},
		hasOnlyDeletions: true,
	}
	for _, n := range s.SharedNodes {
		n, at, ok := p.resolveAlias(n)
		g.isShared[n] = true
		for ok && at.RemovedAt == 0 && at.Dir != RootNodeID {
			g.holdsShared[at.Dir] = true
			at, ok = p.locationOf(at.Dir)
		}
	}
	return g
}

// restrictPlace takes the node e back no further than to the last change that took it from some of
// its readers on purpose. The changes are listed newest first.
func (g *accessGuard) restrictPlace(e Entry, t *rewindTarget, changes []transition) {
	current := t.timeline.current
	if t.state.RemovedAt != 0 || t.state.place() == current.place() {
		return
	}
	hasSharedType := g.hasSharedType(e, t.state.Name)
	readersBelow := func(ofDir []reader, s nodeState) []reader {
		list := g.readersOf(e.Node, s, ofDir, hasSharedType)
		if g.holdsShared[e.Node] && s.RemovedAt == 0 { // deleting a directory ends the shares inside it
			list = append(list, reader{share: e.Node, sees: seesEverything})
		}
		return list
	}
	readersIn := func(s nodeState) []reader { return readersBelow(g.possibleReadersOf(s.Dir), s) }
	wanted := readersIn(t.state)
	if len(wanted) == 0 {
		return
	}
	var allowed []reader
	if !g.staysInDeletedDir(current.Dir) {
		allowed = readersIn(current)
	}
	for _, c := range changes {
		if containsAll(allowed, wanted) {
			break
		}
		before := readersIn(c.Before)
		if !c.changesPlace() || containsAll(allowed, before) {
			continue
		}
		if g.isWithdrawal(e, c) {
			t.state.setPlace(c.after)
			t.withheld.Deleted, t.withheld.Moved = c.isRemoval(), !c.isRemoval()
			break
		}
		allowed = slices.Concat(allowed, before)
	}
	var actual []reader
	if _, isInTrash := g.trashEntryOf(e.Node); !isInTrash {
		actual = readersBelow(g.currentReadersOf(current.Dir), current)
	}
	t.isReshared = !containsAll(actual, readersIn(t.state))
}

// staysInDeletedDir reports whether dir is, or lies in, a deleted directory that the rewind does not
// restore.
func (g *accessGuard) staysInDeletedDir(dir NodeID) bool {
	for r, ok := g.trashEntryOf(dir); ok; r, ok = g.trashEntryOf(r.Entry.Dir) {
		at, _ := g.locationOf(r.Entry.Node)
		if g.targetOf(r.Entry, at).state.RemovedAt != 0 {
			return true
		}
	}
	return false
}

// isWithdrawal reports whether c, which took the node e from some of its readers, must stay.
func (g *accessGuard) isWithdrawal(e Entry, c transition) bool {
	by, isReopened := c.Author, g.Reopen.Moved
	if c.isRemoval() {
		r, _ := g.trashEntryOf(e.Node)
		by, isReopened = cmp.Or(by, r.RemovedBy), g.Reopen.Deleted // the history has no authors below level 5
	}
	mayWithdraw := by == "" || by == e.Author || slices.Contains(g.Managers, by)
	return mayWithdraw && !isReopened && !c.IsRewind && !g.isDamage(e, c)
}

// minDamageItems is how many files and directories a burst must change to count as damage by its
// size alone.
const minDamageItems = 20

// isDamage reports whether c, a move or removal of the node e, is part of what the user wants undone.
func (g *accessGuard) isDamage(e Entry, c transition) bool {
	if g.finder == nil {
		g.finder = newBurstFinder(g.View, g.request, g.now, RootNodeID)
		g.bursts = slices.DeleteFunc(g.finder.findBursts(), func(b burstTally) bool { return b.IsRewind })
	}
	if c.isRemoval() && g.finder.hasReplacement(e, c.nodeChange) {
		return true
	}
	isChosen := func(b burstTally) bool {
		return b.Start == g.request.Time+1 && (g.request.Device == "" || b.Device == g.request.Device)
	}
	i := slices.IndexFunc(g.bursts, func(b burstTally) bool { return b.includes(c.nodeChange) })
	if i < 0 {
		return false
	}
	b := g.bursts[i]
	isLarge := b.itemCount >= minDamageItems
	isSuspect := isLarge && b.End > g.ConfirmedUntil && !slices.ContainsFunc(g.bursts, isChosen)
	if c.isRemoval() {
		return isChosen(b) || isSuspect
	}
	// A moved file is not lost, so a move counts only if such moves are typical of the damage.
	return isLarge && 5*b.moveCount >= b.itemCount && (isChosen(b) || isSuspect && g.request.Device != "")
}

// restrictProps keeps the properties that give less access now than they would after the rewind,
// unless an earlier rewind has set them. The changes are listed newest first.
func (g *accessGuard) restrictProps(t *rewindTarget, changes []transition) {
	current := t.timeline.current.DeadProps
	for _, name := range changedProps(current, t.state.DeadProps) {
		wanted := propValue(t.state.DeadProps, name)
		if !givesMoreAccess(name, wanted, propValue(current, name)) {
			continue
		}
		isReopened, isWithheld := g.Reopen.Rights, &t.withheld.Rights
		if slices.Contains(visibility.WithholdingProps(), name) || name == notInPhotosProp {
			isReopened, isWithheld = g.Reopen.Hidden, &t.withheld.Hidden
		}
		chosen := lastChosenValue(name, current, changes)
		if isReopened || !givesMoreAccess(name, wanted, chosen) {
			t.isReshared = true
			continue
		}
		t.state.setProp(name, chosen)
		*isWithheld = true
	}
}

// givesMoreAccess reports whether the value x of a property gives more access than the value y.
func givesMoreAccess(name string, x, y []byte) bool {
	if name == visibility.ReuploadedProp {
		return x == nil && y != nil
	}
	stricter, controlsAccess := stricterProp(name, x, y)
	return controlsAccess && !bytes.Equal(stricter, x)
}

// lastChosenValue returns the value that a property had before the rewinds that changed it last.
func lastChosenValue(name string, current map[string][]byte, changes []transition) []byte {
	value := propValue(current, name)
	for _, c := range changes {
		if !slices.Contains(c.changedProps(), name) {
			continue
		}
		if !c.IsRewind {
			break
		}
		value = propValue(c.Before.DeadProps, name)
	}
	return value
}

// observe notes what has happened to a node in the scope since the requested time.
func (g *accessGuard) observe(l timeline) {
	g.hasOnlyDeletions = g.hasOnlyDeletions && l.createdAt <= g.request.Time
	for i, c := range l.changes {
		if c.Date <= g.request.Time {
			continue
		}
		isDeletion := !c.IsRewind && transition{c, l.stateAfter(i)}.isRemoval()
		g.hasOnlyDeletions = g.hasOnlyDeletions && isDeletion
		g.firstDeletion = min(cmp.Or(g.firstDeletion, c.Date), c.Date)
		g.lastDeletion = max(g.lastDeletion, c.Date)
	}
}

// hasWithheldTheOnlyChange reports whether the plan leaves out deletions although one short run of
// deletions is all that has happened. The user can then only mean to undo those.
func (g *accessGuard) hasWithheldTheOnlyChange() bool {
	return g.plan.Effects.Withheld.Deleted.Count > 0 && g.hasOnlyDeletions &&
		g.lastDeletion-g.firstDeletion <= burstGapMillis && g.firstDeletion > g.ConfirmedUntil
}

// countAccess adds a node to the effects that concern access.
func (p *rewindPlanner) countAccess(n *rewindNode) {
	effects := &p.plan.Effects
	if n.withheld.Deleted {
		p.count(&effects.Withheld.Deleted, n, 1+n.unchangedFiles)
	}
	if !n.isWanted {
		return
	}
	if n.withheld.Moved {
		p.count(&effects.Withheld.Moved, n, 1)
	}
	if n.withheld.Hidden {
		p.count(&effects.Withheld.Hidden, n, 1)
	}
	if n.withheld.Rights {
		p.count(&effects.Withheld.Rights, n, 1)
	}
	if n.isReshared {
		p.count(&effects.Reshared, n, 1)
	}
}
