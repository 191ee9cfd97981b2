package catalog

import (
	"bytes"
	"cmp"
	"iter"
	"slices"
	"strings"

	"redhen/provision/text/collation"
)

// SearchKey is a name as it is searched: folded, with its directory.
type SearchKey struct {
	Dir  NodeID
	Name string
}

// Compare orders keys as Search comes to them.
func (k SearchKey) Compare(other SearchKey) int {
	return cmp.Or(bytes.Compare(k.Dir[:], other.Dir[:]), strings.Compare(k.Name, other.Name))
}

// keyNameOffset is where the folded name begins in a key of tableNames.
const keyNameOffset = 1 + len(NodeID{})

// Search returns at most limit files and directories whose names have all words of text, as
// alphabet.Look finds them: the first by SearchKey.Compare. It reads all names; package sieve does not.
func (v View) Search(text string, limit int) []SearchResult {
	wanted := collation.ParseQuery(text)
	if wanted.IsEmpty() {
		return nil
	}
	return v.LookupKeys(limit, func(yield func(SearchKey) bool) {
		for k := range v.Reader.Scan([]byte{tableNames}, nil) {
			if wanted.Matches(string(k[keyNameOffset:])) && !yield(SearchKey{NodeID(k[1:]), string(k[keyNameOffset:])}) {
				return
			}
		}
	})
}

// LookupKeys returns what stands at some keys, limit at most. It passes over those at which nothing
// stands, or that are inside a removed directory.
func (v View) LookupKeys(limit int, keys iter.Seq[SearchKey]) (list []SearchResult) {
	if limit <= 0 {
		return nil
	}
	known := map[NodeID]string{Root: "/"}
	var e Entry
	for k := range keys {
		dir, key := v.cachedDirPath(k.Dir, known), nameKey(k.Dir, k.Name)
		if dir == "" {
			continue
		}
		if b := v.Reader.Get(key); b != nil {
			e = decodeEntry(key, b, &e)
			list = append(growResults(list, limit), SearchResult{dir + e.Name, v.forListing(e)})
		}
		if len(list) == limit {
			break
		}
	}
	return list
}

// growResults returns the list with room for one more. Results are large, and append would copy many of them a dozen times.
func growResults(list []SearchResult, limit int) []SearchResult {
	if len(list) < cap(list) {
		return list
	}
	return slices.Grow(list, min(16+7*len(list), limit-len(list)))
}

// cachedDirPath returns the path of a directory with a slash at its end, and adds it to those that
// are known. It is empty for one that cannot be reached from the root.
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

// encodedIsDirField is in the record of every Entry that is a directory, and by chance in few others.
const encodedIsDirField = "\x04\xf5"

// WalkNames goes through the folded names from the root downwards, one directory after the other. Where enter
// says no, it leaves out that directory and all below it. A name is good until the next one comes.
func (v View) WalkNames(enter func(NodeID, Digest) bool) iter.Seq2[NodeID, []byte] {
	return func(yield func(NodeID, []byte) bool) {
		var e Entry
		for dirs := []NodeID{Root}; len(dirs) > 0; dirs = dirs[1:] {
			if !enter(dirs[0], v.dirDigest(dirs[0])) {
				continue
			}
			for k, b := range v.Reader.Scan(nameKey(dirs[0], ""), nil) {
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

// FoldedNames goes through the folded names in one directory, in their order. Each is good until the next one comes.
func (v View) FoldedNames(dir NodeID) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for k := range v.Reader.Scan(nameKey(dir, ""), nil) {
			if len(k) > keyNameOffset && !yield(k[keyNameOffset:]) {
				return
			}
		}
	}
}
