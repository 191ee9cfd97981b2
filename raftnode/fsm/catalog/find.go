package catalog

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"redhen/raftnode/storage/manifest"
)

// Query asks for files by their kind and their own time. What is zero asks for nothing.
type Query struct {
	// Extensions are those of which a name must have one, in any case: ".jpg".
	Extensions []string `cbor:"1,keyasint,omitempty"`
	// ModifiedFrom and Until bound ModTime, in Unix milliseconds: the first is within, the second is not.
	ModifiedFrom   int64 `cbor:"2,keyasint,omitempty"`
	ModifiedBefore int64 `cbor:"3,keyasint,omitempty"`
	// AfterNode lets in files of the very time Until, as far as they come behind this one.
	AfterNode NodeID `cbor:"4,keyasint,omitzero"`
	// RequiredProp is a property that the file must have.
	RequiredProp string `cbor:"5,keyasint,omitempty"`
	// IncludeDirs lets in directories, too, by the same rules.
	IncludeDirs bool `cbor:"6,keyasint,omitempty"`
}

// NextPage returns the query for the page that follows a result.
func (q Query) NextPage(e Entry) Query {
	q.ModifiedBefore, q.AfterNode = e.ModTime, e.Node
	return q
}

func (q Query) matches(e Entry) bool {
	_, has := e.Props[q.RequiredProp]
	bounded := q.ModifiedBefore != 0 || q.AfterNode != Root
	if q.RequiredProp != "" && !has || e.ModTime < q.ModifiedFrom || bounded && compareNewestFirst(e, Entry{ModTime: q.ModifiedBefore, Node: q.AfterNode}) <= 0 {
		return false
	}
	_, ext := splitExt(e.Name)
	return len(q.Extensions) == 0 || slices.ContainsFunc(q.Extensions, func(x string) bool { return strings.EqualFold(x, ext) })
}

func compareNewestFirst(a, b Entry) int {
	return cmp.Or(cmp.Compare(b.ModTime, a.ModTime), bytes.Compare(b.Node[:], a.Node[:]))
}

// FindFiles returns at most limit files in a directory and below it, the newest first. It reads all
// names there, and holds twice the limit in memory.
func (v View) FindFiles(dir NodeID, q Query, limit int) (found []SearchResult) {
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
		found = append(found, SearchResult{path, v.forListing(e)})
	}
	return found
}

// MinNodeIDPrefix is how many bytes of a NodeID Locate needs.
const MinNodeIDPrefix = 7

// FindByIDPrefix returns, as Find has it, the first file or directory that is not removed and whose NodeID begins with a prefix.
// It is false when there is none, or the prefix is too short.
func (v View) FindByIDPrefix(prefix []byte) (SearchResult, bool) {
	if len(prefix) < MinNodeIDPrefix {
		return SearchResult{}, false
	}
	var nodes []NodeID
	if bytes.HasPrefix(Root[:], prefix) {
		nodes = append(nodes, Root)
	}
	for k := range v.Reader.Scan(append([]byte{tableLocations}, prefix...), nil) {
		nodes = append(nodes, NodeID(k[1:]))
	}
	for _, n := range nodes {
		if e, ok := v.Node(n); ok {
			path, _ := v.Path(n)
			e.Content = manifest.Content{Size: e.Size}
			return SearchResult{path, e}, true
		}
	}
	return SearchResult{}, false
}
