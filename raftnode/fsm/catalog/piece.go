package catalog

import (
	"cmp"
	"iter"
	"slices"
)

// Piece is a file that a Purge can end by itself: one that was removed, or is inside a removed directory.
type Piece struct {
	Mark Mark
	Name string // behind that of the removed directory and those between, with slashes
	Time int64  // the date of the removal
}

// Pieces returns at most limit of them, the earliest removed first; those of one directory by their names.
func (v View) Pieces(limit int) (list []Piece) {
	for k, b := range v.Reader.Back([]byte{tableRemoved}, nil) {
		var r Removed
		decode(k, b, &r)
		for name, e := range v.files(r.Entry) {
			if len(list) >= limit {
				return list
			}
			list = append(list, Piece{r.markOf(e), name, cmp.Or(r.Date, r.Time)})
		}
	}
	return list
}

// markOf names a file of the row. The mark holds while other files of it go, and no longer
// once the file has changed or the row was restored.
func (r Removed) markOf(file Entry) Mark {
	m := Removed{Entry: file}.Mark()
	if r.Entry.IsDir {
		m.Holds = m.Holds.And(r.Entry.Node[:]).And([]byte(r.Entry.Placed.String()))
	}
	return m
}

// files goes through e, or all files below it, with their paths from its name on.
func (v View) files(e Entry) iter.Seq2[string, Entry] {
	return func(yield func(string, Entry) bool) { v.filesAt(e.Name, e, yield) }
}

func (v View) filesAt(path string, e Entry, yield func(string, Entry) bool) bool {
	if !e.IsDir {
		return yield(path, e)
	}
	for inside := range v.entries(e.Node) {
		if !v.filesAt(path+"/"+inside.Name, inside, yield) {
			return false
		}
	}
	return true
}

func (v View) hasFiles(dir Entry) bool {
	for range v.files(dir) {
		return true
	}
	return false
}

// rowOf returns the row of the removed that is a node or has it inside; false when it lives, or has ended.
func (v View) rowOf(n NodeID) (r Removed, ok bool) {
	for at, known := v.node(n); known && n != Root; at, known = v.node(n) {
		if at.Removed != 0 {
			ok = v.get(removedKey(at.Removed, n), &r)
			break
		}
		n = at.Dir
	}
	return r, ok
}

// endMarked ends what is as the marks say, and a removed directory with its last file.
func (t *txn) endMarked(marks []Mark) {
	var thinned []NodeID
	for _, m := range marks {
		switch r, ok := t.rowOf(m.Node); {
		case !ok:
		case m == Removed{Entry: t.listed(r.Entry)}.Mark():
			t.endRow(r)
		case t.endInside(r, m) && !slices.Contains(thinned, r.Entry.Node):
			thinned = append(thinned, r.Entry.Node)
		}
	}
	for _, dir := range thinned {
		if r, ok := t.rowOf(dir); ok && !t.hasFiles(r.Entry) {
			t.endRow(r)
		}
	}
}

func (t *txn) endRow(r Removed) {
	key := removedKey(r.Time, r.Entry.Node)
	t.tx.Delete(expiryKey(r.Time+Keep, key))
	t.drop(key)
}

// endInside ends a file inside a row if it is as the mark says, and reports whether it was.
func (t *txn) endInside(r Removed, m Mark) bool {
	at, _ := t.node(m.Node)
	e, ok := t.entryOf(m.Node, at)
	if !ok || e.IsDir || r.markOf(e) != m {
		return false
	}
	t.detach(e.Dir, e.Name)
	t.count(e, -1)
	t.dropFile(e)
	r.Lacks++
	t.tx.Put(removedKey(r.Time, r.Entry.Node), encode(r))
	return true
}
