package caldav

import (
	"encoding/xml"
	"maps"
	"slices"

	"redhen/appliance/feature/calendars/organizer"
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
func (s *requestState) beginMultistatus(requested davxml.PropRequest, resources ...davResource) multistatusWriter {
	var extraNames []xml.Name
	for _, r := range resources {
		extraNames = append(extraNames, r.defaultPropNames(requested)...)
	}
	return multistatusWriter{davxml.BeginMultistatus(s.Writer, requested, extraNames...), requested, s.commonProps()}
}

func (w multistatusWriter) writeResource(r davResource) {
	defaults := r.defaultPropNames(w.requestedProps)
	if len(w.requestedProps.Names) == 0 {
		defaults = append(defaults, davName("current-user-principal"))
	}
	w.WriteResponse(r.href, defaults, func(n xml.Name) (string, bool) {
		value, ok := r.props[n]
		if !ok {
			value, ok = w.commonProps[n]
		}
		return value, ok
	})
}

// handlePropfind handles PROPFIND. It treats every Depth other than 0 as 1.
func (s *requestState) handlePropfind() error {
	body, err := davxml.ReadBody(s.Request)
	if err != nil {
		return err
	}
	requested := davxml.ParsePropRequest(body)
	var c organizer.Collection
	if s.target.level >= levelCollection {
		if c, err = s.loadCollection(); err != nil {
			return err
		}
	}
	all, items, err := s.loadResources(c, requested, s.Request.Header.Get("Depth") != "0")
	if err != nil {
		return err
	}
	a := s.beginMultistatus(requested, all...)
	for _, r := range all {
		a.writeResource(r)
	}
	for _, it := range items {
		a.writeResource(s.itemResource(c, it))
	}
	a.End()
	return nil
}

// loadResources returns the resource at the request path and, if withChildren is set, its direct
// children. c is the collection in the request path, if there is one.
func (s *requestState) loadResources(c organizer.Collection, requested davxml.PropRequest, withChildren bool) (_ []davResource, _ []organizer.Item, err error) {
	switch s.target.level {
	case levelAncestor, levelPrincipal:
		return []davResource{s.principalResource()}, nil, nil
	case levelHomeCollection:
		all, err := s.loadHomeResources(requested, withChildren)
		return all, nil, err
	case levelItem:
		it, _, err := s.organizer.Read(s.ctx(), c.Files, c, s.target.itemName)
		return nil, []organizer.Item{it}, err
	}
	var state organizer.Snapshot
	if withChildren {
		state, err = s.organizer.TakeSnapshot(s.ctx(), c.Files, c)
	} else if needsSyncToken(requested) {
		state, err = s.organizer.Tags(s.ctx(), c.Files, c)
	}
	return []davResource{s.collectionResource(c, state)}, state.Items, err
}

func (s *requestState) loadHomeResources(requested davxml.PropRequest, withChildren bool) ([]davResource, error) {
	collections, err := s.organizer.Collections(s.ctx(), s.UserFS, s.target.kind)
	if err != nil {
		return nil, err
	}
	home, err := s.organizer.EnsureCollectionsFolder(s.ctx(), s.UserFS, s.target.kind)
	all := []davResource{s.homeResource(home)}
	if err != nil || !withChildren {
		return all, err
	}
	for _, c := range collections {
		var state organizer.Snapshot
		if needsSyncToken(requested) && !c.IsUnavailable {
			// A failure in another user's space must not stop the user's other collections from syncing.
			if state, err = s.organizer.Tags(s.ctx(), c.Files, c); err != nil && c.IsOwn() {
				return nil, err
			}
		}
		all = append(all, s.collectionResource(c, state))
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
