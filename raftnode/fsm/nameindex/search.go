// Package nameindex searches the file names of a large space (a replicated file tree) without
// reading all of them. It uses an index file that each box builds from the space's state for its
// own use.
//
// The index holds the names in all directories at the time it was written, and the digest that each
// directory had then. A digest is a short value that changes whenever anything below its directory
// changes. A search descends from the root for as long as the digests differ, reads those
// directories from the state, and uses the index for the rest. If a [catalog.ChangeLog] knows which
// names have changed in a directory, the search reads only those. The index therefore needs no
// notification of a write, a snapshot, a new era (a restart of the Raft group after most voters
// were lost) or a run of another release. An outdated, corrupt or missing index makes a search
// slower but never changes its results.
//
// The package keeps nothing in memory between searches, except buffers that the garbage
// collector may free.
package nameindex

import (
	"iter"
	"os"
	"slices"

	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/catalog"
)

// dirScanCostInNames is the cost of entering a directory, expressed as the number of names that can be
// read in the same time.
const dirScanCostInNames = 30

// Search returns the same results as [catalog.View.Search], using the index file at path. The
// scanCost result is the number of names that it read, or may have had to read, from v because the
// index was outdated or unusable. Rebuilding the index would save that cost. log may be nil.
func Search(path string, log *catalog.ChangeLog, v catalog.View, text string, limit int) (found []catalog.SearchResult, scanCost int64) {
	query := collation.ParseQuery(text)
	if query.IsEmpty() || limit <= 0 {
		return nil, 0
	}
	if !v.FormatState().IsFullyUpgraded() { // the index cannot be used during a format upgrade, because directory digests are missing or name keys are outdated
		return v.Search(text, limit), 0
	}
	if found, scanCost, err := searchWithIndex(path, log, v, query, limit); err == nil {
		return found, scanCost
	}
	stats := v.Stats()
	return v.Search(text, limit), stats.FileCount + stats.DirCount
}

// IsOutdated reports whether the index file at path cannot be opened, or is so old that the
// scanCost of a [Search] would be at least minScanCost. It reads no more names than that.
func IsOutdated(path string, v catalog.View, minScanCost int64) bool {
	raw, err := os.Open(path)
	if err != nil {
		return true
	}
	defer raw.Close()
	f, err := openIndex(raw, new([]byte))
	if err != nil {
		return true
	}
	var cost int64
	differs := func(dir catalog.NodeID, digest catalog.Digest) bool {
		if f.hasDirDigest(dir, digest) {
			return false
		}
		cost += dirScanCostInNames
		return true
	}
	for range v.WalkNames(differs) {
		if cost++; cost >= minScanCost {
			break
		}
	}
	return cost >= minScanCost
}

func searchWithIndex(path string, log *catalog.ChangeLog, v catalog.View, query collation.Query, limit int) ([]catalog.SearchResult, int64, error) {
	raw, err := os.Open(path)
	if err != nil {
		return nil, 0, err
	}
	defer raw.Close()
	buf := tableBuffers.Get().(*[]byte)
	defer tableBuffers.Put(buf)
	f, err := openIndex(raw, buf)
	if err != nil {
		return nil, 0, err
	}
	c := searchChangedDirs(f, log, v, query, limit)
	found := v.LookupSearchKeys(limit, c.mergeWithIndex(f.matchingKeys(query)))
	return found, c.scanCost, f.searchErr
}

// changedDirMatches holds the search results from the directories that have changed since the index
// was written.
type changedDirMatches struct {
	changedDirs map[catalog.NodeID]bool // those that were read whole
	matches     []catalog.SearchKey     // the first matches, in key order
	scanCost    int64
}

// searchChangedDirs searches the directories of v whose digests differ from those in the index.
func searchChangedDirs(f *indexReader, log *catalog.ChangeLog, v catalog.View, query collation.Query, limit int) changedDirMatches {
	c := changedDirMatches{changedDirs: map[catalog.NodeID]bool{}}
	var matchesInDir int // matches in the current directory
	changesOf := func(dir catalog.NodeID, digest catalog.Digest) (map[string]bool, bool) {
		indexed, ok := f.dirDigest(dir)
		if ok && indexed == digest {
			return nil, true
		}
		c.scanCost += dirScanCostInNames
		matchesInDir = 0
		names, isKnown := log.ChangedNames(dir, indexed, digest)
		c.changedDirs[dir] = !isKnown
		return names, isKnown
	}
	for dir, name := range v.WalkChangedNames(changesOf) {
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

// sortAndTruncate sorts the matches and keeps the first limit of them.
func (c *changedDirMatches) sortAndTruncate(limit int) {
	slices.SortFunc(c.matches, catalog.SearchKey.Compare)
	c.matches = c.matches[:min(len(c.matches), limit)]
}

// mergeWithIndex merges the matches in c with the matches from the index, in key order. It drops
// the index's matches in directories that were read whole. Its other matches may have been deleted.
func (c changedDirMatches) mergeWithIndex(indexed iter.Seq[catalog.SearchKey]) iter.Seq[catalog.SearchKey] {
	return func(yield func(catalog.SearchKey) bool) {
		rest := c.matches
		for k := range indexed {
			for ; len(rest) > 0 && rest[0].Compare(k) < 0; rest = rest[1:] {
				if !yield(rest[0]) {
					return
				}
			}
			isDuplicate := len(rest) > 0 && rest[0] == k
			if !c.changedDirs[k.Dir] && !isDuplicate && !yield(k) {
				return
			}
		}
		slices.Values(rest)(yield)
	}
}
