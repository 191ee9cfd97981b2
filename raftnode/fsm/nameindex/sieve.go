// Package nameindex finds names in a large space without reading them all, by a file that this box
// makes of the state for itself.
//
// The file has the names of all directories as they once were, and the digest that each had then.
// A digest stands for all that is below its directory. So a search goes down from the root as far as
// digests differ, reads those directories from the state, and leaves the rest to the file. Nobody has
// to tell the file of a write, a snapshot, a new era or another release that ran: one that is
// old, damaged or missing makes a search slower, and never changes what it finds.
//
// Nothing stays in memory between two searches.
package nameindex

import (
	"iter"
	"os"
	"slices"

	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/catalog"
)

// dirCost is how many names can be read in the time that it takes to go into a directory.
const dirCost = 30

// Search returns what View.Search returns, with the help of the file at path. read is how many names
// it had to take from the state, or might have: a new file would save that.
func Search(path string, v catalog.View, text string, limit int) (found []catalog.Found, read int64) {
	wanted := collation.Look(text)
	if wanted.None() || limit <= 0 {
		return nil, 0
	}
	if !v.Rules().Final() { // no digests yet, or names whose keys are still to change
		return v.Search(text, limit), 0
	}
	if found, read, err := searchWith(path, v, wanted, limit); err == nil {
		return found, read
	}
	stats := v.Stats()
	return v.Search(text, limit), stats.Files + stats.Dirs
}

func searchWith(path string, v catalog.View, wanted collation.Wanted, limit int) ([]catalog.Found, int64, error) {
	raw, err := os.Open(path)
	if err != nil {
		return nil, 0, err
	}
	defer raw.Close()
	f, err := open(raw)
	if err != nil {
		return nil, 0, err
	}
	c := changesSince(f, v, wanted, limit)
	found := v.Gather(limit, c.among(f.keys(wanted)))
	return found, c.read, f.err
}

// changes is what a search finds in the directories that are not as a file has them.
type changes struct {
	dirs map[catalog.NodeID]bool
	keys []catalog.Key // the first of those that are wanted, in order
	read int64
}

func changesSince(f *file, v catalog.View, wanted collation.Wanted, limit int) changes {
	c := changes{dirs: map[catalog.NodeID]bool{}}
	var inDir int // hits
	differs := func(dir catalog.NodeID, digest catalog.Digest) bool {
		if f.has(dir, digest) {
			return false
		}
		c.dirs[dir], c.read, inDir = true, c.read+dirCost, 0
		return true
	}
	for dir, name := range v.Walk(differs) {
		if c.read++; inDir == limit || !wanted.In(string(name)) {
			continue
		}
		inDir++
		if c.keys = append(c.keys, catalog.Key{Dir: dir, Name: string(name)}); len(c.keys)/2 > limit {
			c.cut(limit)
		}
	}
	c.cut(limit)
	return c
}

func (c *changes) cut(limit int) {
	slices.SortFunc(c.keys, catalog.Key.Compare)
	c.keys = c.keys[:min(len(c.keys), limit)]
}

// among puts its keys in the place of what a file has in the same directories, and keeps the order.
func (c changes) among(old iter.Seq[catalog.Key]) iter.Seq[catalog.Key] {
	return func(yield func(catalog.Key) bool) {
		rest := c.keys
		for k := range old {
			for ; len(rest) > 0 && rest[0].Compare(k) < 0; rest = rest[1:] {
				if !yield(rest[0]) {
					return
				}
			}
			if !c.dirs[k.Dir] && !yield(k) {
				return
			}
		}
		slices.Values(rest)(yield)
	}
}
