package catalog

import (
	"bytes"
	"cmp"
	"iter"
	"slices"
	"strings"

	"redhen/provision/text/collation"
)

// SearchKey identifies an entry for searching, by its directory and its case-folded name.
type SearchKey struct {
	Dir  NodeID
	Name string
}

// Compare orders keys in the order in which Search visits them.
func (k SearchKey) Compare(other SearchKey) int {
	return cmp.Or(bytes.Compare(k.Dir[:], other.Dir[:]), strings.Compare(k.Name, other.Name))
}

// keyNameOffset is the offset of the folded name in a key of tableNames.
const keyNameOffset = 1 + len(NodeID{})

// Search returns the first limit files and directories, in the order of [SearchKey.Compare], whose
// names contain all words of text as matched by [collation.ParseQuery]. It reads all names in the
// space; package nameindex avoids that.
func (v View) Search(text string, limit int) []SearchResult {
	wanted := collation.ParseQuery(text)
	if wanted.IsEmpty() {
		return nil
	}
	return v.LookupSearchKeys(limit, func(yield func(SearchKey) bool) {
		for k := range v.Reader.Scan([]byte{tableNames}, nil) {
			if wanted.Matches(string(k[keyNameOffset:])) && !yield(SearchKey{NodeID(k[1:]), string(k[keyNameOffset:])}) {
				return
			}
		}
	})
}

// LacksName reports whether it is certain that no name below a directory matches a query. It gives up
// after maxNames names.
func (v View) LacksName(dir NodeID, query collation.Query, maxNames int) bool {
	dir, _, _ = v.resolveAlias(dir)
	for _, name := range v.walkNamesFrom(dir, func(NodeID, Digest) bool { return true }) {
		maxNames--
		if maxNames < 0 || query.Matches(string(name)) {
			return false
		}
	}
	return true
}

// LookupSearchKeys returns the entries at the given keys, at most limit of them. It skips keys that have
// no entry or are inside a removed directory.
func (v View) LookupSearchKeys(limit int, keys iter.Seq[SearchKey]) (list []SearchResult) {
	if limit <= 0 {
		return nil
	}
	known := map[NodeID]string{RootNodeID: "/"}
	var e Entry
	for k := range keys {
		dir, key := v.cachedDirPath(k.Dir, known), nameKey(k.Dir, k.Name)
		if dir == "" {
			continue
		}
		if b := v.Reader.Get(key); b != nil {
			e = decodeEntry(key, b, &e)
			list = append(growResultCapacity(list, limit), SearchResult{dir + e.Name, v.entryForListing(e)})
		}
		if len(list) == limit {
			break
		}
	}
	return list
}

// growResultCapacity returns list with capacity for at least one more result. It grows the list in larger
// steps than append does, because results are large and append would copy them a dozen times for a
// long list.
func growResultCapacity(list []SearchResult, limit int) []SearchResult {
	if len(list) < cap(list) {
		return list
	}
	return slices.Grow(list, min(16+7*len(list), limit-len(list)))
}

// cachedDirPath returns the path of a directory with a trailing slash, and caches it in the map
// known. It returns "" for a directory that is not reachable from the root.
func (v View) cachedDirPath(dir NodeID, known map[NodeID]string) string {
	path, ok := known[dir]
	if ok {
		return path
	}
	if at, ok := v.locationOf(dir); ok && at.RemovedAt == 0 {
		if above := v.cachedDirPath(at.Dir, known); above != "" {
			path = above + at.Name + "/"
		}
	}
	known[dir] = path
	return path
}

// encodedIsDirField is the CBOR encoding of Entry.IsDir set to true. It occurs in the row of every
// subdirectory, and by chance in a few other rows. A scan for subdirectories therefore only needs
// to decode the rows that contain it.
const encodedIsDirField = "\x04\xf5"

// WalkNames yields the folded names in the space, one directory at a time, starting at the root. If
// enter returns false for a directory, that directory and its subtree are skipped. A yielded name
// is valid only until the next iteration.
func (v View) WalkNames(enter func(NodeID, Digest) bool) iter.Seq2[NodeID, []byte] {
	return v.walkNamesFrom(RootNodeID, enter)
}

func (v View) walkNamesFrom(top NodeID, enter func(NodeID, Digest) bool) iter.Seq2[NodeID, []byte] {
	return v.walkChangedNamesFrom(top, func(dir NodeID, digest Digest) (map[string]bool, bool) { return nil, !enter(dir, digest) })
}

// ChangesOf returns the names that may have changed in a directory, which now has the given digest, as
// [ChangeLog.ChangedNames] does. It returns false if any name may have changed.
type ChangesOf func(NodeID, Digest) (names map[string]bool, isKnown bool)

// WalkChangedNames is like [View.WalkNames], but yields only the names that may have changed, and
// enters only the directories among them.
func (v View) WalkChangedNames(changesOf ChangesOf) iter.Seq2[NodeID, []byte] {
	return v.walkChangedNamesFrom(RootNodeID, changesOf)
}

func (v View) walkChangedNamesFrom(top NodeID, changesOf ChangesOf) iter.Seq2[NodeID, []byte] {
	return func(yield func(NodeID, []byte) bool) {
		var e Entry
		for dirs := []NodeID{top}; len(dirs) > 0; dirs = dirs[1:] {
			var rows iter.Seq2[[]byte, []byte]
			if names, isKnown := changesOf(dirs[0], v.dirDigest(dirs[0])); isKnown {
				rows = v.rowsByName(dirs[0], names)
			} else {
				rows = v.Reader.Scan(nameKey(dirs[0], ""), nil)
			}
			for k, b := range rows {
				if len(k) == keyNameOffset {
					continue // the root's own row
				}
				if bytes.Contains(b, []byte(encodedIsDirField)) {
					if e = decodeEntry(k, b, &e); e.IsDir {
						dirs = append(dirs, e.Node)
					}
				}
				if !yield(dirs[0], k[keyNameOffset:]) {
					return
				}
			}
		}
	}
}

// rowsByName iterates over the rows that a directory has for some names, in the order of their keys.
func (v View) rowsByName(dir NodeID, names map[string]bool) iter.Seq2[[]byte, []byte] {
	var keys [][]byte
	for name := range names {
		keys = append(keys, v.nameKeyFor(dir, name))
	}
	slices.SortFunc(keys, bytes.Compare)
	keys = slices.CompactFunc(keys, bytes.Equal)
	return func(yield func(key, row []byte) bool) {
		for _, key := range keys {
			if row := v.Reader.Get(key); row != nil && !yield(key, row) {
				return
			}
		}
	}
}

// FoldedNames yields the folded names in one directory, in sorted order. A yielded name is valid
// only until the next iteration.
func (v View) FoldedNames(dir NodeID) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for k := range v.Reader.Scan(nameKey(dir, ""), nil) {
			if len(k) > keyNameOffset && !yield(k[keyNameOffset:]) {
				return
			}
		}
	}
}
