package catalog

import (
	"bytes"
	"cmp"
	"iter"
	"slices"
	"sync"
)

// FindCache holds the newest entries below one directory that have certain extensions or a property,
// so that repeating such a query does not read all names again. Every query first brings the cache up
// to date with the state that it is given, so the results never depend on the cache. It is safe for
// concurrent use.
type FindCache struct {
	log     *ChangeLog
	top     NodeID
	filter  FileQuery // without bounds
	maxRows int

	mu       sync.Mutex // guards the fields below
	root     *cachedDir // nil until an update has succeeded
	dirCount int
	rows     []cachedRow // newest first between updates
	// cutoff is the newest match that was dropped for lack of room, or nil. rows holds all newer matches.
	cutoff *cachedRow
}

// cachedDir is a directory of a FindCache, in the state that has the digest.
type cachedDir struct {
	node    NodeID
	digest  Digest
	subdirs map[string]*cachedDir
}

type cachedRow struct {
	modTime int64
	node    NodeID
	dir     *cachedDir
	name    string
}

// compareRows is compareNewestFirst for rows.
func compareRows(a, b cachedRow) int {
	if a.modTime != b.modTime {
		return cmp.Compare(b.modTime, a.modTime)
	}
	return bytes.Compare(b.node[:], a.node[:])
}

// WithoutBounds returns q without its limits on the modification time and without its cursor.
func (q FileQuery) WithoutBounds() FileQuery {
	return FileQuery{Extensions: q.Extensions, RequiredProp: q.RequiredProp, IncludeDirs: q.IncludeDirs}
}

// NewFindCache returns an empty cache for the queries below dir that differ from q only in their
// bounds. It keeps up to maxRows entries, at about 80 bytes each. It reads a changed directory again
// unless log knows what has changed in it.
func NewFindCache(log *ChangeLog, dir NodeID, q FileQuery, maxRows int) *FindCache {
	return &FindCache{log: log, top: dir, filter: q.WithoutBounds(), maxRows: maxRows}
}

// Len returns the number of entries and directories in the cache.
func (c *FindCache) Len() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.rows) + c.dirCount
}

// FindFiles returns the same results as [View.FindFiles] does for the directory of c. It returns false
// if they may include entries that are too old for the cache. The space must be fully upgraded.
func (c *FindCache) FindFiles(v View, q FileQuery, limit int) ([]SearchResult, bool) {
	keys, ok := c.findKeys(v, q, limit)
	return v.LookupSearchKeys(len(keys), slices.Values(keys)), ok
}

func (c *FindCache) findKeys(v View, q FileQuery, limit int) (keys []SearchKey, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.update(v)
	for _, row := range c.rows {
		if len(keys) < limit && q.isWithinBounds(row.modTime, row.node) {
			keys = append(keys, SearchKey{row.dir.node, string(v.nameKeyFor(row.dir.node, row.name)[keyNameOffset:])})
		}
	}
	if len(keys) < limit && c.cutoff != nil && c.cutoff.modTime >= q.ModifiedFrom {
		return nil, false
	}
	return keys, true
}

// update brings the cache up to date with v. It starts again if too few rows remain.
func (c *FindCache) update(v View) {
	root := c.root
	if root != nil && v.HasDigest(c.top, root.digest) {
		return
	}
	c.root = nil // stays nil if a damaged row aborts the update
	if root != nil {
		c.updateDir(v, root)
	}
	isDepleted := c.cutoff != nil && len(c.rows) < c.maxRows/2
	if root == nil || isDepleted {
		root = &cachedDir{node: c.top}
		c.rows, c.cutoff, c.dirCount = nil, nil, 1
		c.updateDir(v, root)
	}
	c.trim()
	c.root = root
}

func (c *FindCache) updateDir(v View, d *cachedDir) {
	digest := v.dirDigest(d.node)
	if d.digest == digest {
		return
	}
	names, isKnown := c.log.ChangedNames(d.node, d.digest, digest)
	earlier := c.dropEntries(d, func(name string) bool { return !isKnown || names[name] })
	entries := v.dirEntries(d.node)
	if isKnown {
		entries = v.entriesByName(d.node, names)
	}
	var subdirs []*cachedDir
	for e := range entries {
		c.addRow(d, e)
		if e.IsDir {
			subdirs = append(subdirs, c.addSubdir(d, e, earlier))
		}
	}
	for _, gone := range earlier {
		c.dropDir(gone)
	}
	for _, sub := range subdirs {
		c.updateDir(v, sub)
	}
	d.digest = digest
}

// entriesByName iterates over the entries of a directory that have exactly one of the names.
func (v View) entriesByName(dir NodeID, names map[string]bool) iter.Seq[Entry] {
	return func(yield func(Entry) bool) {
		for name := range names {
			if e, ok := v.entryByName(dir, name); ok && e.Name == name && !yield(e) {
				return
			}
		}
	}
}

// dropEntries removes some entries of d, and returns the subdirectories among them.
func (c *FindCache) dropEntries(d *cachedDir, isDropped func(name string) bool) map[NodeID]*cachedDir {
	if d.digest == (Digest{}) { // it has not been read yet
		return nil
	}
	c.rows = slices.DeleteFunc(c.rows, func(row cachedRow) bool { return row.dir == d && isDropped(row.name) })
	dropped := map[NodeID]*cachedDir{}
	for name, sub := range d.subdirs {
		if isDropped(name) {
			dropped[sub.node] = sub
			delete(d.subdirs, name)
		}
	}
	return dropped
}

// dropDir removes everything below a directory that was deleted or moved.
func (c *FindCache) dropDir(d *cachedDir) {
	c.dirCount--
	for _, sub := range c.dropEntries(d, func(string) bool { return true }) {
		c.dropDir(sub)
	}
}

// addSubdir adds the subdirectory e to d. It takes the subdirectory out of earlier if it is there.
func (c *FindCache) addSubdir(d *cachedDir, e Entry, earlier map[NodeID]*cachedDir) *cachedDir {
	sub := earlier[e.Node]
	delete(earlier, e.Node)
	if sub == nil {
		sub = &cachedDir{node: e.Node}
		c.dirCount++
	}
	if d.subdirs == nil {
		d.subdirs = map[string]*cachedDir{}
	}
	d.subdirs[e.Name] = sub
	return sub
}

func (c *FindCache) addRow(d *cachedDir, e Entry) {
	row := cachedRow{e.ModTime, e.Node, d, e.Name}
	if c.cutoff != nil && compareRows(row, *c.cutoff) >= 0 {
		return
	}
	if e.IsDir && !c.filter.IncludeDirs {
		return
	}
	if c.filter.matchesKind(e) {
		c.rows = append(c.rows, row)
	}
	if len(c.rows) >= 2*c.maxRows {
		c.trim()
	}
}

// trim sorts the rows, and drops the oldest if there are too many.
func (c *FindCache) trim() {
	slices.SortFunc(c.rows, compareRows)
	if len(c.rows) > c.maxRows {
		c.cutoff = &cachedRow{modTime: c.rows[c.maxRows].modTime, node: c.rows[c.maxRows].node}
		c.rows = slices.Delete(c.rows, c.maxRows, len(c.rows))
	}
}
