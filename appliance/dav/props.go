package dav

import (
	"encoding/xml"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/net/webdav"

	"redhen/appliance/space"
)

// An entry is a file or directory whose properties are asked for or set. It is a
// webdav.File without bytes.
type entry struct {
	tree     *tree
	info     space.Info
	children []*entry
}

var _ webdav.DeadPropsHolder = (*entry)(nil)

// Close does nothing.
func (e *entry) Close() error { return nil }

// Read has no bytes.
func (e *entry) Read([]byte) (int, error) { return 0, os.ErrPermission }

// Seek has no bytes.
func (e *entry) Seek(int64, int) (int64, error) { return 0, os.ErrPermission }

// Write is not possible.
func (e *entry) Write([]byte) (int, error) { return 0, os.ErrPermission }

// Stat returns what is known.
func (e *entry) Stat() (fs.FileInfo, error) { return fileInfo{e.info}, nil }

// Readdir returns all children, whatever the count.
func (e *entry) Readdir(int) ([]fs.FileInfo, error) {
	infos := make([]fs.FileInfo, len(e.children))
	for i, c := range e.children {
		infos[i] = fileInfo{c.info}
	}
	return infos, nil
}

// DeadProps returns the stored properties, and those live ones that the library
// leaves out: locks, creation date, quota, the ETag of a folder.
func (e *entry) DeadProps() (map[xml.Name]webdav.Property, error) {
	if err := e.tree.about(); err != nil {
		return nil, err
	}
	all := map[xml.Name]webdav.Property{}
	for key, value := range e.info.Props {
		if p, ok := decodeProp(key, value); ok {
			all[p.XMLName] = p
		}
	}
	datesNow(all, e.info)
	live := map[string]string{"lockdiscovery": e.tree.locked(e.info.Path)}
	if t := e.info.Made(); !t.IsZero() {
		live["creationdate"] = t.UTC().Format("2006-01-02T15:04:05Z")
	}
	if e.info.Dir {
		maps.Copy(live, e.tree.quota())
		if tag := e.info.ETag(); tag != "" {
			live["getetag"] = tag
		}
	}
	for name, value := range live {
		n := xml.Name{Space: "DAV:", Local: name}
		all[n] = webdav.Property{XMLName: n, InnerXML: []byte(value)}
	}
	return all, nil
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
	q := e.tree.q
	a, err := q.fs.SetTime(q.r.Context(), q.path, c.props, c.dates.modified, e.tree.opt)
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
