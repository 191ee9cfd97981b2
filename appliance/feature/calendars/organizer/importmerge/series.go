package importmerge

import (
	"maps"
	"slices"
	"strings"

	"redhen/appliance/feature/calendars/organizer/contentline"
	"redhen/appliance/feature/calendars/organizer/ical"
)

// mainKey is the occurrence key of the component that has no RECURRENCE-ID.
const mainKey = ""

// componentSet holds the components of one event by their occurrence key.
type componentSet map[string]*contentline.Component

func isCancelled(c *contentline.Component) bool {
	return strings.EqualFold(c.FirstProperty("STATUS").Text(), "CANCELLED")
}

func (m *merger) componentsOf(calendar *contentline.Component) componentSet {
	all := componentSet{}
	for _, c := range calendar.Children {
		if ical.IsEntry(c) {
			all[m.series.OccurrenceKey(c)] = c
		}
	}
	return all
}

func (m *merger) mergeCalendar(zones *ical.ZoneCache) error {
	m.Component = &contentline.Component{Name: "VCALENDAR", Props: m.entry.Component.Props}
	if m.stored.Component != nil {
		m.Component = m.stored.Component.Clone()
	}
	m.addTimeZones()
	m.series = ical.NewSeries(zones, m.Component, m.entry.Component)
	have, got := m.componentsOf(m.Component), m.componentsOf(m.entry.Component)
	isCurrent := false // whether the entry has a main component that is not outdated
	for _, key := range slices.Sorted(maps.Keys(got)) {
		switch incoming := got[key]; {
		case m.entry.Method == "REPLY":
			m.applyReply(have, key, incoming)
		case m.entry.Method == "CANCEL":
			m.applyCancellation(have, key, incoming)
		case key == mainKey:
			isCurrent = m.applyMain(have, got)
		case have[key] != nil:
			m.update(key, have[key], incoming)
		case m.isOutdatedException(have[mainKey], key, incoming) && (!isCurrent || m.hasSeen(key, m.fieldsOf(incoming))):
			m.KeptStored = true
		default:
			m.add(have, key, incoming)
			m.remember(key, incoming)
		}
	}
	if len(have) == 0 {
		return ErrNoEvent
	}
	return nil
}

// addTimeZones copies the entry's time zones that the stored event does not define.
func (m *merger) addTimeZones() {
	for _, zone := range slices.Backward(m.entry.Component.Children) {
		isSame := func(c *contentline.Component) bool {
			return c.FirstProperty("TZID").Text() == zone.FirstProperty("TZID").Text()
		}
		if zone.Name == "VTIMEZONE" && !slices.ContainsFunc(m.Component.Children, isSame) {
			m.Component.Children = slices.Insert(m.Component.Children, 0, zone)
		}
	}
}

// add adds a component to the event. Clients expect the main component before the exceptions.
func (m *merger) add(have componentSet, key string, c *contentline.Component) {
	at := len(m.Component.Children)
	if first := slices.IndexFunc(m.Component.Children, ical.IsEntry); first >= 0 {
		c.ReplaceProperty(m.Component.Children[first].FirstProperty("UID"))
		if key == mainKey {
			at = first
		}
	}
	m.Component.Children, have[key], m.Changed = slices.Insert(m.Component.Children, at, c), c, true
}

// applyMain merges the main component, and removes the exceptions whose occurrence it has removed
// from the series. It returns false if the component is outdated.
func (m *merger) applyMain(have, got componentSet) bool {
	before := have[mainKey]
	if before == nil {
		m.add(have, mainKey, got[mainKey])
		m.remember(mainKey, got[mainKey])
	} else if before = before.Clone(); !m.update(mainKey, have[mainKey], got[mainKey]) {
		return false
	}
	for _, key := range slices.Sorted(maps.Keys(have)) { // the order matters because MayInclude has a budget
		c := have[key]
		if !m.Changed || got[key] != nil {
			continue
		}
		lead := revisionOf(have[mainKey]).sequence - revisionOf(c).sequence
		if (lead > 0 || lead == 0 && before != nil && m.series.MayInclude(before, c)) && !m.series.MayInclude(have[mainKey], c) {
			m.Component.Children = slices.DeleteFunc(m.Component.Children, func(other *contentline.Component) bool { return other == c })
			delete(have, key)
		}
	}
	return true
}

// isOutdatedException reports whether adding an exception would bring back an occurrence that has
// been deleted, moved or cancelled since.
func (m *merger) isOutdatedException(main *contentline.Component, key string, exception *contentline.Component) bool {
	if m.hasSeen(key, m.fieldsOf(exception)) {
		return true
	}
	return main != nil && revisionOf(exception).sequence <= revisionOf(main).sequence && (isCancelled(main) || !m.series.MayInclude(main, exception))
}

