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

// storedProps returns the properties that programs have set, by their names.
func storedProps(info *space.Info) (list []webdav.Property) {
	if len(info.Props) == 0 {
		return nil
	}
	for _, key := range slices.Sorted(maps.Keys(info.Props)) {
		if p, ok := decodeProp(key, info.Props[key]); ok {
			list = append(list, dateNow(p, info))
		}
	}
	return list
}

// Patch stores changed properties, all or none.
func (e *entry) Patch(patches []webdav.Proppatch) ([]webdav.Propstat, error) {
	c := propChange{props: map[string][]byte{}}
	for _, patch := range patches {
		for _, p := range patch.Props {
			status := c.apply(p, patch.Remove)
			c.refused = c.refused || status != 0
		}
	}
	if c.refused {
		return c.answer(webdav.StatusFailedDependency, ""), nil
	}
	q := e.q
	a, err := q.fs.SetTime(q.r.Context(), q.path, c.props, c.dates.modified, e.opt)
	if err != nil {
		t := space.ExplainIn(q.words(), err)
		return c.answer(t.Status, t.String()), nil
	}
	a.Info = space.Info{} // a PROPPATCH answers no ETag
	q.kept(a)
	return c.answer(http.StatusOK, ""), nil
}

// A propChange is a PROPPATCH on its way.
type propChange struct {
	props   map[string][]byte // those that change; nil for one that is removed
	dates   dateWish
	names   []xml.Name
	bad     []int // for each name the status that says why it cannot be, else 0
	refused bool  // there is one of those
}

// apply changes one property; a status says why that cannot be.
func (c *propChange) apply(p webdav.Property, remove bool) (status int) {
	key, value := encodeProp(p)
	kind := dateOf(p.XMLName)
	switch {
	case isLive(p.XMLName) && (remove || kind == noDate):
		status = http.StatusForbidden
	case remove:
		c.props[key] = nil
	case kind != noDate && !c.dates.take(kind, p):
		status = http.StatusConflict // 200 would say that it was kept
	case !isLive(p.XMLName):
		c.props[key] = value
	}
	if kind == made && status == 0 {
		if c.props[space.MadeProp] = nil; !remove {
			c.props[space.MadeProp] = strconv.AppendInt(nil, c.dates.made.UnixMilli(), 10)
		}
	}
	p.XMLName.Local = strings.TrimPrefix(p.XMLName.Local, settable)
	c.names, c.bad = append(c.names, p.XMLName), append(c.bad, status)
	return status
}

// answer tells the status of all properties but those that have one of their own.
func (c *propChange) answer(status int, text string) (list []webdav.Propstat) {
	for i, name := range c.names {
		s := status
		if c.bad[i] != 0 {
			s = c.bad[i]
		}
		at := slices.IndexFunc(list, func(p webdav.Propstat) bool { return p.Status == s })
		if at < 0 {
			at, list = len(list), append(list, webdav.Propstat{Status: s, ResponseDescription: text})
		}
		list[at].Props = append(list[at].Props, webdav.Property{XMLName: name})
	}
	return list
}

// isLive reports whether we answer a DAV: property that the library does not know.
func isLive(n xml.Name) bool {
	switch n.Local {
	case "lockdiscovery", settable + "creationdate", settable + "getlastmodified", quotaUsed, quotaAvailable:
		return n.Space == "DAV:"
	}
	return false
}

// The properties of RFC 4331.
const (
	quotaUsed      = "quota-used-bytes"
	quotaAvailable = "quota-available-bytes"
)

// encodeProp returns how a property is stored: "{namespace}name" → language, a new line, XML.
func encodeProp(p webdav.Property) (key string, value []byte) {
	return PropKey(p.XMLName), append([]byte(p.Lang+"\n"), p.InnerXML...)
}

// PropKey returns the name under which a property that programs set is stored.
func PropKey(n xml.Name) string { return "{" + n.Space + "}" + n.Local }

// Stored returns the XML that a program has set as the value of a property.
func Stored(info space.Info, n xml.Name) (string, bool) {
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
