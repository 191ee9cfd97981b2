package rewind

import (
	"context"
	"errors"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"

	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/catalog"
)

// A rewind can give a folder's name to an earlier folder, which may be shared. A former place is therefore
// only as private as it was if each folder on its path is still the same one, or no longer exists.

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

// avoidReplacedFolders returns the places with a new, numbered folder instead of each folder whose name
// now belongs to another one. It does not create those folders. After an error, it goes on with the others.
func (sp Space) avoidReplacedFolders(ctx context.Context, places []formerPlace) ([]formerPlace, error) {
	nodes, err := sp.findFolderNodes(ctx, places)
	places = slices.Clone(places)
	substitutes := map[string]string{}
	for i, former := range places {
		first := slices.IndexFunc(former.folders, func(f formerFolder) bool {
			node, exists := nodes[f.path]
			return exists && node != f.node
		})
		if first < 0 {
			continue
		}
		replaced := former.folders[first].path
		if substitutes[replaced] == "" {
			free, freeErr := sp.findFreePath(ctx, replaced)
			if freeErr != nil {
				err = errors.Join(err, freeErr)
				free = replaced
			}
			substitutes[replaced] = free
		}
		places[i].path = substitutes[replaced] + strings.TrimPrefix(former.path, replaced)
	}
	return places, err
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

// findFreePath returns the first numbered variant of p that no item has.
func (sp Space) findFreePath(ctx context.Context, p string) (string, error) {
	dir, name := space.Split(p)
	for n := 2; n < maxNumberedNames; n++ {
		numbered := space.NumberedName(name, n)
		if _, err := sp.files().StatAnyCase(ctx, dir, numbered); err != nil {
			return space.Join(dir, numbered), ignoreNotFound(err)
		}
	}
	return "", space.ErrExists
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
