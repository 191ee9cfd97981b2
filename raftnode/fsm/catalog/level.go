package catalog

// LatestFormatLevel is the newest format level whose rules [Apply] implements. A space follows the rules of
// level 1 until it commits a write that carries this level, and follows this level from then on.
// Level 3 changes no rule. It only adds the kind [Objects], whose writes carry this level too.
const LatestFormatLevel = 2

// FormatState describes the format level of a state and the progress of its conversion.
type FormatState struct {
	// FormatLevel is 1 or the constant [LatestFormatLevel].
	FormatLevel uint64 `cbor:"1,keyasint,omitempty"`
	// IsConvertingNames means that the upgrade to format level 2 is unfinished, so some file names
	// may still be stored under the keys of level 1, which sort differently.
	IsConvertingNames bool `cbor:"2,keyasint,omitempty"`
	// ConvertedNameCount counts the file names that the upgrade to format level 2 has moved to a
	// different position in their directory listings. The pages of a listing are consistent only if
	// this count did not change between them.
	ConvertedNameCount int64 `cbor:"3,keyasint,omitempty"`
}

// IsFullyUpgraded reports whether the state has the newest level and nothing left to convert.
func (s FormatState) IsFullyUpgraded() bool {
	return s.FormatLevel == LatestFormatLevel && !s.IsConvertingNames
}

// FormatState returns the format level and conversion progress of the state.
func (v View) FormatState() FormatState {
	m := v.readMeta()
	return FormatState{FormatLevel: max(m.FormatLevel, 1), IsConvertingNames: m.NameConversionCursor != nil, ConvertedNameCount: m.ConvertedNameCount}
}

// FormatLevel returns the format level whose rules the state follows.
func (v View) FormatLevel() uint64 { return v.FormatState().FormatLevel }

// MinLevel returns the lowest format level that supports the operation kind.
func (k OpKind) MinLevel() uint64 {
	switch k {
	case Purge, Cleanup:
		return 2
	case Objects:
		return 3
	}
	return 1
}

// ForLevel returns the write in the form in which a circle at the given format level stores and
// sends it. At level 1, LastWriterWins is dropped and properties are replaced as a whole.
//
// An operation that level 1 does not know becomes a no-op. The no-op is still committed under the
// write's ID, so that dependent writes can proceed. This case occurs when a box accepted the
// operation at level 2 and then rejoins a separated part of its circle that a box with old software
// has kept at level 1.
func (w Write) ForLevel(level uint64) Write {
	if level >= LatestFormatLevel {
		w.FormatLevel = LatestFormatLevel
		return w
	}
	w.FormatLevel, w.EarlyAck, w.AcceptedAt, w.LeaderTime = 0, false, 0, 0
	w.Op.LastWriterWins, w.Op.ChangedProps, w.Op.OverwriteVersion, w.Op.Precondition.MatchDigest, w.Op.SeenSubtreeWriteCount = false, nil, nil, Digest{}, 0
	if w.Op.Kind.MinLevel() > 1 {
		w.Op = Op{Kind: Unlock, Lock: &Lock{Token: w.ID.String()}}
	}
	return w
}

// fitsLevel1 reports whether a box that only supports format level 1 could decode the write.
func (w *Write) fitsLevel1() bool {
	return w.FormatLevel == 0 && !w.EarlyAck && w.AcceptedAt == 0 && w.LeaderTime == 0 &&
		!w.Op.LastWriterWins && len(w.Op.ChangedProps) == 0 && w.Op.OverwriteVersion == nil && w.Op.SeenSubtreeWriteCount == 0 && w.Op.Precondition.MatchDigest == Digest{} && w.Op.Kind.MinLevel() == 1
}

// isLevel1 reports whether the space still follows the rules of format level 1.
func (t *writeTxn) isLevel1() bool { return t.meta.FormatLevel < 2 }

// upgradeLevel upgrades the space to format level 2, which case-folds file names differently. It
// moves a bounded number of names to their new keys; later Cleanup writes move the rest.
func (t *writeTxn) upgradeLevel(index uint64) {
	t.meta.FormatLevel, t.meta.DigestSeed, t.meta.NameConversionCursor = LatestFormatLevel, digestSeed(t.w.ID, index), []byte{tableNames}
	if t.meta.CatalogTime == 0 {
		t.meta.CatalogTime = max(t.w.Time, 1)
	}
	t.meta.WallTime = t.meta.CatalogTime
	t.tx.Put(metaKey(), encode(t.meta)) // store the new level first, because name lookups read it to choose the case folding
	t.advanceClock()
	t.convertLockExpiries()
	t.convertNameKeys(upgradeNameBatchSize)
}
