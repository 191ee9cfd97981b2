package timeline

import (
	"cmp"
	"slices"
	"sort"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"redhen/appliance/files/photolib/thumbstore"
	"redhen/appliance/media/filetype"
	"redhen/appliance/media/photometa"
	"redhen/provision/lru"
)

// MetadataSource provides the metadata extracted from the content of file versions. It is
// implemented by [thumbstore.Store].
type MetadataSource interface {
	Get(key thumbstore.Key) (thumbstore.Entry, bool)
	ChangeCount() uint64
	ChangedSince(count uint64) ([]thumbstore.Key, bool)
}

// gridItem is one tile of the photo grid: a photo or video together with its companion files (Live
// Photo video and raw file) and its duplicates.
type gridItem struct {
	dir                          *folderNode
	takenUnix                    int64
	contentHash                  uint64 // zero if unknown
	details                      thumbstore.Details
	fileIndex                    int32 // index in dir.files, as are the next three fields
	liveVideoIndex, rawFileIndex int32 // -1 if there is none
	originalIndex                int32 // -1 unless the file is an edited copy
	durationMillis               uint32
	width, height                uint16
	identicalFileCount           uint16
	thumbState                   thumbstore.ThumbnailState
	dateSource                   photometa.DateSource
	isUTC                        bool // the file records only UTC, which resolveUTCTimes converts
	utcOffset                    photometa.UTCOffset
	visibility                   photometa.Visibility
	hasEmbeddedVideo             bool
	isUnplayable                 bool
	starred                      bool
	hasUnreadFile                bool // a file that belongs to it, or may hide it, has no metadata yet
	hasPositionInFile            bool // the position is not that of a property
}

// noItem replaces an index for a file that belongs to no item: a sidecar without a photo, or a file
// whose content is no photo or video.
const noItem = -1

// photoIndex holds the items for a set of the photos of a space. Filtered timelines share it.
//
// A file has a position among the files of the tree, and a global index in the arrays below. After a
// whole build, the two are equal and the items are sorted. An update appends to the arrays and leaves
// replaced files and items in them, so only the sections say which items exist; see extend.go.
type photoIndex struct {
	tree            *Tree
	metadata        MetadataSource
	zone            *time.Location
	included        fileSet            // the other files belong to no item
	outside         func() *photoIndex // builds the index of the files that are not included; nil if there are none
	sharedIndexes   *sharedIndexCache
	positions       fileNumbering // of the tree
	indexByPosition []int32       // nil after a whole build

	fileNumbering           // by global index; an update appends folders that have only the rebuilt files
	items                   []gridItem
	sections                [photometa.Hidden + 1]*Timeline
	itemIndexOfFile         []int32 // for each file, the index in items of the tile that shows it
	nextFileOfItem          []int32 // for each file, the next one in a list that starts at the shown file, or -1
	roleOfFile              []FileRole
	keywordsOfFile          []thumbstore.Keywords         // nil if no file has any
	textIndexes             func() []*textIndex           // one for each of the folders; built on the first call
	foldersByID             func() map[string]*folderNode // builds the map on the first call
	duplicateGroups         [][]fileRef                   // groups of files with identical content
	filesWithoutMetadata    []fileRef                     // files without metadata, newest first; an update puts its own in front
	outdatedFiles           []fileRef                     // files with metadata from an earlier release
	outsideWithoutThumbnail []fileRef                     // photos that are not included and have no thumbnail
	places                  func() placeIndex             // looks up the places on the first call
	screenshots             atomic.Pointer[[]fileRef]     // nil until they are first needed

	// The following fields serve [Timeline.Update].
	metadataCount          uint64      // the metadata's ChangeCount before any of it was read
	facts                  []fileFacts // for each file
	builtKeys              *keyFilter  // of the last whole build; nil until its first update
	home                   homeZone
	hasUnreadConcealedFile bool                            // such a file affects every item of its size; see markUnreadItems
	room                   int                             // how many more files updates may append
	isExtended             atomic.Bool                     // a later index has appended to the arrays
	latestOthers           *lru.Cache[string, *photoIndex] // by their purpose; shared with earlier indexes
	lineage                lineage
	latestMerge            atomic.Pointer[Timeline] // the last result of [Timeline.With] in the lineage; may be nil
}

// fileNumbering gives the files of some folders consecutive numbers.
type fileNumbering struct {
	folders        []*folderNode         // in the order of their numbers; none is empty
	firstFileIndex map[*folderNode]int32 // the number of each folder's first file
}

// fileRef refers to a file by its folder and its index in that folder.
type fileRef struct {
	dir       *folderNode
	fileIndex int32
}

