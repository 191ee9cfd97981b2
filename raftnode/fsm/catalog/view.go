package catalog

import (
	"iter"
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"

	"redhen/raftnode/storage/kv"
	"redhen/raftnode/storage/manifest"
)

// MaxVersions is how many versions of a file View.Versions returns.
const MaxVersions = 1000

// View is what can be asked of a state. What it returns is the caller's own, and
// outlives the Reader. A record that cannot be read ends the kv.Store's View with
// kv.ErrDamaged.
type View struct{ Reader kv.Reader }

func (v View) get(key []byte, to any) bool {
	b := v.Reader.Get(key)
	if b == nil {
		return false
	}
	decode(key, b, to)
	return true
}

// locationOf returns where n is.
func (v View) locationOf(n NodeID) (at nodeLocation, ok bool) {
	if n == Root {
		return nodeLocation{IsDir: true}, true
	}
	ok = v.get(locationKey(n), &at)
	return at, ok
}

// resolveAlias returns the node that is used instead of n, if n was never made.
func (v View) resolveAlias(n NodeID) (NodeID, nodeLocation, bool) {
	at, ok := v.locationOf(n)
	if !ok {
		if b := v.Reader.Get(aliasKey(n)); len(b) == len(n) {
			n = NodeID(b)
			at, ok = v.locationOf(n)
		}
	}
	return n, at, ok
}

// entryByName returns what has the name, or one that looks alike, in a directory.
func (v View) entryByName(dir NodeID, name string) (e Entry, ok bool) {
	ok = v.get(v.nameKeyFor(dir, name), &e)
	return e, ok
}

// entryByNode returns the entry of a node that is at at, without content.
func (v View) entryByNode(n NodeID, at nodeLocation) (Entry, bool) {
	if at.RemovedAt != 0 {
		var r TrashEntry
		ok := v.get(trashKey(at.RemovedAt, n), &r)
		return r.Entry, ok
	}
	if e, ok := v.entryByName(at.Dir, at.Name); ok {
		return e, true
	}
	return Entry{IsDir: true}, n == Root
}

func (v View) contentOf(e Entry) manifest.Content {
	var c manifest.Content
	if e.Size > 0 {
		v.get(contentKey(e.Node), &c)
	}
	return c
}

// withContent returns an entry with its content or its digest.
func (v View) withContent(e Entry) Entry {
	e = v.forListing(e)
	e.Content = v.contentOf(e)
	return e
}

// forListing returns an entry as lists have it.
func (v View) forListing(e Entry) Entry {
	if e.IsDir {
		e.Digest = v.dirDigest(e.Node)
	}
	e.Content.Size = e.Size
	return e
}

// LookupFolded returns, as a list has it, what is in the way of a name in a directory: it has that
// name, or one that counts as the same.
func (v View) LookupFolded(dir NodeID, name string) (Entry, bool) {
	e, ok := v.entryByName(dir, name)
	return v.forListing(e), ok && name != ""
}

// Lookup returns what has exactly this name in a directory.
func (v View) Lookup(dir NodeID, name string) (Entry, bool) {
	e, ok := v.entryByName(dir, name)
	if !ok || e.Name != name || name == "" {
		return Entry{}, false
	}
	return v.withContent(e), true
}

// Stat returns what stands at a path of names joined by "/"; slashes at both ends
// do not matter, and "" is the root. ErrNotFound, ErrNotDirectory or ErrBadName.
func (v View) Stat(path string) (Entry, error) {
	e, _ := v.entryByNode(Root, nodeLocation{IsDir: true})
	path = strings.Trim(path, "/")
	if path == "" {
		return v.withContent(e), nil
	}
	for name := range strings.SplitSeq(path, "/") {
		if err := CheckName(name); err != nil {
			return Entry{}, err
		}
		if !e.IsDir {
			return Entry{}, ErrNotDirectory
		}
		name = norm.NFC.String(name)
		next, ok := v.entryByName(e.Node, name)
		switch {
		case !ok || next.Name != name:
			return Entry{}, ErrNotFound
		}
		e = next
	}
	return v.withContent(e), nil
}

// Node returns a file or directory that is neither removed itself nor inside a
// removed directory.
func (v View) Node(n NodeID) (Entry, bool) {
	n, at, ok := v.resolveAlias(n)
	if !ok || !v.isLive(n, at) {
		return Entry{}, false
	}
	e, ok := v.entryByNode(n, at)
	return v.withContent(e), ok
}

// isLive reports whether a node, which is at at, is reachable from the root.
func (v View) isLive(n NodeID, at nodeLocation) bool {
	for n != Root {
		if at.RemovedAt != 0 {
			return false
		}
		n = at.Dir
		var ok bool
		if at, ok = v.locationOf(n); !ok {
			return false
		}
	}
	return true
}

