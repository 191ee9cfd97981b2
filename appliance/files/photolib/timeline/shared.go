package timeline

import (
	"path"
	"slices"
	"sort"
	"strings"
	"time"

	"redhen/appliance/files/photolib/thumbstore"
	"redhen/appliance/files/space"
	"redhen/appliance/media/photometa"
	"redhen/raftnode/fsm/circlestate"
)

// sharedPathPrefix begins the path of someone else's photo: /.shared/SOURCE/FOLDER-ID/NAME. The ID
// keeps the owner's folder names private. No own photo has such a path, because a timeline ignores
// folders whose names begin with a dot.
const sharedPathPrefix = "/.shared/"

// SourceOf returns the [Source.Name] in the clean path of a shared photo, or "" for another path.
func SourceOf(path string) string {
	rest, isShared := strings.CutPrefix(path, sharedPathPrefix)
	if !isShared {
		return ""
	}
	name, _, _ := strings.Cut(rest, "/")
	return name
}

// Source describes a library, an album or a folder that is shared with a user.
type Source struct {
	// Name identifies the source in paths, and Title names it on pages.
	Name, Title string
	// Since is the first shared day, as a wall-clock time in UTC. If it is zero, all days are shared.
	Since time.Time
	// Folders limits a library to some folders. It may be nil.
	Folders *circlestate.LibraryFolders
}

// Shared is the part of a timeline that another user may see: the visible items from a date on. It
// withholds an item until all its files have been read, because its date and its hidden duplicates
// are unknown until then. It reveals no folder names, favourites, album titles or unedited originals.
type Shared struct {
	Source
	index *photoIndex
}

// ShareAs returns what a user sees who is given the space of o as the source s. That is nothing from
// a folder that is left out, and of a personal space only what [audience.FolderChain.ReachesPartner]
// allows.
func (o *Timeline) ShareAs(s Source) *Shared { return &Shared{s, o.index.sharedIndex(s.Folders)} }

func (s *Shared) contains(m *gridItem) bool {
	// mutant: show a partner hidden photos
	return m.visibility == photometa.Visible && !m.hasUnreadFile && m.takenUnix >= s.Since.Unix()
}

// markUnreadItems sets hasUnreadFile. An unread file that is hidden may turn out to be a duplicate
// of any item of its size.
func (pi *photoIndex) markUnreadItems() {
	hiddenSizes := map[int64]bool{}
	for _, r := range pi.filesWithoutMetadata {
		if at := pi.itemIndexOfFile[pi.globalFileIndex(r)]; at != noItem {
			pi.items[at].hasUnreadFile = true
		}
		if r.resolve().visibility != photometa.Visible {
			hiddenSizes[r.resolve().size] = true
		}
	}
	pi.hasUnreadConcealedFile = len(hiddenSizes) > 0
	for at := 0; pi.hasUnreadConcealedFile && at < len(pi.items); at++ {
		m := &pi.items[at]
		m.hasUnreadFile = m.hasUnreadFile || hiddenSizes[m.primaryFile().resolve().size]
	}
}

// OwnerView returns the shared items as their owner sees them, with their real paths.
func (s *Shared) OwnerView() *Timeline {
	return s.AllVisible().selectItems(func(_ *Shared, at int32) bool { return s.contains(&s.index.items[at]) })
}

// AllVisible returns the visible items in the shared folders, whatever their date.
func (s *Shared) AllVisible() *Timeline { return s.index.sections[photometa.Visible] }

// Timeline returns the shared items as the other user sees them.
func (s *Shared) Timeline() *Timeline { return Empty().With(s) }

// Empty returns a timeline without items.
func Empty() *Timeline {
	return Build(&Tree{root: &folderNode{path: "/"}, placeCache: &placeCache{}}, thumbstore.Open(thumbstore.Config{}), time.UTC)
}

func (s *Shared) folderPath(f *folderNode) string {
	return sharedPathPrefix + s.Name + "/" + f.photoFolder.NodeID.String()
}

