package caldav

import (
	"encoding/xml"
	"errors"
	"net/http"
	"slices"
	"strings"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/dav/davxml"
	"redhen/raftnode/fsm/catalog"
)

// Keys under which WebDAV properties are stored on the folder of a calendar or address book.
// Package organizer defines further keys.
const (
	// deadPropKeyPrefix starts the key of a dead property, which this package stores without
	// interpreting it. The namespace, a space character and the local name follow. The value is
	// XML.
	deadPropKeyPrefix = "caldav "
)

// maxPropChanges is the maximum number of properties that one request may change.
const maxPropChanges = 64

// plainTextPropKeys maps the WebDAV properties that the web interface also displays (name, colour
// and order) to the keys under which they are stored. Their values are stored as plain text instead
// of XML.
func plainTextPropKeys() map[xml.Name]string {
	return map[xml.Name]string{
		davName("displayname"): organizer.TitleProp,
		davxml.Name(davxml.NamespaceAppleICal, "calendar-color"): organizer.ColourProp,
		davxml.Name(davxml.NamespaceAppleICal, "calendar-order"): organizer.SortOrderProp,
	}
}

// decodeStoredProps returns the properties that clients have set.
func decodeStoredProps(stored map[string][]byte) map[xml.Name]string {
	props := map[xml.Name]string{}
	for key, value := range stored {
		if name, ok := strings.CutPrefix(key, deadPropKeyPrefix); ok {
			at := strings.LastIndexByte(name, ' ')
			props[davxml.Name(name[:max(at, 0)], name[at+1:])] = strings.TrimPrefix(string(value), " ")
		}
	}
	for name, key := range plainTextPropKeys() {
		if value := stored[key]; len(value) > 0 {
			props[name] = davxml.EscapeText(string(value))
		}
	}
	return props
}

// isProtectedProp reports whether this package computes a property, so that clients cannot set it.
func isProtectedProp(n xml.Name) bool {
	computed := map[string]string{
		davxml.NamespaceDAV: "resourcetype getetag getcontenttype getcontentlength getlastmodified sync-token supported-report-set owner " +
			"current-user-principal current-user-privilege-set principal-collection-set",
		davxml.NamespaceCalDAV:         "supported-calendar-component-set supported-calendar-data supported-collation-set max-resource-size",
		davxml.NamespaceCardDAV:        "supported-address-data supported-collation-set max-resource-size",
		davxml.NamespaceCalendarServer: "getctag",
	}
	return slices.Contains(strings.Fields(computed[n.Space]), n.Local)
}

// propUpdate holds the properties that a request sets and removes.
type propUpdate struct {
	props                        map[string][]byte // by storage key; nil removes a property
	acceptedNames, rejectedNames []xml.Name
}

func parsePropUpdate(body *davxml.Element) (propUpdate, error) {
	c := propUpdate{props: map[string][]byte{}}
	for _, step := range body.ValidChildren() {
		for _, p := range step.Child(davxml.NamespaceDAV, "prop").ValidChildren() {
			c.add(p, step.Is(davxml.NamespaceDAV, "remove"))
		}
	}
	size := 0
	for key, value := range c.props {
		size += len(key) + len(value)
	}
	if len(c.acceptedNames)+len(c.rejectedNames) > maxPropChanges || size > catalog.MaxPropsSize/2 {
		return c, space.ErrLimitExceeded
	}
	return c, nil
}

func (u *propUpdate) add(p *davxml.Element, remove bool) {
	if isProtectedProp(p.Name) {
		u.rejectedNames = append(u.rejectedNames, p.Name)
		return
	}
	key, isPlainText := plainTextPropKeys()[p.Name]
	value := []byte(p.Text())
	if !isPlainText { // prepend a space, because an empty value would remove the property
		key, value = deadPropKeyPrefix+p.Name.Space+" "+p.Name.Local, []byte(" "+p.InnerXML())
	}
	if remove || len(value) == 0 {
		value = nil
	}
	u.props[key], u.acceptedNames = value, append(u.acceptedNames, p.Name)
}

