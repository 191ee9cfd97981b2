package catalog

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"redhen/raftnode/storage/manifest"
)

// FileQuery selects files by type and modification time. A zero field imposes no restriction.
type FileQuery struct {
	// Extensions lists file extensions such as ".jpg". A name must have one of them, ignoring case.
	Extensions []string `cbor:"1,keyasint,omitempty"`
	// ModifiedFrom and ModifiedBefore bound ModTime, in Unix milliseconds. The first bound is
	// inclusive and the second is exclusive.
	ModifiedFrom   int64 `cbor:"2,keyasint,omitempty"`
	ModifiedBefore int64 `cbor:"3,keyasint,omitempty"`
	// AfterNode is the pagination cursor. Files whose ModTime equals ModifiedBefore match too if
	// they sort after this node.
	AfterNode NodeID `cbor:"4,keyasint,omitzero"`
	// RequiredProp is the name of a property that the file must have.
	RequiredProp string `cbor:"5,keyasint,omitempty"`
	// IncludeDirs makes directories match too, by the same rules.
	IncludeDirs bool `cbor:"6,keyasint,omitempty"`
}

// NextPage returns the query for the page of results that follows e.
func (q FileQuery) NextPage(e Entry) FileQuery {
	q.ModifiedBefore, q.AfterNode = e.ModTime, e.Node
	return q
}

func (q FileQuery) matches(e Entry) bool {
	return q.isWithinBounds(e.ModTime, e.Node) && q.matchesKind(e)
}

func (q FileQuery) isWithinBounds(modTime int64, node NodeID) bool {
	switch {
	case modTime < q.ModifiedFrom:
		return false
	case q.ModifiedBefore == 0 && q.AfterNode == RootNodeID:
		return true
	case modTime == q.ModifiedBefore:
		return bytes.Compare(node[:], q.AfterNode[:]) < 0
	}
	return modTime < q.ModifiedBefore
}

// matchesKind reports whether an entry has the property and one of the extensions that q asks for.
func (q FileQuery) matchesKind(e Entry) bool {
	if _, has := e.DeadProps[q.RequiredProp]; q.RequiredProp != "" && !has {
		return false
	}
	_, ext := splitExt(e.Name)
	return len(q.Extensions) == 0 || slices.ContainsFunc(q.Extensions, func(x string) bool { return strings.EqualFold(x, ext) })
}

func compareNewestFirst(a, b Entry) int {
	return cmp.Or(cmp.Compare(b.ModTime, a.ModTime), bytes.Compare(b.Node[:], a.Node[:]))
}

// FindFiles returns at most limit matching files from a directory and its subtree, newest first. It
// reads all names in the subtree and holds up to twice limit entries in memory. A [FindCache] avoids
// that for repeated queries.
func (v View) FindFiles(dir NodeID, q FileQuery, limit int) (found []SearchResult) {
	var best []Entry
	truncate := func() {
		slices.SortFunc(best, compareNewestFirst)
		best = best[:min(len(best), max(limit, 0))]
	}
	for dirs := []NodeID{dir}; len(dirs) > 0; dirs = dirs[1:] {
		for e := range v.dirEntries(dirs[0]) {
			if e.IsDir {
				dirs = append(dirs, e.Node)
			}
			if (q.IncludeDirs || !e.IsDir) && q.matches(e) {
				best = append(best, e)
			}
			if len(best) > 2*limit {
				truncate()
			}
		}
	}
	truncate()
	for _, e := range best {
		path, _ := v.Path(e.Node)
		found = append(found, SearchResult{path, v.entryForListing(e)})
	}
	return found
}

// MinNodeIDPrefix is the minimum number of bytes of a NodeID that [View.FindByIDPrefix] needs.
const MinNodeIDPrefix = 7

// FindByIDPrefix returns the first live file or directory whose NodeID starts with prefix, in the
// same form as [View.FindFiles]. It returns false if there is none or the prefix is too short.
func (v View) FindByIDPrefix(prefix []byte) (SearchResult, bool) {
	if len(prefix) < MinNodeIDPrefix {
		return SearchResult{}, false
	}
	var nodes []NodeID
	if bytes.HasPrefix(RootNodeID[:], prefix) {
		nodes = append(nodes, RootNodeID)
	}
	for k := range v.Reader.Scan(append([]byte{tableLocations}, prefix...), nil) {
		nodes = append(nodes, NodeID(k[1:]))
	}
	for _, n := range nodes {
		if e, ok := v.EntryByNodeID(n); ok {
			path, _ := v.Path(n)
			e.Content = manifest.Content{Size: e.Size}
			return SearchResult{path, e}, true
		}
	}
	return SearchResult{}, false
}
