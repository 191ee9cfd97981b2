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

// dirScanCost is how many names can be read in the time that it takes to go into a directory.
const dirScanCost = 30

// Search returns what View.Search returns, with the help of the file at path. read is how many names
// it had to take from the state, or might have: a new file would save that.
func Search(path string, v catalog.View, text string, limit int) (found []catalog.SearchResult, scanCost int64) {
	query := collation.ParseQuery(text)
	if query.IsEmpty() || limit <= 0 {
		return nil, 0
	}
	if !v.FormatState().IsFullyUpgraded() { // no digests yet, or names whose keys are still to change
		return v.Search(text, limit), 0
	}
	if found, scanCost, err := searchWithIndex(path, v, query, limit); err == nil {
		return found, scanCost
	}
	stats := v.Stats()
	return v.Search(text, limit), stats.Files + stats.Dirs
}

func searchWithIndex(path string, v catalog.View, query collation.Query, limit int) ([]catalog.SearchResult, int64, error) {
	raw, err := os.Open(path)
	if err != nil {
		return nil, 0, err
	}
	defer raw.Close()
	f, err := openIndex(raw)
	if err != nil {
		return nil, 0, err
	}
	c := searchChangedDirs(f, v, query, limit)
	found := v.LookupKeys(limit, c.mergeWithIndex(f.matchingKeys(query)))
	return found, c.scanCost, f.err
}

// changedDirMatches is what a search finds in the directories that are not as a file has them.
type changedDirMatches struct {
	changedDirs map[catalog.NodeID]bool
	matches     []catalog.SearchKey // the first of those that are wanted, in order
	scanCost    int64
}

func searchChangedDirs(f *indexReader, v catalog.View, query collation.Query, limit int) changedDirMatches {
	c := changedDirMatches{changedDirs: map[catalog.NodeID]bool{}}
	var matchesInDir int // hits
	differs := func(dir catalog.NodeID, digest catalog.Digest) bool {
		if f.hasDirDigest(dir, digest) {
			return false
		}
		c.changedDirs[dir], c.scanCost, matchesInDir = true, c.scanCost+dirScanCost, 0
		return true
	}
	for dir, name := range v.WalkNames(differs) {
		if c.scanCost++; matchesInDir == limit || !query.Matches(string(name)) {
			continue
		}
		matchesInDir++
		if c.matches = append(c.matches, catalog.SearchKey{Dir: dir, Name: string(name)}); len(c.matches)/2 > limit {
			c.sortAndTruncate(limit)
		}
	}
	c.sortAndTruncate(limit)
	return c
}

func (c *changedDirMatches) sortAndTruncate(limit int) {
	slices.SortFunc(c.matches, catalog.SearchKey.Compare)
	c.matches = c.matches[:min(len(c.matches), limit)]
}

// mergeWithIndex puts its keys in the place of what a file has in the same directories, and keeps the order.
func (c changedDirMatches) mergeWithIndex(indexed iter.Seq[catalog.SearchKey]) iter.Seq[catalog.SearchKey] {
	return func(yield func(catalog.SearchKey) bool) {
		rest := c.matches
		for k := range indexed {
			for ; len(rest) > 0 && rest[0].Compare(k) < 0; rest = rest[1:] {
				if !yield(rest[0]) {
					return
				}
			}
			if !c.changedDirs[k.Dir] && !yield(k) {
				return
			}
		}
		slices.Values(rest)(yield)
	}
}
