package caldav

import (
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"redhen/appliance/feature/organizer"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/davxml"
)

func (q *request) report() error {
	body, err := davxml.Read(q.R)
	switch {
	case err != nil:
		return err
	case body == nil:
		return refuse(http.StatusBadRequest, "")
	case q.at.level < atCollection:
		return q.reportAbove(body)
	}
	c, err := q.collection()
	switch d := dialectOf(q.at.kind); {
	case err != nil:
		return err
	case body.Is(d.space, d.collection+"-multiget"):
		return q.multiget(c, body)
	case body.Is(d.space, d.collection+"-query"):
		return q.query(c, body)
	case body.Is(davxml.DAV, "sync-collection") && q.at.level == atCollection:
		return q.sync(c, body)
	}
	return refuse(http.StatusForbidden, "<d:supported-report/>")
}

// reportAbove answers what Apple's programs ask about other people: there are none to be found.
func (q *request) reportAbove(body *davxml.Element) error {
	switch {
	case body.Is(davxml.DAV, "expand-property") && q.at.level <= atPrincipal:
		var asked davxml.Asked
		r := q.principalResource()
		for name := range r.props {
			if slices.ContainsFunc(body.Children, func(p *davxml.Element) bool { return p.Attr("name") == name.Local }) {
				asked.Names = append(asked.Names, name)
			}
		}
		slices.SortFunc(asked.Names, byName)
		a := q.begin(asked)
		a.tell(r)
		a.End()
	case body.Is(davxml.DAV, "principal-search-property-set"):
		q.W.Header().Set("Content-Type", davxml.ContentType)
		io.WriteString(q.W, `<?xml version="1.0" encoding="utf-8"?>`+"\n"+`<d:principal-search-property-set xmlns:d="DAV:"/>`+"\n")
	case body.Is(davxml.DAV, "principal-property-search"), body.Is(davxml.CalServer, "calendarserver-principal-search"):
		q.begin(davxml.Asked{}).End()
	default:
		return refuse(http.StatusForbidden, "<d:supported-report/>")
	}
	return nil
}

func (q *request) multiget(c organizer.Collection, body *davxml.Element) error {
	var rows []row
	for _, href := range body.All(davxml.DAV, "href") {
		u, err := q.R.URL.Parse(href.Text())
		if err != nil { // a percent sign that a program has not escaped
			u = &url.URL{Path: href.Text()}
		}
		r := row{href: u.Path, status: http.StatusNotFound}
		if at, err := addressOf(u.Path, q.Login); err == nil && at.level == atItem && at.kind == c.Kind && at.name == c.Name {
			r.status, r.item.Name, r.unread = 0, at.file, true
		}
		rows = append(rows, r)
	}
	return q.tellRows(c, davxml.AskedIn(body), rows, "")
}

// sync tells all that has changed, whatever limit is asked for.
func (q *request) sync(c organizer.Collection, body *davxml.Element) (err error) {
	var now organizer.State
	var gone []string
	if since := body.Child(davxml.DAV, "sync-token").Text(); since == "" {
		now, err = q.organizer.State(q.ctx(), q.Files, c)
	} else {
		now, gone, err = q.organizer.Changes(q.ctx(), q.Files, c, strings.TrimPrefix(since, tokenStart))
	}
	if err != nil {
		return err
	}
	var rows []row
	for _, name := range gone { // first: another file may have the UID of one by now
		rows = append(rows, row{href: q.at.collectionHref(c.Name) + name, status: http.StatusNotFound})
	}
	return q.tellRows(c, davxml.AskedIn(body), append(rows, q.rowsOf(now.Items)...), "<d:sync-token>"+tokenStart+now.Token+"</d:sync-token>")
}

func (q *request) query(c organizer.Collection, body *davxml.Element) error {
	f, err := q.filterIn(c, body)
	if err != nil {
		return err
	}
	items, err := q.organizer.Items(q.ctx(), q.Files, c)
	if err != nil {
		return err
	}
	var found []organizer.Item
	for _, it := range items {
		if q.at.level == atItem && it.Name != q.at.file {
			continue
		}
		ok, err := q.passes(c, it, f)
		if err != nil {
			return err
		}
		if ok {
			found = append(found, it)
		}
	}
	if q.at.level == atItem && !slices.ContainsFunc(items, func(it organizer.Item) bool { return it.Name == q.at.file }) {
		return space.ErrNotFound
	}
	return q.tellRows(c, davxml.AskedIn(body), q.limited(q.rowsOf(found), body), "")
}

// limited ends the rows of an address book where the query says so (RFC 6352 §8.6.2).
func (q *request) limited(rows []row, body *davxml.Element) []row {
	most, err := strconv.Atoi(body.Child(davxml.CardDAV, "limit").Child(davxml.CardDAV, "nresults").Text())
	if err != nil || most <= 0 || len(rows) <= most {
		return rows
	}
	return append(rows[:most], row{href: q.at.href(), status: http.StatusInsufficientStorage})
}
