package caldav

import (
	"errors"
	"net/http"
	"slices"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/dav/davxml"
)

// reportReadAheadBytes is how many bytes of calendar or contact data a REPORT reads before it starts the
// response. A read failure within these bytes can still be answered with an error status.
const reportReadAheadBytes = 8 << 20

// reportRow is one response element of a report.
type reportRow struct {
	href        string
	errorStatus int // 0 if the row describes an item
	item        organizer.Item
	needsLoad   bool // only the item's name is known so far
	content     []byte
}

func (s *requestState) rowsForItems(items []organizer.Item) []reportRow {
	rows := make([]reportRow, len(items))
	for i, it := range items {
		rows[i] = reportRow{href: s.target.collectionHref(s.target.collectionName) + it.Name, item: it}
	}
	return rows
}

// writeReport writes the response to a report. If the content of any item is currently unavailable,
// the whole report fails. Otherwise a client would skip that item, save the sync token, and never
// request the item again.
func (s *requestState) writeReport(c organizer.Collection, body *davxml.Element, rows []reportRow, trailerXML string) error {
	convert, err := s.reportConverter(c, body)
	if err != nil {
		return err
	}
	d, requested := protocolNamesFor(c.Kind), davxml.ParsePropRequest(body)
	data := davxml.Name(d.namespace, d.itemDataPropName)
	withData := slices.Contains(requested.Names, data)
	loaded := 0
	for size := 0; loaded < len(rows) && size < reportReadAheadBytes; loaded++ {
		if err := s.loadRow(c, &rows[loaded], withData); err != nil {
			return err
		}
		size += len(rows[loaded].content)
	}
	a := s.beginMultistatus(requested)
	for i, r := range rows {
		if s.ctx().Err() != nil || i >= loaded && s.loadRow(c, &r, withData) != nil {
			panic(http.ErrAbortHandler)
		}
		if r.errorStatus != 0 {
			a.WriteStatus(r.href, r.errorStatus)
			continue
		}
		props := s.itemResource(c, r.item).props
		if withData {
			props[data] = davxml.EscapeText(string(convert.apply(r.content)))
		}
		a.writeResource(davResource{r.href, props})
	}
	a.End(trailerXML)
	return nil
}

// loadRow reads the event or contact that the report row r refers to, if the client asked for its
// content (withData) or if only its name is known so far.
func (s *requestState) loadRow(c organizer.Collection, r *reportRow, withData bool) (err error) {
	if r.errorStatus != 0 || !withData && !r.needsLoad {
		return nil
	}
	r.item, r.content, err = s.organizer.Read(s.ctx(), c.Files, c, r.item.Name)
	switch {
	case errors.Is(err, space.ErrNotFound):
		r.errorStatus = http.StatusNotFound
	case errors.Is(err, space.ErrContentLost): // report only this item as failed, so that the others still sync
		r.errorStatus = http.StatusInternalServerError
	default:
		return err
	}
	return nil
}
