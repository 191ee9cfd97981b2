package timeline

import (
	"cmp"
	"iter"
	"slices"
	"strings"
)

// FileRole is the part that a file plays in an item.
type FileRole uint8

// The roles of files.
const (
	RoleShown     FileRole = iota // the photo or video that the timeline shows
	RoleOriginal                  // the unedited original of an edited copy
	RoleOtherEdit                 // an edited copy other than the one that is shown
	RoleLiveVideo                 // the video of a live photo
	RoleRaw                       // the raw file of a photo
	RoleCopy                      // a file with the same content as another file of the item
	RoleSidecar                   // an XMP file that describes another file of the item
)

func (r FileRole) isCompanion() bool { return r == RoleLiveVideo || r == RoleRaw }

// ItemFile is one of the files that an item stands for.
type ItemFile struct {
	Path string
	Role FileRole
}

// ItemFiles returns all files of the item to which the file at path belongs, in the order of their
// roles. The item may be in any section. Deleting an item means deleting these files.
func (o *Timeline) ItemFiles(path string) (files []ItemFile) {
	for r, role := range o.index.filesOfItem(path) {
		files = append(files, ItemFile{r.path(), role})
	}
	slices.SortFunc(files, func(a, b ItemFile) int { return cmp.Or(cmp.Compare(a.Role, b.Role), strings.Compare(a.Path, b.Path)) })
	return files
}

// ItemPaths returns the paths of [Timeline.ItemFiles] in sorted order.
func (o *Timeline) ItemPaths(path string) []string { return o.collectPaths(path, false) }

// FavouritePaths is like [Timeline.ItemPaths] but returns only the files that are marked as
// favourites.
func (o *Timeline) FavouritePaths(path string) []string { return o.collectPaths(path, true) }

func (o *Timeline) collectPaths(path string, onlyStarred bool) (paths []string) {
	for r := range o.index.filesOfItem(path) {
		if r.resolve().starred || !onlyStarred {
			paths = append(paths, r.path())
		}
	}
	slices.Sort(paths)
	return paths
}

// filesOfItem iterates over the files of the item to which the file at path belongs.
func (pi *photoIndex) filesOfItem(path string) iter.Seq2[fileRef, FileRole] {
	at, _ := pi.findItem(path)
	return pi.filesOfItemAt(at)
}

// filesOfItemAt iterates over the files of the item with the index at, which may be noItem.
func (pi *photoIndex) filesOfItemAt(at int32) iter.Seq2[fileRef, FileRole] {
	return func(yield func(fileRef, FileRole) bool) {
		if at == noItem || !yield(pi.items[at].primaryFile(), RoleShown) {
			return
		}
		for n := pi.nextFileOfItem[pi.globalFileIndex(pi.items[at].primaryFile())]; n >= 0; n = pi.nextFileOfItem[n] {
			if !yield(pi.fileAt(n), pi.roleOfFile[n]) {
				return
			}
		}
	}
}
