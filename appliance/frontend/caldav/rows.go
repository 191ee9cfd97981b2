package caldav

import (
	"errors"
	"net/http"
	"slices"

	"redhen/appliance/feature/organizer"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/davxml"
)

// readAhead is how many bytes of items are read before an answer begins.
const readAhead = 8 << 20

// A row is one response of a report.
type row struct {
	href   string
	status int // 0 for an item
	item   organizer.Item
	unread bool // only the item's name is known
	file   []byte
}

func (q *request) rowsOf(items []organizer.Item) []row {
	rows := make([]row, len(items))
	for i, it := range items {
		rows[i] = row{href: q.at.collectionHref(q.at.name) + it.Name, item: it}
	}
	return rows
}

// tellRows answers a report. An item whose bytes cannot be had now fails all of it: a program would pass
// over that one, keep the token, and never ask again.
func (q *request) tellRows(c organizer.Collection, asked davxml.Asked, rows []row, last string) error {
	d := dialectOf(c.Kind)
	data := davxml.Name(d.space, d.data)
	withData := slices.Contains(asked.Names, data)
	read := 0
	for size := 0; read < len(rows) && size < readAhead; read++ {
		if err := q.fill(c, &rows[read], withData); err != nil {
			return err
		}
		size += len(rows[read].file)
	}
	a := q.begin(asked)
	for i, r := range rows {
		if i >= read && q.fill(c, &r, withData) != nil {
			panic(http.ErrAbortHandler)
		}
		if r.status != 0 {
			a.Failed(r.href, r.status)
			continue
		}
		props := q.itemResource(r.item).props
		if withData {
			props[data] = davxml.Text(string(r.file))
		}
		a.tell(resource{r.href, props})
	}
	a.End(last)
	return nil
}

// fill reads the item of a row if that is needed.
func (q *request) fill(c organizer.Collection, r *row, withData bool) (err error) {
	if r.status != 0 || !withData && !r.unread {
		return nil
	}
	r.item, r.file, err = q.organizer.Read(q.ctx(), q.Files, c, r.item.Name)
	switch {
	case errors.Is(err, space.ErrNotFound):
		r.status = http.StatusNotFound
	case errors.Is(err, space.ErrRotten): // they never come, and the others must
		r.status = http.StatusInternalServerError
	default:
		return err
	}
	return nil
}
