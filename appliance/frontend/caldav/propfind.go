package caldav

import (
	"encoding/xml"
	"maps"
	"slices"

	"redhen/appliance/feature/organizer"
	"redhen/appliance/frontend/davxml"
)

// A resource is a path with its properties, as XML.
type resource struct {
	href  string
	props map[xml.Name]string
}

// usual returns the properties that are told when none is named (RFC 4918 §9.1), or all for who wants only names.
func (r resource) usual(asked davxml.Asked) []xml.Name {
	if len(asked.Names) > 0 {
		return nil
	}
	names := slices.SortedFunc(maps.Keys(r.props), byName)
	return slices.DeleteFunc(names, func(n xml.Name) bool {
		return !asked.OnlyNames && n.Space == davxml.DAV && !slices.Contains([]string{"resourcetype", "displayname",
			"getetag", "getcontenttype", "getcontentlength", "getlastmodified"}, n.Local)
	})
}

// An answer is a multistatus on its way.
type answer struct {
	*davxml.Answer
	asked  davxml.Asked
	shared map[xml.Name]string // what all resources have
}

// begin answers 207; the resources are those that may have properties of other namespaces than the known ones.
func (q *request) begin(asked davxml.Asked, resources ...resource) answer {
	var more []xml.Name
	for _, r := range resources {
		more = append(more, r.usual(asked)...)
	}
	return answer{davxml.Begin(q.W, asked, more...), asked, q.sharedProps()}
}

func (a answer) tell(r resource) {
	usual := r.usual(a.asked)
	if len(a.asked.Names) == 0 {
		usual = append(usual, dav("current-user-principal"))
	}
	a.Response(r.href, usual, func(n xml.Name) (string, bool) {
		value, ok := r.props[n]
		if !ok {
			value, ok = a.shared[n]
		}
		return value, ok
	})
}

// propfind takes every Depth but 0 for 1.
func (q *request) propfind() error {
	body, err := davxml.Read(q.R)
	if err != nil {
		return err
	}
	asked := davxml.AskedIn(body)
	all, items, err := q.resources(asked, q.R.Header.Get("Depth") != "0")
	if err != nil {
		return err
	}
	a := q.begin(asked, all...)
	for _, r := range all {
		a.tell(r)
	}
	for _, it := range items {
		a.tell(q.itemResource(it))
	}
	a.End()
	return nil
}

// resources returns what has the path of the request, and if deep what is in it.
func (q *request) resources(asked davxml.Asked, deep bool) ([]resource, []organizer.Item, error) {
	switch q.at.level {
	case onTheWay, atPrincipal:
		return []resource{q.principalResource()}, nil, nil
	case atHome:
		all, err := q.homeResources(asked, deep)
		return all, nil, err
	}
	c, err := q.collection()
	if err != nil {
		return nil, nil, err
	}
	if q.at.level == atItem {
		it, _, err := q.organizer.Read(q.ctx(), q.Files, c, q.at.file)
		return nil, []organizer.Item{it}, err
	}
	var state organizer.State
	if deep || wantsToken(asked) {
		state, err = q.organizer.State(q.ctx(), q.Files, c)
	}
	if !deep {
		state.Items = nil
	}
	return []resource{q.collectionResource(c, state.Token)}, state.Items, err
}

func (q *request) homeResources(asked davxml.Asked, deep bool) ([]resource, error) {
	collections, err := q.organizer.Collections(q.ctx(), q.Files, q.at.kind)
	if err != nil {
		return nil, err
	}
	home, err := q.organizer.Home(q.ctx(), q.Files, q.at.kind)
	all := []resource{q.homeResource(home)}
	if err != nil || !deep {
		return all, err
	}
	for _, c := range collections {
		var state organizer.State
		if wantsToken(asked) {
			if state, err = q.organizer.State(q.ctx(), q.Files, c); err != nil {
				return nil, err
			}
		}
		all = append(all, q.collectionResource(c, state.Token))
	}
	return all, nil
}

// wantsToken reports whether the items of collections must be listed to answer.
func wantsToken(asked davxml.Asked) bool {
	return len(asked.Names) == 0 || slices.ContainsFunc(asked.Names, func(n xml.Name) bool {
		return n == dav("sync-token") || n == davxml.Name(davxml.CalServer, "getctag")
	})
}
