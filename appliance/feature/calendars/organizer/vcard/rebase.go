package vcard

import "slices"

// Conflicts says which fields two edits have changed in different ways.
type Conflicts struct {
	GivenName, FamilyName, Company, Birthday, Notes bool
	// Lists is true for a list in which both edits have changed or removed the same entry.
	Lists [ListCount]bool
}

// Rebase applies the changes that mine makes to base to theirs, a newer version. Where both have
// changed a value, the result has the value of mine; where both have changed an entry of a list, it
// has both. The entries of mine correspond to those of base as in [Update], and so do those of the
// result to those of theirs.
func Rebase(base, mine, theirs Fields) (merged Fields, conflicts Conflicts) {
	merged.GivenName, conflicts.GivenName = rebaseValue(base.GivenName, mine.GivenName, theirs.GivenName)
	merged.FamilyName, conflicts.FamilyName = rebaseValue(base.FamilyName, mine.FamilyName, theirs.FamilyName)
	merged.Company, conflicts.Company = rebaseValue(base.Company, mine.Company, theirs.Company)
	merged.Birthday, conflicts.Birthday = rebaseValue(base.Birthday, mine.Birthday, theirs.Birthday)
	merged.Notes, conflicts.Notes = rebaseValue(base.Notes, mine.Notes, theirs.Notes)
	for list := range ListCount {
		merged.Lists[list], conflicts.Lists[list] = rebaseEntries(base.Lists[list], mine.Lists[list], theirs.Lists[list])
	}
	return merged, conflicts
}

func rebaseValue[T comparable](base, mine, theirs T) (merged T, isConflict bool) {
	if mine == base {
		return theirs, false
	}
	return mine, theirs != base && theirs != mine
}

func rebaseEntries(base, mine, theirs []Entry) (merged []Entry, isConflict bool) {
	if slices.Equal(base, theirs) {
		return mine, false
	}
	if slices.Equal(slices.DeleteFunc(slices.Clone(mine), Entry.IsEmpty), theirs) { // the edit is a repeated one
		return theirs, false
	}
	merged = slices.Clone(theirs)
	unmatched := entryPositions(theirs)
	var orphans []Entry // the new values of entries that theirs has changed or removed
	for i, e := range mine[:min(len(mine), len(base))] {
		if positions := unmatched[base[i]]; len(positions) > 0 {
			merged[positions[0]] = e
			unmatched[base[i]] = positions[1:]
		} else if e != base[i] {
			orphans = append(orphans, e)
		}
	}
	for _, e := range mine {
		delete(unmatched, e)
	}
	hasForeignEntry := slices.ContainsFunc(theirs, func(e Entry) bool { return !e.IsEmpty() && len(unmatched[e]) > 0 })
	inMerged := entryPositions(merged)
	addIfMissing := func(e Entry) (isAdded bool) {
		if e.IsEmpty() || len(inMerged[e]) > 0 {
			return false
		}
		e.Label = ""
		inMerged[e] = append(inMerged[e], len(merged))
		merged = append(merged, e)
		return true
	}
	for _, e := range orphans {
		if e.IsEmpty() { // an entry that the user has removed may live on with another value
			isConflict = isConflict || hasForeignEntry
		} else if addIfMissing(e) {
			isConflict = true
		}
	}
	for _, e := range mine[min(len(mine), len(base)):] {
		addIfMissing(e)
	}
	return merged, isConflict
}

// entryPositions returns the indexes at which each entry occurs, in ascending order.
func entryPositions(entries []Entry) map[Entry][]int {
	positions := map[Entry][]int{}
	for i, e := range entries {
		positions[e] = append(positions[e], i)
	}
	return positions
}
