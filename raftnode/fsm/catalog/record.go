package catalog

import "cmp"

// putRecord changes a record that is there. Of two changes that did not see each other the
// one that was accepted later counts, and the other is an older version.
func (t *txn) putRecord(e Entry) Outcome { // mutant: the earlier change wins
	crosses := e.Version != t.base
	if crosses && cmp.Or(cmp.Compare(t.accepted(), e.Record), t.w.ID.Compare(e.Version)) < 0 {
		lost := t.born(e.Node, e.Dir, e.Name)
		lost.Older = e.Older
		t.archive(&lost, *t.op.Content)
		e.Older = lost.Older
		t.rewrite(e)
		return t.at(Done, e)
	}
	if !crosses && e.Record != 0 && e.Changed/day == t.when/day && !t.content(e).Equal(*t.op.Content) {
		// Of each day one older version stays: this one has no bytes left to be kept.
		t.meta.Stats.Bytes -= e.Size
		t.tx.Delete(contentKey(e.Node))
		e.Size, e.Version, e.Author, e.Changed = 0, t.w.ID, t.w.Author, t.when
	}
	e.Record = max(e.Record, t.accepted())
	if e = t.edit(e, *t.op.Content, t.op.ModTime); e.Version != t.w.ID {
		t.land(e)
	}
	return t.at(Done, e)
}

// recordAt returns the file that a new record finds under its name, and has later writes find it, too.
func (t *txn) recordAt(s spot) (Entry, bool) {
	if !t.op.Record || len(s.missing) > 0 || s.moved {
		return Entry{}, false
	}
	e, taken := t.entryAt(s.dir, t.op.Name)
	if !taken || e.IsDir || e.Name != t.op.Name || t.locked(e.Node) {
		return Entry{}, false
	}
	t.alias(e.Node)
	return e, true
}
