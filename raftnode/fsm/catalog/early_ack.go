package catalog

// IsRejected reports whether the write was decided, and not carried out.
func (s Status) IsRejected() bool { return s >= PreconditionFailed && s <= LimitExceeded }

// MustSucceed reports whether the write was promised and makes something, which then stays in
// sight whatever is in its way. A Put that asks for its own version is meant to be among the
// removed: so a branch brings them.
func (w *Write) MustSucceed() bool {
	m := w.Op.If.Match
	return w.EarlyAck && (w.Op.Kind == Put || w.Op.Kind == Mkdir) && (m == nil || *m != w.ID)
}

// forceCreate makes what a binding write would be refused to make: beside what it was meant
// for, or as near as can be.
func (t *txn) forceCreate() Outcome {
	at := nodeLocation{Dir: t.op.Dir, Name: t.op.Name}
	if e, loc, ok := t.targetNode(); ok {
		if t.isMetadataOnlyPut(e) {
			return t.outcomeFor(Done, e)
		}
		at = loc
	}
	s := t.originalDir(at)
	if s.depth >= MaxPathDepth {
		s = targetDir{dir: Root, isFallback: true}
	}
	if t.op.Kind == Mkdir {
		return t.createDir(s)
	}
	return t.createFile(s, at.Name)
}

// isMetadataOnlyPut reports whether a Put has the very bytes of the version that it goes on from: so a file
// gets another date. Like other changes of properties, that makes no file and brings none back.
func (t *txn) isMetadataOnlyPut(e Entry) bool {
	base, ok := t.findVersion(e, t.baseWrite)
	return ok && t.op.Kind == Put && t.op.If.Match != nil && !e.IsDir && base.Content.Equal(*t.op.Content)
}

// redoRejected is for a binding write that was refused before: it stood in a log already when its box
// lost the others, and promised it.
func (t *txn) redoRejected() Outcome {
	n := NodeIDFor(t.w.ID)
	if at, exists := t.locationOf(n); exists {
		e, _ := t.entryByNode(n, at)
		if e.LocationVersion != t.w.ID { // somebody has restored it
			return t.outcomeFor(ConflictCopy, e)
		}
		t.dropRow(trashKey(at.RemovedAt, n))
	}
	return t.forceCreate()
}
