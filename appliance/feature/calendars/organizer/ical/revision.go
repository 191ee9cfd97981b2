package ical

import (
	"math"
	"strconv"
	"time"

	"redhen/appliance/feature/calendars/organizer/contentline"
)

// IsSameEvent reports whether two calendars differ at most in their revision numbers and in the times
// at which they were written.
func IsSameEvent(a, b *contentline.Component) bool {
	hash := func(calendar *contentline.Component) string {
		calendar = calendar.Clone()
		for _, p := range entryComponents(calendar) {
			p.RemoveProperties("SEQUENCE", "CREATED", "LAST-MODIFIED")
		}
		return calendar.ContentHash()
	}
	return hash(a) == hash(b)
}

// Supersede makes old, an earlier version of an event, a newer revision than current, because clients
// may ignore a lower SEQUENCE. The components of old keep the order of their revisions.
func Supersede(old, current *contentline.Component, now time.Time) {
	editor := Editor{calendar: current, opt: EditOptions{Now: now}}
	lowest := int64(math.MaxInt64)
	for _, p := range entryComponents(old) {
		lowest = min(lowest, sequenceOf(p))
	}
	increase := max(editor.nextSequence()-lowest, 0)
	for _, p := range entryComponents(old) {
		editor.stampRevision(p, sequenceOf(p)+increase)
	}
}

// sequenceOf returns the SEQUENCE of a component. An invalid number counts as zero.
func sequenceOf(p *contentline.Component) int64 {
	n, _ := strconv.ParseInt(p.FirstProperty("SEQUENCE").Text(), 10, 32)
	return n
}
