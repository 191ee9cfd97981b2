package timeline

import (
	"iter"

	"redhen/appliance/media/photometa"
)

// Section returns all items that have the given visibility, regardless of the filter and the
// section of o. An item has the strictest visibility of any of its files.
func (o *Timeline) Section(v photometa.Visibility) *Timeline {
	return o.index.sections[min(v, photometa.Hidden)]
}

// VisibilityOf returns the section of the item to which the file at path belongs. It returns
// Visible if there is no such item.
func (o *Timeline) VisibilityOf(path string) photometa.Visibility {
	if at, ok := o.index.findItem(path); ok {
		return o.index.items[at].visibility
	}
	return photometa.Visible
}

// allItems iterates over the items of all sections, and yields their indexes in pi.items.
func (pi *photoIndex) allItems() iter.Seq2[int32, *gridItem] {
	return func(yield func(int32, *gridItem) bool) {
		for _, section := range pi.sections {
			for i := range section.Len() {
				if at := section.unfilteredIndex(i); !yield(at, &pi.items[at]) {
					return
				}
			}
		}
	}
}

// splitSections creates one timeline for each visibility. No timeline spans several sections, so no
// query can return a hidden photo by accident.
func (pi *photoIndex) splitSections() {
	selected := [len(pi.sections)][]int32{make([]int32, 0, len(pi.items)), {}, {}}
	for i := range pi.items {
		v := pi.items[i].visibility
		selected[v] = append(selected[v], int32(i))
	}
	if len(selected[photometa.Visible]) == len(pi.items) {
		selected[photometa.Visible] = nil
	}
	for v := range pi.sections {
		pi.sections[v] = newTimeline(pi, selected[v])
	}
}

// hideUnreadRelatives covers the time until new files have been read and can be grouped. A file
// that may turn out to be a copy or a companion of a hidden or archived file, judging by its size
// or its name, gets that file's visibility meanwhile. It adds the sizes of the builder's own
// hidden and archived files to bySize.
func (b *timelineBuilder) hideUnreadRelatives(bySize map[int64]photometa.Visibility) {
	if len(b.filesWithoutMetadata) == 0 {
		return
	}
	for i := range b.fileItems {
		if m := &b.fileItems[i]; m.visibility != photometa.Visible {
			size := m.primaryFile().resolve().size
			bySize[size] = max(bySize[size], m.visibility)
		}
	}
	for _, r := range b.filesWithoutMetadata {
		m := &b.fileItems[b.globalFileIndex(r)]
		m.visibility = max(m.visibility, bySize[r.resolve().size])
	}
	for _, f := range b.folders {
		b.forEachCandidate(f, func(file, target int32, match nameMatch) {
			if match != sidecarName && !b.hasMetadata(file, target) {
				strictest := max(b.fileItems[file].visibility, b.fileItems[target].visibility)
				b.fileItems[file].visibility, b.fileItems[target].visibility = strictest, strictest
			}
		})
	}
}
