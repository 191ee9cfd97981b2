// Package importmerge decides what an imported event or contact changes in a calendar or address
// book. [Match] finds the stored item that an entry without a UID stands for. [Merge] combines an
// entry with a stored item, field by field and occurrence by occurrence, so that neither an old
// export nor a partial update overwrites newer data.
package importmerge

import (
	"errors"
	"slices"

	"redhen/appliance/feature/calendars/organizer/contentline"
	"redhen/appliance/feature/calendars/organizer/ical"
)

// ErrNoEvent means that a reply or a cancellation refers to an event that is not stored.
var ErrNoEvent = errors.New("importmerge: the event is not stored")

// Entry is an event, to-do or contact from an imported file.
type Entry struct {
	// Component is a VCARD, or a VCALENDAR whose components share one UID.
	Component *contentline.Component
	// Method is "REQUEST", "CANCEL" or "REPLY" for a scheduling message (RFC 5546), and otherwise
	// empty.
	Method string
	// Source names the exporting program. Programs export different fields, so an entry is compared
	// only with earlier entries from the same source.
	Source string
	// HasDerivedUID is true if the file had no usable UID, so that the UID is a hash of the content.
	HasDerivedUID bool
}

// Stored is an item of a calendar or address book. The zero value means that there is no item.
type Stored struct {
	Component *contentline.Component
	History   History
	// WrittenAt is the time of the last write in Unix seconds.
	WrittenAt int64
	// IsUneditedImport is true if the item is unchanged since an import that recorded no History.
	IsUneditedImport bool
}

// Result is the outcome of [Merge].
type Result struct {
	// Component and History must be stored together if Changed is true.
	Component *contentline.Component
	History   History
	Changed   bool
	// KeptStored is true if some of the entry's values were not taken, because the stored ones are
	// or may be newer.
	KeptStored bool
}

// merger holds the state of one call of [Merge].
type merger struct {
	Result
	entry  Entry
	stored Stored
	series *ical.Series // nil for a contact
}

// Merge combines an entry with the stored item. It does not modify its arguments.
func Merge(stored Stored, entry Entry, zones *ical.ZoneCache) (Result, error) {
	m := &merger{Result: Result{History: stored.History.clone()}, entry: entry, stored: stored}
	m.entry.Component = entry.Component.Clone()
	if entry.Method != "" {
		m.entry.Source = "scheduling"
	}
	if entry.HasDerivedUID {
		m.History.Identity = Identify(entry.Component, zones)
	}
	if entry.Component.Name == "VCALENDAR" {
		err := m.mergeCalendar(zones)
		return m.Result, err
	}
	if stored.Component == nil {
		m.Component, m.Changed = m.entry.Component, true
		m.remember("", m.Component)
	} else {
		m.Component = stored.Component.Clone()
		m.update("", m.Component, m.entry.Component)
	}
	return m.Result, nil
}

// update merges incoming into target. Both are a card, or the component of an event that has the
// given occurrence key. It returns false if incoming was ignored as outdated.
func (m *merger) update(occurrence string, target, incoming *contentline.Component) bool {
	have, got := m.fieldsOf(target), m.fieldsOf(incoming)
	last := m.History.Imports[m.recordKey(occurrence)]
	isUnedited := m.stored.IsUneditedImport || !m.entry.HasDerivedUID && m.hasSeen(occurrence, have)
	order := m.compare(revisionOf(incoming), revisionOf(target), last, isUnedited)
	if have.hash() == got.hash() {
		if revisionOf(incoming).sequence > revisionOf(target).sequence {
			m.Changed = true
			copyRevision(target, incoming)
		}
		m.remember(occurrence, incoming)
		return true
	}
	// Without a record, an equal derived UID shows that the item was created from this entry.
	isOrigin := last.Fields == nil && m.entry.HasDerivedUID && incoming.FirstProperty("UID").Text() == target.FirstProperty("UID").Text()
	isRepeat := isOrigin || m.hasSeen(occurrence, got)
	isLaterExport := isUnedited && revisionOf(incoming).stamp > revisionOf(target).stamp
	base, hasBase := m.baseFor(have, last, order, isUnedited)
	if order == older || !hasBase || order != newer && (isRepeat && !isLaterExport || m.entry.Method != "" && isCancelled(target)) {
		m.KeptStored = m.KeptStored || !have.contains(got)
		return false
	}
	if m.stored.IsUneditedImport {
		m.remember(occurrence, target)
	}
	merged := mergeFields(base, have, got, mergePolicy{
		incomingWins:   order == newer && m.isAfterLocalEdit(revisionOf(incoming), revisionOf(target), last),
		absenceDeletes: (m.series != nil || order == newer) && (last.Fields != nil || !m.entry.HasDerivedUID),
	})
	m.KeptStored = m.KeptStored || !merged.contains(got)
	if merged.hash() != have.hash() {
		m.Changed = true
		class := target.FirstProperty("CLASS")
		merged.writeTo(target)
		if ical.IsPrivateClass(class) { // an import must not reveal an event to viewers and subscribers
			target.ReplaceProperty(class)
		}
		copyRevision(target, incoming)
	}
	m.remember(occurrence, incoming)
	return true
}

// baseFor returns the common ancestor for a three-way merge. It returns false if nothing shows
// which side has changed.
func (m *merger) baseFor(have fieldList, last importRecord, order ordering, isUnedited bool) (fieldHashes, bool) {
	switch {
	case isUnedited:
		return have.hashes(), true
	case last.Fields != nil:
		return decodeFieldHashes(last.Fields), true
	case m.entry.HasDerivedUID: // two descriptions of the same thing complement each other
		return nil, true
	}
	// A newer version replaces the item, apart from what users typically add on their own devices.
	replaced := slices.DeleteFunc(slices.Clone(have), func(f *field) bool { return f.name == "VALARM" || f.name == "EXDATE" || f.name == "PHOTO" })
	return replaced.hashes(), order == newer
}