// applyCancellation marks one occurrence or the whole event as cancelled (RFC 5546 §3.2.5). The
// component stays, so that an older invitation that is imported later cannot bring it back.
func (m *merger) applyCancellation(have componentSet, key string, message *contentline.Component) {
	id := message.FirstProperty("RECURRENCE-ID")
	switch {
	case id.ParamValue("RANGE") != "" && have[mainKey] != nil && hasLowerSequence(message, have[mainKey]):
		m.KeptStored = m.KeptStored || have[key] == nil || !isCancelled(have[key])
		return
	case have[key] != nil && m.isOutdatedCancellation(key, have[key], message):
		m.KeptStored = m.KeptStored || !isCancelled(have[key])
		return
	case have[key] != nil:
	case have[mainKey] != nil && m.series.MayInclude(have[mainKey], message):
		m.add(have, key, m.series.NewException(have[mainKey], message))
	case have[mainKey] == nil && message.FirstProperty("DTSTART").Value != "":
		m.add(have, key, message)
	}
	includesLater := key == mainKey || id.ParamValue("RANGE") != ""
	if c := have[key]; c != nil && id.ParamValue("RANGE") != "" && c.FirstProperty("RECURRENCE-ID") != id {
		m.Changed = true
		c.ReplaceProperty(id)
	}
	for other, c := range have {
		if other != key && key != mainKey && hasLowerSequence(message, c) {
			continue
		}
		if (other == key || includesLater && other > key) && (!isCancelled(c) || revisionOf(message).sequence > revisionOf(c).sequence) {
			m.Changed = true
			c.SetProperty("STATUS", "CANCELLED")
			copyRevision(c, message)
			m.forget(other)
		}
	}
}

// hasLowerSequence reports whether a message states a lower SEQUENCE than c has.
func hasLowerSequence(message, c *contentline.Component) bool {
	return message.FirstProperty("SEQUENCE").Value != "" && revisionOf(message).sequence < revisionOf(c).sequence
}

// forget drops the merge base of an occurrence, so that only a newer invitation replaces it.
func (m *merger) forget(occurrence string) { delete(m.History.Imports, m.recordKey(occurrence)) }

func (m *merger) isOutdatedCancellation(key string, target, message *contentline.Component) bool {
	got, have := revisionOf(message), revisionOf(target)
	if message.FirstProperty("SEQUENCE").Value == "" {
		got.sequence = have.sequence
	}
	return m.compare(got, have, m.History.Imports[m.recordKey(key)], m.hasSeen(key, m.fieldsOf(target))) == older
}

// applyReply copies the participation status of an attendee and nothing else (RFC 5546 §3.2.3).
func (m *merger) applyReply(have componentSet, key string, reply *contentline.Component) {
	target := have[key]
	if target == nil && have[mainKey] != nil && m.series.MayInclude(have[mainKey], reply) {
		target = m.series.NewException(have[mainKey], reply)
	}
	attendee, got := reply.FirstProperty("ATTENDEE"), revisionOf(reply)
	record := m.recordKey(key + " " + strings.ToLower(attendee.Value))
	last, hasReplied := m.History.Imports[record]
	if target == nil || attendee.Value == "" || got.stamp < last.Modified ||
		reply.FirstProperty("SEQUENCE").Value != "" && got.sequence < revisionOf(target).sequence {
		m.KeptStored = true
		return
	}
	if setParticipation(target, attendee) || !hasReplied || got.stamp > last.Modified {
		m.Changed = true
		m.History.setRecord(record, importRecord{Modified: got.stamp})
		if have[key] == nil {
			m.add(have, key, target)
		}
	}
}

// setParticipation copies the PARTSTAT of an attendee to c and reports whether that changed c.
func setParticipation(c *contentline.Component, attendee contentline.Property) bool {
	i := slices.IndexFunc(c.Props, func(p contentline.Property) bool {
		return p.Name == "ATTENDEE" && strings.EqualFold(p.Value, attendee.Value)
	})
	if i < 0 {
		c.Props = append(c.Props, attendee)
		return true
	}
	status := strings.ToUpper(attendee.ParamValue("PARTSTAT"))
	if !contentline.IsValidName(status) || strings.EqualFold(c.Props[i].ParamValue("PARTSTAT"), status) {
		return false
	}
	c.Props[i] = c.Props[i].WithoutParams("PARTSTAT", "RSVP")
	c.Props[i].RawParams += ";PARTSTAT=" + status
	return true
}
