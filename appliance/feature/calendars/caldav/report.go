package caldav

import (
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/files/budget"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/dav/davxml"
)

func (s *requestState) handleReport() error {
	body, err := davxml.ReadBody(s.Request)
	switch {
	case err != nil:
		return err
	case body == nil:
		return newStatusError(http.StatusBadRequest, "")
	case s.target.level < levelCollection:
		return s.handlePrincipalReport(body)
	}
	c, err := s.loadCollection()
	switch d := protocolNamesFor(s.target.kind); {
	case err != nil:
		return err
	case body.Is(d.namespace, d.collectionType+"-multiget"):
		return s.handleMultiget(c, body)
	case body.Is(d.namespace, d.collectionType+"-query"):
		return s.handleQuery(c, body)
	case body.Is(davxml.NamespaceDAV, "sync-collection") && s.target.level == levelCollection:
		return s.handleSyncCollection(c, body)
	}
	return newStatusError(http.StatusForbidden, "<d:supported-report/>")
}

// handlePrincipalReport handles REPORT requests on a principal, its parent paths or a home
// collection. Apple clients use these reports to search for other users. Such a search always
// returns an empty result.
func (s *requestState) handlePrincipalReport(body *davxml.Element) error {
	switch {
	case body.Is(davxml.NamespaceDAV, "expand-property") && s.target.level <= levelPrincipal:
		var requested davxml.PropRequest
		r := s.principalResource()
		for name := range r.props {
			if slices.ContainsFunc(body.Children, func(p *davxml.Element) bool { return p.Attr("name") == name.Local }) {
				requested.Names = append(requested.Names, name)
			}
		}
		slices.SortFunc(requested.Names, compareXMLNames)
		a := s.beginMultistatus(requested)
		a.writeResource(r)
		a.End()
	case body.Is(davxml.NamespaceDAV, "principal-search-property-set"):
		s.Writer.Header().Set("Content-Type", davxml.ContentType)
		io.WriteString(s.Writer, `<?xml version="1.0" encoding="utf-8"?>`+"\n"+`<d:principal-search-property-set xmlns:d="DAV:"/>`+"\n")
	case body.Is(davxml.NamespaceDAV, "principal-property-search"), body.Is(davxml.NamespaceCalendarServer, "calendarserver-principal-search"):
		s.beginMultistatus(davxml.PropRequest{}).End()
	default:
		return newStatusError(http.StatusForbidden, "<d:supported-report/>")
	}
	return nil
}

func (s *requestState) handleMultiget(c organizer.Collection, body *davxml.Element) error {
	var rows []reportRow
	for _, href := range body.ChildrenNamed(davxml.NamespaceDAV, "href") {
		u, err := s.Request.URL.Parse(href.Text())
		if err != nil { // the client did not escape a percent sign
			u = &url.URL{Path: href.Text()}
		}
		r := reportRow{href: u.Path, errorStatus: http.StatusNotFound}
		if target, err := parseResourcePath(u.Path, s.Login); err == nil && target.level == levelItem && target.kind == c.Kind && target.collectionName == c.Name {
			r.errorStatus, r.item.Name, r.needsLoad = 0, target.itemName, true
		}
		rows = append(rows, r)
	}
	return s.writeReport(c, body, rows, "")
}

func (s *requestState) handleQuery(c organizer.Collection, body *davxml.Element) error {
	f, err := s.parseFilter(c, body)
	if err != nil {
		return err
	}
	items, err := budget.HoldCharged(s.ctx(), func() ([]organizer.Item, error) { return s.queryCandidates(c, f) })
	if err != nil {
		return err
	}
	var found []organizer.Item
	for _, it := range items {
		if s.target.level == levelItem && it.Name != s.target.itemName {
			continue
		}
		ok, err := s.matchesFilter(c, it, f)
		if err != nil {
			return err
		}
		if ok {
			found = append(found, it)
		}
	}
	if s.target.level == levelItem && !slices.ContainsFunc(items, func(it organizer.Item) bool { return it.Name == s.target.itemName }) {
		return space.ErrNotFound
	}
	return s.writeReport(c, body, s.applyResultLimit(s.rowsForItems(found), body), "")
}

// queryCandidates returns the items that a query has to test. A query of one item gets all of them, which
// shows whether that item exists.
func (s *requestState) queryCandidates(c organizer.Collection, f queryFilter) ([]organizer.Item, error) {
	for _, w := range f.componentFilters {
		if w.hasTimeRange && s.target.level != levelItem {
			return s.organizer.ItemsNear(s.ctx(), c.Files, c, w.from, w.to)
		}
	}
	return s.organizer.Items(s.ctx(), c.Files, c)
}

// applyResultLimit truncates the results of an address book query to the limit that the query
// specifies (RFC 6352 §8.6.2).
func (s *requestState) applyResultLimit(rows []reportRow, body *davxml.Element) []reportRow {
	limit, err := strconv.Atoi(body.Child(davxml.NamespaceCardDAV, "limit").Child(davxml.NamespaceCardDAV, "nresults").Text())
	if err != nil || limit <= 0 || len(rows) <= limit {
		return rows
	}
	return append(rows[:limit], reportRow{href: s.target.href(), errorStatus: http.StatusInsufficientStorage})
}
