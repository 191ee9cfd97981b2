package caldav

import (
	"encoding/xml"
	"maps"
	"slices"

	"redhen/appliance/feature/organizer"
	"redhen/appliance/frontend/dav/davxml"
)

// davResource is a path together with its properties, whose values are XML.
type davResource struct {
	href  string
	props map[xml.Name]string
}

// defaultPropNames returns the properties to report if the request names none (RFC 4918 §9.1). For
// a propname request, it returns all properties.
func (r davResource) defaultPropNames(requested davxml.PropRequest) []xml.Name {
	if len(requested.Names) > 0 {
		return nil
	}
	names := slices.SortedFunc(maps.Keys(r.props), compareXMLNames)
	return slices.DeleteFunc(names, func(n xml.Name) bool {
		return !requested.OnlyNames && n.Space == davxml.NamespaceDAV && !slices.Contains([]string{"resourcetype", "displayname",
			"getetag", "getcontenttype", "getcontentlength", "getlastmodified"}, n.Local)
	})
}

// multistatusWriter writes a multistatus response.
type multistatusWriter struct {
	*davxml.MultistatusWriter
	requestedProps davxml.PropRequest
	commonProps    map[xml.Name]string // properties that all resources have
}

// beginMultistatus starts a 207 Multi-Status response. XML namespaces are declared on the root
// element, so the caller must pass every resource that may have properties in namespaces other than
// those that package davxml always declares.
func (q *requestState) beginMultistatus(requested davxml.PropRequest, resources ...davResource) multistatusWriter {
	var extraNames []xml.Name
	for _, r := range resources {
		extraNames = append(extraNames, r.defaultPropNames(requested)...)
	}
	return multistatusWriter{davxml.BeginMultistatus(q.Writer, requested, extraNames...), requested, q.commonProps()}
}

func (a multistatusWriter) writeResource(r davResource) {
	defaults := r.defaultPropNames(a.requestedProps)
	if len(a.requestedProps.Names) == 0 {
		defaults = append(defaults, davName("current-user-principal"))
	}
	a.WriteResponse(r.href, defaults, func(n xml.Name) (string, bool) {
		value, ok := r.props[n]
		if !ok {
			value, ok = a.commonProps[n]
		}
		return value, ok
	})
}

// handlePropfind handles PROPFIND. It treats every Depth other than 0 as 1.
func (q *requestState) handlePropfind() error {
	body, err := davxml.ReadBody(q.Request)
	if err != nil {
		return err
	}
	requested := davxml.ParsePropRequest(body)
	all, items, err := q.loadResources(requested, q.Request.Header.Get("Depth") != "0")
	if err != nil {
		return err
	}
	a := q.beginMultistatus(requested, all...)
	for _, r := range all {
		a.writeResource(r)
	}
	for _, it := range items {
		a.writeResource(q.itemResource(it))
	}
	a.End()
	return nil
}

// loadResources returns the resource at the request path and, if withChildren is set, its direct
// children.
func (q *requestState) loadResources(requested davxml.PropRequest, withChildren bool) ([]davResource, []organizer.Item, error) {
	switch q.target.level {
	case levelAncestor, levelPrincipal:
		return []davResource{q.principalResource()}, nil, nil
	case levelHomeCollection:
		all, err := q.loadHomeResources(requested, withChildren)
		return all, nil, err
	}
	c, err := q.loadCollection()
	if err != nil {
		return nil, nil, err
	}
	if q.target.level == levelItem {
		it, _, err := q.organizer.Read(q.ctx(), q.UserFS, c, q.target.itemName)
		return nil, []organizer.Item{it}, err
	}
	var state organizer.Snapshot
	if withChildren || needsSyncToken(requested) {
		state, err = q.organizer.TakeSnapshot(q.ctx(), q.UserFS, c)
	}
	if !withChildren {
		state.Items = nil
	}
	return []davResource{q.collectionResource(c, state.SyncToken)}, state.Items, err
}

func (q *requestState) loadHomeResources(requested davxml.PropRequest, withChildren bool) ([]davResource, error) {
	collections, err := q.organizer.Collections(q.ctx(), q.UserFS, q.target.kind)
	if err != nil {
		return nil, err
	}
	home, err := q.organizer.EnsureCollectionsFolder(q.ctx(), q.UserFS, q.target.kind)
	all := []davResource{q.homeResource(home)}
	if err != nil || !withChildren {
		return all, err
	}
	for _, c := range collections {
		var state organizer.Snapshot
		if needsSyncToken(requested) {
			if state, err = q.organizer.TakeSnapshot(q.ctx(), q.UserFS, c); err != nil {
				return nil, err
			}
		}
		all = append(all, q.collectionResource(c, state.SyncToken))
	}
	return all, nil
}

// needsSyncToken reports whether the request asks for a sync token or ctag, which requires listing
// the items of each collection.
func needsSyncToken(requested davxml.PropRequest) bool {
	return len(requested.Names) == 0 || slices.ContainsFunc(requested.Names, func(n xml.Name) bool {
		return n == davName("sync-token") || n == davxml.Name(davxml.NamespaceCalendarServer, "getctag")
	})
}
