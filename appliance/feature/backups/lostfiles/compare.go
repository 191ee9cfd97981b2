package lostfiles

import (
	"encoding/binary"
	"iter"
	"path"
	"slices"
	"strings"

	"redhen/appliance/files/audience"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/catalog"
)

// The first bytes of the keys of a space's state, as package catalog defines them.
const (
	outcomesTable = 0x17 // the length of a box's ID, that ID, an incarnation and a sequence number
	floorsTable   = 0x18 // the same without the number; outcomes below the stored number are forgotten
)

const listPageSize = 500

// comparison compares a space in a backup with its current state.
type comparison struct {
	saved, live catalog.View
	// isRestarted means that the live state has started without files, and so shares no history with the
	// saved one.
	isRestarted bool
	// isRepaired means that the live state was damaged, and may lack the effect of any write.
	isRepaired bool
	unreadable []string // the paths whose contents the backup lacks
	// onPresent, unless nil, is called for each lost file or object that is already back.
	onPresent func()
	// mayHaveLostChange reports whether a lost write may have changed a node. It is set by changes.
	mayHaveLostChange func(catalog.NodeID) bool
}

// trustsWrites reports whether the live state has the effect of every write that it calls committed.
func (c comparison) trustsWrites() bool { return !c.isRestarted && !c.isRepaired }

func (c comparison) notePresent() {
	if c.onPresent != nil {
		c.onPresent()
	}
}

// nodeState is [catalog.View.NodeState] of the live state. A node that has lost its name or place in a
// repair counts as unknown.
func (c comparison) nodeState(n catalog.NodeID) (isKnown, isLive bool) {
	isKnown, isLive = c.live.NodeState(n)
	if isLive && c.isRepaired {
		if at, _ := c.live.Path(n); strings.HasPrefix(at, "/"+catalog.LostAndFoundDirName+"/") {
			return false, false
		}
	}
	return isKnown, isLive
}

// change brings back one file, directory or object.
type change struct {
	entry catalog.Entry // zero for an object; see [comparison.withContent]
	path  string        // where it belongs now
	// replaces is the ETag of the live file if that is an earlier version of the entry.
	replaces string
	object   *catalog.Object
	// leavesOutOfPhotos marks a live directory that a lost write had left out of Photos.
	leavesOutOfPhotos bool
}

func (c change) size() int64 {
	if c.object != nil {
		return c.object.Size
	}
	return c.entry.Size
}

// lostWrites describes the writes that only the saved state has.
type lostWrites struct {
	nodes      []catalog.NodeID // that they have changed
	countByBox map[ident.BoxID]int
	// hasForgotten means that the saved state no longer says what some of them have changed.
	hasForgotten bool
}

func (w lostWrites) isEmpty() bool { return len(w.countByBox) == 0 && !w.hasForgotten }

// parseWriteID returns the write in a key of outcomesTable.
func parseWriteID(key []byte) (catalog.WriteID, bool) {
	if len(key) < 2 || len(key) != 2+int(key[1])+16 {
		return catalog.WriteID{}, false
	}
	numbers := key[len(key)-16:]
	return catalog.WriteID{
		Box:         ident.BoxID(key[2 : len(key)-16]),
		Incarnation: binary.BigEndian.Uint64(numbers),
		Seq:         binary.BigEndian.Uint64(numbers[8:]),
	}, true
}

// findLostWrites reads only two small tables, so a space that has lost nothing costs little.
func (c comparison) findLostWrites() lostWrites {
	w := lostWrites{countByBox: map[ident.BoxID]int{}, hasForgotten: !c.trustsWrites()}
	if w.hasForgotten {
		return w
	}
	for key, value := range c.saved.Reader.Scan([]byte{outcomesTable}, nil) {
		var out catalog.Outcome
		if id, ok := parseWriteID(key); ok && !c.live.IsCommitted(id) && wire.Unmarshal(value, &out) == nil {
			w.countByBox[id.Box]++
			w.nodes = append(w.nodes, out.Node)
		}
	}
	for key := range c.saved.Reader.Scan([]byte{floorsTable}, nil) {
		id, ok := parseWriteID(slices.Concat(key, make([]byte, 8)))
		if floor := c.saved.DedupFloor(id); ok && floor > 1 {
			id.Seq = floor - 1
			w.hasForgotten = w.hasForgotten || !c.live.IsCommitted(id)
		}
	}
	return w
}

