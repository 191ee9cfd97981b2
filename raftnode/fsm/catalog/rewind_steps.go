package catalog

import (
	"bytes"
	"cmp"
	"math"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/storage/manifest"
)

// The phases of a rewind. Nodes are placed from the top down, so that each target directory is live
// and in its final place, which also rules out cycles. Each depth has the first three phases.
const (
	phaseVacate      = iota              // free the names
	phaseRestore                         // take nodes out of the trash
	phaseMove                            // move live nodes
	phasesPerDepth                       // not a phase
	phaseRemoveFirst = 0                 // remove other users' files from unwanted directories; no node has depth 0
	phaseRemoveDirs  = math.MaxInt32 - 2 // remove the directories that wanted nodes had to leave first
	phaseContent     = math.MaxInt32 - 1
	phaseProps       = math.MaxInt32
)

// RewindStep is one write of a rewind, in half the memory of an [Op]. The steps of one phase
// are independent of each other, and must be complete before the next phase starts.
type RewindStep struct {
	Phase          int32             `cbor:"1,keyasint,omitempty"`
	Kind           OpKind            `cbor:"2,keyasint"`
	Node           NodeID            `cbor:"3,keyasint"`
	Dir            NodeID            `cbor:"4,keyasint,omitzero"`
	Name           string            `cbor:"5,keyasint,omitempty"`
	ToDir          NodeID            `cbor:"6,keyasint,omitzero"`
	ToName         string            `cbor:"7,keyasint,omitempty"`
	BaseVersion    WriteID           `cbor:"8,keyasint,omitzero"`
	RestoreVersion WriteID           `cbor:"9,keyasint,omitzero"`
	ModTime        int64             `cbor:"10,keyasint,omitempty"`
	MatchDigest    Digest            `cbor:"11,keyasint,omitzero"`
	DeadProps      map[string][]byte `cbor:"12,keyasint,omitempty"`
	ChangedProps   []string          `cbor:"13,keyasint,omitempty"`
	// FollowsRemovals marks the removal of a directory from which earlier steps remove files.
	FollowsRemovals bool `cbor:"14,keyasint,omitempty"`
}

// Op returns the step's operation. Its base version or precondition rejects it if the node has
// changed since the plan was made.
func (s *RewindStep) Op() Op {
	op := Op{Kind: s.Kind, Node: s.Node, Dir: s.Dir, Name: s.Name, ToDir: s.ToDir, ToName: s.ToName, BaseVersion: s.BaseVersion,
		RestoreVersion: s.RestoreVersion, ModTime: s.ModTime, DeadProps: s.DeadProps, ChangedProps: s.ChangedProps, IsRewind: true,
		Precondition: Precondition{MatchDigest: s.MatchDigest, MustNotExist: s.Kind == Move}}
	if s.Kind == Put {
		op.Content, op.Precondition.MatchVersion = &manifest.Content{}, &s.BaseVersion
	}
	return op
}

// NeedsAllMoves reports whether the step removes a directory out of which earlier steps take
// something. It must be left out if a step has failed for which [RewindStep.EmptiesDir] is true.
func (s *RewindStep) NeedsAllMoves() bool { return s.Phase == phaseRemoveDirs || s.FollowsRemovals }

// EmptiesDir reports whether the step may take something out of a directory that a later step removes.
func (s *RewindStep) EmptiesDir() bool { return s.Kind == Move || s.Phase == phaseRemoveFirst }

func (p *rewindPlanner) addSteps() {
	for _, n := range p.ordered {
		if n.isWanted && n.now != n.then {
			n.then.name = p.claimName(n.then, p.willVacate)
		}
	}
	for _, n := range p.ordered {
		if n.isWanted && n.now != n.then {
			p.setAsideOccupant(n)
		}
	}
	for _, n := range p.ordered {
		p.countAccess(n)
		e, at, _ := p.retainedEntry(n.id)
		if n.isWanted {
			p.addWantedSteps(n, e, at)
		} else {
			p.addRemoval(n, e, at)
		}
	}
	// Most tables are sorted by node ID. In any other order, each step would rewrite a page of each.
	slices.SortStableFunc(p.plan.Steps, func(a, b *RewindStep) int {
		return cmp.Or(cmp.Compare(a.Phase, b.Phase), bytes.Compare(a.Node[:], b.Node[:]))
	})
	p.plan.StepCount = len(p.plan.Steps)
}

// willVacate reports whether a node is going to leave its current place.
func (p *rewindPlanner) willVacate(id NodeID) bool {
	n := p.nodes[id]
	return n != nil && (!n.isWanted || n.now != n.then)
}

// claimName reserves the name of the place to, or else the first numbered name that is free.
// A name that is in use is free if vacates returns true for the node that has it.
func (p *rewindPlanner) claimName(to place, vacates func(NodeID) bool) string {
	for name, i := to.name, 2; ; name, i = numberedName(to.name, i), i+1 {
		key := string(p.nameKeyFor(to.dir, name))
		if e, taken := p.entryByName(to.dir, name); !p.claimedNames[key] && (!taken || vacates(e.Node)) {
			p.claimedNames[key] = true
			return name
		}
	}
}

