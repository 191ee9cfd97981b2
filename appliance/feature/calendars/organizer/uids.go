package organizer

import (
	"context"
	"slices"
	"sync"

	"redhen/appliance/files/space"
)

// UIDConflictError means that a write would give two items the same UID, or would change the UID of
// an item.
type UIDConflictError struct {
	// Name is the name of the conflicting item.
	Name string
}

// Error implements the error interface.
func (e *UIDConflictError) Error() string {
	return "organizer: the UID conflicts with that of " + e.Name
}

// recentUIDCache caches the UIDs of the calendar or address book that most recently received a new
// item. A phone uploads thousands of events one at a time, and the cache avoids listing the folder
// to check each UID for uniqueness. The cache does not notice a concurrent write through another
// frontend or at another house, so such a write can result in two files with the same UID.
type recentUIDCache struct {
	mu            sync.Mutex // guards the fields below
	folderVersion folderVersion
	uidHashes     map[uint64]bool
}

// folderVersion identifies the state of a folder by its ETag. The zero value matches no folder.
type folderVersion struct {
	space      space.Identity
	path, etag string
}

func folderVersionOf(files *space.FS, c Collection) folderVersion {
	return folderVersion{files.Identity(), c.Path, c.etag}
}

// isKnownAbsent reports whether the folder is known not to contain the UID.
func (r *recentUIDCache) isKnownAbsent(at folderVersion, uid string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return at.etag != "" && r.folderVersion == at && !r.uidHashes[hashString(uid)]
}

func (r *recentUIDCache) reset(at folderVersion, items []*indexedItem) {
	uidHashes := make(map[uint64]bool, len(items))
	for _, it := range items {
		uidHashes[it.uidHash] = true
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.folderVersion, r.uidHashes = at, uidHashes
}

// recordWrite adds uid to the cache after a write to the folder. before is the folder's version
// before the write, and etag is its ETag afterwards. The cache becomes valid for etag only if it
// was valid for before.
func (r *recentUIDCache) recordWrite(before folderVersion, etag, uid string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.folderVersion.space == before.space && r.folderVersion.path == before.path {
		r.uidHashes[hashString(uid)] = true
	}
	if r.folderVersion == before {
		r.folderVersion.etag = etag
	}
}

// checkUIDUnused returns a *UIDConflictError if any item of the collection, other than the one
// named exceptName, has the UID.
func (o *Organizer) checkUIDUnused(ctx context.Context, files *space.FS, c Collection, uid, exceptName string) error {
	if uid == "" || o.uidCache.isKnownAbsent(folderVersionOf(files, c), uid) {
		return nil
	}
	view, err := o.loadView(ctx, files, c)
	if err != nil {
		return err
	}
	all := view.items
	o.uidCache.reset(folderVersionOf(files, c), all)
	if i := slices.IndexFunc(all, func(it *indexedItem) bool { return it.uid() == uid && it.Name != exceptName }); i >= 0 {
		return &UIDConflictError{all[i].Name}
	}
	return nil
}