// changes yields what the live state lacks, and each directory before its entries. It leaves out
// deletions, moves and changes of properties, which cost no data. It makes an exception for leaving a
// directory out of Photos, because a partner would otherwise get the photos that return to it.
func (c comparison) changes(w lostWrites) iter.Seq[change] {
	c.mayHaveLostChange = func(n catalog.NodeID) bool { return w.hasForgotten || slices.Contains(w.nodes, n) }
	return func(yield func(change) bool) {
		if w.isEmpty() {
			return
		}
		if w.hasForgotten {
			_ = c.walk(catalog.RootNodeID, "/", yield) && c.walkObjects(yield)
		} else {
			_ = c.visitNodes(w.nodes, yield) && c.walkObjects(yield)
		}
	}
}

// walk yields the changes below a saved directory, which belongs at the path dest.
func (c comparison) walk(dir catalog.NodeID, dest string, yield func(change) bool) bool {
	for after := ""; ; {
		list := c.saved.List(dir, after, listPageSize)
		for _, e := range list {
			if !c.visit(e, dest, yield) || e.IsDir && !c.walk(e.Node, c.destinationOf(e, dest), yield) {
				return false
			}
		}
		if len(list) < listPageSize {
			return true
		}
		after = list[len(list)-1].Name
	}
}

// visitNodes yields the changes of some nodes and of the directories above them.
func (c comparison) visitNodes(nodes []catalog.NodeID, yield func(change) bool) bool {
	destinations := map[catalog.NodeID]string{catalog.RootNodeID: "/"}
	isWanted := true
	var visit func(catalog.NodeID) (dest string)
	visit = func(n catalog.NodeID) string {
		if dest, isVisited := destinations[n]; isVisited {
			return dest
		}
		e, isLive := c.saved.EntryByNodeID(n)
		if isLive {
			parent := visit(e.Dir)
			isWanted = isWanted && c.visit(e, parent, yield)
			destinations[n] = c.destinationOf(e, parent)
		}
		return destinations[n]
	}
	for i := 0; i < len(nodes) && isWanted; i++ {
		visit(nodes[i])
	}
	return isWanted
}

// destinationOf returns where an entry belongs, given where its saved directory does. An entry follows a
// move that only the live state has. If its own move or that of a directory above it is lost, it does not
// follow the live node, because the user may have taken that out of a shared folder.
func (c comparison) destinationOf(e catalog.Entry, parent string) string {
	_, isLive := c.nodeState(e.Node)
	hasLostMove := c.trustsWrites() && !e.LocationVersion.IsZero() && !c.live.IsCommitted(e.LocationVersion)
	if !isLive || hasLostMove {
		return path.Join(parent, e.Name)
	}
	if current, _ := c.live.EntryByNodeID(e.Node); current.Dir == e.Dir {
		return path.Join(parent, current.Name)
	}
	at, _ := c.live.Path(e.Node)
	return at
}

// isLost reports whether the live state has never had the version of an entry.
func (c comparison) isLost(e catalog.Entry) bool {
	if c.trustsWrites() {
		return !c.live.IsCommitted(e.VersionID)
	}
	isKnown, isLive := c.nodeState(e.Node) // after a restart, a box that has returned may have brought it
	if c.isRepaired && isLive && !e.IsDir {
		return !slices.ContainsFunc(c.live.Versions(e.Node), func(v catalog.FileVersion) bool { return v.ID == e.VersionID })
	}
	return !isKnown
}

