package dav

import (
	"bytes"
	"encoding/xml"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/webdav"

	"redhen/appliance/files/space"
)

// A question is what a PROPFIND wants to know of each entry (RFC 4918 §14.20).
type question struct {
	names     []xml.Name // none: all that an entry has
	onlyNames bool
}

// questionIn reads the body of a PROPFIND. What allprop includes is passed over: it leaves nothing out.
func questionIn(body []byte) (q question, ok bool) {
	if len(body) == 0 {
		return q, true
	}
	var doc struct {
		XMLName xml.Name  `xml:"DAV: propfind"`
		All     *struct{} `xml:"DAV: allprop"`
		Include *struct{} `xml:"DAV: include"`
		Names   *struct{} `xml:"DAV: propname"`
		Prop    *struct {
			Names []xml.Name `xml:",any"`
		} `xml:"DAV: prop"`
	}
	switch err := xml.Unmarshal(body, &doc); {
	case err != nil, doc.Include != nil && doc.All == nil:
		return q, false
	case doc.Prop != nil:
		return question{names: doc.Prop.Names}, len(doc.Prop.Names) > 0 && doc.All == nil && doc.Names == nil
	}
	return question{onlyNames: doc.Names != nil}, (doc.All == nil) != (doc.Names == nil)
}

// sendFrom is how many bytes of an answer are gathered for one write.
const sendFrom = 60 << 10

// A multistatus is the answer to a PROPFIND on its way. The prefix is D, and elements without content have an end tag:
// that is the form with which the programs were tried.
type multistatus struct {
	*listing
	question
	out  bytes.Buffer
	live []xml.Name
}

// answer tells the properties of all rows.
func (l *listing) answer(asked question) {
	m, w := multistatus{listing: l, question: asked, live: liveNames()}, l.q.w
	w.Header().Set("Content-Type", "text/xml; charset=utf-8")
	w.WriteHeader(http.StatusMultiStatus)
	m.write(`<?xml version="1.0" encoding="UTF-8"?><D:multistatus xmlns:D="DAV:">`)
	for _, r := range l.rows {
		if m.response(r); m.out.Len() < sendFrom {
			continue
		}
		if _, err := m.out.WriteTo(w); err != nil {
			return // the program has left
		}
	}
	m.write("</D:multistatus>")
	m.out.WriteTo(w) // the same
}

func (m *multistatus) write(parts ...string) {
	for _, s := range parts {
		m.out.WriteString(s)
	}
}

func (m *multistatus) response(r row) {
	m.write("<D:response><D:href>", escapeXML(r.href), "</D:href>")
	const begin = "<D:propstat><D:prop>"
	m.write(begin)
	empty := m.out.Len()
	missing := m.found(r.Info)
	if m.out.Len() == empty {
		m.out.Truncate(empty - len(begin))
	} else {
		m.write("</D:prop><D:status>HTTP/1.1 200 OK</D:status></D:propstat>")
	}
	if len(missing) > 0 {
		m.write(begin)
		for _, n := range missing {
			m.element(n, "", "")
		}
		m.write("</D:prop><D:status>HTTP/1.1 404 Not Found</D:status></D:propstat>")
	}
	m.write("</D:response>")
}

// found writes the properties that are asked for, and returns those named that the entry has not.
func (m *multistatus) found(info *space.Info) (missing []xml.Name) {
	stored, names := storedProps(info), m.names
	if names == nil {
		names = slices.Clip(m.live)
		for _, p := range stored {
			if !slices.Contains(m.live, p.XMLName) {
				names = append(names, p.XMLName)
			}
		}
	}
	for _, n := range names {
		if value, ok := m.liveProp(info, n); ok {
			m.element(n, "", value)
		} else if i := slices.IndexFunc(stored, func(p webdav.Property) bool { return p.XMLName == n }); i >= 0 {
			m.element(n, stored[i].Lang, string(stored[i].InnerXML))
		} else if m.names != nil {
			missing = append(missing, n)
		}
	}
	return missing
}

// element writes a property whose value is XML.
func (m *multistatus) element(n xml.Name, lang, value string) {
	if m.onlyNames {
		lang, value = "", ""
	}
	prefix := ""
	if n.Space == "DAV:" {
		prefix = "D:"
	}
	if m.write("<", prefix, n.Local); prefix == "" {
		m.write(` xmlns="`, escapeXML(n.Space), `"`)
	}
	if lang != "" {
		m.write(` xml:lang="`, escapeXML(lang), `"`)
	}
	m.write(">", value, "</", prefix, n.Local, ">")
}

// liveNames are those that liveProp knows.
func liveNames() (names []xml.Name) {
	for _, local := range strings.Fields("resourcetype displayname getcontentlength getcontenttype getetag getlastmodified creationdate supportedlock lockdiscovery " +
		quotaUsed + " " + quotaAvailable) {
		names = append(names, xml.Name{Space: "DAV:", Local: local})
	}
	return names
}

// liveProp returns a property that the box itself knows, as XML; false when the entry has none of that name.
func (l *listing) liveProp(info *space.Info, n xml.Name) (string, bool) {
	if n.Space != "DAV:" {
		return "", false
	}
	switch n.Local {
	case "resourcetype":
		if info.Dir {
			return `<D:collection xmlns:D="DAV:"/>`, true
		}
		return "", true
	case "displayname":
		return escapeXML(info.Name), true
	case "getcontentlength":
		return strconv.FormatInt(info.Size, 10), !info.Dir
	case "getcontenttype":
		return space.ContentType(info.Name), !info.Dir
	case "getetag":
		tag := info.ETag()
		return tag, tag != "" || !info.Dir
	case "getlastmodified":
		return info.ModTime.UTC().Format(http.TimeFormat), true
	case "creationdate":
		made := info.Made()
		return made.UTC().Format(time.RFC3339), !made.IsZero()
	case "supportedlock":
		return `<D:lockentry xmlns:D="DAV:"><D:lockscope><D:exclusive/></D:lockscope><D:locktype><D:write/></D:locktype></D:lockentry>`, true
	case "lockdiscovery":
		return l.locked(info.Path), true
	case quotaUsed, quotaAvailable:
		return l.quota(n.Local), info.Dir && l.usage.Known
	}
	return "", false
}

// quota returns one of the two properties of RFC 4331.
func (l *listing) quota(name string) string {
	if name == quotaUsed {
		return strconv.FormatInt(l.usage.Used, 10)
	}
	return strconv.FormatInt(l.usage.Available, 10)
}

// locked describes the locks on a path.
func (l *listing) locked(p string) string {
	var b strings.Builder
	for _, lock := range l.locks {
		if lock.Covers(p) {
			b.WriteString(l.q.activeLock(lock))
		}
	}
	return b.String()
}