// Path returns the path of a node, beginning with "/". It is false when the node
// or a directory above it is unknown; above a removed node it is the path it had.
func (v View) Path(n NodeID) (string, bool) {
	n, at, ok := v.resolveAlias(n)
	if !ok {
		return "", false
	}
	if n == Root {
		return "/", true
	}
	path := ""
	for ; n != Root; n = at.Dir {
		if at, ok = v.locationOf(n); !ok {
			return "", false
		}
		path = "/" + at.Name + path
	}
	return path, true
}

// List returns at most limit entries of a directory, in the order of their folded
// names, beginning behind the name after ("" for the first). Their Content has a
// Size only: a list of many small files would carry all their bytes.
func (v View) List(dir NodeID, after string, limit int) []Entry {
	dir, _, _ = v.resolveAlias(dir)
	from := append(v.nameKeyFor(dir, after), 0) // a zero byte is in no name
	return v.collectEntries(v.Reader.Scan(nameKey(dir, ""), from), limit)
}

// ListReverse is List from the other end, beginning in front of the name before ("" for the last).
func (v View) ListReverse(dir NodeID, before string, limit int) []Entry {
	dir, _, _ = v.resolveAlias(dir)
	var below []byte
	if before != "" {
		below = v.nameKeyFor(dir, before)
	}
	return v.collectEntries(v.Reader.ScanReverse(nameKey(dir, ""), below), limit)
}

func (v View) collectEntries(rows iter.Seq2[[]byte, []byte], limit int) (list []Entry) {
	for e := range decodeEntries(rows) {
		if len(list) >= limit {
			break
		}
		if len(list) == cap(list) { // entries are large: append would copy a thousand of them four times over
			list = slices.Grow(list, min(7*len(list)+16, limit-len(list)))
		}
		list = append(list, v.forListing(e))
	}
	return list
}

// dirEntries goes through what is in a directory, as it is stored.
func (v View) dirEntries(dir NodeID) iter.Seq[Entry] {
	return decodeEntries(v.Reader.Scan(nameKey(dir, ""), nil))
}

// decodeEntries reads rows of tableNames, but for the root's own, which has the empty name.
func decodeEntries(rows iter.Seq2[[]byte, []byte]) iter.Seq[Entry] {
	return func(yield func(Entry) bool) {
		var e Entry
		for k, b := range rows {
			if e = decodeEntry(k, b, &e); e.Name != "" && !yield(e) {
				return
			}
		}
	}
}

// Versions returns the versions of a file, the newest first, at most MaxVersions.
func (v View) Versions(n NodeID) []Version {
	n, at, ok := v.resolveAlias(n)
	if !ok || at.IsDir {
		return nil
	}
	e, ok := v.entryByNode(n, at)
	if !ok {
		return nil
	}
	list := []Version{{ID: e.Version, Content: v.contentOf(e), ModTime: e.ModTime, Author: e.Author, Time: e.Changed}}
	from := versionKey(n, e.OldVersionCount-min(e.OldVersionCount, MaxVersions-1))
	var older []Version
	for k, b := range v.Reader.Scan(versionsPrefix(n), from) {
		var old Version
		decode(k, b, &old)
		older = append(older, old)
	}
	for i := len(older) - 1; i >= 0; i-- {
		list = append(list, older[i])
	}
	return list
}

// PathsWithContent returns the paths of the files whose newest version is one of some contents that have chunks.
func (v View) PathsWithContent(contents map[manifest.Fingerprint]bool) (paths []string) {
	for top := range v.dirEntries(Root) {
		for path, e := range v.walkFiles(top) {
			if e.Size > manifest.MaxInlineSize && contents[v.contentOf(e).Fingerprint()] {
				paths = append(paths, path)
			}
		}
	}
	return paths
}

// Outcome returns what became of a write, as long as it is remembered.
func (v View) Outcome(id WriteID) (out Outcome, ok bool) {
	ok = v.get(writeKey(tableOutcomes, id), &out)
	return out, ok
}

// IsCommitted reports whether a write has used its ID up.
func (v View) IsCommitted(id WriteID) bool {
	return id.Seq < v.DedupFloor(id) || v.Reader.Get(writeKey(tableOutcomes, id)) != nil
}

// Contents goes through every content that must be kept: of files, of their older
// versions and of what was removed. A content may come more than once.
func (v View) Contents() iter.Seq[manifest.Content] {
	return func(yield func(manifest.Content) bool) {
		for k, b := range v.Reader.Scan([]byte{tableContents}, nil) {
			var c manifest.Content
			if decode(k, b, &c); !yield(c) {
				return
			}
		}
		for k, b := range v.Reader.Scan([]byte{tableVersions}, nil) {
			var old Version
			if decode(k, b, &old); !yield(old.Content) {
				return
			}
		}
	}
}

// Stats counts what the space holds.
func (v View) Stats() Stats { return v.readMeta().Stats }

func (v View) readMeta() (m catalogMeta) {
	v.get(metaKey(), &m)
	return m
}
