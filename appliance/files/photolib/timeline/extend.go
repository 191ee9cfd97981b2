package timeline

import (
	"maps"
	"slices"

	"redhen/appliance/files/photolib/thumbstore"
	"redhen/provision/sortedslice"
)

// An update does not copy the large arrays of an index. The new index shares them with the old one, and
// appends the rebuilt files and items beyond the end that the old index knows. What they replace stays
// in the arrays until the next whole build, but no path and no section leads to it.

// spareFiles returns for how many appended files a whole build reserves memory.
func spareFiles(fileCount int) int { return fileCount / 32 }

// minAppendedFiles is the number of files that can be appended even to a small index.
const minAppendedFiles = 500

// extend completes pi with the items of old, except those that have a file with one of the global
// indexes in replaced, and with all items of excerpt. It may be called only once for each old index.
func (pi *photoIndex) extend(old *photoIndex, replaced []int32, excerpt *photoIndex) *photoIndex {
	firstFile, firstItem := int32(len(old.roleOfFile)), int32(len(old.items))
	pi.lineage = lineage{old.lineage.build, old.lineage.updateCount + 1}
	pi.latestMerge.Store(old.latestMerge.Swap(nil))
	pi.room = old.room - len(excerpt.roleOfFile)
	pi.folders = append(old.folders, excerpt.folders...)
	pi.firstFileIndex = maps.Clone(old.firstFileIndex)
	for f, first := range excerpt.firstFileIndex {
		pi.firstFileIndex[f] = firstFile + first
	}
	pi.items = append(old.items, excerpt.items...)
	pi.itemIndexOfFile = appendIndexes(old.itemIndexOfFile, excerpt.itemIndexOfFile, firstItem)
	pi.nextFileOfItem = appendIndexes(old.nextFileOfItem, excerpt.nextFileOfItem, firstFile)
	pi.roleOfFile = append(old.roleOfFile, excerpt.roleOfFile...)
	pi.facts = append(old.facts, excerpt.facts...)
	if old.keywordsOfFile != nil || excerpt.keywordsOfFile != nil {
		pi.keywordsOfFile = append(old.allKeywords(), excerpt.allKeywords()...)
	}
	pi.extendLists(old, replaced, excerpt)
	pi.extendSections(old, replaced, excerpt)
	return pi.withLazyIndexes()
}

// appendIndexes appends indexes to list, and adds offset to those that are not negative.
func appendIndexes(list, indexes []int32, offset int32) []int32 {
	for _, i := range indexes {
		if i >= 0 {
			i += offset
		}
		list = append(list, i)
	}
	return list
}

func (pi *photoIndex) allKeywords() []thumbstore.Keywords {
	if pi.keywordsOfFile == nil {
		return make([]thumbstore.Keywords, len(pi.roleOfFile))
	}
	return pi.keywordsOfFile
}

func (pi *photoIndex) extendLists(old *photoIndex, replaced []int32, excerpt *photoIndex) {
	isReplaced := map[fileRef]bool{}
	for _, n := range replaced {
		isReplaced[old.fileAt(n)] = true
	}
	appendKept := func(list, earlier []fileRef) []fileRef {
		list = slices.Grow(list, len(earlier))
		for _, r := range earlier {
			if !isReplaced[r] {
				list = append(list, r)
			}
		}
		return list
	}
	pi.filesWithoutMetadata = appendKept(excerpt.filesWithoutMetadata, old.filesWithoutMetadata)
	pi.outdatedFiles = appendKept(excerpt.outdatedFiles, old.outdatedFiles)
	pi.outsideWithoutThumbnail = append(appendKept(nil, old.outsideWithoutThumbnail), excerpt.outsideWithoutThumbnail...)
	pi.duplicateGroups = slices.Grow(excerpt.duplicateGroups, len(old.duplicateGroups))
	for _, group := range old.duplicateGroups {
		if !isReplaced[group[0]] {
			pi.duplicateGroups = append(pi.duplicateGroups, group)
		}
	}
	if known := old.screenshots.Load(); known != nil {
		all := appendKept(excerpt.screenshotFiles(), *known)
		pi.screenshots.Store(&all)
	}
}

func (pi *photoIndex) extendSections(old *photoIndex, replaced []int32, excerpt *photoIndex) {
	var removed [len(pi.sections)][]int32
	for _, n := range replaced {
		if at := old.itemIndexOfFile[n]; at != noItem {
			v := old.items[at].visibility
			removed[v] = append(removed[v], at)
		}
	}
	compare := func(a, b int32) int { return compareNewestFirst(&pi.items[a], &pi.items[b]) }
	for v := range pi.sections {
		added := appendIndexes(nil, excerpt.sections[v].allIndexes(), int32(len(old.items)))
		pi.sections[v] = newTimeline(pi, sortedslice.Replace(old.sections[v].allIndexes(), removed[v], added, compare))
	}
}

// allIndexes returns selectedIndexes, also if the timeline has all items. The result is never nil, and
// must not be modified.
func (o *Timeline) allIndexes() []int32 {
	if o.selectedIndexes != nil {
		return o.selectedIndexes
	}
	indexes := make([]int32, o.Len())
	for i := range indexes {
		indexes[i] = int32(i)
	}
	return indexes
}