// present removes from the owner's view of a photo what is private, and gives it its shared paths.
func (s *Shared) present(m *gridItem, ph Photo) Photo {
	for _, p := range []*string{&ph.LiveVideoPath, &ph.RawPath} {
		if _, isEdited := photometa.OriginalStem(path.Base(*p)); ph.OriginalPath != "" && !isEdited {
			*p = "" // the edit may conceal something
		}
	}
	for _, p := range []*string{&ph.Path, &ph.LiveVideoPath, &ph.RawPath} {
		if *p != "" {
			*p = s.folderPath(m.dir) + "/" + path.Base(*p)
		}
	}
	ph.HasEmbeddedVideo = ph.HasEmbeddedVideo && ph.OriginalPath == ""
	ph.SharedBy, ph.OriginalPath, ph.Favourite, ph.IdenticalFileCount = s.Title, "", false, 1
	return ph
}

// Resolve returns the photo that has a file with the shared path p, and the path of that file in
// the owner's space. It decides which files the other user may read.
func (s *Shared) Resolve(p string) (ph Photo, ownerPath string, ok bool) {
	at, ownerPath := s.find(p)
	if at == noItem {
		return Photo{}, "", false
	}
	return s.present(&s.index.items[at], s.index.items[at].photo()), ownerPath, true
}

// find is like Resolve, but returns the index of the item, or noItem.
func (s *Shared) find(p string) (at int32, ownerPath string) {
	dir, name := space.Split(p)
	_, id := space.Split(dir)
	f := s.index.foldersByID()[id]
	if f == nil || dir != s.folderPath(f) {
		return noItem, ""
	}
	ownerPath = space.Join(f.path, name)
	if at, ok := s.index.findItem(ownerPath); ok && s.contains(&s.index.items[at]) {
		if ph := s.present(&s.index.items[at], s.index.items[at].photo()); p == ph.Path || p == ph.LiveVideoPath || p == ph.RawPath {
			return at, ownerPath
		}
	}
	return noItem, ""
}

func indexFoldersByID(folders []*folderNode) map[string]*folderNode {
	byID := make(map[string]*folderNode, len(folders))
	for _, f := range folders {
		byID[f.photoFolder.NodeID.String()] = f
	}
	return byID
}

// IsCurrent reports whether o was built from the files that the space fs has in the state root of its
// root folder, and from the metadata of all those files.
func (o *Timeline) IsCurrent(fs *space.FS, root space.Info) bool {
	return o.index.tree.root.isCurrent(fs, root) && o.CountWithoutMetadata() == 0
}

// MaxSources is the number of sources that [Timeline.With] accepts.
const MaxSources = 1<<(31-itemIndexBits) - 1

// itemIndexBits is the number of bits in an element of Timeline.selectedIndexes that hold the index
// of an item. The bits above them hold the number of its source from 1, or 0 for an own item.
const itemIndexBits = 24

// locate decodes an element of selectedIndexes. The source is nil for an own item.
func (o *Timeline) locate(selected int32) (source *Shared, pi *photoIndex, at int32) {
	if n := selected >> itemIndexBits; n > 0 {
		return o.sources[n-1], o.sources[n-1].index, selected & (1<<itemIndexBits - 1)
	}
	return nil, o.index, selected
}

// With returns a timeline of the items of o, which has no sources yet, and those of up to
// [MaxSources] sources. It skips a photo whose content is in an earlier source or in any section of
// the space of o. The methods that concern files and sections ignore the added photos.
func (o *Timeline) With(sources ...*Shared) *Timeline {
	if len(sources) == 0 {
		o.index.latestMerge.Store(nil)
		return o
	}
	if o != o.index.sections[photometa.Visible] {
		return o.merge(sources)
	}
	merged := &Timeline{index: o.index, sources: sources}
	if earlier := o.index.latestMerge.Load(); merged.canFollow(earlier) {
		merged.selectedIndexes = merged.followMerge(earlier)
		merged.withMonths()
	} else {
		merged = o.merge(sources)
	}
	o.index.latestMerge.Store(merged)
	return merged
}

