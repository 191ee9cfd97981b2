package timeline

import (
	"fmt"
	"iter"
	"slices"
	"strings"
	"sync"

	"redhen/appliance/files/audience"
	"redhen/appliance/files/photolib/thumbstore"
	"redhen/appliance/files/space"
	"redhen/appliance/media/filetype"
	"redhen/appliance/media/photometa"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// SourcesProp is the property of a user's root folder that lists, separated by spaces, where the user
// has chosen "Show in my timeline": the IDs of libraries, albums and shared folders, and the
// [FolderSourceID] of own folders to which other people have added photos.
const SourcesProp = "redhen:timeline-sources"

const folderSourcePrefix = "folder-"

// FolderSourceID returns the word in [SourcesProp] that stands for other people's photos in one of
// the user's own folders.
func FolderSourceID(folder catalog.NodeID) string { return folderSourcePrefix + folder.String() }

// IsFolderSourceID reports whether id has the form of a [FolderSourceID].
func IsFolderSourceID(id string) bool { return strings.HasPrefix(id, folderSourcePrefix) }

func sourceIDs(root space.Info) []string { return strings.Fields(string(root.Props[SourcesProp])) }

// showsOthersIn reports whether the owner's timeline shows what other people have added to a folder.
func (t *Tree) showsOthersIn(chain audience.FolderChain) bool {
	isListed := func(f audience.PhotoFolder) bool { return slices.Contains(t.sourceIDs, FolderSourceID(f.NodeID)) }
	if len(chain) == 0 {
		return isListed(audience.PhotoFolder{})
	}
	return len(t.sourceIDs) > 0 && slices.ContainsFunc(chain, isListed)
}

// chains iterates over all folders in the order of [folderNode.walk]. A chain is valid only until the
// next one is yielded.
func (t *Tree) chains() iter.Seq2[*folderNode, audience.FolderChain] {
	return func(yield func(*folderNode, audience.FolderChain) bool) {
		var visit func(*folderNode, audience.FolderChain) bool
		visit = func(f *folderNode, chain audience.FolderChain) bool {
			if !yield(f, chain) {
				return false
			}
			for _, sub := range f.subfolders {
				if !visit(sub, append(chain, sub.photoFolder)) {
					return false
				}
			}
			return true
		}
		visit(t.root, nil)
	}
}

// fileSet says for each file of a tree, by its position, whether it is in the set.
type fileSet []bool

// selectFiles returns the files that pass the test which testFor returns for their folder. All files
// pass a test that is nil.
func (t *Tree) selectFiles(testFor func(*folderNode, audience.FolderChain) func(*mediaFile) bool) fileSet {
	set := make(fileSet, 0, t.fileCount())
	for f, chain := range t.chains() {
		if f.files.len() == 0 {
			continue
		}
		test := testFor(f, chain)
		if test == nil {
			set = append(set, slices.Repeat([]bool{true}, int(f.files.len()))...)
			continue
		}
		for _, x := range f.files.all() {
			set = append(set, test(x))
		}
	}
	return set
}

// libraryFiles returns the files of the owner's photo library, or all files of a space that is not
// personal. Hidden photos belong to the library wherever they are, so that they can be unhidden and
// go on hiding their duplicates. What a file request receives is archived, and appears in Archive.
func (t *Tree) libraryFiles() fileSet {
	return t.selectFiles(func(f *folderNode, chain audience.FolderChain) func(*mediaFile) bool {
		isLeftOut := t.owner != "" && chain.IsLeftOut()
		showsOthers := t.showsOthersIn(chain)
		if !isLeftOut && (showsOthers || !f.mayHaveOthersFiles) {
			return nil
		}
		return func(x *mediaFile) bool {
			if x.visibility == photometa.Hidden {
				return true
			}
			return !isLeftOut && (!x.isAddedByOther() || showsOthers || x.visibility == photometa.Archived)
		}
	})
}

// Containing returns o, unless the file at path is outside the library because its folder is left
// out or somebody else added it. It then returns the visible section of all such files.
func (o *Timeline) Containing(path string) *Timeline {
	if r, ok := o.index.findFile(path); ok && !o.index.included[o.index.positions.globalFileIndex(r)] && o.index.outside != nil {
		return o.index.outside().sections[photometa.Visible]
	}
	return o
}

// Outside returns the visible section of the files that are outside the library, or nil if there are
// none.
func (o *Timeline) Outside() *Timeline {
	if o.index.outside == nil {
		return nil
	}
	return o.index.outside().sections[photometa.Visible]
}

// OwnCopiesOutside returns the files of the owner's photos outside the library that have the same
// content as the item of the file at path.
func (o *Timeline) OwnCopiesOutside(path string) (paths []string) {
	at, ok := o.index.findItem(path)
	if !ok || o.index.outside == nil || o.index.items[at].contentHash == 0 {
		return nil
	}
	outside := o.index.outside()
	for i, m := range outside.allItems() {
		if m.contentHash != o.index.items[at].contentHash {
			continue
		}
		for r := range outside.filesOfItemAt(i) {
			if !r.resolve().isAddedByOther() {
				paths = append(paths, r.path())
			}
		}
	}
	return paths
}

func (s fileSet) complement() fileSet {
	others := make(fileSet, len(s))
	for i, isIn := range s {
		others[i] = !isIn
	}
	return others
}

// maxSharedIndexes limits the indexes that one timeline keeps for different choices of folders.
const maxSharedIndexes = 8

// sharedIndexCache holds the results of [photoIndex.sharedIndex].
type sharedIndexCache struct {
	mu       sync.Mutex
	byChoice map[string]*photoIndex
}

// sharedIndex returns the index of the files that somebody gets with a choice of folders, which may
// be nil. It is built from those files alone, so that no other file can stand for an item or
// contribute a date, a place or a keyword.
func (pi *photoIndex) sharedIndex(choice *circlestate.LibraryFolders) *photoIndex {
	key := ""
	if choice.IsLimited() {
		key = fmt.Sprintf("%x %q", choice.IDs, choice.Names)
	}
	cache := pi.sharedIndexes
	cache.mu.Lock()
	defer cache.mu.Unlock()
	if index := cache.byChoice[key]; index != nil {
		return index
	}
	if cache.byChoice == nil || len(cache.byChoice) >= maxSharedIndexes {
		cache.byChoice = map[string]*photoIndex{}
	}
	files := pi.tree.selectFiles(func(_ *folderNode, chain audience.FolderChain) func(*mediaFile) bool {
		isShared := chain.ReachesPartner(choice)
		// mutant: show a partner all folders
		return func(x *mediaFile) bool { return isShared && x.origin == audience.Own }
	})
	index := pi
	if !slices.Equal(files, pi.included) {
		pi.dropWithheld(files)
		index = pi.buildOther("shared "+key, files)
	}
	cache.byChoice[key] = index
	return index
}

// dropWithheld removes from files those that a file outside the set keeps private: a hidden or
// archived duplicate, or an edited copy, which may conceal something.
func (pi *photoIndex) dropWithheld(files fileSet) {
	hasEdit := pi.editedItemsAmong(files)
	for n := range int32(len(files)) {
		at := pi.itemIndexOfFile[pi.indexAt(n)]
		if at == noItem {
			files[n] = false
			continue
		}
		m := &pi.items[at]
		files[n] = files[n] && m.visibility == photometa.Visible && !m.hasUnreadFile && (m.originalIndex < 0 || hasEdit[at])
	}
}

// editedItemsAmong returns the edited items whose shown content is in one of files.
func (pi *photoIndex) editedItemsAmong(files fileSet) map[int32]bool {
	found := map[int32]bool{}
	for f, first := range pi.positions.firstFileIndex {
		for i := range f.files.len() {
			at := pi.itemIndexOfFile[pi.indexAt(first+i)]
			if !files[first+i] || at == noItem || pi.items[at].originalIndex < 0 {
				continue
			}
			if e, _ := pi.metadata.Get(f.files.at(i).key); e.ContentHash == pi.items[at].contentHash {
				found[at] = true
			}
		}
	}
	return found
}

// Folder describes a folder that may contain photos.
type Folder struct {
	// Chain is empty for the root.
	Chain audience.FolderChain
	// OwnCount and OthersCount are the numbers of visible photos and videos directly in the folder
	// that the owner and that other people added. They count files, and ignore whether the folder is
	// left out.
	OwnCount, OthersCount int
}

// Folders returns the folders of the space, each before its subfolders.
func (o *Timeline) Folders() (list []Folder) {
	for f, chain := range o.index.tree.chains() {
		folder := Folder{Chain: slices.Clone(chain)}
		for i := range f.files.len() {
			switch x := f.files.at(i); {
			case x.kind == filetype.Sidecar || x.visibility != photometa.Visible:
			case x.isAddedByOther():
				folder.OthersCount++
			default:
				folder.OwnCount++
			}
		}
		list = append(list, folder)
	}
	return list
}

// HasVersion reports whether o was built from this version of a file.
func (o *Timeline) HasVersion(file space.Info) bool {
	r, ok := o.index.findFile(file.Path)
	return ok && r.resolve().key == thumbstore.KeyForVersion(file.VersionID)
}

// InFolderOf returns the item of the file at path, and the items of o in that file's folder.
func (o *Timeline) InFolderOf(path string) *Timeline {
	file, _ := o.index.findFile(path)
	item, _ := o.index.findItem(path)
	return o.selectItems(func(source *Shared, at int32) bool {
		if source != nil || file.dir == nil {
			return false
		}
		return at == item || o.index.items[at].dir.path == file.dir.path
	})
}

// IsIgnoredPath reports whether no timeline looks into the folder at a clean path.
func IsIgnoredPath(dir string) bool {
	for dir != "/" {
		parent, name := space.Split(dir)
		if isIgnoredFolder(space.Info{Path: dir, Name: name}) {
			return true
		}
		dir = parent
	}
	return false
}
