package catalog

// Level is the newest level of formats whose rules Apply follows. A space follows those
// of level 1 until a write is decided that says this level, and these from then on.
const Level = 2

// FormatState tells by which rules a state is kept.
type FormatState struct {
	// Level is 1 or Level.
	Level uint64 `cbor:"1,keyasint,omitempty"`
	// Converting says that some names may still stand in the order of level 1.
	Converting bool `cbor:"2,keyasint,omitempty"`
	// ConvertedNames counts the names that took another place in their lists by that. Pages of
	// a list fit together only if it stayed the same between them.
	ConvertedNames int64 `cbor:"3,keyasint,omitempty"`
}

// IsFullyUpgraded reports whether the state has the newest level, and nothing left to convert.
func (r FormatState) IsFullyUpgraded() bool { return r.Level == Level && !r.Converting }

// FormatState returns by which rules the state is kept.
func (v View) FormatState() FormatState {
	m := v.readMeta()
	return FormatState{Level: max(m.Level, 1), Converting: m.ConvertCursor != nil, ConvertedNames: m.ConvertedNames}
}

// Level returns the level whose rules the state follows.
func (v View) Level() uint64 { return v.FormatState().Level }

// MinLevel returns the lowest level at which the kind exists.
func (k OpKind) MinLevel() uint64 {
	if k == Purge || k == Cleanup {
		return 2
	}
	return 1
}

// ForLevel returns the write as a circle of a level stores and sends it. At level 1 a record
// is a file like others and properties are replaced as a whole. A kind that is unknown
// there does nothing but use its ID up, for what waits behind it: so it is when a box
// gives way to a branch of its circle that still has an old box.
func (w Write) ForLevel(level uint64) Write {
	if level >= Level {
		w.Level = Level
		return w
	}
	w.Level, w.EarlyAck, w.AcceptedAt, w.LeaderTime = 0, false, 0, 0
	w.Op.LastWriterWins, w.Op.ChangedProps, w.Op.OverwriteVersion, w.Op.If.Digest, w.Op.SeenArrivals = false, nil, nil, Digest{}, 0
	if w.Op.Kind.MinLevel() > 1 {
		w.Op = Op{Kind: Unlock, Lock: &Lock{Token: w.ID.String()}}
	}
	return w
}

// fitsLevel1 reports whether a box that reads level 1 alone could read the write.
func (w *Write) fitsLevel1() bool {
	return w.Level == 0 && !w.EarlyAck && w.AcceptedAt == 0 && w.LeaderTime == 0 &&
		!w.Op.LastWriterWins && len(w.Op.ChangedProps) == 0 && w.Op.OverwriteVersion == nil && w.Op.SeenArrivals == 0 && w.Op.If.Digest == Digest{} && w.Op.Kind.MinLevel() == 1
}

// isLevel1 reports whether the space still follows the rules of level 1.
func (t *txn) isLevel1() bool { return t.meta.Level < 2 }

// upgradeLevel switches the space to level 2. What is converted here is bounded; Tidy does the rest.
func (t *txn) upgradeLevel(index uint64) {
	t.meta.Level, t.meta.DigestSeed, t.meta.ConvertCursor = Level, digestSeed(t.w.ID, index), []byte{tableNames}
	if t.meta.Time == 0 {
		t.meta.Time = max(t.w.Time, 1)
	}
	t.meta.Date = t.meta.Time
	t.tx.Put(metaKey(), encode(t.meta)) // the keys of names hang on it
	t.advanceClock()
	t.convertLocks()
	t.convertNames(upgradeConvertBatch)
}
