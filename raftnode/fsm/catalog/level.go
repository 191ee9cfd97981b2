package catalog

// Level is the newest level of formats whose rules Apply follows. A space follows those
// of level 1 until a write is decided that says this level, and these from then on.
const Level = 2

// Rules tells by which rules a state is kept.
type Rules struct {
	// Level is 1 or Level.
	Level uint64 `cbor:"1,keyasint,omitempty"`
	// Converting says that some names may still stand in the order of level 1.
	Converting bool `cbor:"2,keyasint,omitempty"`
	// Converted counts the names that took another place in their lists by that. Pages of
	// a list fit together only if it stayed the same between them.
	Converted int64 `cbor:"3,keyasint,omitempty"`
}

// Final reports whether the state has the newest level, and nothing left to convert.
func (r Rules) Final() bool { return r.Level == Level && !r.Converting }

// Rules returns by which rules the state is kept.
func (v View) Rules() Rules {
	m := v.meta()
	return Rules{Level: max(m.Level, 1), Converting: m.Convert != nil, Converted: m.Converted}
}

// Level returns the level whose rules the state follows.
func (v View) Level() uint64 { return v.Rules().Level }

// Needs returns the lowest level at which the kind exists.
func (k Kind) Needs() uint64 {
	if k == Purge || k == Tidy {
		return 2
	}
	return 1
}

// For returns the write as a circle of a level stores and sends it. At level 1 a record
// is a file like others and properties are replaced as a whole. A kind that is unknown
// there does nothing but use its ID up, for what waits behind it: so it is when a box
// gives way to a branch of its circle that still has an old box.
func (w Write) For(level uint64) Write {
	if level >= Level {
		w.Level = Level
		return w
	}
	w.Level, w.Promised, w.Accepted, w.Now = 0, false, 0, 0
	w.Op.Record, w.Op.Only, w.Op.Over, w.Op.If.Digest, w.Op.Saw = false, nil, nil, Digest{}, 0
	if w.Op.Kind.Needs() > 1 {
		w.Op = Op{Kind: Unlock, Lock: &Lock{Token: w.ID.String()}}
	}
	return w
}

// ofLevel1 reports whether a box that reads level 1 alone could read the write.
func (w *Write) ofLevel1() bool {
	return w.Level == 0 && !w.Promised && w.Accepted == 0 && w.Now == 0 &&
		!w.Op.Record && len(w.Op.Only) == 0 && w.Op.Over == nil && w.Op.Saw == 0 && w.Op.If.Digest == Digest{} && w.Op.Kind.Needs() == 1
}

// old reports whether the space still follows the rules of level 1.
func (t *txn) old() bool { return t.meta.Level < 2 }

// rise switches the space to level 2. What is converted here is bounded; Tidy does the rest.
func (t *txn) rise(index uint64) {
	t.meta.Level, t.meta.Seed, t.meta.Convert = Level, seedOf(t.w.ID, index), []byte{tableNames}
	if t.meta.Time == 0 {
		t.meta.Time = max(t.w.Time, 1)
	}
	t.meta.Date = t.meta.Time
	t.tx.Put(metaKey(), encode(t.meta)) // the keys of names hang on it
	t.tick()
	t.convertLocks()
	t.convertNames(convertAtOnce)
}
