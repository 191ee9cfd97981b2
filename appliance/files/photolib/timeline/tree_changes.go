package timeline

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"redhen/appliance/files/audience"
	"redhen/appliance/files/photolib/thumbstore"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
)

// followChanges fills in f from old, an earlier state of the folder dir, and from the entries that have
// changed since. It returns the changed subfolders, which the caller must read. If it returns false, f is
// untouched and the folder must be listed.
func (f *folderNode) followChanges(ctx context.Context, fs *space.FS, owner ident.AccountID, dir space.Info, old *folderNode) ([]space.Info, bool) {
	if old == nil {
		return nil, false
	}
	changes, ok := fs.ReadChanges(ctx, dir, old.cursor)
	if !ok || hasNoMediaName(changes.Names) {
		return nil, false
	}
	var found folderEntries
	for _, info := range changes.Entries {
		found.add(info, owner)
	}
	f.files = old.files.replace(changes.Names, found.files)
	f.mayHaveOthersFiles = old.mayHaveOthersFiles || found.hasOthersFiles
	f.photoFolder.HasNoMediaFile = old.photoFolder.HasNoMediaFile
	for _, sub := range old.subfolders {
		if _, name := space.Split(sub.path); !changes.Names[name] {
			f.subfolders = append(f.subfolders, sub)
		}
	}
	return found.subdirs, true
}

func hasNoMediaName(names map[string]bool) bool {
	for name := range names {
		if strings.EqualFold(name, audience.NoMediaName) {
			return true
		}
	}
	return false
}

// MissingKeys returns those keys of the files of an earlier tree, and of others, that no file of t has.
func (t *Tree) MissingKeys(earlier *Tree, others []thumbstore.Key) []thumbstore.Key {
	missing := &keySet[thumbstore.Key]{}
	for _, key := range others {
		missing.add(key)
	}
	earlier.root.visitUnsharedFiles(t.root, func(f *folderNode, i int32) { missing.add(f.files.at(i).key) })
	for f := range t.photoFolders() {
		for i := int32(0); i < f.files.len() && len(missing.keys) > 0; i++ {
			if key := f.files.at(i).key; missing.has(key) {
				delete(missing.keys, key)
			}
		}
	}
	return slices.Collect(maps.Keys(missing.keys))
}

// visitUnsharedFiles calls visit for the files in and below f that it does not share with another state
// of the folder, which may be nil. Those include all files in which the states differ.
func (f *folderNode) visitUnsharedFiles(other *folderNode, visit func(f *folderNode, i int32)) {
	if f == other {
		return
	}
	i := int32(0)
	for run := range f.files.sharedRuns(&cmp.Or(other, &folderNode{}).files) {
		for ; i < run.start; i++ {
			visit(f, i)
		}
		i += run.length
	}
	for _, sub := range f.subfolders {
		sub.visitUnsharedFiles(other.subfolder(sub.path), visit)
	}
}