// setAsideOccupant gives a temporary name to the node that has the name which n needs, unless that
// node leaves in time. This also breaks cycles of names.
func (p *rewindPlanner) setAsideOccupant(n *rewindNode) {
	e, taken := p.entryByName(n.then.dir, n.then.name)
	o := p.nodes[e.Node]
	// mutant: rewind a name that another file still has
	if !taken || o == n || o.isWanted && o.depth < n.depth || !o.isWanted && !o.holdsWanted {
		return
	}
	s := p.addStep(n.depth*phasesPerDepth+phaseVacate, Move, o, e.LocationVersion)
	s.ToDir, s.ToName = o.now.dir, p.claimName(o.now, func(NodeID) bool { return false })
	o.now.name, o.wasSetAside = s.ToName, true
}

func (p *rewindPlanner) addStep(phase int32, kind OpKind, n *rewindNode, base WriteID) *RewindStep {
	base.Box = p.intern(base.Box)
	s := &RewindStep{Phase: phase, Kind: kind, Node: n.id, Dir: n.now.dir, Name: n.now.name, BaseVersion: base}
	p.plan.Steps = append(p.plan.Steps, s)
	return s
}

// intern returns one shared copy of a box's ID, which most steps contain.
func (p *rewindPlanner) intern(box ident.BoxID) ident.BoxID {
	if _, ok := p.boxIDs[box]; !ok {
		p.boxIDs[box] = box
	}
	return p.boxIDs[box]
}

// addRemoval moves an unwanted node to the trash, unless it is there or goes with its directory.
func (p *rewindPlanner) addRemoval(n *rewindNode, e Entry, at nodeLocation) {
	if p.isLive(n.id, at) {
		p.count(&p.plan.Effects.Removed, n, 1+n.unchangedFiles)
	}
	phase, dir := int32(phasesPerDepth+phaseVacate), p.nodes[n.now.dir]
	if n.now.isRemoved || dir != nil && !dir.isWanted || !p.isUsableDir(n.now.dir) {
		return
	} else if dir != nil {
		phase += dir.depth * phasesPerDepth
	}
	s := p.addStep(phase, Remove, n, e.VersionID)
	if !n.isDir {
		p.countLosses(e, nil)
		return
	}
	s.FollowsRemovals = p.removeContents(n.id, e)
	if n.holdsWanted {
		s.Phase = phaseRemoveDirs
	} else if !s.FollowsRemovals {
		s.MatchDigest = p.dirDigest(n.id)
	}
}

// addWantedSteps gives a node its earlier place, content and properties.
func (p *rewindPlanner) addWantedSteps(n *rewindNode, e Entry, at nodeLocation) {
	effects, isLive, phase := &p.plan.Effects, p.isLive(n.id, at), n.depth*phasesPerDepth
	if !isLive {
		p.count(&effects.Restored, n, 1+n.unchangedFiles)
	} else if n.now != n.then {
		p.count(&effects.Moved, n, 1)
	}
	var restore *RewindStep
	if !isLive && n.now != n.then {
		restore = p.addStep(phase+phaseRestore, Restore, n, WriteID{})
		restore.ToDir, restore.ToName = n.then.dir, n.then.name
	}
	// A node in a removed directory needs a move as well. The directory may come back first, and a
	// restore does nothing to a live node.
	if !n.now.isRemoved && n.now != n.then {
		s := p.addStep(phase+phaseMove, Move, n, e.LocationVersion)
		if s.ToDir, s.ToName, restore = n.then.dir, n.then.name, nil; n.wasSetAside {
			s.BaseVersion = WriteID{}
		}
	}
	if !n.isModified && (restore == nil || n.isDir) {
		return
	}
	n.now = n.then
	t := p.targetOf(e, at)
	then, steps := t.state, len(p.plan.Steps)
	isReverted := !n.isDir && p.addContentStep(n, e, then, t.timeline.current, restore)
	if isReverted {
		p.countLosses(e, &then)
	}
	if isReverted && !n.isReshared && p.guard != nil && p.guard.hasReaders(e, then) {
		p.count(&effects.Reshared, n, 1)
	}
	if names := changedProps(e.DeadProps, then.DeadProps); len(names) > 0 {
		s := p.addStep(phaseProps, SetProps, n, WriteID{})
		s.DeadProps, s.ChangedProps = then.DeadProps, names
	}
	if isLive && isReverted {
		p.count(&effects.Reverted, n, 1)
	} else if isLive && len(p.plan.Steps) > steps {
		p.count(&effects.Updated, n, 1)
	}
}

// addContentStep gives a file its earlier content and modification time, and reports whether the
// content changes. If the step restore is not nil, it does that too.
func (p *rewindPlanner) addContentStep(n *rewindNode, e Entry, then, current nodeState, restore *RewindStep) bool {
	version, differs := e.VersionID, !then.hasSameContent(current)
	switch {
	case differs && then.Size == 0: // empty versions are not stored
		p.addStep(phaseContent, Put, n, e.VersionID).ModTime = then.ModTime
		return true
	case differs:
		old, ok := p.versionWithContent(n.id, then.Content)
		if !ok {
			p.count(&p.plan.Effects.Unavailable, n, 1)
			return false
		}
		version = old.ID
	case restore == nil && (then.ModTime == e.ModTime || !p.plan.HasHistory):
		return false
	}
	if restore == nil {
		restore = p.addStep(phaseContent, Restore, n, WriteID{})
	}
	e.VersionID.Box, version.Box = p.intern(e.VersionID.Box), p.intern(version.Box)
	restore.BaseVersion, restore.RestoreVersion, restore.ModTime = e.VersionID, version, then.ModTime
	return differs
}
