package caldav

import (
	"cmp"
	"errors"
	"math"
	"net/http"
	"slices"
	"time"

	"redhen/appliance/feature/organizer"
	"redhen/appliance/feature/organizer/contentline"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/davxml"
)

// maxFilter is the most elements of a filter: each is tried on every line of every item.
const maxFilter = 100

// A filter is that of a query (RFC 4791 §9.7, RFC 6352 §10.5).
type filter struct {
	// wants is what can be told without the bytes: all that apps ask for when they sync.
	wants []want
	loc   *time.Location
	// rest is the whole filter if it asks for more than that, else nil.
	rest *davxml.Element
}

// A want is a kind of entry, in a span of time if spanned.
type want struct {
	component string
	from, to  time.Time
	spanned   bool
}

func (q *request) filterIn(c organizer.Collection, body *davxml.Element) (f filter, err error) {
	d := dialectOf(c.Kind)
	all := body.Child(d.space, "filter")
	if unmet := unsupported(all, new(maxFilter)); unmet != "" {
		return f, refuse(http.StatusForbidden, "<"+d.prefix+unmet+"/>")
	}
	top := all.Child(davxml.CalDAV, "comp-filter")
	if c.Kind == organizer.Book || top == nil {
		if all.First() != nil {
			f.rest = all
		}
		return f, nil
	}
	if !named(top, "VCALENDAR") {
		return f, refuse(http.StatusForbidden, "<cal:valid-filter/>")
	}
	for _, e := range top.Children {
		w, whole, err := wantIn(e)
		if err != nil {
			return f, err
		}
		if w.component != "" {
			f.wants = append(f.wants, w)
		}
		if !whole {
			f.rest = all
		}
	}
	f.loc = q.zoneOf(c, body)
	return f, nil
}

// unsupported returns the precondition that a filter does not meet, "" when it can be tried.
func unsupported(e *davxml.Element, room *int) string {
	if e == nil {
		return ""
	}
	if *room--; *room < 0 {
		return "supported-filter"
	}
	if !slices.Contains(append(collations(), "", "default"), e.Attr("collation")) {
		return "supported-collation"
	}
	for _, inner := range e.Children {
		if unmet := unsupported(inner, room); unmet != "" {
			return unmet
		}
	}
	return ""
}

// wantIn returns what a child of the filter for VCALENDAR wants, and whether that is all that it says.
func wantIn(e *davxml.Element) (w want, whole bool, err error) {
	kinds := []string{"VEVENT", "VTODO", "VJOURNAL"}
	i := slices.IndexFunc(kinds, func(kind string) bool { return named(e, kind) })
	if i < 0 || !e.Is(davxml.CalDAV, "comp-filter") || e.Child(davxml.CalDAV, "is-not-defined") != nil {
		return w, false, nil
	}
	span := e.Child(davxml.CalDAV, "time-range")
	from, err1 := time.Parse("20060102T150405Z", cmp.Or(span.Attr("start"), "00010101T000000Z"))
	to, err2 := time.Parse("20060102T150405Z", cmp.Or(span.Attr("end"), "99991231T000000Z"))
	if err1 != nil || err2 != nil {
		return w, false, refuse(http.StatusForbidden, "<cal:valid-filter/>")
	}
	return want{kinds[i], from, to, span != nil}, len(e.Children) == len(e.All(davxml.CalDAV, "time-range")), nil
}

// zoneOf returns the zone in which dates begin: that of the query, else that of the calendar, else UTC.
func (q *request) zoneOf(c organizer.Collection, body *davxml.Element) *time.Location {
	text := cmp.Or(body.Child(davxml.CalDAV, "timezone").Text(), davxml.Plain(storedProps(c.Props)[cal("calendar-timezone")]))
	parts, _ := contentline.Read([]byte(text), 10_000)
	if len(parts) == 0 || len(parts[0].Parts) == 0 {
		return time.UTC
	}
	return cmp.Or(q.zones.Named(parts[0].Parts[0].Get("TZID").Text()), time.UTC)
}

// passes reports whether the filter lets an item through. In doubt it does.
func (q *request) passes(c organizer.Collection, it organizer.Item, f filter) (bool, error) {
	if err := q.ctx().Err(); err != nil {
		return false, err
	}
	for _, w := range f.wants {
		if it.Component() != "" && it.Component() != w.component || w.spanned && !it.Touches(q.work, w.from, w.to, f.loc) {
			return false, nil
		}
	}
	if f.rest == nil {
		return true, nil
	}
	_, file, err := q.organizer.Read(q.ctx(), q.Files, c, it.Name)
	if errors.Is(err, space.ErrNotFound) || errors.Is(err, space.ErrOwed) {
		return errors.Is(err, space.ErrOwed), nil
	}
	if err != nil {
		return false, err
	}
	parts, err := contentline.Read(file, math.MaxInt)
	if c.Kind == organizer.Calendar {
		return matchPart(f.rest, &contentline.Part{Parts: parts}), err
	}
	return len(parts) > 0 && matchPart(f.rest, parts[0]), err
}
