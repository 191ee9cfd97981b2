package caldav

import (
	"cmp"
	"errors"
	"math"
	"net/http"
	"slices"
	"time"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/feature/calendars/organizer/contentline"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/dav/davxml"
)

// maxFilterElements is the maximum number of XML elements in the filter of a CalDAV or CardDAV
// query. It bounds the cost of a query, which tests each element against every line of every event
// or contact.
const maxFilterElements = 100

// queryFilter is the parsed filter of a query report (RFC 4791 §9.7, RFC 6352 §10.5).
type queryFilter struct {
	// componentFilters holds the filter conditions on component type and time range, which can be
	// evaluated without reading the file of a calendar item. Clients use no other conditions when
	// they sync.
	componentFilters []componentFilter
	timeZone         *time.Location
	// fullFilter is the complete filter if it has conditions beyond those in components. Otherwise
	// it is nil.
	fullFilter *davxml.Element
}

// componentFilter matches one type of calendar component. If hasTimeRange is set, the component
// must also overlap the time range.
type componentFilter struct {
	componentType string
	from, to      time.Time
	hasTimeRange  bool
}

func (s *requestState) parseFilter(c organizer.Collection, body *davxml.Element) (f queryFilter, err error) {
	d := protocolNamesFor(c.Kind)
	filterElem := body.Child(d.namespace, "filter")
	if violated := violatedPrecondition(filterElem, new(maxFilterElements)); violated != "" {
		return f, newStatusError(http.StatusForbidden, "<"+d.xmlPrefix+violated+"/>")
	}
	top := filterElem.Child(davxml.NamespaceCalDAV, "comp-filter")
	if c.Kind == organizer.KindAddressBook || top == nil {
		if filterElem.FirstChild() != nil {
			f.fullFilter = filterElem
		}
		return f, nil
	}
	if !hasNameAttr(top, "VCALENDAR") {
		return f, newStatusError(http.StatusForbidden, "<cal:valid-filter/>")
	}
	for _, e := range top.Children {
		w, complete, err := parseComponentFilter(e)
		if err != nil {
			return f, err
		}
		if w.componentType != "" {
			f.componentFilters = append(f.componentFilters, w)
		}
		if !complete {
			f.fullFilter = filterElem
		}
	}
	f.timeZone = s.queryTimeZone(c, body)
	return f, nil
}

// violatedPrecondition returns the name of the CalDAV or CardDAV precondition that the query filter
// e violates, or "" if the filter is supported. remaining is the number of XML elements that the
// filter may still contain, and is decremented for each element.
func violatedPrecondition(e *davxml.Element, remaining *int) string {
	if e == nil {
		return ""
	}
	if *remaining--; *remaining < 0 {
		return "supported-filter"
	}
	if !slices.Contains(append(supportedCollations(), "", "default"), e.Attr("collation")) {
		return "supported-collation"
	}
	for _, inner := range e.Children {
		if violated := violatedPrecondition(inner, remaining); violated != "" {
			return violated
		}
	}
	return ""
}

// parseComponentFilter parses a child of the VCALENDAR filter. complete reports whether the result
// covers all conditions in the element.
func parseComponentFilter(e *davxml.Element) (w componentFilter, complete bool, err error) {
	kinds := []string{"VEVENT", "VTODO", "VJOURNAL"}
	i := slices.IndexFunc(kinds, func(kind string) bool { return hasNameAttr(e, kind) })
	if i < 0 || !e.Is(davxml.NamespaceCalDAV, "comp-filter") || e.Child(davxml.NamespaceCalDAV, "is-not-defined") != nil {
		return w, false, nil
	}
	span := e.Child(davxml.NamespaceCalDAV, "time-range")
	from, to, ok := parseTimeRange(span)
	if !ok {
		return w, false, newStatusError(http.StatusForbidden, "<cal:valid-filter/>")
	}
	return componentFilter{kinds[i], from, to, span != nil}, len(e.Children) == len(e.ChildrenNamed(davxml.NamespaceCalDAV, "time-range")), nil
}

// parseTimeRange parses the start and end attributes of e. A missing attribute leaves that side of
// the range open.
func parseTimeRange(e *davxml.Element) (from, to time.Time, ok bool) {
	from, errFrom := time.Parse("20060102T150405Z", cmp.Or(e.Attr("start"), "00010101T000000Z"))
	to, errTo := time.Parse("20060102T150405Z", cmp.Or(e.Attr("end"), "99991231T000000Z"))
	return from, to, errFrom == nil && errTo == nil
}

// queryTimeZone returns the time zone in which dates without a time are interpreted. It uses the
// zone of the query, or else the zone of the calendar, or else UTC.
func (s *requestState) queryTimeZone(c organizer.Collection, body *davxml.Element) *time.Location {
	text := cmp.Or(body.Child(davxml.NamespaceCalDAV, "timezone").Text(), davxml.InnerText(decodeStoredProps(c.Props)[calDAVName("calendar-timezone")]))
	parts, _ := contentline.Parse([]byte(text), 10_000)
	if len(parts) == 0 || len(parts[0].Children) == 0 {
		return time.UTC
	}
	return cmp.Or(s.timeZones.Lookup(parts[0].Children[0].FirstProperty("TZID").Text()), time.UTC)
}

// matchesFilter reports whether a calendar or address book item matches the query filter f. It
// returns true if it cannot tell, for example because the item's content is temporarily
// unavailable.
func (s *requestState) matchesFilter(c organizer.Collection, it organizer.Item, f queryFilter) (bool, error) {
	if err := s.ctx().Err(); err != nil {
		return false, err
	}
	for _, w := range f.componentFilters {
		if it.ComponentName() != "" && it.ComponentName() != w.componentType || w.hasTimeRange && !it.MayOverlap(s.recurrenceBudget, w.from, w.to, f.timeZone) {
			return false, nil
		}
	}
	if f.fullFilter == nil {
		return true, nil
	}
	_, file, err := s.organizer.Read(s.ctx(), c.Files, c, it.Name)
	if errors.Is(err, space.ErrNotFound) || errors.Is(err, space.ErrContentUnavailable) {
		return errors.Is(err, space.ErrContentUnavailable), nil
	}
	if err != nil {
		return false, err
	}
	parts, err := contentline.Parse(file, math.MaxInt)
	if c.Kind == organizer.KindCalendar {
		return matchComponent(f.fullFilter, &contentline.Component{Children: parts}), err
	}
	return len(parts) > 0 && matchComponent(f.fullFilter, parts[0]), err
}
