package catalog

import (
	"bytes"
	"cmp"
	"iter"
	"slices"
	"strings"

	"redhen/provision/text/collation"
)

// Key is a name as it is searched: folded, with its directory.
type Key struct {
	Dir  NodeID
	Name string
}

// Compare orders keys as Search comes to them.
func (k Key) Compare(other Key) int {
	return cmp.Or(bytes.Compare(k.Dir[:], other.Dir[:]), strings.Compare(k.Name, other.Name))
}

// nameAt is where the folded name begins in a key of tableNames.
const nameAt = 1 + len(NodeID{})

// Search returns at most limit files and directories whose names have all words of text, as
// alphabet.Look finds them: the first by Key.Compare. It reads all names; package sieve does not.
func (v View) Search(text string, limit int) []Found {
	wanted := collation.Look(text)
	if wanted.None() {
		return nil
	}
	return v.Gather(limit, func(yield func(Key) bool) {
		for k := range v.Reader.Scan([]byte{tableNames}, nil) {
			if wanted.In(string(k[nameAt:])) && !yield(Key{NodeID(k[1:]), string(k[nameAt:])}) {
				return
			}
		}
	})
}

// Gather returns what stands at some keys, limit at most. It passes over those at which nothing
// stands, or that are inside a removed directory.
func (v View) Gather(limit int, keys iter.Seq[Key]) (list []Found) {
	if limit <= 0 {
		return nil
	}
	known := map[NodeID]string{Root: "/"}
	var e Entry
	for k := range keys {
		dir, key := v.pathInto(k.Dir, known), nameKey(k.Dir, k.Name)
		if dir == "" {
			continue
		}
		if b := v.Reader.Get(key); b != nil {
			e = decodeEntry(key, b, &e)
			list = append(grown(list, limit), Found{dir + e.Name, v.listed(e)})
		}
		if len(list) == limit {
			break
		}
	}
	return list
}

// grown returns the list with room for one more. Results are large, and append would copy many of them a dozen times.
func grown(list []Found, limit int) []Found {
	if len(list) < cap(list) {
		return list
	}
	return slices.Grow(list, min(16+7*len(list), limit-len(list)))
}

// pathInto returns the path of a directory with a slash at its end, and adds it to those that
// are known. It is empty for one that cannot be reached from the root.
func (v View) pathInto(dir NodeID, known map[NodeID]string) string {
	path, ok := known[dir]
	if ok {
		return path
	}
	if at, ok := v.node(dir); ok && at.Removed == 0 {
		if above := v.pathInto(at.Dir, known); above != "" {
			path = above + at.Name + "/"
		}
	}
	known[dir] = path
	return path
}

// isDirField is in the record of every Entry that is a directory, and by chance in few others.
const isDirField = "\x04\xf5"

// Walk goes through the folded names from the root downwards, one directory after the other. Where enter
// says no, it leaves out that directory and all below it. A name is good until the next one comes.
func (v View) Walk(enter func(NodeID, Digest) bool) iter.Seq2[NodeID, []byte] {
	return func(yield func(NodeID, []byte) bool) {
		var e Entry
		for dirs := []NodeID{Root}; len(dirs) > 0; dirs = dirs[1:] {
			if !enter(dirs[0], v.digest(dirs[0])) {
				continue
			}
			for k, b := range v.Reader.Scan(nameKey(dirs[0], ""), nil) {
				if len(k) == nameAt {
					continue // the root's own row
				}
				if bytes.Contains(b, []byte(isDirField)) {
					if e = decodeEntry(k, b, &e); e.IsDir {
						dirs = append(dirs, e.Node)
					}
				}
				if !yield(dirs[0], k[nameAt:]) {
					return
				}
			}
		}
	}
}

// Names goes through the folded names in one directory, in their order. Each is good until the next one comes.
func (v View) Names(dir NodeID) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for k := range v.Reader.Scan(nameKey(dir, ""), nil) {
			if len(k) > nameAt && !yield(k[nameAt:]) {
				return
			}
		}
	}
}
