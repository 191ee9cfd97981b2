package catalog

import (
	"cmp"
	"path"
	"slices"
	"strings"
)

const (
	// burstGapMillis is the longest pause within a burst.
	burstGapMillis = 5 * 60_000
	// burstsListed is how many of the newest bursts, and how many of the largest, are listed.
	burstsListed = 6
)

// Burst is a run of overwrites, renames and deletions without a long pause. New files do not count.
// Its times are dates in Unix milliseconds, and a rewind to Start-1 undoes it.
type Burst struct {
	Start     int64 `cbor:"1,keyasint"`
	End       int64 `cbor:"2,keyasint"`
	FileCount int   `cbor:"3,keyasint"`
	IsRewind  bool  `cbor:"4,keyasint,omitempty"` // a rewind made the changes; known from format level 4 on
	// HiddenCount is how many of the files were deleted and then emptied from the trash.
	HiddenCount int    `cbor:"5,keyasint,omitempty"`
	Folder      string `cbor:"6,keyasint,omitempty"` // the deepest folder that has all changes; "" is the root
}

// burstEvent is one change that counts towards a burst.
type burstEvent struct {
	node      NodeID
	date      int64
	fileCount int32
	isRewind  bool
	isHidden  bool
	folder    string
}

// Bursts returns the newest and the largest bursts in the folder q.Path after q.Time, newest first.
// It reads the history, the trash and the keys of old versions, but not the tree.
func (v View) Bursts(q RewindRequest, now Clock) ([]Burst, error) {
	folder, err := v.Stat(q.Path)
	if err != nil {
		return nil, err
	}
	f := burstFinder{View: v, request: q, now: now, isInFolder: map[NodeID]bool{RootNodeID: false}, paths: map[NodeID]string{RootNodeID: ""}}
	f.isInFolder[folder.Node] = true
	f.findRewoundFiles()
	f.findHiddenNodes()
	seen := map[NodeID]bool{}
	for _, table := range []byte{tableNodeHistory, tableVersions, tableTrash} {
		for k := range v.Reader.Scan([]byte{table}, nil) {
			n := NodeID(k[1:])
			if table == tableTrash {
				n = NodeID(k[len(k)-len(n):])
			}
			if !seen[n] {
				seen[n] = true
				f.addEvents(n)
			}
		}
	}
	return selectBursts(groupBursts(f.events)), nil
}

// burstFinder holds the working data of [View.Bursts].
type burstFinder struct {
	View
	request    RewindRequest
	now        Clock
	isInFolder map[NodeID]bool   // cache of contains
	paths      map[NodeID]string // cache of folderPath
	hidden     map[NodeID]bool   // the nodes that were emptied from the trash
	// rewound holds the files that a rewind has removed, under their names with and without each
	// extension.
	rewound map[place]upload
	events  []burstEvent
}

// upload holds the creation date and the size of a file.
type upload struct{ date, size int64 }

// findRewoundFiles fills f.rewound, so that a burst keeps its start after an interrupted rewind.
func (f *burstFinder) findRewoundFiles() {
	f.rewound = map[place]upload{}
	for k, b := range f.Reader.Scan([]byte{tableNodeHistory}, nil) {
		var c nodeChange
		if decode(k, b, &c); !c.IsRewind {
			continue
		}
		if e, at, ok := f.retainedEntry(NodeID(k[1:])); ok && at.RemovedAt != 0 {
			for name := e.Name; name != ""; name = name[:max(strings.LastIndexByte(name, '.'), 0)] {
				f.rewound[place{dir: e.Dir, name: name}] = upload{e.CreatedAt, e.Size}
			}
		}
	}
}

func (f *burstFinder) findHiddenNodes() {
	f.hidden = map[NodeID]bool{}
	for k, b := range f.Reader.Scan([]byte{tableTrash}, nil) {
		var r TrashEntry
		if decode(k, b, &r); r.IsHidden {
			f.hidden[r.Entry.Node] = true
		}
	}
}

// folderPath returns the current path of a directory, or its last path if it was removed.
func (f *burstFinder) folderPath(dir NodeID) string {
	if _, known := f.paths[dir]; !known {
		at, _ := f.locationOf(dir)
		f.paths[dir] = path.Join(f.folderPath(at.Dir), at.Name)
	}
	return f.paths[dir]
}

// commonFolder returns the deepest folder that is or contains both a and b.
func commonFolder(a, b string) string {
	for a != "" && a != b && !strings.HasPrefix(b, a+"/") {
		a = a[:max(strings.LastIndexByte(a, '/'), 0)]
	}
	return a
}

// contains reports whether a directory is the requested folder or lies below it.
func (f *burstFinder) contains(dir NodeID) bool {
	is, known := f.isInFolder[dir]
	if !known {
		at, _ := f.locationOf(dir) // a purged directory counts as a part of the root
		is = !f.request.excludes(at) && f.contains(at.Dir)
		f.isInFolder[dir] = is
	}
	return is
}

