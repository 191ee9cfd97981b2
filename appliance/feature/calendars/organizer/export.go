package organizer

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"strings"

	"redhen/appliance/feature/calendars/organizer/contentline"
	"redhen/appliance/feature/calendars/organizer/ical"
	"redhen/appliance/files/budget"
	"redhen/appliance/files/space"
)

// maxExportZoneBytes limits the memory for the distinct time zone definitions of one export.
const maxExportZoneBytes = 16 << 20

// refreshInterval is how often subscribers are asked to fetch a calendar again.
const refreshInterval = "PT1H"

const calendarEndLine = "END:VCALENDAR\r\n"

// Export writes a collection as a single iCalendar or vCard file.
type Export struct {
	// ETag is a quoted entity tag. It is equal at all houses that have the same content, and does
	// not depend on items that are withheld from the reader.
	ETag string

	organizer  *Organizer
	collection Collection
	itemNames  []string
}

// NewExport lists the items of a collection for an export. It returns
// [space.ErrContentUnavailable] if an item cannot be read, because a subscriber would delete
// whatever is missing from the file. The list counts towards the memory budget until the request ends.
func (o *Organizer) NewExport(ctx context.Context, c Collection) (*Export, error) {
	return budget.HoldListing(ctx, 0, func() (*Export, int64, error) {
		e, err := o.listForExport(ctx, c)
		if err != nil {
			return nil, 0, err
		}
		return e, int64(len(e.itemNames)) * itemNameBytes, nil
	})
}

// itemNameBytes is the memory for the name of an item, which is usually a UUID at the end of its path.
const itemNameBytes = 128

func (o *Organizer) listForExport(ctx context.Context, c Collection) (*Export, error) {
	items, err := o.Items(ctx, c.Files, c)
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(items, func(it Item) bool { return it.summary == nil }) {
		return nil, space.ErrContentUnavailable
	}
	e, state := &Export{organizer: o, collection: c}, []string{c.Title, c.Colour}
	for _, it := range items {
		e.itemNames, state = append(e.itemNames, it.Name), append(state, it.Name, it.ETag())
	}
	e.ETag = `"` + contentline.HashLines(state...) + `"`
	return e, nil
}

// Stream writes the file to w. It holds one item in memory at a time.
func (e *Export) Stream(ctx context.Context, w io.Writer) (err error) {
	out := bufio.NewWriterSize(w, 32<<10)
	if e.collection.Kind == KindCalendar {
		err = e.writeCalendar(ctx, out)
	} else {
		err = e.forEachItem(ctx, func(card *contentline.Component) error { return writeComponents(out, card) })
	}
	if err != nil {
		return err
	}
	return out.Flush()
}

// writeCalendar reads the items twice, so that the time zones precede the events that use them.
func (e *Export) writeCalendar(ctx context.Context, w io.Writer) error {
	joiner := ical.NewJoiner(&e.organizer.timeZoneCache)
	err := e.forEachItem(ctx, func(item *contentline.Component) error {
		if joiner.Scan(item); joiner.MemorySize() > maxExportZoneBytes {
			return space.LimitError("time-zone-limit", maxExportZoneBytes>>20)
		}
		return budget.Reserve(ctx, int64(joiner.MemorySize()))
	})
	if err != nil {
		return err
	}
	if _, err := w.Write(e.calendarHeader()); err != nil {
		return err
	}
	err = e.forEachItem(ctx, func(item *contentline.Component) error { return writeComponents(w, joiner.Components(item)...) })
	if err == nil {
		_, err = io.WriteString(w, calendarEndLine)
	}
	return err
}

// calendarHeader returns the lines before the first component. NAME and REFRESH-INTERVAL are from
// RFC 7986. Many clients read only the older X- properties.
func (e *Export) calendarHeader() []byte {
	title := contentline.Escape(strings.Join(strings.Fields(e.collection.Title), " "))
	header := contentline.Component{Name: "VCALENDAR", Props: []contentline.Property{
		{Name: "VERSION", Value: "2.0"},
		{Name: "PRODID", Value: "-//redhen//export//EN"},
		{Name: "NAME", Value: title},
		{Name: "X-WR-CALNAME", Value: title},
		{Name: "X-APPLE-CALENDAR-COLOR", Value: e.collection.Colour},
		{Name: "REFRESH-INTERVAL", RawParams: ";VALUE=DURATION", Value: refreshInterval},
		{Name: "X-PUBLISHED-TTL", Value: refreshInterval},
	}}
	return bytes.TrimSuffix(header.Bytes(), []byte(calendarEndLine))
}

// forEachItem calls fn with the VCALENDAR or VCARD of each item that still exists.
func (e *Export) forEachItem(ctx context.Context, fn func(*contentline.Component) error) error {
	for _, name := range e.itemNames {
		_, file, err := e.organizer.Read(ctx, e.collection.Files, e.collection, name)
		if errors.Is(err, space.ErrNotFound) {
			continue
		} else if err != nil {
			return err
		}
		item, err := parseItem(e.collection.Kind, file)
		if err != nil {
			return err
		}
		if e.collection.Kind == KindCalendar { // the item's own X-WR-TIMEZONE does not reach the file
			ical.ApplyDefaultZone(item, &e.organizer.timeZoneCache)
		}
		if err := errors.Join(fn(item), ctx.Err()); err != nil {
			return err
		}
	}
	return nil
}

func writeComponents(w io.Writer, components ...*contentline.Component) error {
	for _, c := range components {
		if _, err := w.Write(c.Bytes()); err != nil {
			return err
		}
	}
	return nil
}