func (g *gridItem) primaryFile() fileRef { return fileRef{g.dir, g.fileIndex} }
func (r fileRef) resolve() *mediaFile    { return r.dir.files.at(r.fileIndex) }
func (r fileRef) path() string           { return r.dir.fileAt(r.fileIndex).Path }

// timelineBuilder builds a Timeline. It creates one gridItem per file and then merges the files of
// each shot into one item.
type timelineBuilder struct {
	*photoIndex
	fileItems []gridItem
	files     []groupingState // has the same indexes as fileItems
}

// groupingState holds the data about a file that is needed only while a timeline is built.
type groupingState struct {
	clock  cameraTime
	shot   thumbstore.ShotID
	parent int32 // the file into which this one was merged, the file itself, or noItem
}

// Build sorts the photo library of a tree into a timeline, and returns the visible section.
// File modification times, and times in UTC for which no other zone can be found, are converted to
// wall-clock time in zone.
func Build(t *Tree, metadata MetadataSource, zone *time.Location) *Timeline {
	return updateIndex(nil, t, metadata, zone, t.libraryFiles()).asLibrary()
}

// asLibrary completes the index of a photo library, and returns its visible section.
func (pi *photoIndex) asLibrary() *Timeline {
	if slices.Contains(pi.included, false) {
		pi.outside = sync.OnceValue(func() *photoIndex { return pi.buildOther("outside", pi.included.complement()) })
	}
	return pi.sections[photometa.Visible]
}

// maxUpdatedOthers is the number of results of [photoIndex.buildOther] that are kept for later updates.
// Each may keep an outdated tree in memory.
const maxUpdatedOthers = 3

// buildOther builds an index of another set of the files of the same tree. It starts from the last
// index that had the same purpose.
func (pi *photoIndex) buildOther(purpose string, files fileSet) *photoIndex {
	earlier, _ := pi.latestOthers.Get(purpose)
	index := updateIndex(earlier, pi.tree, pi.metadata, pi.zone, files)
	pi.latestOthers.Put(purpose, index, 1)
	return index
}

// newPhotoIndex returns an index that has no items yet.
func newPhotoIndex(t *Tree, metadata MetadataSource, zone *time.Location, files fileSet) *photoIndex {
	positions := fileNumbering{slices.Collect(t.photoFolders()), map[*folderNode]int32{}}
	count := int32(0)
	for _, f := range positions.folders {
		positions.firstFileIndex[f] = count
		count += f.files.len()
	}
	return &photoIndex{
		tree:          t,
		metadata:      metadata,
		metadataCount: metadata.ChangeCount(),
		zone:          zone,
		included:      files,
		sharedIndexes: &sharedIndexCache{},
		latestOthers:  lru.New[string, *photoIndex](maxUpdatedOthers),
		positions:     positions,
	}
}

// newBuilder returns a builder that has one item for each file of pi.
func newBuilder(pi *photoIndex) *timelineBuilder {
	b := &timelineBuilder{photoIndex: pi}
	b.lineage = lineage{build: new(byte)}
	count := len(pi.included)
	spare := spareFiles(count)
	b.room = max(spare, minAppendedFiles)
	b.facts = make([]fileFacts, 0, count+spare)
	b.fileNumbering = b.positions
	b.roleOfFile = make([]FileRole, count)
	b.fileItems = make([]gridItem, 0, count+spare)
	b.files = make([]groupingState, 0, count)
	for _, f := range b.folders {
		f.candidatesOnce.Do(f.findCandidates)
		b.addFolder(f, b.metadata, b.zone)
	}
	return b
}

// build completes the index of a whole tree.
func (b *timelineBuilder) build() *photoIndex {
	b.convertTimes(homeZone{})
	return b.groupFiles(map[int64]photometa.Visibility{})
}

// convertTimes gives each item its local time. It finds the home zone unless home is known.
func (b *timelineBuilder) convertTimes(home homeZone) {
	b.home = resolveUTCTimes(b.fileItems, b.zone, home, func(file int, seconds int64) {
		b.facts[file].clock.shiftSeconds = int32(seconds)
	})
}

// groupFiles completes an index whose items have their local times. concealedSizes holds, by size, the
// strictest visibility of photos that the builder does not have.
func (b *timelineBuilder) groupFiles(concealedSizes map[int64]photometa.Visibility) *photoIndex {
	b.hideUnreadRelatives(concealedSizes)
	for _, f := range b.folders {
		b.groupFolder(f)
	}
	slices.SortFunc(b.filesWithoutMetadata, func(x, y fileRef) int {
		return compareNewestFirst(&b.fileItems[b.globalFileIndex(x)], &b.fileItems[b.globalFileIndex(y)])
	})
	slices.Reverse(b.outdatedFiles) // paths tend to sort by date, so newer photos come first
	b.mergeDuplicates()
	b.sortItems()
	b.linkFilesToItems()
	b.markUnreadItems()
	b.splitSections()
	return b.withLazyIndexes()
}

