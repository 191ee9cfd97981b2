package catalog

import (
	"bytes"
	"path"
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"

	"redhen/provision/ident"
)

// maxRewindPaths is how many paths a [RewindGroup] lists.
const maxRewindPaths = 10

// RewindRequest asks for a folder to be returned to an earlier state. Its times are dates in Unix
// milliseconds.
type RewindRequest struct {
	// Path is the folder, or "" for the whole space. The folder may have been deleted since Time.
	Path string `cbor:"1,keyasint,omitempty"`
	Time int64  `cbor:"2,keyasint,omitempty"`
	// SkipChangedAfter, unless it is zero, leaves alone whatever was changed after that time.
	SkipChangedAfter int64 `cbor:"3,keyasint,omitempty"`
	// ExcludedFolders names top-level folders that stay as they are, ignoring case.
	ExcludedFolders []string `cbor:"4,keyasint,omitempty"`

	// Only a box that supports format level 5 understands the following fields. A space needs that
	// level only for Device.

	// Device, unless it is empty, limits the rewind to the changes of that device.
	Device DeviceID `cbor:"5,keyasint,omitempty"`
	// Sharing, unless it is nil, makes the rewind keep withdrawals of access. Only then does the
	// plan list losses and effects on access.
	Sharing *Sharing `cbor:"6,keyasint,omitempty"`
}

// excludes reports whether the node at a location is one of the excluded folders.
func (q RewindRequest) excludes(at nodeLocation) bool {
	return at.IsDir && at.Dir == RootNodeID && slices.ContainsFunc(q.ExcludedFolders, func(name string) bool { return strings.EqualFold(name, at.Name) })
}

// RewindGroup counts the files and folders on which a rewind has the same effect, and lists the
// first few.
type RewindGroup struct {
	Count int      `cbor:"1,keyasint,omitempty" json:"count"`
	Paths []string `cbor:"2,keyasint,omitempty" json:"paths,omitempty"`
}

// Add counts n items. It calls path only if there is room for another path.
func (g *RewindGroup) Add(n int, path func() string) {
	if g.Count += n; len(g.Paths) < maxRewindPaths {
		g.Paths = append(g.Paths, path())
	}
}

// RewindEffects describes what a rewind does. An item can be both moved and reverted.
type RewindEffects struct {
	Restored    RewindGroup `cbor:"1,keyasint,omitzero" json:"restored"`    // come back from the trash
	Reverted    RewindGroup `cbor:"2,keyasint,omitzero" json:"reverted"`    // get their earlier content
	Moved       RewindGroup `cbor:"3,keyasint,omitzero" json:"moved"`       // get their earlier name or place
	Updated     RewindGroup `cbor:"4,keyasint,omitzero" json:"updated"`     // get only earlier properties or times
	Removed     RewindGroup `cbor:"5,keyasint,omitzero" json:"removed"`     // go to the trash
	Unavailable RewindGroup `cbor:"6,keyasint,omitzero" json:"unavailable"` // the earlier content has been purged
	Skipped     RewindGroup `cbor:"7,keyasint,omitzero" json:"skipped"`     // changed too recently, or locked
	// Reshared lists the items that others can read or change again, and Withheld those that stay as
	// they are for that reason.
	Reshared RewindGroup   `cbor:"8,keyasint,omitzero" json:"reshared,omitzero"`
	Withheld WithheldItems `cbor:"9,keyasint,omitzero" json:"withheld,omitzero"`
}

// RewindPlan is the result of [View.PlanRewind].
type RewindPlan struct {
	Effects   RewindEffects `cbor:"1,keyasint,omitzero"`
	StepCount int           `cbor:"2,keyasint,omitempty"`
	PlannedAt int64         `cbor:"3,keyasint,omitempty"` // date in Unix milliseconds
	// HasHistory is false below format level 4, where moves and properties cannot be rewound.
	// Otherwise they are known from the date HistoryStart on.
	HasHistory   bool  `cbor:"4,keyasint,omitempty"`
	HistoryStart int64 `cbor:"5,keyasint,omitempty"`
	// HasExcludedFolders reports that one of [RewindRequest.ExcludedFolders] exists in the folder.
	HasExcludedFolders bool `cbor:"6,keyasint,omitempty"`
	// Losses says whose newer files and versions the rewind takes out of the tree.
	Losses []*RewindLoss `cbor:"7,keyasint,omitempty"`
	// Steps is ordered by phase. It can be too long for one message, so it is sent separately.
	Steps []*RewindStep `cbor:"-"`
}

