package timeline

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"redhen/appliance/feature/photos/thumbstore"
	"redhen/appliance/media/photometa"
)

// MetadataSource knows what the bytes of some versions tell; a *prints.Shelf does.
type MetadataSource interface {
	Get(key thumbstore.Key) (thumbstore.Entry, bool)
}

// gridItem is one picture of the grid.
type gridItem struct {
	dir                 *folderNode
	takenUnix           int64
	fileIndex           int32 // in its folder, as are live and raw
	liveIndex, rawIndex int32 // -1: none
	durationMillis      uint32
	width, height       uint16
	copyCount           uint16
	thumbState          thumbstore.State
	dateSource          DateSource
	starred             bool
}

// photoIndex is the order of all photos of a space.
type photoIndex struct {
	tree            *Tree
	items           []gridItem
	firstFileIndex  map[*folderNode]int32 // the number of a folder's first file: all files are numbered
	itemOfFile      []int32               // for each file, its moment
	duplicateGroups [][]fileRef           // files with equal bytes
	withoutMetadata []fileRef             // files without facts, the newest first
}

// fileRef is a file.
type fileRef struct {
	dir       *folderNode
	fileIndex int32
}

func (m *gridItem) primaryFile() fileRef { return fileRef{m.dir, m.fileIndex} }
func (r fileRef) resolve() *mediaFile    { return &r.dir.files[r.fileIndex] }

// timelineBuilder has a moment for each file, and then joins them.
type timelineBuilder struct {
	photoIndex
	fileItems      []gridItem
	contentHashes  []uint64 // of each file; zero: not known
	representative []int32  // for each file the one that stands for it, perhaps itself
}

// Build puts the photos of a tree in order. Times of files, and of films that do not know
// their zone, are read on the clock of the zone.
func Build(t *Tree, metadata MetadataSource, zone *time.Location) *Timeline {
	b := &timelineBuilder{photoIndex: photoIndex{tree: t, firstFileIndex: map[*folderNode]int32{}}}
	n := 0
	for f := range t.photoFolders() {
		b.firstFileIndex[f] = int32(n)
		n += len(f.files)
	}
	b.fileItems, b.contentHashes, b.representative = make([]gridItem, 0, n), make([]uint64, 0, n), make([]int32, 0, n)
	for f := range t.photoFolders() {
		b.addFolder(f, metadata, zone)
		b.attachCompanions(f)
	}
	slices.SortFunc(b.withoutMetadata, func(x, y fileRef) int {
		return compareNewestFirst(&b.fileItems[b.globalIndex(x)], &b.fileItems[b.globalIndex(y)])
	})
	b.mergeDuplicates()
	b.sortItems()
	all := b.photoIndex // the rest of the builder is let go
	return newTimeline(&all, nil)
}

func (w *photoIndex) globalIndex(r fileRef) int32 { return w.firstFileIndex[r.dir] + r.fileIndex }

func (b *timelineBuilder) addFolder(f *folderNode, metadata MetadataSource, zone *time.Location) {
	for i, x := range f.files {
		e, known := metadata.Get(x.key)
		if !known {
			b.withoutMetadata = append(b.withoutMetadata, fileRef{f, int32(i)})
		}
		m := gridItem{
			dir: f, fileIndex: int32(i), liveIndex: -1, rawIndex: -1, copyCount: 1, starred: x.starred,
			durationMillis: e.DurationMillis, width: e.Width, height: e.Height, thumbState: e.State,
		}
		m.takenUnix, m.dateSource = captureDate(x, e, zone)
		b.representative = append(b.representative, int32(len(b.fileItems)))
		b.fileItems, b.contentHashes = append(b.fileItems, m), append(b.contentHashes, e.ContentHash)
	}
}

// captureDate goes by what was said, the bytes, the name, and the time of the file.
func captureDate(x mediaFile, e thumbstore.Entry, zone *time.Location) (int64, DateSource) {
	switch {
	case x.dateSource == DateFromModTime && e.TakenUnix == 0:
		return toWallClock(x.dateUnix, zone), DateFromModTime
	case x.dateSource == DateSetExplicitly || e.TakenUnix == 0:
		return x.dateUnix, x.dateSource
	case !e.IsUTC:
		return e.TakenUnix, DateFromMetadata
	}
	facts := photometa.Metadata{TakenAt: time.Unix(e.TakenUnix, 0), IsUTC: true, Duration: time.Duration(e.DurationMillis) * time.Millisecond}
	if x.dateSource == DateFromFileName && !facts.WithNameDate(time.Unix(x.dateUnix, 0)).IsUTC {
		return x.dateUnix, DateFromMetadata
	}
	return toWallClock(e.TakenUnix, zone), DateFromMetadata
}

