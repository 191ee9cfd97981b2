package ical

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"redhen/appliance/feature/calendars/organizer/contentline"
)

// Reminder is the first alarm of an event that shows a message or plays a sound at a time relative
// to the start. An [Editor] leaves all other alarms unchanged. The zero value means no reminder.
type Reminder struct {
	IsSet bool
	// BeforeStart is the time from the reminder to the start. It is negative for a later reminder, such
	// as one on the morning of an all-day event.
	BeforeStart time.Duration
}

// readDetails returns the text and the reminder of a component.
func readDetails(p *contentline.Component) EventFields {
	_, reminder := findReminder(p)
	return EventFields{EventText: EventText{p.FirstProperty("SUMMARY").Text(), p.FirstProperty("LOCATION").Text(), plainNotes(p)}, Reminder: reminder}
}

// setDetails writes to p the text and the reminder of f where they differ from old, the values
// before the edit. It removes other representations of a changed text, because clients would
// display those instead of the new text.
func setDetails(p *contentline.Component, old, f EventFields) {
	if f.Title != old.Title {
		setText(p, "SUMMARY", f.Title)
	}
	if f.Location != old.Location {
		setText(p, "LOCATION", f.Location)
		p.RemoveProperties("X-APPLE-STRUCTURED-LOCATION")
	}
	if f.Notes != old.Notes {
		setText(p, "DESCRIPTION", f.Notes)
		p.RemoveProperties("X-ALT-DESC")
	}
	if f.Reminder != old.Reminder {
		setReminder(p, f)
	}
}

func setText(p *contentline.Component, name, text string) {
	if text == "" {
		p.RemoveProperties(name)
		return
	}
	l := p.FirstProperty(name).WithoutParams("ALTREP")
	l.Name, l.Value = name, escapeText(text)
	p.ReplaceProperty(l)
}

// escapeText returns text as a TEXT value, without the control characters that RFC 5545 §3.3.11
// forbids.
func escapeText(text string) string {
	return contentline.Escape(strings.Map(func(r rune) rune {
		if r < ' ' && r != '\n' && r != '\t' || r == 0x7f {
			return -1
		}
		return r
	}, text))
}

// findReminder returns the reminder of a component and the index of its VALARM, or -1.
func findReminder(p *contentline.Component) (int, Reminder) {
	for i, alarm := range p.Children {
		action, trigger := strings.ToUpper(alarm.FirstProperty("ACTION").Text()), alarm.FirstProperty("TRIGGER")
		text, isBefore := strings.CutPrefix(trigger.Text(), "-")
		l, ok := parseDuration(text)
		if !ok || l.days > 1000 || alarm.Name != "VALARM" || action != "DISPLAY" && action != "AUDIO" || strings.EqualFold(trigger.ParamValue("RELATED"), "END") {
			continue
		}
		offset := time.Duration(l.days)*day + l.elapsedTime
		if !isBefore {
			offset = -offset
		}
		return i, Reminder{IsSet: true, BeforeStart: offset}
	}
	return -1, Reminder{}
}

func setReminder(p *contentline.Component, f EventFields) {
	i, _ := findReminder(p)
	switch {
	case !f.Reminder.IsSet && i >= 0:
		p.Children = slices.Delete(p.Children, i, i+1)
	case f.Reminder.IsSet && i >= 0:
		p.Children[i].SetProperty("TRIGGER", formatDuration(-f.Reminder.BeforeStart, true))
	case f.Reminder.IsSet:
		alarm := &contentline.Component{Name: "VALARM"}
		alarm.SetProperty("ACTION", "DISPLAY")
		alarm.SetProperty("DESCRIPTION", escapeText(cmp.Or(f.Title, "Reminder")))
		alarm.SetProperty("TRIGGER", formatDuration(-f.Reminder.BeforeStart, true))
		p.Children = append(p.Children, alarm)
	}
}
