package catalog

import "cmp"

// putRecordFile changes a record that is there. Of two changes that did not see each other the
// one that was accepted later counts, and the other is an older version.
func (t *txn) putRecordFile(e Entry) Outcome { // mutant: the earlier change wins
	isConcurrent := e.Version != t.baseWrite
	if isConcurrent && cmp.Or(cmp.Compare(t.acceptedTime(), e.RecordChangedAt), t.w.ID.Compare(e.Version)) < 0 {
		loser := t.newEntry(e.Node, e.Dir, e.Name)
		loser.OldVersionCount = e.OldVersionCount
		t.archiveVersion(&loser, *t.op.Content)
		e.OldVersionCount = loser.OldVersionCount
		t.updateEntry(e)
		return t.outcomeFor(Done, e)
	}
	if !isConcurrent && e.RecordChangedAt != 0 && e.Changed/day == t.writeDate/day && !t.contentOf(e).Equal(*t.op.Content) {
		// Of each day one older version stays: this one has no bytes left to be kept.
		t.meta.Stats.Bytes -= e.Size
		t.tx.Delete(contentKey(e.Node))
		e.Size, e.Version, e.Author, e.Changed = 0, t.w.ID, t.w.Author, t.writeDate
	}
	e.RecordChangedAt = max(e.RecordChangedAt, t.acceptedTime())
	if e = t.updateContent(e, *t.op.Content, t.op.ModTime); e.Version != t.w.ID {
		t.recordRedirect(e)
	}
	return t.outcomeFor(Done, e)
}

// findRecordFile returns the file that a new record finds under its name, and has later writes find it, too.
func (t *txn) findRecordFile(s targetDir) (Entry, bool) {
	if !t.op.LastWriterWins || len(s.missing) > 0 || s.isFallback {
		return Entry{}, false
	}
	e, taken := t.entryByName(s.dir, t.op.Name)
	if !taken || e.IsDir || e.Name != t.op.Name || t.isLockedByOther(e.Node) {
		return Entry{}, false
	}
	t.addAlias(e.Node)
	return e, true
}