const (
	maxLiveVideoMillis   = 7000      // milliseconds
	maxZoneOffsetSeconds = 26 * 3600 // seconds between any two zones
)

// attachCompanions makes films and raw files a part of their photos. Cameras use their numbers
// again: a long film, or one of another day, is a moment of its own.
func (b *timelineBuilder) attachCompanions(f *folderNode) {
	first := b.firstFileIndex[f]
	for i, x := range f.files {
		if x.companionOf < 0 {
			continue
		}
		part, photo := &b.fileItems[first+int32(i)], &b.fileItems[first+x.companionOf]
		slot := &photo.liveIndex
		if x.kind == photometa.RawPhoto {
			slot = &photo.rawIndex
		}
		otherDay := part.dateSource == DateFromMetadata && photo.dateSource == DateFromMetadata && max(part.takenUnix-photo.takenUnix, photo.takenUnix-part.takenUnix) > maxZoneOffsetSeconds
		if *slot < 0 && !otherDay && part.durationMillis <= maxLiveVideoMillis {
			*slot, b.representative[first+int32(i)] = int32(i), first+x.companionOf
			photo.starred = photo.starred || part.starred
		}
	}
}

// mergeDuplicates lets one of the files with equal bytes stand for all.
func (b *timelineBuilder) mergeDuplicates() {
	var known []int32
	for i, content := range b.contentHashes {
		if content != 0 {
			known = append(known, int32(i))
		}
	}
	slices.SortFunc(known, func(x, y int32) int { return cmp.Compare(b.contentHashes[x], b.contentHashes[y]) })
	for len(known) > 0 {
		n := 1
		for n < len(known) && b.contentHashes[known[n]] == b.contentHashes[known[0]] {
			n++
		}
		if n > 1 {
			b.mergeGroup(known[:n])
		}
		known = known[n:]
	}
}

func (b *timelineBuilder) mergeGroup(duplicates []int32) {
	slices.SortFunc(duplicates, b.compareDuplicates)
	best, group := &b.fileItems[duplicates[0]], make([]fileRef, len(duplicates))
	for i, n := range duplicates {
		group[i] = b.fileItems[n].primaryFile()
		if i > 0 && b.representative[n] == n {
			b.representative[n] = duplicates[0]
			best.starred = best.starred || b.fileItems[n].starred
		}
	}
	best.copyCount = uint16(min(len(duplicates), 1<<16-1))
	b.duplicateGroups = append(b.duplicateGroups, group)
}

// compareDuplicates puts first the copy that is a part of a photo, has the better date, has parts, is the older.
func (b *timelineBuilder) compareDuplicates(i, j int32) int {
	x, y := &b.fileItems[i], &b.fileItems[j]
	alone := func(n int32) int { return boolToInt(b.representative[n] == n) }
	parts := func(m *gridItem) int { return boolToInt(m.liveIndex >= 0) + boolToInt(m.rawIndex >= 0) }
	return cmp.Or(alone(i)-alone(j), int(x.dateSource)-int(y.dateSource), parts(y)-parts(x), cmp.Compare(x.takenUnix, y.takenUnix),
		len(x.primaryFile().resolve().name)-len(y.primaryFile().resolve().name), cmp.Compare(i, j))
}

func boolToInt(is bool) int {
	if is {
		return 1
	}
	return 0
}

// sortItems keeps the moments that stand for themselves.
func (b *timelineBuilder) sortItems() {
	var shown []int32
	for i, of := range b.representative {
		if of == int32(i) {
			shown = append(shown, of)
		}
	}
	slices.SortFunc(shown, func(i, j int32) int { return compareNewestFirst(&b.fileItems[i], &b.fileItems[j]) })
	b.items, b.itemOfFile = make([]gridItem, len(shown)), make([]int32, len(b.fileItems))
	for at, n := range shown {
		b.items[at], b.itemOfFile[n] = b.fileItems[n], int32(at)
	}
	for i, n := range b.representative {
		for b.representative[n] != n { // the film of a photo that is a copy
			n = b.representative[n]
		}
		b.itemOfFile[i] = b.itemOfFile[n]
	}
}

// compareNewestFirst takes, within a second, the later name for the later photo.
func compareNewestFirst(x, y *gridItem) int {
	if x.takenUnix != y.takenUnix {
		return cmp.Compare(y.takenUnix, x.takenUnix)
	}
	return cmp.Or(strings.Compare(y.primaryFile().resolve().name, x.primaryFile().resolve().name), strings.Compare(y.dir.path, x.dir.path))
}