// place is a directory and a name in it.
type place struct {
	dir       NodeID
	name      string
	isRemoved bool // the node itself is in the trash
}

// rewindNode is a directory, or a file that has changed, in the scope of a rewind.
type rewindNode struct {
	id             NodeID
	now, then      place
	unchangedFiles int32 // files in this directory that need no step of their own
	depth          int32 // of the place then, counted from the edge of the scope
	isDir          bool
	isNew          bool        // created after the requested time
	isModified     bool        // the content, modification time or properties differ
	isPinned       bool        // must end up live, whatever its directories' histories say
	isWanted       bool        // live after the rewind
	holdsWanted    bool        // a wanted node is linked somewhere below this directory now
	wasSkipped     bool        // changed after RewindRequest.SkipChangedAfter
	wasUnsent      bool        // see nodeState.WasUnsent
	wasSetAside    bool        // a step has given the node a temporary name
	keepsRemoval   bool        // see rewindTarget
	isReshared     bool        // see rewindTarget
	withheld       Withdrawals // see rewindTarget
}

// rewindPlanner holds the working data of [View.PlanRewind].
type rewindPlanner struct {
	View
	request RewindRequest
	now     Clock
	plan    RewindPlan
	guard   *accessGuard // nil without RewindRequest.Sharing
	// formerChildren lists, for each directory, the nodes that were in it and have been moved or
	// removed.
	formerChildren map[NodeID][]NodeID
	fixed          map[NodeID]bool // the folder's ancestors, which never move
	nodes          map[NodeID]*rewindNode
	ordered        []*rewindNode
	claimedNames   map[string]bool // keys of the names that steps give to nodes
	boxIDs         map[ident.BoxID]ident.BoxID
}

// PlanRewind returns the writes that give a folder the state that it had at an earlier time. They
// only restore, move, move to the trash and set properties, so another rewind can undo them. Once
// they are applied, the same request has no steps.
//
// The scope is everything that is in the folder now or was in it then. Memory grows with the number
// of directories and changed files in the scope. now is the reader's clock.
func (v View) PlanRewind(q RewindRequest, now Clock) (RewindPlan, error) {
	m := v.readMeta()
	p := &rewindPlanner{View: v, request: q, now: now, formerChildren: map[NodeID][]NodeID{}, fixed: map[NodeID]bool{RootNodeID: true},
		nodes: map[NodeID]*rewindNode{}, claimedNames: map[string]bool{}, boxIDs: map[ident.BoxID]ident.BoxID{}}
	p.plan = RewindPlan{PlannedAt: now.WallTime, HasHistory: m.FormatLevel >= 4, HistoryStart: m.NodeHistoryStart}
	if q.Sharing != nil {
		p.guard = newAccessGuard(p, *q.Sharing)
	}
	p.findFormerChildren()
	if err := p.addFolder(strings.Trim(norm.NFC.String(q.Path), "/")); err != nil {
		return RewindPlan{}, err
	}
	for i := 0; i < len(p.ordered); i++ {
		if n := p.ordered[i]; n.isDir {
			n.unchangedFiles = p.addChildren(n.id)
		}
	}
	p.formerChildren = nil
	p.preferUnsentFiles()
	p.resolveTargets()
	p.addSteps()
	if p.guard != nil && p.guard.hasWithheldTheOnlyChange() {
		q.Sharing = new(*q.Sharing)
		q.Sharing.Reopen.Deleted = true
		return v.PlanRewind(q, now)
	}
	return p.plan, nil
}