// visit yields the change for an entry, if it needs one.
func (c comparison) visit(e catalog.Entry, parent string, yield func(change) bool) bool {
	dest := c.destinationOf(e, parent)
	if e.IsDir {
		ch, isNeeded := c.changeOfDir(e, dest)
		return !isNeeded || yield(ch)
	}
	ch, isNeeded := c.changeOfFile(e, dest)
	return !isNeeded || yield(ch)
}

// changeOfDir returns a change for every directory that is not at dest, so that it gets its properties
// back if a file needs it.
func (c comparison) changeOfDir(e catalog.Entry, dest string) (_ change, isNeeded bool) {
	_, isLive := c.nodeState(e.Node)
	if at, _ := c.live.Path(e.Node); !isLive || at != dest {
		return change{entry: e, path: dest}, true
	}
	leftOut := e.DeadProps[audience.NotInPhotosProp]
	if leftOut == nil || !c.mayHaveLostChange(e.Node) {
		return change{}, false
	}
	e.DeadProps = map[string][]byte{audience.NotInPhotosProp: leftOut}
	return change{entry: e, path: dest, leavesOutOfPhotos: true}, true
}

func (c comparison) changeOfFile(e catalog.Entry, dest string) (_ change, isNeeded bool) {
	if !c.isLost(e) || c.isUnreadable(e) {
		return change{}, false
	}
	ch := change{entry: e, path: dest}
	current, err := c.live.Stat(dest)
	if err != nil {
		return ch, true
	}
	if c.hasContent(dest, c.withContent(ch).entry) {
		c.notePresent()
		return change{}, false
	}
	if current.Node == e.Node && c.saved.IsCommitted(current.VersionID) {
		ch.replaces = space.Info{VersionID: current.VersionID}.ETag()
	}
	// Of two changes to a record file, such as an event in a calendar, only the later one counts.
	return ch, ch.replaces != "" || e.RecordChangedAt == 0
}

// withContent adds the content of a file, which can cost a download.
func (c comparison) withContent(ch change) change {
	if ch.object == nil && !ch.entry.IsDir {
		ch.entry, _ = c.saved.EntryByNodeID(ch.entry.Node)
	}
	return ch
}

func (c comparison) isUnreadable(e catalog.Entry) bool {
	if len(c.unreadable) == 0 {
		return false
	}
	at, _ := c.saved.Path(e.Node)
	return slices.Contains(c.unreadable, at) || slices.Contains(c.unreadable, strings.TrimPrefix(at, "/"))
}

// hasContent reports whether an earlier attempt or an upload has brought a file back: to its path, to a
// numbered variant of that, or as a version that has been replaced since.
func (c comparison) hasContent(dest string, e catalog.Entry) bool {
	dir, name := path.Split(dest)
	for n := 1; ; n++ {
		current, err := c.live.Stat(dir + space.NumberedName(name, n))
		if err != nil {
			return false
		}
		for i, v := range c.live.Versions(current.Node) {
			isLater := i == 0 || !c.trustsWrites() || !c.saved.IsCommitted(v.ID)
			if isLater && v.Content.Equal(e.Content) {
				return true
			}
		}
	}
}

// walkObjects yields the lost objects of a bucket whose key is free, or has an earlier version.
func (c comparison) walkObjects(yield func(change) bool) bool {
	for q := (catalog.ObjectQuery{Prefix: catalog.ObjectPrefix, Full: true}); ; {
		page := c.saved.ListObjects(q)
		for _, o := range page.Objects {
			if c.trustsWrites() && c.live.IsCommitted(o.Version) {
				continue
			}
			current, exists := c.live.Object(o.Name)
			if exists && current.ETag == o.ETag && current.Version != o.Version {
				c.notePresent()
			}
			isEarlier := exists && !c.isRestarted && current.ETag != o.ETag && c.saved.IsCommitted(current.Version)
			if (!exists || isEarlier) && !yield(change{object: &o, replaces: current.ETag}) {
				return false
			}
		}
		if page.Next == "" {
			return true
		}
		q.After = page.Next
	}
}
