package timeline

import (
	"maps"
	"slices"
	"time"

	"redhen/appliance/files/photolib/thumbstore"
	"redhen/appliance/media/photometa"
)

// Update returns the same timeline as [Build] does for the tree t. It takes from o the items that
// the changes since then cannot have affected. o must have been built from the same metadata source,
// or be nil. o itself remains valid and unchanged.
func (o *Timeline) Update(t *Tree, metadata MetadataSource, zone *time.Location) *Timeline {
	var earlier *photoIndex
	if o != nil {
		earlier = o.index
	}
	return updateIndex(earlier, t, metadata, zone, t.libraryFiles()).asLibrary()
}

// updateIndex returns an index with the same items as that of a whole build. earlier may be nil.
func updateIndex(earlier *photoIndex, t *Tree, metadata MetadataSource, zone *time.Location, files fileSet) *photoIndex {
	next := newPhotoIndex(t, metadata, zone, files)
	if earlier == nil {
		return newBuilder(next).build()
	}
	next.latestOthers = earlier.latestOthers
	if u := (&indexUpdate{old: earlier, next: next}); !u.run() {
		newBuilder(next).build()
	}
	return next
}

// indexUpdate derives an index from an earlier one. It selects the changed files and all files that they
// can influence, builds an excerpt of only those, and takes all other items from the old index. The rules
// for dates, companions and duplicates thus exist only once.
//
// Unless a comment says otherwise, a file is given by its position in the new tree.
type indexUpdate struct {
	old, next *photoIndex
	// oldIndex holds for each file its global index in old, or noFile if it is new or has changed.
	oldIndex []int32
	changed  []int32 // the files that are new or have changed
	replaced []int32 // the global indexes in old of the changed and the removed files

	affected selection           // the files whose items are rebuilt
	newFacts map[int32]fileFacts // of the files whose facts in old may be missing or outdated
	readKeys []thumbstore.Key    // of all files in the excerpts
	home     homeZone

	builtKeys *keyFilter // see photoIndex.builtKeys
}

// run completes u.next. It returns false, and leaves u.next as it is, if that takes a whole build.
func (u *indexUpdate) run() bool {
	changedKeys, ok := u.changedKeysSince(u.old.metadataCount)
	if !ok || !u.old.canBeUpdatedIn(u.next.zone) {
		return false
	}
	u.compareTrees()
	u.noteChangedMetadata(changedKeys)
	if max(len(u.changed), len(u.replaced)) > u.old.room {
		return false
	}
	u.selectChangedFiles()
	u.builtKeys = u.old.builtKeys
	if u.builtKeys == nil {
		u.builtKeys = newKeyFilter(u.old.facts)
	}
	if !u.selectRelated(&u.affected) || !u.convertTimes() || !u.selectRelated(&u.affected) {
		return false
	}
	files := u.affected.sorted()
	excerpt := u.buildItems(files)
	if !u.canUse(excerpt) || !u.old.isExtended.CompareAndSwap(false, true) {
		return false
	}
	for i, file := range files {
		if u.oldIndex[file] != noFile {
			u.replaced = append(u.replaced, u.oldIndex[file])
		}
		u.oldIndex[file] = int32(len(u.old.roleOfFile) + i)
	}
	u.next.indexByPosition = u.oldIndex
	u.next.home = u.home
	u.next.builtKeys = u.builtKeys
	u.next.extend(u.old, u.replaced, excerpt)
	return true
}

func (pi *photoIndex) canBeUpdatedIn(zone *time.Location) bool {
	return pi.zone == zone && !pi.hasUnreadConcealedFile
}

func (u *indexUpdate) changedKeysSince(count uint64) (*keySet[thumbstore.Key], bool) {
	keys, ok := u.next.metadata.ChangedSince(count)
	set := &keySet[thumbstore.Key]{}
	for _, key := range keys {
		set.add(key)
	}
	return set, ok
}

// compareTrees fills in oldIndex, changed and replaced.
func (u *indexUpdate) compareTrees() {
	u.oldIndex = make([]int32, len(u.next.included))
	oldFolders := make(map[string]*folderNode, len(u.old.positions.folders))
	for _, f := range u.old.positions.folders {
		oldFolders[f.path] = f
	}
	for _, f := range u.next.positions.folders {
		was := oldFolders[f.path]
		if was == nil {
			was = &folderNode{}
		}
		delete(oldFolders, f.path)
		u.compareFolders(f, was)
	}
	for _, gone := range oldFolders {
		u.compareFolders(&folderNode{}, gone)
	}
}

