package catalog

// Refused reports whether the write was decided, and not carried out.
func (s Status) Refused() bool { return s >= Precondition && s <= TooMany }

// Binding reports whether the write was promised and makes something, which then stays in
// sight whatever is in its way. A Put that asks for its own version is meant to be among the
// removed: so a branch brings them.
func (w *Write) Binding() bool {
	m := w.Op.If.Match
	return w.Promised && (w.Op.Kind == Put || w.Op.Kind == Mkdir) && (m == nil || *m != w.ID)
}

// keepPromise makes what a binding write would be refused to make: beside what it was meant
// for, or as near as can be.
func (t *txn) keepPromise() Outcome {
	at := node{Dir: t.op.Dir, Name: t.op.Name}
	if e, there, ok := t.meant(); ok {
		if t.bringsNothing(e) {
			return t.at(Done, e)
		}
		at = there
	}
	s := t.oldPlace(at)
	if s.depth >= MaxDepth {
		s = spot{dir: Root, moved: true}
	}
	if t.op.Kind == Mkdir {
		return t.placeDir(s)
	}
	return t.place(s, at.Name)
}

// bringsNothing reports whether a Put has the very bytes of the version that it goes on from: so a file
// gets another date. Like other changes of properties, that makes no file and brings none back.
func (t *txn) bringsNothing(e Entry) bool {
	base, ok := t.versionOf(e, t.base)
	return ok && t.op.Kind == Put && t.op.If.Match != nil && !e.IsDir && base.Content.Equal(*t.op.Content)
}

// mend is for a binding write that was refused before: it stood in a log already when its box
// lost the others, and promised it.
func (t *txn) mend() Outcome {
	n := NodeOf(t.w.ID)
	if at, kept := t.node(n); kept {
		e, _ := t.entryOf(n, at)
		if e.Placed != t.w.ID { // somebody has restored it
			return t.at(Beside, e)
		}
		t.drop(removedKey(at.Removed, n))
	}
	return t.keepPromise()
}