func (p *rewindPlanner) findFormerChildren() {
	add := func(dir, n NodeID) {
		if list := p.formerChildren[dir]; len(list) == 0 || list[len(list)-1] != n {
			p.formerChildren[dir] = append(list, n)
		}
	}
	for k, b := range p.Reader.Scan([]byte{tableNodeHistory}, nil) {
		var c nodeChange
		decode(k, b, &c)
		add(c.Before.Dir, NodeID(k[1:]))
	}
	for k := range p.Reader.Scan([]byte{tableTrash}, nil) {
		n := NodeID(k[len(k)-len(NodeID{}):])
		at, _ := p.locationOf(n)
		add(p.dirOrRoot(at.Dir), n)
	}
}

// dirOrRoot returns dir, or the root if dir has been purged.
func (v View) dirOrRoot(dir NodeID) NodeID {
	if _, _, ok := v.retainedEntry(dir); !ok {
		return RootNodeID
	}
	return dir
}

// retainedEntry returns the entry of a node that is live or can be restored.
func (v View) retainedEntry(n NodeID) (e Entry, at nodeLocation, ok bool) {
	if at, ok = v.locationOf(n); !ok {
		return e, at, false
	}
	if e, ok = v.entryByNode(n, at); ok && at.RemovedAt == 0 && !v.isLive(n, at) {
		_, ok = v.trashEntryOf(n)
	}
	return e, at, ok
}

// addFolder starts the scope. The folder itself normally stays where it is. It joins the scope if
// it did not exist at the requested time, or if another folder had its name then.
func (p *rewindPlanner) addFolder(folderPath string) error {
	if folderPath == "" {
		p.addChildren(RootNodeID)
		return nil
	}
	folder, errFolder := p.Stat(folderPath)
	dir, name := path.Split(folderPath)
	parent, err := p.Stat(dir)
	switch {
	case err != nil:
		return err
	case errFolder == nil && !folder.IsDir:
		return ErrNotDirectory
	}
	for n := parent.Node; n != RootNodeID; {
		at, _ := p.locationOf(n)
		p.fixed[n], n = true, at.Dir
	}
	former := p.findFormerFolder(parent.Node, name)
	if former != nil && former.id != folder.Node {
		p.add(former)
	}
	if errFolder != nil && former == nil {
		return errFolder
	} else if errFolder != nil {
		return nil
	}
	at, _ := p.locationOf(folder.Node)
	if n, _ := p.compare(folder, at); len(p.ordered) > 0 || n.isNew || n.then.isRemoved {
		p.add(n)
		return nil
	}
	p.fixed[folder.Node] = true
	p.addChildren(folder.Node)
	return nil
}

// findFormerFolder returns the directory that had a name in parent at the requested time, or nil.
func (p *rewindPlanner) findFormerFolder(parent NodeID, name string) *rewindNode {
	candidates := p.formerChildren[parent]
	if e, ok := p.entryByName(parent, name); ok {
		candidates = append([]NodeID{e.Node}, candidates...)
	}
	for _, id := range candidates {
		if e, at, ok := p.retainedEntry(id); ok && e.IsDir && !p.fixed[id] && !p.isWithheld(p.request.Sharing, e) {
			if n, _ := p.compare(e, at); !n.isNew && n.then == (place{dir: parent, name: name}) {
				return n
			}
		}
	}
	return nil
}

