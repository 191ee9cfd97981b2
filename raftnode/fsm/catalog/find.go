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
	// Endings are those of which a name must have one, in any case: ".jpg".
	Endings []string `cbor:"1,keyasint,omitempty"`
	// From and Until bound ModTime, in Unix milliseconds: the first is within, the second is not.
	From  int64 `cbor:"2,keyasint,omitempty"`
	Until int64 `cbor:"3,keyasint,omitempty"`
	// Last lets in files of the very time Until, as far as they come behind this one.
	Last NodeID `cbor:"4,keyasint,omitzero"`
	// Prop is a property that the file must have.
	Prop string `cbor:"5,keyasint,omitempty"`
	// Dirs lets in directories, too, by the same rules.
	Dirs bool `cbor:"6,keyasint,omitempty"`
}

// Behind returns the query for the page that follows a result.
func (q Query) Behind(e Entry) Query {
	q.Until, q.Last = e.ModTime, e.Node
	return q
}

func (q Query) takes(e Entry) bool {
	_, has := e.Props[q.Prop]
	bounded := q.Until != 0 || q.Last != Root
	if q.Prop != "" && !has || e.ModTime < q.From || bounded && newestFirst(e, Entry{ModTime: q.Until, Node: q.Last}) <= 0 {
		return false
	}
	_, ext := splitExt(e.Name)
	return len(q.Endings) == 0 || slices.ContainsFunc(q.Endings, func(x string) bool { return strings.EqualFold(x, ext) })
}

func newestFirst(a, b Entry) int {
	return cmp.Or(cmp.Compare(b.ModTime, a.ModTime), bytes.Compare(b.Node[:], a.Node[:]))
}

// Find returns at most limit files in a directory and below it, the newest first. It reads all
// names there, and holds twice the limit in memory.
func (v View) Find(dir NodeID, q Query, limit int) (found []Found) {
	var best []Entry
	cut := func() {
		slices.SortFunc(best, newestFirst)
		best = best[:min(len(best), max(limit, 0))]
	}
	for dirs := []NodeID{dir}; len(dirs) > 0; dirs = dirs[1:] {
		for e := range v.entries(dirs[0]) {
			if e.IsDir {
				dirs = append(dirs, e.Node)
			}
			if (q.Dirs || !e.IsDir) && q.takes(e) {
				best = append(best, e)
			}
			if len(best) > 2*limit {
				cut()
			}
		}
	}
	cut()
	for _, e := range best {
		path, _ := v.Path(e.Node)
		found = append(found, Found{path, v.listed(e)})
	}
	return found
}

// MinPrefix is how many bytes of a NodeID Locate needs.
const MinPrefix = 7

// Locate returns, as Find has it, the first file or directory that is not removed and whose NodeID begins with a prefix.
// It is false when there is none, or the prefix is too short.
func (v View) Locate(prefix []byte) (Found, bool) {
	if len(prefix) < MinPrefix {
		return Found{}, false
	}
	var nodes []NodeID
	if bytes.HasPrefix(Root[:], prefix) {
		nodes = append(nodes, Root)
	}
	for k := range v.Reader.Scan(append([]byte{tableNodes}, prefix...), nil) {
		nodes = append(nodes, NodeID(k[1:]))
	}
	for _, n := range nodes {
		if e, ok := v.Node(n); ok {
			path, _ := v.Path(n)
			e.Content = manifest.Content{Size: e.Size}
			return Found{path, e}, true
		}
	}
	return Found{}, false
}
