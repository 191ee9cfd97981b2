package organizer

import (
	"context"
	"slices"
	"sync"

	"redhen/appliance/files/space"
)

// UIDConflictError says that a UID would be that of two items, or that an item would get another.
type UIDConflictError struct {
	// Name is that of the item which is in the way.
	Name string
}

// Error names the item.
func (e *UIDConflictError) Error() string {
	return "organizer: the UID conflicts with that of " + e.Name
}

// recentUIDCache are those of the collection that got a new item last. A phone sends its thousands of events
// one by one, and the folder is not listed for each. What another door writes in the same moment
// as that phone is missed, as what another house writes is: it makes twins.
type recentUIDCache struct {
	mu        sync.Mutex // guards what follows
	folder    folderVersion
	uidHashes map[uint64]bool
}

// A folderVersion is a folder as it was when it had an ETag; the zero one is no folder's.
type folderVersion struct{ account, path, etag string }

func folderVersionOf(files *space.FS, c Collection) folderVersion {
	return folderVersion{string(files.Account()), c.Path, c.etag}
}

// isKnownAbsent reports whether the folder is known not to have the UID.
func (r *recentUIDCache) isKnownAbsent(at folderVersion, uid string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return at.etag != "" && r.folder == at && !r.uidHashes[hashString(uid)]
}

func (r *recentUIDCache) reset(at folderVersion, items []Item) {
	uidHashes := make(map[uint64]bool, len(items))
	for _, it := range items {
		uidHashes[hashString(it.uid())] = true
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.folder, r.uidHashes = at, uidHashes
}

// recordWrite notes a write, by which the folder has got another ETag.
func (r *recentUIDCache) recordWrite(before folderVersion, etag, uid string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.folder.account == before.account && r.folder.path == before.path {
		r.uidHashes[hashString(uid)] = true
	}
	if r.folder == before {
		r.folder.etag = etag
	}
}

// checkUIDUnused returns a *UIDError when an item of the collection has the UID, but for one of a name.
func (o *Organizer) checkUIDUnused(ctx context.Context, files *space.FS, c Collection, uid, exceptName string) error {
	if uid == "" || o.uidCache.isKnownAbsent(folderVersionOf(files, c), uid) {
		return nil
	}
	all, err := o.Items(ctx, files, c)
	if err != nil {
		return err
	}
	o.uidCache.reset(folderVersionOf(files, c), all)
	if i := slices.IndexFunc(all, func(it Item) bool { return it.uid() == uid && it.Name != exceptName }); i >= 0 {
		return &UIDConflictError{all[i].Name}
	}
	return nil
}
