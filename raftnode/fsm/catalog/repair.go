package catalog

import (
	"bytes"
	"encoding/binary"
	"slices"

	"redhen/raftnode/storage/kv"
	"redhen/raftnode/storage/manifest"
)

// LostAndFound is the directory at the top into which Repair puts what has lost its name or its place.
const LostAndFound = "lost+found"

// Repair makes a state agree with itself of which any records are missing, or of an earlier day. What the others
// tell is written again, as by writes of an incarnation that is used for nothing else, at a date. All locks end.
// It returns the paths, without the first slash, of the files whose newest content is lost.
func Repair(tx kv.Writer, by WriteID, date int64) (lost []string) {
	w := &Write{ID: by, Time: date, Op: Op{ModTime: date}}
	r := &repair{txn: txn{View: View{tx}, tx: tx, w: w, op: &w.Op, when: date}}
	r.begin()
	r.findNodes()
	r.findEntries()
	r.findParents()
	r.findOwners()
	lost = r.findContents()
	r.recount()
	tx.Put(incarnationKey(tableFloors, by), encode(w.ID.Seq+1))
	return lost
}

type repair struct{ txn }

// unknownSize is that of a file whose entry was written again and whose content is not there.
const unknownSize = -1

// each calls fn with the rows of a table as they are when their turn comes; it may write.
func (r *repair) each(table byte, fn func(key, value []byte)) {
	for from := []byte{table}; from != nil; {
		var keys [][]byte
		for k := range r.tx.Scan([]byte{table}, from) {
			if keys = append(keys, slices.Clone(k)); len(keys) == 1024 {
				break
			}
		}
		from = nil
		for _, k := range keys {
			if b := r.tx.Get(k); b != nil {
				fn(k, b)
			}
			from = append(k, 0)
		}
	}
}

// eachEntry calls fn with every entry but the root's, also the removed ones, and where it says that it is.
func (r *repair) eachEntry(fn func(key []byte, e Entry, at node)) {
	r.each(tableNames, func(k, b []byte) {
		var e Entry
		if decode(k, b, &e); e.Name != "" {
			fn(k, e, node{Dir: e.Dir, Name: e.Name, IsDir: e.IsDir})
		}
	})
	r.each(tableRemoved, func(k, b []byte) {
		var row Removed
		decode(k, b, &row)
		fn(k, row.Entry, node{row.Entry.Dir, row.Entry.Name, row.Entry.IsDir, row.Time})
	})
}

// begin finds level and time, and drops what need not be kept.
func (r *repair) begin() {
	r.meta = r.View.meta()
	r.each(tableDigests, func(k, _ []byte) {
		r.meta.Level = Level
		r.tx.Delete(k)
	})
	if !r.old() {
		r.meta.Seed, r.meta.Convert = seedOf(r.w.ID, 0), []byte{tableNames}
	}
	for k := range r.tx.Back([]byte{tableExpiry}, nil) {
		if k[9] != tableLocks {
			r.meta.Time = max(r.meta.Time, int64(binary.BigEndian.Uint64(k[1:]))-Keep)
			break
		}
	}
	for _, table := range []byte{tableLocks, tableTokens} {
		r.each(table, func(k, _ []byte) { r.tx.Delete(k) })
	}
	r.tx.Put(metaKey(), encode(r.meta)) // the keys of names hang on it
}

// stands reports whether the entry of a node is where the node says.
func (r *repair) stands(n NodeID, at node) bool {
	e, ok := r.entryOf(n, at)
	return ok && e.Node == n && e.Name == at.Name && e.Dir == at.Dir
}

// findNodes gives every entry its node; of two entries of one node, one goes.
func (r *repair) findNodes() {
	r.eachEntry(func(key []byte, e Entry, says node) {
		at, ok := r.node(e.Node)
		if !ok || !r.stands(e.Node, at) {
			at = says
			r.tx.Put(nodeKey(e.Node), encode(at))
		}
		if at != says || at.Removed == 0 && !bytes.Equal(key, r.keyOf(e.Dir, e.Name)) {
			r.tx.Delete(key)
		} else {
			r.spare(e.Node)
		}
	})
}

// spare takes back that a node is being purged.
func (r *repair) spare(n NodeID) {
	if r.tx.Get(doomedKey(n)) != nil {
		r.tx.Delete(doomedKey(n))
	}
}

// findEntries gives every node its entry.
func (r *repair) findEntries() {
	r.each(tableNodes, func(k, _ []byte) {
		n := NodeID(k[1:])
		at, _ := r.node(n)
		if ending := at.IsDir && at.Removed != 0 && r.tx.Get(doomedKey(n)) != nil; !ending && !r.stands(n, at) {
			r.enter(n, at)
		}
	})
}