// handleProppatch changes either all requested properties or none. It also accepts a home
// collection, where Apple clients store their default alarms.
func (s *requestState) handleProppatch() error {
	body, err := davxml.ReadBody(s.Request)
	if err != nil {
		return err
	}
	c, err := parsePropUpdate(body)
	if err != nil {
		return err
	}
	if len(c.acceptedNames)+len(c.rejectedNames) == 0 {
		return newStatusError(http.StatusBadRequest, "")
	}
	if s.target.level != levelHomeCollection && s.target.level != levelCollection {
		c.acceptedNames, c.rejectedNames = nil, append(c.acceptedNames, c.rejectedNames...)
	}
	status := http.StatusFailedDependency
	if len(c.rejectedNames) == 0 {
		result, err := s.storeProps(c.props)
		if err != nil {
			return err
		}
		s.setWriteHeaders(result)
		status = http.StatusOK
	}
	a := davxml.BeginMultistatus(s.Writer, davxml.PropRequest{}, slices.Concat(c.acceptedNames, c.rejectedNames)...)
	a.WritePropStatuses(s.target.href(), davxml.PropStatus{Code: status, Names: c.acceptedNames}, davxml.PropStatus{Code: http.StatusForbidden, Names: c.rejectedNames})
	a.End()
	return nil
}

// storeProps changes properties of the calendar, address book or home collection that the request
// addresses. A member of a shared collection changes them only for themselves.
func (s *requestState) storeProps(props map[string][]byte) (space.WriteResult, error) {
	if s.target.level == levelHomeCollection {
		home, err := s.organizer.EnsureCollectionsFolder(s.ctx(), s.UserFS, s.target.kind)
		if err != nil {
			return space.WriteResult{}, err
		}
		return s.UserFS.SetProps(s.ctx(), home.Path, props, space.WriteOptions{})
	}
	c, err := s.loadCollection()
	if err != nil {
		return space.WriteResult{}, err
	}
	return s.organizer.SetCollectionProps(s.ctx(), s.UserFS, c, props)
}

// handleMakeCollection creates a calendar or an address book, depending on the home collection in
// which it is created.
func (s *requestState) handleMakeCollection() error {
	d := protocolNamesFor(s.target.kind)
	if s.target.level < levelCollection {
		return s.methodNotAllowed()
	}
	if s.target.level == levelItem || s.Request.Method == "MKCALENDAR" && s.target.kind != organizer.KindCalendar {
		return newStatusError(http.StatusForbidden, "<"+d.xmlPrefix+d.collectionType+"-collection-location-ok/>")
	}
	body, err := davxml.ReadBody(s.Request)
	if err != nil {
		return err
	}
	props, err := s.initialProps(body)
	if err != nil {
		return err
	}
	a, err := s.organizer.CreateCollection(s.ctx(), s.UserFS, s.target.kind, s.target.collectionName, props)
	if errors.Is(err, space.ErrExists) {
		return &davxml.StatusError{Status: http.StatusMethodNotAllowed, PreconditionXML: "<d:resource-must-be-null/>", Err: err}
	}
	if err != nil {
		return err
	}
	return s.respondToWrite(a, true)
}

// initialProps returns the properties with which a calendar or address book is created. It rejects
// a request for any other resource type than the one that belongs in the parent collection. Apple
// clients send such a request to create a calendar subscription, and accepting it would leave the
// user with an empty calendar.
func (s *requestState) initialProps(body *davxml.Element) (map[string][]byte, error) {
	c, err := parsePropUpdate(body)
	if err != nil {
		return nil, err
	}
	for _, set := range body.ChildrenNamed(davxml.NamespaceDAV, "set") {
		d, prop := protocolNamesFor(s.target.kind), set.Child(davxml.NamespaceDAV, "prop")
		if t := prop.Child(davxml.NamespaceDAV, "resourcetype"); t != nil && t.Child(d.namespace, d.collectionType) == nil {
			return nil, newStatusError(http.StatusForbidden, "<d:valid-resourcetype/>")
		}
		for _, name := range []string{"VEVENT", "VTODO", "VJOURNAL"} {
			if slices.ContainsFunc(prop.Child(davxml.NamespaceCalDAV, "supported-calendar-component-set").ValidChildren(),
				func(comp *davxml.Element) bool { return strings.EqualFold(comp.Attr("name"), name) }) {
				c.props[organizer.SupportedComponentsProp] = append(c.props[organizer.SupportedComponentsProp], name+" "...)
			}
		}
	}
	return c.props, nil
}