// merge is [Timeline.With] without the help of an earlier result.
func (o *Timeline) merge(sources []*Shared) *Timeline {
	merged, count := &Timeline{index: o.index, sources: sources}, len(o.index.items)
	for _, s := range sources[:len(sources)-1] { // nothing is compared with the last one
		count += len(s.index.items)
	}
	seen, lists := make(contentSet, 2*count+1), [][]int32{make([]int32, o.Len())}
	for _, m := range o.index.allItems() {
		*seen.find(m.contentHash) = m.contentHash
	}
	for i := range lists[0] {
		lists[0][i] = o.unfilteredIndex(i)
	}
	for n, s := range sources {
		visible := s.AllVisible()
		list := make([]int32, 0, visible.Len())
		for i := range visible.Len() {
			at := int(visible.unfilteredIndex(i))
			m := &s.index.items[at]
			if slot := seen.find(m.contentHash); *slot == 0 && s.contains(m) {
				if list = append(list, int32((n+1)<<itemIndexBits|at)); n < len(sources)-1 {
					*slot = m.contentHash
				}
			}
		}
		lists = append(lists, list)
	}
	slices.SortFunc(lists, func(a, b []int32) int { return len(a) - len(b) }) // copy the longest lists least often
	for merged.selectedIndexes = lists[0]; len(lists) > 1; lists = lists[1:] {
		merged.selectedIndexes = merged.mergeSorted(merged.selectedIndexes, lists[1])
	}
	return merged.withMonths()
}

// contentSet is a hash table of content hashes with linear probing, which is several times faster
// than a map. It must never become full.
type contentSet []uint64

// find returns the slot that holds content, or else the empty slot for it. Unknown content, which is
// zero, is never found.
func (s contentSet) find(content uint64) *uint64 {
	slot := content * 0x9e3779b97f4a7c15 >> 32 * uint64(len(s)) >> 32
	for s[slot] != 0 && s[slot] != content {
		if slot++; slot == uint64(len(s)) {
			slot = 0
		}
	}
	return &s[slot]
}

func (o *Timeline) mergeSorted(a, b []int32) []int32 {
	all := make([]int32, 0, len(a)+len(b))
	for len(a) > 0 && len(b) > 0 {
		if o.compareSelected(a[0], b[0]) > 0 {
			a, b = b, a
		}
		all, a = append(all, a[0]), a[1:]
	}
	return append(append(all, a...), b...)
}

// compareSelected is like compareNewestFirst for two elements of selectedIndexes.
func (o *Timeline) compareSelected(a, b int32) int {
	x, y := o.item(a), o.item(b)
	if x.takenUnix != y.takenUnix || a>>itemIndexBits == b>>itemIndexBits {
		return compareNewestFirst(x, y)
	}
	if order := strings.Compare(y.primaryFile().resolve().name, x.primaryFile().resolve().name); order != 0 {
		return order
	}
	return strings.Compare(path.Dir(o.photo(b).Path), path.Dir(o.photo(a).Path))
}

// mergedIndexOf is [Timeline.IndexOf] for a timeline that has sources.
func (o *Timeline) mergedIndexOf(p string) (int, bool) {
	selected, _ := o.index.findItem(p)
	if n := slices.IndexFunc(o.sources, func(s *Shared) bool { return s.Name == SourceOf(p) }); n >= 0 {
		selected, _ = o.sources[n].find(p)
		selected |= int32(n+1) << itemIndexBits // leaves noItem unchanged
	}
	if selected == noItem {
		return 0, false
	}
	taken := o.item(selected).takenUnix
	first := sort.Search(o.Len(), func(i int) bool { return o.itemAt(i).takenUnix <= taken })
	end := sort.Search(o.Len(), func(i int) bool { return o.itemAt(i).takenUnix < taken })
	i := slices.Index(o.selectedIndexes[first:end], selected)
	return first + i, i >= 0
}
