package catalog

import "slices"

// Outline summarizes a small file tree, so that a search can skip a tree in which it would find
// nothing. It covers all entries, including those that some readers may not see. It is immutable.
type Outline struct {
	// NewestModTime is the latest [Entry.ModTime], in Unix milliseconds.
	NewestModTime int64
	// PropNames lists the properties that any entry has.
	PropNames []string
	// HiddenDirs lists the directories at the top of the tree whose names begin with a dot.
	HiddenDirs []string
	// Names lists the names of all entries below a small shared folder. It is nil for any other tree.
	Names []string
}

// maxOutlineNames is the number of entries up to which an outline has their names.
const maxOutlineNames = 32

// OutlineOf returns the outline of the root or of a shared folder or file, given its digest as in
// [SharedEntry]. isComplete is false if the tree has more than maxEntries entries. isCurrent is false
// if the tree has another digest, and the other results are then zero.
func (v View) OutlineOf(top NodeID, digest Digest, maxEntries int) (o Outline, isComplete, isCurrent bool) {
	if top != RootNodeID {
		e, exists := v.EntryByNodeID(top)
		if !exists {
			return Outline{}, false, false
		}
		o.add(e)
		top = e.Node
		if !e.IsDir && (FileView{file: e}).root().SubtreeDigest == digest {
			return o, true, true
		}
	}
	if !v.HasDigest(top, digest) {
		return Outline{}, false, false
	}
	return o.withEntriesBelow(v, top, maxEntries)
}

func (o Outline) withEntriesBelow(v View, top NodeID, maxEntries int) (_ Outline, isComplete, isCurrent bool) {
	if top != RootNodeID {
		o.Names = []string{}
	}
	for dirs := []NodeID{top}; len(dirs) > 0; dirs = dirs[1:] {
		for e := range v.dirEntries(dirs[0]) {
			maxEntries--
			if maxEntries < 0 {
				return Outline{}, false, true
			}
			if e.Name == "" { // the root's own row
				continue
			}
			o.add(e)
			if o.Names != nil && len(o.Names) < maxOutlineNames {
				o.Names = append(o.Names, e.Name)
			} else {
				o.Names = nil
			}
			if e.IsDir {
				dirs = append(dirs, e.Node)
			}
			if e.IsDir && dirs[0] == top && e.Name[0] == '.' {
				o.HiddenDirs = append(o.HiddenDirs, e.Name)
			}
		}
	}
	return o, true, true
}

func (o *Outline) add(e Entry) {
	o.NewestModTime = max(o.NewestModTime, e.ModTime)
	for name := range e.DeadProps {
		if at, isListed := slices.BinarySearch(o.PropNames, name); !isListed {
			o.PropNames = slices.Insert(o.PropNames, at, name)
		}
	}
}

// RetainsNothing reports whether the space has an empty trash and no old versions that take space.
func (v View) RetainsNothing() bool {
	for range v.Reader.Scan([]byte{tableTrash}, nil) {
		return false
	}
	return v.Stats().RetainedBytes == 0
}