// compareFolders compares files by their addresses, so all files of a folder that was listed again
// count as changed. Keeping their items would keep both listings in memory.
func (u *indexUpdate) compareFolders(f, was *folderNode) {
	first, oldFirst := u.next.positions.firstFileIndex[f], u.old.positions.firstFileIndex[was]
	var i, j int32 // the first files of f and was that have not been compared
	for run := range f.files.sharedRuns(&was.files) {
		for ; i < run.start; i++ {
			u.noteChanged(first + i)
		}
		for ; j < run.earlierStart; j++ {
			u.replaced = append(u.replaced, u.old.indexAt(oldFirst+j))
		}
		u.keepFiles(first+i, oldFirst+j, run.length)
		i += run.length
		j += run.length
	}
}

// noteChangedMetadata counts the files whose keys are in the set as changed, and removes those keys. No two
// files have the same key, so new metadata of the files that have changed anyway costs no search.
func (u *indexUpdate) noteChangedMetadata(keys *keySet[thumbstore.Key]) {
	for _, file := range u.changed {
		delete(keys.keys, u.next.positions.fileAt(file).resolve().key)
	}
	for _, f := range u.next.positions.folders {
		first := u.next.positions.firstFileIndex[f]
		for i := f.files.len() - 1; i >= 0 && len(keys.keys) > 0; i-- { // the last files tend to be the newest
			if key := f.files.at(i).key; keys.has(key) {
				delete(keys.keys, key)
				u.noteChangedInPlace(first + i)
			}
		}
	}
}

// keepFiles records that count files have moved from one position to another. Those that have entered or
// left the set of the index count as changed.
func (u *indexUpdate) keepFiles(first, oldFirst, count int32) {
	oldIndex, wasIncluded := u.oldIndex[first:][:count], u.old.included[oldFirst:][:count]
	if u.old.indexByPosition != nil {
		copy(oldIndex, u.old.indexByPosition[oldFirst:])
	} else {
		for k := range count {
			oldIndex[k] = oldFirst + k
		}
	}
	for k, isIncluded := range u.next.included[first:][:count] {
		if isIncluded != wasIncluded[k] {
			u.noteChangedInPlace(first + int32(k))
		}
	}
}

func (u *indexUpdate) noteChanged(file int32) {
	u.oldIndex[file] = noFile
	u.changed = append(u.changed, file)
}

// noteChangedInPlace is like noteChanged for a file that keepFiles has found in the old index.
func (u *indexUpdate) noteChangedInPlace(file int32) {
	if n := u.oldIndex[file]; n != noFile {
		u.replaced = append(u.replaced, n)
		u.noteChanged(file)
	}
}

// selectChangedFiles selects the changed files, and records what they and the removed files were related
// to. It also selects the unread files that may be copies of a hidden or archived file among them.
func (u *indexUpdate) selectChangedFiles() {
	u.newFacts = map[int32]fileFacts{}
	concealedSizes := map[int64]bool{}
	noteSize := func(x *mediaFile) {
		if x.visibility != photometa.Visible {
			concealedSizes[x.size] = true
		}
	}
	for _, file := range u.changed {
		x := u.next.positions.fileAt(file).resolve()
		e, _ := u.next.metadata.Get(x.key)
		u.newFacts[file] = newFileFacts(x, e)
		u.affected.add(file, u.newFacts[file])
		noteSize(x)
	}
	for _, n := range u.replaced {
		u.affected.addKeys(u.old.facts[n])
		noteSize(u.old.fileAt(n).resolve())
	}
	if len(concealedSizes) == 0 {
		return
	}
	unread := map[int32]bool{}
	for _, r := range u.old.filesWithoutMetadata {
		if concealedSizes[r.resolve().size] {
			unread[u.old.globalFileIndex(r)] = true
		}
	}
	for file, n := range u.oldIndex {
		if unread[n] {
			u.affected.add(int32(file), u.old.facts[n])
		}
	}
}

func (u *indexUpdate) factsOf(file int32) fileFacts {
	if facts, ok := u.newFacts[file]; ok {
		return facts
	}
	return u.old.facts[u.oldIndex[file]]
}

