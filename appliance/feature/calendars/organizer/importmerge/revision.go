package importmerge

import (
	"cmp"
	"strconv"

	"redhen/appliance/feature/calendars/organizer/contentline"
)

// revision is what a component says about its own age. Times are in Unix seconds, or 0 if missing.
type revision struct {
	sequence int
	modified int64 // LAST-MODIFIED or REV
	stamp    int64 // DTSTAMP, which many programs set to the time of the export
}

// ordering is the age of an imported component relative to the stored one.
type ordering int

const (
	older ordering = iota - 1
	undecided
	newer
)

func revisionOf(c *contentline.Component) revision {
	sequence, _ := strconv.Atoi(c.FirstProperty("SEQUENCE").Text()) // the default is zero
	return revision{sequence, cmp.Or(c.Timestamp("LAST-MODIFIED"), c.Timestamp("REV")), c.Timestamp("DTSTAMP")}
}

// compare orders an imported revision and the stored one. In an export, DTSTAMP can only prove that
// the file is older. In a scheduling message it also breaks ties (RFC 5546 §2.1.5).
func (m *merger) compare(got, have revision, last importRecord, isUnedited bool) ordering {
	isMessage := m.entry.Method != ""
	switch {
	case got.sequence > have.sequence:
		return newer
	case isMessage && !isUnedited && last.Fields != nil && got.sequence > last.Sequence:
		return undecided // the organizer and a local edit have both raised the sequence number
	case got == revision{} && m.entry.HasDerivedUID:
		return undecided
	case got.sequence < have.sequence && !isUnedited && last.Fields != nil && got.sequence >= last.Sequence && got.modified > max(have.modified, m.stored.WrittenAt):
		return undecided // the source has changed after a local edit raised the sequence number
	case got.sequence < have.sequence:
		return older
	case got.modified != 0 && have.modified != 0 && got.modified != have.modified:
		return ordering(cmp.Compare(got.modified, have.modified))
	case got.stamp != 0 && got.stamp < have.stamp:
		return older
	case got.modified == 0 && got.stamp < have.modified && (got.stamp != 0 || isUnedited):
		return older
	case isMessage && got.stamp > have.stamp, have.modified == 0 && got.modified > m.stored.WrittenAt:
		return newer
	}
	return undecided
}

// isAfterLocalEdit reports whether a newer revision is also newer than the last local edit. Many
// clients edit an item without changing its dates, in which case the time of the write counts.
func (m *merger) isAfterLocalEdit(got, have revision, last importRecord) bool {
	return got.sequence > have.sequence || have.modified > last.Modified || got.modified > m.stored.WrittenAt
}

// copyRevision raises the sequence number and the dates of target to those of source.
func copyRevision(target, source *contentline.Component) {
	if revisionOf(source).sequence > revisionOf(target).sequence {
		target.ReplaceProperty(source.FirstProperty("SEQUENCE"))
	}
	for _, name := range []string{"LAST-MODIFIED", "REV", "DTSTAMP"} {
		if source.Timestamp(name) > target.Timestamp(name) {
			target.ReplaceProperty(source.FirstProperty(name))
		}
	}
}