func (f *burstFinder) addEvents(n NodeID) {
	e, at, ok := f.retainedEntry(n)
	if !ok || f.request.excludes(at) {
		return
	}
	l := f.timelineOf(e, at, f.request.Time, f.now)
	for i, c := range l.changes {
		after := l.current
		if i+1 < len(l.changes) {
			after = l.changes[i+1].Before
		}
		if c.Date <= f.request.Time || !f.contains(c.Before.Dir) || !c.IsRewind && !isDestructive(e, c, after) {
			continue
		}
		event := burstEvent{n, c.Date, 1, c.IsRewind, f.hidden[n], f.folderPath(c.Before.Dir)}
		switch isRemoval := after.RemovedAt != 0; {
		case e.IsDir && (isRemoval || c.Before.RemovedAt != 0):
			event.fileCount = 0
			for range f.walkFiles(e) {
				event.fileCount++
			}
		case isRemoval && !c.IsRewind:
			event.date = max(f.replacementDate(e, c), f.request.Time+1)
		}
		f.events = append(f.events, event)
	}
}

// isDestructive reports whether the change c, which led to the state after, overwrote, renamed or
// deleted the entry e. The steps by which programs upload a new file do not count: they create an
// empty file or one with a temporary name first.
func isDestructive(e Entry, c nodeChange, after nodeState) bool {
	before, ext := c.Before, strings.ToLower(path.Ext(c.Before.Name))
	isRenamed := before.Dir != after.Dir || before.Name != after.Name
	isTemporary := before.Size == 0 && !e.IsDir || strings.ContainsAny(before.Name[:1], ".~") ||
		slices.Contains([]string{".tmp", ".part", ".partial", ".filepart", ".crdownload"}, ext) ||
		before.Name != after.Name && strings.HasPrefix(before.Name, after.Name)
	if before.RemovedAt != 0 || isTemporary && c.Date-e.CreatedAt < millisPerDay {
		return false
	}
	return isRenamed || after.RemovedAt != 0 || !before.hasSameContent(after)
}

// replacementDate returns when the replacement of a deleted file was uploaded, or else the date of
// the deletion c. Ransomware may upload "NAME.locked" before it deletes NAME, and a rewind should
// remove that file too.
func (f *burstFinder) replacementDate(e Entry, c nodeChange) int64 {
	key, candidates := f.nameKeyFor(c.Before.Dir, c.Before.Name), []upload{f.rewound[place{dir: c.Before.Dir, name: c.Before.Name}]}
	for _, k := range append(f.firstKeys(append(slices.Clip(key), '.'), nil, 4), key) {
		var next Entry
		if f.get(k, &next) {
			candidates = append(candidates, upload{next.CreatedAt, next.Size})
		}
	}
	for _, u := range candidates {
		if u.size >= c.Before.Size && u.date > max(e.CreatedAt, c.Date-burstGapMillis) {
			return min(u.date, c.Date)
		}
	}
	return c.Date
}

// groupBursts returns the bursts of the events, oldest first. A file counts once in a burst, so
// that a document which is saved every minute does not join the bursts of a whole day.
func groupBursts(events []burstEvent) (bursts []Burst) {
	slices.SortFunc(events, func(a, b burstEvent) int { return cmp.Compare(a.date, b.date) })
	open := map[bool]int{}          // by IsRewind, the position of the last burst, counted from 1
	countedIn := map[NodeID]int32{} // the position of the last burst in which a node was counted
	for _, e := range events {
		if i := open[e.isRewind]; i == 0 || e.date-bursts[i-1].End > burstGapMillis {
			bursts = append(bursts, Burst{Start: e.date, End: e.date, IsRewind: e.isRewind, Folder: e.folder})
			open[e.isRewind] = len(bursts)
		}
		if i := open[e.isRewind]; countedIn[e.node] != int32(i) {
			b := &bursts[i-1]
			countedIn[e.node], b.End, b.FileCount = int32(i), e.date, b.FileCount+int(e.fileCount)
			if b.Folder = commonFolder(b.Folder, e.folder); e.isHidden {
				b.HiddenCount += int(e.fileCount)
			}
		}
	}
	return slices.DeleteFunc(bursts, func(b Burst) bool { return b.FileCount == 0 })
}

// selectBursts keeps the newest bursts and the largest of the others, newest first.
func selectBursts(bursts []Burst) []Burst {
	slices.Reverse(bursts)
	if len(bursts) > 2*burstsListed {
		slices.SortStableFunc(bursts[burstsListed:], func(a, b Burst) int { return cmp.Compare(b.FileCount, a.FileCount) })
		bursts = slices.Clone(bursts[:2*burstsListed])
		slices.SortFunc(bursts, func(a, b Burst) int { return cmp.Compare(b.Start, a.Start) })
	}
	return bursts
}