// addChildren adds the nodes that are in a directory or were in it at the requested time. It returns
// the number of files in the directory that have not changed.
func (p *rewindPlanner) addChildren(dir NodeID) (unchangedFiles int32) {
	visit := func(e Entry, at nodeLocation) {
		if p.nodes[e.Node] != nil || p.fixed[e.Node] || p.isWithheld(p.request.Sharing, e) {
			return
		}
		if p.request.excludes(at) {
			p.plan.HasExcludedFolders = true
			return
		}
		switch n, differs := p.compare(e, at); {
		case n.now.dir != dir && n.then.dir != dir && p.dirOrRoot(n.now.dir) != dir:
		case differs || n.isDir || n.wasUnsent || n.isPinned || n.withheld != Withdrawals{}:
			p.add(n)
		case !n.now.isRemoved:
			unchangedFiles++
		}
	}
	for e := range p.dirEntries(dir) {
		visit(e, nodeLocation{Dir: dir, Name: e.Name, IsDir: e.IsDir})
	}
	for _, id := range p.formerChildren[dir] {
		if p.nodes[id] != nil {
			continue
		}
		if e, at, ok := p.retainedEntry(id); ok && (at.Dir != dir || at.RemovedAt != 0) {
			visit(e, at)
		}
	}
	return unchangedFiles
}

// compare compares the current state of a node with the state that the rewind aims at.
func (p *rewindPlanner) compare(e Entry, at nodeLocation) (n *rewindNode, differs bool) {
	t := p.targetOf(e, at)
	l, then := t.timeline, t.state
	n = &rewindNode{
		id:           e.Node,
		isDir:        e.IsDir,
		isNew:        t.isNew,
		now:          place{e.Dir, e.Name, at.RemovedAt != 0},
		then:         then.place(),
		keepsRemoval: t.keepsRemoval,
		isReshared:   t.isReshared,
		withheld:     t.withheld,
	}
	if p.guard != nil {
		p.guard.observe(l)
	}
	if n.isNew {
		n.then = n.now
	}
	if n.isNew && n.now.isRemoved || n.now.isRemoved && n.then.isRemoved {
		return n, false
	}
	n.isPinned = !n.then.isRemoved && (t.isChangedByOthers || t.withheld.Moved)
	n.isModified = !n.isNew && (!then.hasSameContent(l.current) || then.ModTime != e.ModTime || len(changedProps(e.DeadProps, then.DeadProps)) > 0)
	n.wasUnsent = then.WasUnsent && !n.isNew
	differs = n.isNew || n.isModified || n.now != n.then
	// mutant: rewind a file that has changed since the preview
	if limit := p.request.SkipChangedAfter; differs && limit != 0 && l.lastChangeDate() > limit {
		n.then, n.isNew, n.isModified, n.wasUnsent, n.wasSkipped = n.now, false, false, false, true
		n.isPinned = p.isLive(e.Node, at)
		n.isReshared = false
	}
	return n, differs
}

func (p *rewindPlanner) add(n *rewindNode) {
	p.nodes[n.id], p.ordered = n, append(p.ordered, n)
	if n.wasSkipped {
		p.count(&p.plan.Effects.Skipped, n, 1)
	}
}

func (p *rewindPlanner) count(g *RewindGroup, n *rewindNode, items int32) {
	g.Add(int(items), func() string {
		if path, ok := p.Path(n.id); ok {
			return path
		}
		return "/" + n.now.name
	})
}

