package catalog

import (
	"bytes"
	"crypto/subtle"
	"maps"
	"slices"

	"redhen/raftnode/storage/kv"
)

// NewFiles shows new files whose writes are not committed on top of a state. Such files do not
// affect each other. Their rows therefore stay valid when the state changes, and only the totals
// and the digests of their directories are computed again. It is not safe for concurrent use.
type NewFiles struct {
	base     struct{ kv.Reader }
	rows     *kv.Layer
	byNode   map[NodeID]newFile
	byDir    map[NodeID]dirChange
	totals   *kv.Layer   // the totals and the digests
	unsummed []dirChange // what totals still lacks
}

type newFile struct {
	keys   [][]byte
	change dirChange
}

// dirChange is what some files add to a directory.
type dirChange struct {
	dir          NodeID
	files, bytes int64
	digest       Digest // the XOR of the hashes of their entries
}

func (d Digest) xor(o Digest) Digest {
	subtle.XORBytes(d[:], d[:], o[:])
	return d
}

// NewFileSet returns an empty NewFiles.
func NewFileSet() *NewFiles {
	n := &NewFiles{byNode: map[NodeID]newFile{}, byDir: map[NodeID]dirChange{}}
	n.rows = kv.NewLayer(&n.base)
	n.totals = kv.NewLayer(n.rows)
	return n
}

// SetBase sets the state that Add and Reader use. If it differs from the previous one, SetBase
// removes and returns the files whose names it has taken or whose directories it lacks.
func (n *NewFiles) SetBase(state kv.Reader, hasChanged bool) (removed []NodeID) {
	if n.base.Reader = state; !hasChanged {
		return nil
	}
	own := n.rows.WithBase(kv.EmptyReader{})
	for dir := range n.byDir {
		prefix, isLive := nameKey(dir, ""), View{state}.hasLiveDir(dir)
		for key, row := firstRow(own, prefix, nil); key != nil; {
			next := key
			if isLive {
				if next, _ = firstRow(state, prefix, key); next == nil {
					break
				}
			}
			if bytes.Equal(next, key) {
				var e Entry
				decode(key, row, &e)
				removed, next = append(removed, e.Node), append(next, 0)
			}
			key, row = firstRow(own, prefix, next)
		}
	}
	for _, node := range removed {
		n.Remove(node)
	}
	n.totals, n.unsummed = kv.NewLayer(n.rows), slices.Collect(maps.Values(n.byDir))
	return removed
}

func firstRow(r kv.Reader, prefix, from []byte) (key, value []byte) {
	for k, v := range r.Scan(prefix, from) {
		return slices.Clone(k), v
	}
	return nil, nil
}

func (v View) hasLiveDir(dir NodeID) bool {
	at, ok := v.locationOf(dir)
	return ok && v.isLive(dir, at)
}

// Add adds the file that the Put ws[0] creates. Any further writes set its properties. Add returns
// false and adds nothing if the writes would have any other effect.
func (n *NewFiles) Add(ws []Write) bool {
	state, scratch, node := View{n.base.Reader}, kv.NewLayer(n.rows), NodeIDFor(ws[0].ID)
	if state.FormatLevel() < 2 || state.IsCommitted(ws[0].ID) {
		return false
	}
	f := newFile{keys: [][]byte{locationKey(node), contentKey(node)}}
	for _, w := range ws {
		out, err := Apply(scratch, 0, w, nil)
		if err != nil || out.Status != Done || out.Node != node || !state.hasLiveDir(out.Dir) {
			return false
		}
		f.keys, f.change.dir = append(f.keys, writeIDKey(tableOutcomes, w.ID)), out.Dir
	}
	name := state.nameKeyFor(f.change.dir, ws[0].Op.Name)
	f.keys, f.change = append(f.keys, name), dirChange{f.change.dir, 1, ws[0].Op.Content.Size, Digest{}.Extend(scratch.Get(name))}
	for _, key := range f.keys {
		if row := scratch.Get(key); row != nil {
			n.rows.Put(key, row)
		}
	}
	n.byNode[node] = f
	n.record(f.change)
	return true
}

// Remove removes a file, if it is present.
func (n *NewFiles) Remove(node NodeID) {
	if f, ok := n.byNode[node]; ok {
		for _, key := range f.keys {
			n.rows.Revert(key)
		}
		delete(n.byNode, node)
		n.record(dirChange{f.change.dir, -1, -f.change.bytes, f.change.digest})
	}
}

func (n *NewFiles) record(c dirChange) {
	sum := n.byDir[c.dir]
	if n.byDir[c.dir] = (dirChange{c.dir, sum.files + c.files, sum.bytes + c.bytes, sum.digest.xor(c.digest)}); sum.files+c.files == 0 {
		delete(n.byDir, c.dir)
	}
	n.unsummed = append(n.unsummed, c)
}

// Reader returns the state with the files. Later changes to n do not affect the result.
func (n *NewFiles) Reader() kv.Reader {
	if v := (View{n.totals}); len(n.unsummed) > 0 {
		meta := v.readMeta()
		for _, c := range n.unsummed {
			meta.Stats.FileCount, meta.Stats.TotalBytes = meta.Stats.FileCount+c.files, meta.Stats.TotalBytes+c.bytes
			for dir, more := c.dir, true; more; {
				digest := v.dirDigest(dir).xor(c.digest)
				n.totals.Put(digestKey(dir), digest[:])
				at, _ := v.locationOf(dir)
				dir, more = at.Dir, dir != RootNodeID
			}
		}
		n.totals.Put(metaKey(), encode(meta))
		n.unsummed = nil
	}
	return n.totals.WithBase(n.rows.WithBase(n.base.Reader))
}
