package rewind

import (
	"context"
	"errors"
	"maps"
	"path"
	"slices"
	"sync"

	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/catalog"
)

// A rewind can give a folder's name to an earlier folder, which may be shared. A former place is therefore
// only as private as it was if each folder on its path is still the same one, or a new one.

// formerFolder is a folder on the path of a former place.
type formerFolder struct {
	path string
	node catalog.NodeID
}

// findFormerFolders records the folders on the path of each place.
func (sp Space) findFormerFolders(ctx context.Context, places []formerPlace) error {
	nodes, err := sp.findFolderNodes(ctx, places)
	for i, former := range places {
		for _, p := range foldersAbove(former.path) {
			places[i].folders = append(places[i].folders, formerFolder{path: p, node: nodes[p]})
		}
	}
	return err
}

// hasSameFolders reports whether each folder on the path of the place is still the same one. The argument
// is the result of findFolderNodes.
func (former formerPlace) hasSameFolders(nodes map[string]catalog.NodeID) bool {
	return !slices.ContainsFunc(former.folders, func(f formerFolder) bool { return nodes[f.path] != f.node })
}

// folderPaths says where each former folder is now, or the new folder that stands for it.
type folderPaths map[formerFolder]string

// ensureFormerFolder returns the path of the folder that takes the item of a former place. It adds the
// folders on that path to known.
func (sp Space) ensureFormerFolder(ctx context.Context, former formerPlace, known folderPaths) (string, error) {
	dir := "/"
	for _, f := range former.folders {
		if known[f] == "" {
			p, err := sp.findOrReplaceFolder(ctx, dir, f)
			if err != nil {
				return "", err
			}
			known[f] = p
		}
		dir = known[f]
	}
	return dir, nil
}

// findOrReplaceFolder returns the path of the folder f if that is still in dir. Otherwise it creates a new
// folder, which nobody has shared. It also does so if the lookup fails.
func (sp Space) findOrReplaceFolder(ctx context.Context, dir string, f formerFolder) (string, error) {
	name := path.Base(f.path)
	if info, err := sp.files().StatAnyCase(ctx, dir, name); err == nil && info.NodeID == f.node {
		return info.Path, nil
	}
	return createWithFreeName(dir, name, func(p string) error {
		_, err := sp.files().Mkdir(ctx, p, space.WriteOptions{})
		return err
	})
}

// findFolderNodes returns the current node of each folder on the paths of the places, by path. It ignores
// the case of a folder's name, and omits the folders that do not exist.
func (sp Space) findFolderNodes(ctx context.Context, places []formerPlace) (map[string]catalog.NodeID, error) {
	paths := map[string]bool{}
	for _, former := range places {
		for _, p := range foldersAbove(former.path) {
			paths[p] = true
		}
	}
	var mu sync.Mutex // guards nodes
	nodes := map[string]catalog.NodeID{}
	err := forEachConcurrently(slices.Collect(maps.Keys(paths)), func(_ int, p string) error {
		entry, err := sp.store.LookupName(ctx, path.Dir(p)[1:], path.Base(p))
		if entry != nil && entry.IsDir {
			mu.Lock()
			defer mu.Unlock()
			nodes[p] = entry.Node
		}
		return ignoreMissingFolder(space.MapStoreError(err))
	})
	return nodes, err
}

// foldersAbove returns the folders that contain the absolute path p, from the top down and without the
// root. It returns none for the empty path.
func foldersAbove(p string) (folders []string) {
	for dir := path.Dir(p); dir != "/" && dir != "."; dir = path.Dir(dir) {
		folders = append(folders, dir)
	}
	slices.Reverse(folders)
	return folders
}

// ignoreMissingFolder ignores the errors for a path with a part that is missing, or is a file.
func ignoreMissingFolder(err error) error {
	if errors.Is(err, space.ErrNotDirectory) {
		return nil
	}
	return ignoreNotFound(err)
}