// enter writes a new entry for a node.
func (r *repair) enter(n NodeID, at node) {
	r.w.ID.Seq++
	r.spare(n)
	e := r.born(n, at.Dir, at.Name)
	if e.IsDir = at.IsDir; !e.IsDir {
		c := manifest.Content{Size: unknownSize}
		r.get(contentKey(n), &c)
		e.Size = c.Size
	}
	for i := 2; at.Removed == 0 && r.tx.Get(r.keyOf(e.Dir, e.Name)) != nil; i++ {
		e.Name = numbered(at.Name, i)
	}
	r.store(e, at.Removed)
}

// store writes an entry and its node; among the removed, unless that time is zero.
func (r *repair) store(e Entry, removed int64) {
	r.tx.Put(nodeKey(e.Node), encode(node{e.Dir, e.Name, e.IsDir, removed}))
	if removed == 0 {
		r.tx.Put(r.keyOf(e.Dir, e.Name), encode(e))
		return
	}
	row := Removed{Time: removed}
	r.get(removedKey(removed, e.Node), &row)
	row.Entry = e
	r.tx.Put(removedKey(removed, e.Node), encode(row))
}

// shelter enters a node in LostAndFound.
func (r *repair) shelter(n NodeID, name string, isDir bool) {
	dir, taken := r.entryAt(Root, LostAndFound)
	if !taken {
		r.w.ID.Seq++
		dir = Entry{Node: NodeOf(r.w.ID), IsDir: true}
		r.enter(dir.Node, node{Name: LostAndFound, IsDir: true})
	}
	if !dir.IsDir {
		dir.Node = Root
	}
	r.enter(n, node{Dir: dir.Node, Name: name, IsDir: isDir})
}

// findParents has every node lead to the root, or to something removed.
func (r *repair) findParents() {
	r.each(tableNodes, func(k, _ []byte) {
		var way []NodeID
		var below node
		for n := NodeID(k[1:]); n != Root; n = below.Dir {
			at, ok := r.node(n)
			switch {
			case !ok && below.Removed != 0: // its directory may have been purged
				return
			case !ok:
				r.shelter(n, n.String()[:8], true)
				return
			case slices.Contains(way, n) && at.Removed != 0:
				r.tx.Delete(removedKey(at.Removed, n))
				r.shelter(n, at.Name, true)
				return
			case slices.Contains(way, n):
				r.tx.Delete(r.keyOf(at.Dir, at.Name))
				r.shelter(n, at.Name, true)
				return
			}
			way, below = append(way, n), at
		}
	})
}

// findOwners makes a file of every content that has none.
func (r *repair) findOwners() {
	r.each(tableContents, func(k, _ []byte) {
		if n := NodeID(k[1:]); r.tx.Get(nodeKey(n)) == nil {
			r.shelter(n, n.String()[:8], false)
		}
	})
}

// findContents gives a file whose content is lost the newest one that is left; without any, it goes.
func (r *repair) findContents() (lost []string) {
	r.eachEntry(func(key []byte, e Entry, at node) {
		var c manifest.Content
		has := r.get(contentKey(e.Node), &c)
		older, count := r.lastVersion(e.Node)
		if count > e.Older {
			e.Older = count
			r.store(e, at.Removed)
		}
		if c.Size == e.Size {
			return
		}
		if path, ok := r.Path(e.Node); ok {
			lost = append(lost, path[1:])
		}
		if !has {
			c = older.Content
		}
		if c.Size == 0 {
			r.tx.Delete(key)
			r.tx.Delete(nodeKey(e.Node))
			return
		}
		r.w.ID.Seq++
		e.Size, e.Version = c.Size, r.w.ID
		r.putContent(e.Node, c)
		r.store(e, at.Removed)
	})
	slices.Sort(lost)
	return lost
}

// lastVersion returns the newest of the older versions of a file, and the number of the next.
func (r *repair) lastVersion(n NodeID) (v Version, next uint32) {
	for k, b := range r.tx.Back(versionsKey(n), nil) {
		decode(k, b, &v)
		return v, binary.BigEndian.Uint32(k[len(k)-4:]) + 1
	}
	return v, 0
}

// recount counts what the tables hold, and sees to it that what is kept has its end.
func (r *repair) recount() {
	r.meta.Stats, r.meta.Locks, r.meta.Doomed, r.meta.Next = Stats{}, 0, 0, 0
	kept := func(key []byte, size, until int64) {
		if r.meta.Stats.Kept += size; r.tx.Get(expiryKey(until, key)) == nil {
			r.expire(until, key)
		}
	}
	r.eachEntry(func(key []byte, e Entry, at node) {
		if at.Removed == 0 {
			r.count(e, +1)
		} else {
			kept(key, e.Size, at.Removed+Keep)
		}
	})
	r.each(tableVersions, func(k, b []byte) {
		var v Version
		decode(k, b, &v)
		kept(k, v.Content.Size, v.Until)
	})
	r.each(tableDoomed, func(_, _ []byte) { r.meta.Doomed++ })
	for k := range r.tx.Scan([]byte{tableExpiry}, nil) {
		r.meta.Next = int64(binary.BigEndian.Uint64(k[1:]))
		break
	}
	r.tx.Put(metaKey(), encode(r.meta))
}