// selectRelated adds files to s until no other file is related to a selected one. It returns false if
// they are too many. s must have all changed files.
func (u *indexUpdate) selectRelated(s *selection) bool {
	for len(s.keys.keys) > s.searchedKeyCount && !s.isTooLarge() {
		s.searchedKeyCount = len(s.keys.keys)
		first := u.builtKeys.firstCandidate(s.keys.keys)
		for file, n := range u.oldIndex {
			if n >= first && s.isRelated(&u.old.facts[n]) {
				s.add(int32(file), u.old.facts[n])
			}
		}
	}
	return !s.isTooLarge()
}

// newExcerpt returns a builder for some files alone, which must be in the order of their positions.
func (u *indexUpdate) newExcerpt(files []int32) *timelineBuilder {
	root, included := &folderNode{}, make(fileSet, len(files))
	var part, whole *folderNode
	for i, file := range files {
		r := u.next.positions.fileAt(file)
		if r.dir != whole {
			whole = r.dir
			part = &folderNode{path: whole.path, photoFolder: whole.photoFolder}
			root.subfolders = append(root.subfolders, part)
		}
		part.files.followed = append(part.files.followed, r.resolve())
		included[i] = u.next.included[file]
		u.readKeys = append(u.readKeys, r.resolve().key)
	}
	tree := &Tree{root: root, placeCache: &placeCache{}}
	return newBuilder(newPhotoIndex(tree, u.next.metadata, u.next.zone, included))
}

// buildItems builds the index of some files whose times convertTimes has found.
func (u *indexUpdate) buildItems(files []int32) *photoIndex {
	b := u.newExcerpt(files)
	for i, file := range files {
		shift := u.factsOf(file).clock.shiftSeconds
		b.facts[i].clock.shiftSeconds = shift
		b.fileItems[i].takenUnix += int64(shift)
	}
	return b.groupFiles(u.concealedSizes(b.filesWithoutMetadata))
}

// concealedSizes returns the strictest visibility among all photos with the size of an unread file.
func (u *indexUpdate) concealedSizes(unread []fileRef) map[int64]photometa.Visibility {
	bySize := map[int64]photometa.Visibility{}
	for _, r := range unread {
		bySize[r.resolve().size] = photometa.Visible
	}
	if len(bySize) == 0 {
		return bySize
	}
	for f, first := range u.next.positions.firstFileIndex {
		for i := range f.files.len() {
			x := f.files.at(i)
			if x.visibility == photometa.Visible || !u.next.included[first+i] {
				continue
			}
			if strictest, isWanted := bySize[x.size]; isWanted && x.isPhoto(u.next.metadata.Get(x.key)) {
				bySize[x.size] = max(strictest, x.visibility)
			}
		}
	}
	return bySize
}

// canUse reports whether the items of the excerpt are those of a whole build, and fit into the old index.
func (u *indexUpdate) canUse(excerpt *photoIndex) bool {
	if excerpt.hasUnreadConcealedFile || len(excerpt.roleOfFile) > u.old.room {
		return false
	}
	// Metadata that arrived during the update may relate a file to one that is not selected.
	arrived, ok := u.changedKeysSince(u.next.metadataCount)
	return ok && !slices.ContainsFunc(u.readKeys, arrived.has)
}

// maxSelectedFiles is the number of files above which an update gives up and builds a whole index.
const maxSelectedFiles = 10_000

// selection is a growing set of files, with the keys through which other files are related to them. The
// zero value is empty.
type selection struct {
	files            map[int32]bool
	keys             keySet[relationKey]
	searchedKeyCount int // the number of keys when all files were last compared with them
}

func (s *selection) add(file int32, facts fileFacts) {
	if s.files == nil {
		s.files = map[int32]bool{}
	}
	if !s.isTooLarge() {
		s.files[file] = true
		s.addKeys(facts)
	}
}

func (s *selection) addKeys(facts fileFacts) {
	for _, key := range facts.keys {
		if key != 0 {
			s.keys.add(key)
		}
	}
}

// isRelated reports whether a file shares a key with one of the files in s.
func (s *selection) isRelated(facts *fileFacts) bool {
	k := &facts.keys
	if s.keys.bit(k[0])|s.keys.bit(k[1])|s.keys.bit(k[2])|s.keys.bit(k[3])|s.keys.bit(k[4]) == 0 {
		return false
	}
	return slices.ContainsFunc(k[:], s.keys.has)
}

func (s *selection) isTooLarge() bool { return len(s.files) > maxSelectedFiles }

func (s *selection) sorted() []int32 { return slices.Sorted(maps.Keys(s.files)) }
