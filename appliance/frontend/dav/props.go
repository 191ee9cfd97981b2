package dav

import (
	"encoding/xml"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/net/webdav"

	"redhen/appliance/files/space"
)

// deadProps returns the properties that programs have set, by their names.
func deadProps(info *space.Info) (list []webdav.Property) {
	if len(info.Props) == 0 {
		return nil
	}
	for _, key := range slices.Sorted(maps.Keys(info.Props)) {
		if p, ok := decodeProp(key, info.Props[key]); ok {
			list = append(list, withCurrentTime(p, info))
		}
	}
	return list
}

// Patch stores changed properties, all or none.
func (e *proppatchFile) Patch(patches []webdav.Proppatch) ([]webdav.Propstat, error) {
	c := propUpdate{props: map[string][]byte{}}
	for _, patch := range patches {
		for _, p := range patch.Props {
			status := c.apply(p, patch.Remove)
			c.hasFailure = c.hasFailure || status != 0
		}
	}
	if c.hasFailure {
		return c.propstats(webdav.StatusFailedDependency, ""), nil
	}
	q := e.req
	a, err := q.fs.SetPropsAndModTime(q.r.Context(), q.path, c.props, c.times.modified, e.opt)
	if err != nil {
		t := space.ExplainErrorIn(q.translator(), err)
		return c.propstats(t.Status, t.String()), nil
	}
	a.Info = space.Info{} // a PROPPATCH answers no ETag
	q.setWriteHeaders(a)
	return c.propstats(http.StatusOK, ""), nil
}

// A propUpdate is a PROPPATCH on its way.
type propUpdate struct {
	props         map[string][]byte // those that change; nil for one that is removed
	times         timeUpdate
	names         []xml.Name
	failureStatus []int // for each name the status that says why it cannot be, else 0
	hasFailure    bool  // there is one of those
}

// apply changes one property; a status says why that cannot be.
func (c *propUpdate) apply(p webdav.Property, remove bool) (status int) {
	key, value := encodeProp(p)
	kind := timePropKindOf(p.XMLName)
	switch {
	case isExtraLiveProp(p.XMLName) && (remove || kind == notTimeProp):
		status = http.StatusForbidden
	case remove:
		c.props[key] = nil
	case kind != notTimeProp && !c.times.setFromProp(kind, p):
		status = http.StatusConflict // 200 would say that it was kept
	case !isExtraLiveProp(p.XMLName):
		c.props[key] = value
	}
	if kind == creationTimeProp && status == 0 {
		if c.props[space.CreationTimeProp] = nil; !remove {
			c.props[space.CreationTimeProp] = strconv.AppendInt(nil, c.times.created.UnixMilli(), 10)
		}
	}
	p.XMLName.Local = strings.TrimPrefix(p.XMLName.Local, writableTimePrefix)
	c.names, c.failureStatus = append(c.names, p.XMLName), append(c.failureStatus, status)
	return status
}

// propstats tells the status of all properties but those that have one of their own.
func (c *propUpdate) propstats(status int, text string) (list []webdav.Propstat) {
	for i, name := range c.names {
		s := status
		if c.failureStatus[i] != 0 {
			s = c.failureStatus[i]
		}
		at := slices.IndexFunc(list, func(p webdav.Propstat) bool { return p.Status == s })
		if at < 0 {
			at, list = len(list), append(list, webdav.Propstat{Status: s, ResponseDescription: text})
		}
		list[at].Props = append(list[at].Props, webdav.Property{XMLName: name})
	}
	return list
}

// isExtraLiveProp reports whether we answer a DAV: property that the library does not know.
func isExtraLiveProp(n xml.Name) bool {
	switch n.Local {
	case "lockdiscovery", writableTimePrefix + "creationdate", writableTimePrefix + "getlastmodified", quotaUsedProp, quotaAvailableProp:
		return n.Space == "DAV:"
	}
	return false
}

// The properties of RFC 4331.
const (
	quotaUsedProp      = "quota-used-bytes"
	quotaAvailableProp = "quota-available-bytes"
)

// encodeProp returns how a property is stored: "{namespace}name" → language, a new line, XML.
func encodeProp(p webdav.Property) (key string, value []byte) {
	return PropKey(p.XMLName), append([]byte(p.Lang+"\n"), p.InnerXML...)
}

// PropKey returns the name under which a property that programs set is stored.
func PropKey(n xml.Name) string { return "{" + n.Space + "}" + n.Local }

// DeadPropValue returns the XML that a program has set as the value of a property.
func DeadPropValue(info space.Info, n xml.Name) (string, bool) {
	_, inner, ok := strings.Cut(string(info.Props[PropKey(n)]), "\n")
	return inner, ok
}

// decodeProp reads what encodeProp wrote. Other keys are properties of other doors.
func decodeProp(key string, value []byte) (webdav.Property, bool) {
	i := strings.LastIndexByte(key, '}')
	lang, inner, ok := strings.Cut(string(value), "\n")
	if !ok || i < 1 || key[0] != '{' {
		return webdav.Property{}, false
	}
	return webdav.Property{XMLName: xml.Name{Space: key[1:i], Local: key[i+1:]}, Lang: lang, InnerXML: []byte(inner)}, true
}