// withLazyIndexes completes an index that has all its items.
func (pi *photoIndex) withLazyIndexes() *photoIndex {
	pi.places = sync.OnceValue(func() placeIndex { return pi.tree.placeCache.lookUp(pi.items, len(pi.included)) })
	pi.foldersByID = sync.OnceValue(func() map[string]*folderNode { return indexFoldersByID(pi.positions.folders) })
	pi.textIndexes = sync.OnceValue(pi.indexTexts)
	return pi
}

// fileAt returns the file that has the number n.
func (s *fileNumbering) fileAt(n int32) fileRef {
	f := s.folders[sort.Search(len(s.folders), func(i int) bool { return s.firstFileIndex[s.folders[i]] > n })-1]
	return fileRef{f, n - s.firstFileIndex[f]}
}

// globalFileIndex returns the number of a file, which must be in one of the folders of s.
func (s *fileNumbering) globalFileIndex(r fileRef) int32 {
	return s.firstFileIndex[r.dir] + r.fileIndex
}

// indexAt returns the global index of the file at a position of the tree.
func (pi *photoIndex) indexAt(position int32) int32 {
	if pi.indexByPosition == nil {
		return position
	}
	return pi.indexByPosition[position]
}

func (b *timelineBuilder) addFolder(f *folderNode, metadata MetadataSource, zone *time.Location) {
	included := b.included[b.firstFileIndex[f]:]
	sidecars := f.sidecarValues(metadata, included)
	for i := range f.files.len() {
		x, r := f.files.at(i), fileRef{f, i}
		e, known := metadata.Get(x.key)
		if !known {
			b.filesWithoutMetadata = append(b.filesWithoutMetadata, r)
		} else if e.IsMetadataOutdated() {
			b.outdatedFiles = append(b.outdatedFiles, r)
		}
		b.setKeywords(e.Keywords)
		isPhoto := x.isPhoto(e, known)
		if isPhoto && !included[i] && e.ThumbnailState != thumbstore.StateGenerated {
			b.outsideWithoutThumbnail = append(b.outsideWithoutThumbnail, r)
		}
		if isPhoto && included[i] {
			b.files = append(b.files, groupingState{cameraTimeOf(x, e), e.Shot, int32(len(b.files))})
			b.fileItems = append(b.fileItems, newGridItem(r, e, sidecars[i], zone))
		} else {
			b.files = append(b.files, groupingState{parent: noItem})
			b.fileItems = append(b.fileItems, gridItem{dir: f, fileIndex: i})
		}
		b.fileItems[len(b.fileItems)-1].hasUnreadFile = !known || !isPhoto || !included[i]
		facts := newFileFacts(x, e)
		facts.clock = b.fileItems[len(b.fileItems)-1].clockFacts()
		b.facts = append(b.facts, facts)
	}
}

// isPhoto reports whether a file is a photo or a video, given its metadata entry if that is known.
func (f *mediaFile) isPhoto(e thumbstore.Entry, known bool) bool {
	return f.kind != filetype.Sidecar && !e.IsNotMedia && (known || !f.isAmbiguous)
}

func newGridItem(r fileRef, e thumbstore.Entry, sidecar sidecarValues, zone *time.Location) gridItem {
	x := r.resolve()
	m := gridItem{
		dir: r.dir, fileIndex: r.fileIndex, liveVideoIndex: -1, rawFileIndex: -1, originalIndex: -1, identicalFileCount: 1,
		starred: x.starred, visibility: x.visibility, hasEmbeddedVideo: e.HasEmbeddedVideo, isUnplayable: e.IsUnplayable,
		durationMillis: e.DurationMillis, width: e.Width, height: e.Height, thumbState: e.ThumbnailState, contentHash: e.ContentHash, details: e.Details,
	}
	inFile := cmp.Or(sidecar.position, m.details.Position)
	m.details.Position, m.hasPositionInFile = cmp.Or(inFile, x.importedPosition), inFile != thumbstore.Position{}
	m.setDate(zone, x.date(), sidecar.date, e.Date())
	return m
}

// sidecarValues holds what the XMP sidecars of a file say about it.
type sidecarValues struct {
	date     photometa.Date
	position thumbstore.Position
}

