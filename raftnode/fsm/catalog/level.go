package catalog

import "slices"

// LatestFormatLevel is the newest format level whose rules [Apply] implements. A space follows the
// rules of level 1, 2, 4, 5 or 6. It rises to a level when it commits the first write that carries
// that level, and it never falls. Level 3 changes no rule. It only adds the kind [Objects].
const LatestFormatLevel = 6

// LevelForCircle returns the format level that writes carry in a circle at the given level.
func LevelForCircle(circleLevel uint64) uint64 {
	if circleLevel == 3 {
		return 2
	}
	return min(max(circleLevel, 1), LatestFormatLevel)
}

// FormatState describes the format level of a state and the progress of its conversion.
type FormatState struct {
	// FormatLevel is 1, 2, 4, 5 or 6.
	FormatLevel uint64 `cbor:"1,keyasint,omitempty"`
	// IsConvertingNames means that the upgrade to format level 2 is unfinished, so some file names
	// may still be stored under the keys of level 1, which sort differently.
	IsConvertingNames bool `cbor:"2,keyasint,omitempty"`
	// ConvertedNameCount counts the file names that the upgrade to format level 2 has moved to a
	// different position in their directory listings. The pages of a listing are consistent only if
	// this count did not change between them.
	ConvertedNameCount int64 `cbor:"3,keyasint,omitempty"`
}

// IsFullyUpgraded reports whether the state has completed the upgrade to level 2, which is the only
// upgrade that converts stored data.
func (s FormatState) IsFullyUpgraded() bool {
	return s.FormatLevel >= 2 && !s.IsConvertingNames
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
	case HideTrash:
		return RetentionMinFormatLevel
	}
	return 1
}

// MinLevel returns the lowest format level at which the operation can be carried out.
func (o *Op) MinLevel() uint64 {
	if slices.ContainsFunc(o.PurgeRefs, TrashRef.isVersion) || o.Objects.namesProgramObject() {
		return RetentionMinFormatLevel
	}
	if o.Objects != nil && o.Objects.PutName == RunKeyName {
		return RunKeyMinFormatLevel
	}
	return o.Kind.MinLevel()
}

// ForLevel returns the write in the form in which a circle at the given format level stores and
// sends it. At level 1, LastWriterWins is dropped and properties are replaced as a whole.
//
// An operation that the level does not know becomes a no-op. The no-op is still committed under the
// write's ID, so that dependent writes can proceed. This case occurs when a box accepted the
// operation at a higher level and then rejoins a separated part of its circle that a box with old
// software has kept at the lower level.
func (w Write) ForLevel(level uint64) Write {
	w.FormatLevel = LevelForCircle(level)
	if w.FormatLevel < DeviceMinFormatLevel {
		w.Device = ""
		w.Op.FormerPlaces = withoutDevices(w.Op.FormerPlaces)
	}
	if w.FormatLevel >= 4 {
		return w
	}
	w.Op.IsRewind, w.Op.FormerPlaces = false, nil
	if w.Op.MinLevel() >= 4 {
		w.Op = w.noOp()
	}
	if w.FormatLevel == 2 {
		return w
	}
	w.FormatLevel, w.EarlyAck, w.AcceptedAt, w.LeaderTime = 0, false, 0, 0
	w.Op.LastWriterWins, w.Op.ChangedProps, w.Op.OverwriteVersion, w.Op.Precondition.MatchDigest, w.Op.SeenSubtreeWriteCount = false, nil, nil, Digest{}, 0
	if w.Op.Kind.MinLevel() > 1 {
		w.Op = w.noOp()
	}
	return w
}

// noOp returns an operation that changes nothing at any level.
func (w *Write) noOp() Op { return Op{Kind: Unlock, Lock: &Lock{Token: w.ID.String()}} }

// fitsOwnLevel reports whether the write carries a known level and uses nothing from a higher one.
func (w *Write) fitsOwnLevel() bool {
	if w.FormatLevel == 5 || w.FormatLevel == 6 { // level 6 adds no field
		return true
	}
	return w.fitsLevel4() && (w.FormatLevel == 4 || w.fitsLevel2() && (w.FormatLevel == 2 || w.fitsLevel1()))
}

// fitsLevel4 reports whether the write uses no field that level 5 introduced.
func (w *Write) fitsLevel4() bool {
	return w.Device == "" && !slices.ContainsFunc(w.Op.FormerPlaces, func(f FormerPlace) bool { return f.EndedBy != "" })
}

// fitsLevel2 reports whether the write uses no kind or field that level 4 introduced.
func (w *Write) fitsLevel2() bool {
	return !w.Op.IsRewind && len(w.Op.FormerPlaces) == 0 && w.Op.MinLevel() < 4
}

// fitsLevel1 reports whether a box that only supports format level 1 could decode the write.
func (w *Write) fitsLevel1() bool {
	return w.FormatLevel == 0 && !w.EarlyAck && w.AcceptedAt == 0 && w.LeaderTime == 0 &&
		!w.Op.LastWriterWins && len(w.Op.ChangedProps) == 0 && w.Op.OverwriteVersion == nil && w.Op.SeenSubtreeWriteCount == 0 && w.Op.Precondition.MatchDigest == Digest{} && w.Op.Kind.MinLevel() == 1
}

// isLevel1 reports whether the space still follows the rules of format level 1.
func (t *writeTxn) isLevel1() bool { return t.meta.FormatLevel < 2 }

// isLevel4 reports whether the space follows the rules of format level 4.
func (t *writeTxn) isLevel4() bool { return t.meta.FormatLevel >= 4 }

// isLevel5 reports whether the space follows the rules of format level 5.
func (t *writeTxn) isLevel5() bool { return t.meta.FormatLevel >= 5 }

// isLevel6 reports whether the space follows the rules of format level 6.
func (t *writeTxn) isLevel6() bool { return t.meta.FormatLevel >= 6 }

// upgradeLevel raises the space to the level of the write, if that is higher.
func (t *writeTxn) upgradeLevel(index uint64) {
	if t.isLevel1() && t.w.FormatLevel >= 2 {
		t.upgradeToLevel2(index)
	}
	if !t.isLevel4() && t.w.FormatLevel >= 4 {
		t.upgradeToLevel4()
	}
	if !t.isLevel5() && t.w.FormatLevel >= 5 {
		t.meta.FormatLevel = 5 // this upgrade converts no data either
	}
	if !t.isLevel6() && t.w.FormatLevel >= 6 {
		t.meta.FormatLevel = 6
		t.recordEarlierRemovedDirs()
	}
}

// upgradeToLevel4 upgrades the space from format level 2 to level 4, which converts no data.
func (t *writeTxn) upgradeToLevel4() {
	t.meta.FormatLevel = 4
	t.startNodeHistory()
	t.tx.Put(metaKey(), encode(t.meta))
}

// upgradeToLevel2 upgrades the space to format level 2, which case-folds file names differently. It
// moves a bounded number of names to their new keys; later Cleanup writes move the rest.
func (t *writeTxn) upgradeToLevel2(index uint64) {
	t.meta.FormatLevel, t.meta.DigestSeed, t.meta.NameConversionCursor = 2, digestSeed(t.w.ID, index), []byte{tableNames}
	if t.meta.CatalogTime == 0 {
		t.meta.CatalogTime = max(t.w.Time, 1)
	}
	t.meta.WallTime = t.meta.CatalogTime
	t.tx.Put(metaKey(), encode(t.meta)) // store the new level first, because name lookups read it to choose the case folding
	t.advanceClock()
	t.convertLockExpiries()
	t.convertNameKeys(upgradeNameBatchSize)
}
