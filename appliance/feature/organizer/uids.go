package organizer

import (
	"context"
	"slices"
	"sync"

	"redhen/appliance/files/space"
)

// UIDError says that a UID would be that of two items, or that an item would get another.
type UIDError struct {
	// Name is that of the item which is in the way.
	Name string
}

// Error names the item.
func (e *UIDError) Error() string { return "organizer: the UID conflicts with that of " + e.Name }

// recentUIDs are those of the collection that got a new item last. A phone sends its thousands of events
// one by one, and the folder is not listed for each. What another door writes in the same moment
// as that phone is missed, as what another house writes is: it makes twins.
type recentUIDs struct {
	mu    sync.Mutex // guards what follows
	of    folderState
	marks map[uint64]bool
}

// A folderState is a folder as it was when it had an ETag; the zero one is no folder's.
type folderState struct{ account, path, etag string }

func stateOf(files *space.FS, c Collection) folderState {
	return folderState{string(files.Account()), c.Path, c.etag}
}

// lack reports whether the folder is known not to have the UID.
func (r *recentUIDs) lack(at folderState, uid string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return at.etag != "" && r.of == at && !r.marks[mark(uid)]
}

func (r *recentUIDs) set(at folderState, items []Item) {
	marks := make(map[uint64]bool, len(items))
	for _, it := range items {
		marks[mark(it.uid())] = true
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.of, r.marks = at, marks
}

// add notes a write, by which the folder has got another ETag.
func (r *recentUIDs) add(before folderState, etag, uid string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.of.account == before.account && r.of.path == before.path {
		r.marks[mark(uid)] = true
	}
	if r.of == before {
		r.of.etag = etag
	}
}

// free returns a *UIDError when an item of the collection has the UID, but for one of a name.
func (o *Organizer) free(ctx context.Context, files *space.FS, c Collection, uid, but string) error {
	if uid == "" || o.recent.lack(stateOf(files, c), uid) {
		return nil
	}
	all, err := o.Items(ctx, files, c)
	if err != nil {
		return err
	}
	o.recent.set(stateOf(files, c), all)
	if i := slices.IndexFunc(all, func(it Item) bool { return it.uid() == uid && it.Name != but }); i >= 0 {
		return &UIDError{all[i].Name}
	}
	return nil
}