// sidecarValues returns the values of the folder's sidecars by the index of the described file. A
// sidecar has a metadata entry of its own, so a new version is read like any new file. included
// begins with the folder's first file.
func (f *folderNode) sidecarValues(metadata MetadataSource, included fileSet) map[int32]sidecarValues {
	values := map[int32]sidecarValues{}
	for _, c := range f.candidates {
		if c.match == sidecarName && included[c.file] {
			e, _ := metadata.Get(f.files.at(c.file).key)
			other := values[c.target]
			values[c.target] = sidecarValues{photometa.BestDate(0, other.date, e.Date()), cmp.Or(other.position, e.Details.Position)}
		}
	}
	return values
}

// hasMetadata reports whether both files are photos or videos of the index whose metadata is known.
func (b *timelineBuilder) hasMetadata(x, y int32) bool {
	return !b.fileItems[x].hasUnreadFile && !b.fileItems[y].hasUnreadFile
}

// isShown reports whether a file has an item of its own so far.
func (b *timelineBuilder) isShown(file int32) bool { return b.files[file].parent == file }

// root returns the shown file of the item to which a file belongs so far, or noItem.
func (b *timelineBuilder) root(file int32) int32 {
	for file != noItem && !b.isShown(file) {
		file = b.files[file].parent
	}
	return file
}

// merge makes the item of the shown file from a part of the item of the shown file into.
func (b *timelineBuilder) merge(from, into int32) {
	part, item := &b.fileItems[from], &b.fileItems[into]
	item.starred, item.visibility = item.starred || part.starred, max(item.visibility, part.visibility)
	b.files[from].parent = into
}

func boolToInt(is bool) int {
	if is {
		return 1
	}
	return 0
}

// sortItems fills b.items, newest first, with the items that were not merged into another item. It
// also records in b.itemIndexOfFile the item of each shown file. It consumes b.fileItems.
func (b *timelineBuilder) sortItems() {
	type sortKey struct { // much smaller than an item, so that sorting stays in the processor's cache
		takenUnix int64
		file      int32
	}
	shown := make([]sortKey, 0, len(b.fileItems))
	for i := int32(len(b.files)) - 1; i >= 0; i-- {
		if b.isShown(i) {
			shown = append(shown, sortKey{b.fileItems[i].takenUnix, i})
		}
	}
	slices.SortFunc(shown, func(x, y sortKey) int {
		if x.takenUnix != y.takenUnix {
			return cmp.Compare(y.takenUnix, x.takenUnix)
		}
		return compareNewestFirst(&b.fileItems[x.file], &b.fileItems[y.file])
	})
	b.itemIndexOfFile = slices.Repeat([]int32{noItem}, len(b.fileItems))
	numberItems := func() {
		for at, key := range shown {
			b.itemIndexOfFile[key.file] = int32(at)
		}
	}
	numberItems()
	moveItems(b.fileItems, b.itemIndexOfFile)
	numberItems() // again, which saves a copy; linkFilesToItems sets the elements of all other files
	b.items, b.fileItems = b.fileItems[:len(shown)], nil
	if len(b.items) < cap(b.items)*3/4 { // many files were merged, so release their memory
		b.items = slices.Clone(b.items)
	}
}

// moveItems moves each items[i] to the index targets[i], unless that is noItem. It works in place,
// because the items are the largest array of a photo library. It overwrites targets.
func moveItems(items []gridItem, targets []int32) {
	for i := range int32(len(items)) {
		for to := targets[i]; to != noItem && to != i; to = targets[i] {
			items[i], items[to] = items[to], items[i]
			targets[i], targets[to] = targets[to], to
		}
	}
}

// linkFilesToItems records the item and the final role of every file that is not shown.
func (b *timelineBuilder) linkFilesToItems() {
	b.nextFileOfItem = slices.Repeat([]int32{-1}, len(b.files))
	for file := range int32(len(b.files)) {
		switch shown := b.root(file); shown {
		case noItem:
			b.itemIndexOfFile[file] = noItem
		case file:
			b.roleOfFile[file] = RoleShown
		default:
			b.itemIndexOfFile[file] = b.itemIndexOfFile[shown]
			b.nextFileOfItem[file], b.nextFileOfItem[shown] = b.nextFileOfItem[shown], file
			if b.roleOfFile[file] == RoleShown { // every other kind of merged file has its role by now
				b.roleOfFile[file] = RoleOtherEdit
			}
		}
	}
}

// compareNewestFirst orders items by capture time, newest first. Within the same second, the file
// whose name sorts later counts as newer.
func compareNewestFirst(x, y *gridItem) int {
	if x.takenUnix != y.takenUnix {
		return cmp.Compare(y.takenUnix, x.takenUnix)
	}
	return cmp.Or(strings.Compare(y.primaryFile().resolve().name, x.primaryFile().resolve().name), strings.Compare(y.dir.path, x.dir.path))
}
