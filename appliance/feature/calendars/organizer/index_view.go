package organizer

import (
	"context"
	"encoding/hex"
	"slices"
	"sync"

	"redhen/appliance/files/space"
	"redhen/provision/fastsha256"
)

// folderView is the part of a [folderIndex] that is listed: the newest file of each UID, and possibly
// no private items. Its slices are shared and must not be modified.
type folderView struct {
	items, contacts, birthdays []*indexedItem
	isIncomplete               bool // the content of some items is unavailable

	mu   sync.Mutex // guards tags
	tags viewTags   // for the latest ETag of the folder that a request had
}

// viewTags is what a sync token needs from a view.
type viewTags struct {
	folderETag string
	ctag       string
	point      syncPoint // without the folder and the trash
	listing    cachedListing
}

// loadView returns the items of a collection that its user may see. It first merges any conflicting
// edits.
func (o *Organizer) loadView(ctx context.Context, files *space.FS, c Collection) (*folderView, error) {
	index, err := o.loadIndex(ctx, files, c)
	if err == nil && o.resolveConflicts(ctx, files, c, index.duplicates) {
		index, err = o.loadIndex(ctx, files, c)
	}
	if err != nil {
		return nil, err
	}
	return index.view(c), nil
}

// view returns the view for the access that the user of c has now.
func (x *folderIndex) view(c Collection) *folderView {
	x.mu.Lock()
	defer x.mu.Unlock()
	if v := x.views[c.hidesPrivateItems()]; v != nil {
		return v
	}
	older := map[string]bool{}
	for _, group := range x.duplicates {
		for _, it := range group[:len(group)-1] {
			older[it.Name] = true
		}
	}
	v := &folderView{items: x.items, contacts: x.contacts, birthdays: x.birthdays, isIncomplete: len(x.unread) > 0}
	if len(older) > 0 || c.hidesPrivateItems() {
		isUnlisted := func(it *indexedItem) bool { return older[it.Name] || c.hides(it.Item) }
		v.items = slices.DeleteFunc(slices.Clone(x.items), isUnlisted)
		v.contacts = slices.DeleteFunc(slices.Clone(x.contacts), isUnlisted)
		v.birthdays = slices.DeleteFunc(slices.Clone(x.birthdays), isUnlisted)
	}
	x.views[c.hidesPrivateItems()] = v
	return v
}

// tagsFor returns the tags of the view in the collection c.
//
// Invariant: the ctag is the hash of these lines in every release, because a client may take it to any
// box: the folder's path and ETag, and then each item's name and ETag. The folder's ETag makes the ctag
// differ after every change. The items make it match the view even if a write followed that ETag.
func (v *folderView) tagsFor(c Collection) viewTags {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.tags.ctag != "" && v.tags.folderETag == c.etag {
		return v.tags
	}
	const bufferSize = 8 << 10
	tags := viewTags{folderETag: c.etag, listing: make(cachedListing, len(v.items))}
	hash := fastsha256.New()
	text := append(make([]byte, 0, 2*bufferSize), c.Path+"\n"+c.etag...)
	for i, it := range v.items {
		tags.point.include(it.point)
		tags.listing[i] = listedVersion{it.Name, it.point.VersionSum}
		text = append(text, it.ctagLines...)
		if len(text) >= bufferSize {
			hash.Write(text)
			text = text[:0]
		}
	}
	hash.Write(text)
	tags.ctag = hex.EncodeToString(hash.Sum(nil)[:16])
	v.tags = tags
	return tags
}
