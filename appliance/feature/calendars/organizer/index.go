package organizer

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"

	"redhen/appliance/feature/calendars/organizer/ical"
	"redhen/appliance/files/space"
	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/catalog"
)

// indexedItemBytes is the approximate memory of an item in an index and its views, without its path,
// its properties and its summary.
const indexedItemBytes = 500

// folderIndex has the items of a collection's folder in one state of that folder. It is the same for
// all users, and only its views change after it has been cached. The index of a later state shares the
// unchanged items with it.
type folderIndex struct {
	cursor space.Cursor
	// isExact means that the folder did not change while the index was made. Otherwise the index may
	// have items of a later state, which may have been rolled back since.
	isExact bool

	items      []*indexedItem // in the order of [space.FS.List]
	contacts   []*indexedItem // without groups, sorted by [compareContacts]
	birthdays  []*indexedItem // the contacts that have one, sorted by [compareBirthdays]
	duplicates [][]Item       // see [groupDuplicates]
	unread     []space.Info   // the items whose content was unavailable
	memorySize int

	mu    sync.Mutex           // guards views
	views map[bool]*folderView // by whether the view hides private items
}

// indexKey includes the path, because the items have it too.
type indexKey struct {
	space space.Identity
	kind  CollectionKind
	path  string
}

// indexedItem is an item with the values that would be costly to compute for each request. It is
// immutable.
type indexedItem struct {
	span       ical.Span
	uidHash    uint64
	memorySize int
	point      syncPoint // of a listing that has only this item
	listKey    string
	ctagLines  string // what the item adds to the text of which the ctag is the hash

	// These are set only for a contact.
	sortKey []byte
	initial string

	Item
}

func newIndexedItem(it Item) *indexedItem {
	x := &indexedItem{
		Item:      it,
		span:      ical.AllTime(),
		uidHash:   hashString(it.uid()),
		listKey:   catalog.ListKey(it.Name),
		ctagLines: "\n" + it.Name + "\n" + it.ETag(),
	}
	x.point.add(it.Info)
	if it.ComponentName() != "" {
		x.span = it.summary.span
	}
	if it.summary != nil && it.summary.card != nil {
		x.sortKey = collation.AppendSortKey(nil, it.summary.card.Name)
		x.initial = indexLetter(it.summary.card.Name)
	}
	x.memorySize = indexedItemBytes + 2*len(it.Path) + cap(x.sortKey)
	for name, value := range it.Props {
		x.memorySize += 200 + len(name) + len(value)
	}
	if it.summary != nil {
		x.memorySize += it.summary.memorySize()
	}
	return x
}

func (it *indexedItem) isContact() bool {
	return it.summary != nil && it.summary.card != nil && !it.summary.card.IsGroup
}

func compareListKeys(a, b *indexedItem) int { return strings.Compare(a.listKey, b.listKey) }

func compareContacts(a, b *indexedItem) int {
	return cmp.Or(bytes.Compare(a.sortKey, b.sortKey), compareListKeys(a, b))
}

// loadIndex returns the current index of a collection's folder. It reads only the entries that have
// changed since the cached index was made, and lists the folder if those are unknown.
func (o *Organizer) loadIndex(ctx context.Context, files *space.FS, c Collection) (*folderIndex, error) {
	dir, err := files.Stat(ctx, c.Path)
	if err != nil {
		return nil, err
	}
	key, cursor := indexKey{files.Identity(), c.Kind, c.Path}, files.CursorAt(dir)
	base, _ := o.indexCache.Get(key)
	changes, isKnown := base.changesUntil(ctx, files, dir)
	if isKnown && base.cursor == cursor && len(changes.Names) == 0 {
		return base, nil
	}
	isCacheable := isKnown
	if !isKnown {
		isCacheable = cursor != (space.Cursor{}) && files.HasFinalListOrder(ctx)
		base = new(folderIndex)
		changes.Entries, err = files.List(ctx, c.Path)
		if err != nil {
			return nil, err
		}
	}
	added, err := o.readItems(ctx, files, c, changes.Entries)
	if err != nil {
		return nil, err
	}
	index := base.replaceItems(changes.Names, added)
	if isCacheable {
		after, err := files.Stat(ctx, c.Path)
		index.cursor = cursor
		index.isExact = err == nil && after.DirDigest == dir.DirDigest
		o.indexCache.Put(key, index, index.memorySize)
	}
	return index, nil
}

