package photolib

import (
	"maps"
	"slices"

	"redhen/appliance/files/photolib/thumbstore"
	"redhen/appliance/files/photolib/timeline"
)

// staleEntries finds the entries of a thumbnail store whose file versions are no longer in the tree. It
// follows the changes to both, instead of looking up every entry again. The zero value is ready for use.
type staleEntries struct {
	tree        *timeline.Tree
	changeCount uint64 // of the store, before keys were found
	keys        map[thumbstore.Key]bool
}

// update returns the stale keys. It may leave an entry that is stored meanwhile to the next call.
func (s *staleEntries) update(tree *timeline.Tree, store *thumbstore.Store) map[thumbstore.Key]bool {
	count := store.ChangeCount()
	var missing []thumbstore.Key
	if changed, ok := store.ChangedSince(s.changeCount); ok && s.tree != nil {
		missing = tree.MissingKeys(s.tree, slices.AppendSeq(changed, maps.Keys(s.keys)))
	} else {
		current := tree.Keys()
		missing = store.KeysWhere(func(key thumbstore.Key, _ thumbstore.Entry) bool {
			_, exists := slices.BinarySearch(current, key)
			return !exists
		})
	}
	*s = staleEntries{tree: tree, changeCount: count, keys: map[thumbstore.Key]bool{}}
	for _, key := range missing {
		if _, isStored := store.Get(key); isStored {
			s.keys[key] = true
		}
	}
	return s.keys
}
