package ical

import (
	"slices"

	"redhen/appliance/feature/calendars/organizer/contentline"
)

// DoubtCause says why the times of an event may be wrong or incomplete.
type DoubtCause string

// The causes of a [Doubt].
const (
	// DoubtUnknownZone means that the file has no rules for a time zone whose name is unknown or
	// ambiguous. The offset in the name is used if there is one, and otherwise the viewer's zone.
	DoubtUnknownZone DoubtCause = "zone"
	// DoubtUnreadableRule means that a recurrence rule is invalid and is ignored.
	DoubtUnreadableRule DoubtCause = "rule"
	// DoubtUnsupportedScale means that a recurrence rule is ignored because of its RSCALE.
	DoubtUnsupportedScale DoubtCause = "scale"
	// DoubtInvalidDate means that a date or time is invalid and is ignored.
	DoubtInvalidDate DoubtCause = "date"
)

// Doubt describes a part of an event that could not be interpreted.
type Doubt struct {
	Cause DoubtCause
	// Detail is the zone name, rule, calendar system or date as the file spells it.
	Detail string
}

const maxDoubtDetailBytes = 100

// addDoubt records a doubt unless one with the same cause exists.
func (ep *entryParser) addDoubt(cause DoubtCause, detail string) {
	if !slices.ContainsFunc(ep.doubts, func(d Doubt) bool { return d.Cause == cause }) {
		ep.doubts = append(ep.doubts, Doubt{cause, truncatedText(contentline.Property{Value: detail}, maxDoubtDetailBytes)})
	}
}

// Doubts returns the [Event.Doubts] of the event as it was opened.
func (e *Editor) Doubts() []Doubt { return e.original.Doubts }

// Title returns a title by which to report the doubts of an event that may have no occurrence.
func (e *Event) Title() string {
	for _, entry := range e.mainAndExceptions {
		if entry.Title != "" {
			return entry.Title
		}
	}
	return ""
}