// changesUntil returns the entries that must be read again for the state dir of the folder, in the order
// of a listing. It returns false if they are unknown, or if x is nil.
func (x *folderIndex) changesUntil(ctx context.Context, files *space.FS, dir space.Info) (space.DirChanges, bool) {
	if x == nil {
		return space.DirChanges{}, false
	}
	var changes space.DirChanges
	isKnown := x.isExact
	if x.cursor != files.CursorAt(dir) || files.HasUndoneChanges(dir) {
		changes, isKnown = files.ReadChanges(ctx, dir, x.cursor)
	}
	if !isKnown {
		return space.DirChanges{}, false
	}
	if changes.Names == nil {
		changes.Names = map[string]bool{}
	}
	for _, info := range x.unread { // the content may have arrived
		if !changes.Names[info.Name] {
			changes.Names[info.Name] = true
			changes.Entries = append(changes.Entries, info)
		}
	}
	slices.SortFunc(changes.Entries, func(a, b space.Info) int {
		return strings.Compare(catalog.ListKey(a.Name), catalog.ListKey(b.Name))
	})
	return changes, true
}

// replaceItems returns an index without the items that have one of the names, and with the added
// items, which must be in the order of a listing. The names must include those of x.unread.
func (x *folderIndex) replaceItems(names map[string]bool, added []Item) *folderIndex {
	next := &folderIndex{views: map[bool]*folderView{}}
	var items, contacts, birthdays []*indexedItem
	for _, item := range added {
		it := newIndexedItem(item)
		items = append(items, it)
		if it.isContact() {
			contacts = append(contacts, it)
		}
		if it.birthdayKey() != 0 {
			birthdays = append(birthdays, it)
		}
		if it.summary == nil {
			next.unread = append(next.unread, it.Info)
		}
	}
	slices.SortFunc(contacts, compareContacts)
	slices.SortFunc(birthdays, compareBirthdays)
	removed := x.findItems(names)
	next.memorySize = x.memorySize + memorySizeOf(items) - memorySizeOf(removed)
	next.items = replaceSorted(x.items, removed, items, compareListKeys)
	next.contacts = replaceSorted(x.contacts, removed, contacts, compareContacts)
	next.birthdays = replaceSorted(x.birthdays, removed, birthdays, compareBirthdays)
	next.duplicates = findDuplicates(next.items, items, x.duplicates)
	return next
}

// findItems returns the items that have one of the names.
func (x *folderIndex) findItems(names map[string]bool) (found []*indexedItem) {
	for name := range names {
		key := &indexedItem{listKey: catalog.ListKey(name)}
		i, _ := slices.BinarySearchFunc(x.items, key, compareListKeys)
		for ; i < len(x.items) && x.items[i].listKey == key.listKey; i++ {
			if x.items[i].Name == name {
				found = append(found, x.items[i])
			}
		}
	}
	return found
}

func memorySizeOf(items []*indexedItem) (sum int) {
	for _, it := range items {
		sum += it.memorySize
	}
	return sum
}

// replaceSorted returns a sorted list without the removed items, and with the added ones, which must be
// sorted too. It does not modify its arguments.
func replaceSorted(list, removed, added []*indexedItem, compare func(a, b *indexedItem) int) []*indexedItem {
	rest := slices.DeleteFunc(slices.Clone(list), func(it *indexedItem) bool { return slices.Contains(removed, it) })
	result := make([]*indexedItem, 0, len(rest)+len(added))
	for _, it := range added {
		at, _ := slices.BinarySearchFunc(rest, it, compare)
		result = append(append(result, rest[:at]...), it)
		rest = rest[at:]
	}
	return append(result, rest...)
}

// findDuplicates returns [groupDuplicates] of all items. It looks only at the UIDs of the added items
// and of the earlier duplicates.
func findDuplicates(all, added []*indexedItem, earlier [][]Item) [][]Item {
	counts := make(map[uint64]int, len(added))
	for _, it := range added {
		counts[it.uidHash] = 0
	}
	for _, group := range earlier {
		counts[hashString(group[0].uid())] = 0
	}
	delete(counts, hashString("")) // a contact needs no UID
	var suspects []*indexedItem
	for _, it := range all {
		if n, ok := counts[it.uidHash]; ok {
			counts[it.uidHash] = n + 1
			suspects = append(suspects, it)
		}
	}
	var repeated []Item
	for _, it := range suspects {
		if counts[it.uidHash] > 1 {
			repeated = append(repeated, it.Item)
		}
	}
	return groupDuplicates(repeated)
}