// changedProps returns the names of the properties that differ, in order.
func changedProps(a, b map[string][]byte) (names []string) {
	for name, value := range a {
		if other, ok := b[name]; !ok || !bytes.Equal(value, other) {
			names = append(names, name)
		}
	}
	for name := range b {
		if _, ok := a[name]; !ok {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// resolveTargets turns the nodes' earlier places into a valid tree. They may not form one, because
// directories have been purged, nodes were skipped, clocks disagreed, or moves were not recorded.
func (p *rewindPlanner) resolveTargets() {
	for _, n := range p.ordered {
		if !p.isUsableDir(n.then.dir) {
			p.replaceDeletedDir(n)
		}
	}
	for _, n := range p.ordered {
		if n.then.dir != n.now.dir && !n.then.isRemoved && p.isLiveNode(n.id) && p.isInKeptRemoval(n.then.dir) {
			p.keepPlace(n)
			n.isPinned = true
		}
	}
	for _, n := range p.ordered {
		for n.isDir && p.breakCycle(n) {
		}
	}
	for _, n := range p.ordered {
		// Without a history, an old file can be found in a new directory, which must then stay.
		dir := p.nodes[n.then.dir]
		mustStay := n.isPinned || n.isNew && n.unchangedFiles > 0 || dir != nil && dir.isNew && !n.isNew && !n.then.isRemoved && !n.wasSkipped
		if mustStay && !p.isInKeptRemoval(n.then.dir) || p.isNewMemberFolder(n) {
			for ; n != nil; n = p.nodes[n.then.dir] {
				n.isNew, n.then.isRemoved = false, false
			}
		}
	}
	for _, n := range p.ordered {
		n.isWanted = true
		for m := n; m != nil; m = p.nodes[m.then.dir] {
			n.isWanted, n.depth = n.isWanted && !m.isNew && !m.then.isRemoved, n.depth+1
		}
		for m := n; n.isWanted && !m.now.isRemoved && p.nodes[m.now.dir] != nil; {
			m = p.nodes[m.now.dir]
			m.holdsWanted = true
		}
	}
}

func (v View) isLiveNode(n NodeID) bool {
	at, ok := v.locationOf(n)
	return ok && v.isLive(n, at)
}

// isInKeptRemoval reports whether a directory is in the trash and stays there, because the rewind
// does not undo its removal or that of a directory above it.
func (p *rewindPlanner) isInKeptRemoval(dir NodeID) bool {
	for range p.ordered { // the targets may still form a cycle
		n := p.nodes[dir]
		if n == nil || n.keepsRemoval {
			return n != nil
		}
		if p.isLiveNode(dir) {
			return false
		}
		dir = n.then.dir
	}
	return false
}

// isNewMemberFolder reports whether removing the new node n would take a shared folder from its
// members, who could then not restore their files.
func (p *rewindPlanner) isNewMemberFolder(n *rewindNode) bool {
	return n.isNew && n.isDir && p.guard != nil && slices.Contains(p.guard.MemberFolders, n.id) && p.isLiveNode(n.id)
}

// isUsableDir reports whether a rewind can put nodes into a directory.
func (p *rewindPlanner) isUsableDir(dir NodeID) bool {
	return p.nodes[dir] != nil || p.fixed[dir] || p.isLiveNode(dir)
}

// replaceDeletedDir finds a place for a node whose earlier directory is outside the scope and has
// been deleted. That is the nearest live directory. If the directory has been purged, the node stays
// where it is.
func (p *rewindPlanner) replaceDeletedDir(n *rewindNode) {
	for !p.isUsableDir(n.then.dir) {
		e, at, ok := p.retainedEntry(n.then.dir)
		if !ok {
			p.keepPlace(n)
			n.isPinned = n.isPinned || !n.isNew && !n.then.isRemoved && !n.wasSkipped
			return
		}
		dir, _ := p.compare(e, at)
		if dir.keepsRemoval && !n.then.isRemoved {
			p.keepPlace(n)
			n.then.isRemoved = !p.isLiveNode(n.id)
			n.isPinned = !n.then.isRemoved
			return
		}
		n.then.dir, n.then.isRemoved = e.Dir, n.then.isRemoved || dir.then.isRemoved
	}
}

// keepPlace gives up moving a node to its earlier directory.
func (p *rewindPlanner) keepPlace(n *rewindNode) {
	if n.then.dir = n.now.dir; !p.isUsableDir(n.now.dir) {
		n.then.dir = RootNodeID
	}
}

// breakCycle looks for a cycle among the target directories above n. If there is one, it leaves one
// directory of the cycle where it is, and returns true.
func (p *rewindPlanner) breakCycle(n *rewindNode) bool {
	var chain []*rewindNode
	for ; n != nil; n = p.nodes[n.then.dir] {
		if i := slices.Index(chain, n); i >= 0 {
			moved := slices.IndexFunc(chain[i:], func(m *rewindNode) bool { return m.then.dir != m.now.dir })
			if moved < 0 { // only a damaged catalog has a cycle already
				n.then.dir = RootNodeID
			} else {
				p.keepPlace(chain[i+moved])
			}
			return true
		}
		chain = append(chain, n)
	}
	return false
}
