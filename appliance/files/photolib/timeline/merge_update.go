package timeline

import (
	"iter"
	"slices"

	"redhen/appliance/media/photometa"
	"redhen/provision/sortedslice"
)

// lineage identifies an index among those that descend from one whole build. They share their items,
// and a later one only has more of them.
type lineage struct {
	build       *byte // unique to the whole build
	updateCount int
}

func (l lineage) descendsFrom(earlier lineage) bool {
	return l.build == earlier.build && l.updateCount >= earlier.updateCount
}

// canFollow reports whether the merged timeline o, which has no items yet, can be derived from an
// earlier result of [Timeline.With]. earlier may be nil.
func (o *Timeline) canFollow(earlier *Timeline) bool {
	if earlier == nil || !o.index.lineage.descendsFrom(earlier.index.lineage) {
		return false
	}
	return slices.EqualFunc(o.sources, earlier.sources, func(s, was *Shared) bool {
		return s.Name == was.Name && s.Since.Equal(was.Since) && s.index.lineage.descendsFrom(was.index.lineage)
	})
}

// followMerge returns the selectedIndexes of the merged timeline o. It decides again only about the items
// that have changed since earlier, and about those with the same contents.
func (o *Timeline) followMerge(earlier *Timeline) []int32 {
	var u mergeUpdate
	u.compareIndexes(0, o.index, earlier.index)
	for n, s := range o.sources {
		u.compareIndexes(n+1, s.index, earlier.sources[n].index)
	}
	if len(u.changed.keys) == 0 {
		return earlier.selectedIndexes
	}
	seen := map[uint64]bool{}
	var added []int32
	for at, m := range u.affectedItems(0, o.index) {
		seen[m.contentHash] = true
		if m.visibility == photometa.Visible {
			added = append(added, at)
		}
	}
	for n, s := range o.sources {
		for selected, m := range u.affectedItems(n+1, s.index) {
			if s.contains(m) && (m.contentHash == 0 || !seen[m.contentHash]) {
				seen[m.contentHash] = n < len(o.sources)-1 // nothing is compared with the last source
				added = append(added, selected)
			}
		}
	}
	kept := slices.DeleteFunc(slices.Clone(earlier.selectedIndexes), func(selected int32) bool { return u.changed.has(uint32(selected)) })
	return sortedslice.Replace(kept, nil, added, o.compareSelected)
}

// mergeUpdate collects what has changed in the indexes of a merged timeline.
type mergeUpdate struct {
	changed  keySet[uint32] // items in the form of selectedIndexes
	contents keySet[uint64] // the known contents of the items that were added or removed
}

// compareIndexes records the items that only one of two states of a source's index has. The own index
// has the number 0.
func (u *mergeUpdate) compareIndexes(number int, pi, earlier *photoIndex) {
	if pi == earlier {
		return
	}
	note := func(at int32) {
		u.changed.add(uint32(number<<itemIndexBits) | uint32(at))
		if content := pi.items[at].contentHash; content != 0 {
			u.contents.add(content)
		}
	}
	for v, section := range pi.sections {
		was := earlier.sections[v].allIndexes()
		for _, at := range section.allIndexes() {
			if int(at) >= len(earlier.items) {
				note(at)
				continue
			}
			for ; was[0] != at; was = was[1:] { // the remaining items keep their order
				note(was[0])
			}
			was = was[1:]
		}
		for _, at := range was {
			note(at)
		}
	}
}

// affectedItems iterates over the items of an index that are new or have a changed content, in the form
// of selectedIndexes. It counts them as changed.
func (u *mergeUpdate) affectedItems(number int, pi *photoIndex) iter.Seq2[int32, *gridItem] {
	return func(yield func(int32, *gridItem) bool) {
		for at, m := range pi.allItems() {
			selected := int32(number<<itemIndexBits) | at
			if !u.contents.has(m.contentHash) && !u.changed.has(uint32(selected)) {
				continue
			}
			u.changed.add(uint32(selected))
			if !yield(selected, m) {
				return
			}
		}
	}
}
