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
	"redhen/appliance/frontend/dav/davxml"
)

// parsePropRequest parses the body of a PROPFIND (RFC 4918 §14.20). It ignores the include element,
// because allprop already returns every property.
func parsePropRequest(body []byte) (q davxml.PropRequest, ok bool) {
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
		return davxml.PropRequest{Names: doc.Prop.Names}, len(doc.Prop.Names) > 0 && doc.All == nil && doc.Names == nil
	}
	return davxml.PropRequest{OnlyNames: doc.Names != nil}, (doc.All == nil) != (doc.Names == nil)
}

// flushThresholdBytes is the number of bytes of a response that are buffered before they are
// written.
const flushThresholdBytes = 60 << 10

// multistatusWriter writes the response to a PROPFIND. It uses the XML prefix D for the DAV:
// namespace and gives empty elements an end tag, because WebDAV clients were tested against that
// form.
//
// [davxml.MultistatusWriter] writes a different form for Nextcloud, CalDAV and CardDAV clients. It
// uses other prefixes and escapes, declares all namespaces on the root element, writes a propstat
// with status 200 even if it is empty, and cannot write xml:lang.
type multistatusWriter struct {
	*propfindListing
	requestedProps davxml.PropRequest
	out            bytes.Buffer
	liveProps      []xml.Name
}

// writeMultistatus writes the PROPFIND response, with the requested properties of every file and
// folder in the listing.
func (l *propfindListing) writeMultistatus(requested davxml.PropRequest) {
	m, w := multistatusWriter{propfindListing: l, requestedProps: requested, liveProps: livePropNames()}, l.req.w
	w.Header().Set("Content-Type", "text/xml; charset=utf-8")
	w.WriteHeader(http.StatusMultiStatus)
	m.write(`<?xml version="1.0" encoding="UTF-8"?><D:multistatus xmlns:D="DAV:">`)
	for _, r := range l.rows {
		if m.writeResponse(r); m.out.Len() < flushThresholdBytes {
			continue
		}
		if _, err := m.out.WriteTo(w); err != nil {
			return // the client has disconnected
		}
	}
	m.write("</D:multistatus>")
	m.out.WriteTo(w) // an error means that the client has disconnected
}

func (m *multistatusWriter) write(parts ...string) {
	for _, s := range parts {
		m.out.WriteString(s)
	}
}

func (m *multistatusWriter) writeResponse(r listingRow) {
	m.write("<D:response><D:href>", escapeXML(r.href), "</D:href>")
	const begin = "<D:propstat><D:prop>"
	m.write(begin)
	empty := m.out.Len()
	missing := m.writeFoundProps(r.Info)
	if m.out.Len() == empty {
		m.out.Truncate(empty - len(begin))
	} else {
		m.write("</D:prop><D:status>HTTP/1.1 200 OK</D:status></D:propstat>")
	}
	if len(missing) > 0 {
		m.write(begin)
		for _, n := range missing {
			m.writeElement(n, "", "")
		}
		m.write("</D:prop><D:status>HTTP/1.1 404 Not Found</D:status></D:propstat>")
	}
	m.write("</D:response>")
}

// writeFoundProps writes the requested properties that the entry has. It returns the explicitly
// named properties that the entry lacks.
func (m *multistatusWriter) writeFoundProps(info *space.Info) (missing []xml.Name) {
	stored, names := deadProps(info), m.requestedProps.Names
	if names == nil {
		names = slices.Clip(m.liveProps)
		for _, p := range stored {
			if !slices.Contains(m.liveProps, p.XMLName) {
				names = append(names, p.XMLName)
			}
		}
	}
	for _, n := range names {
		if value, ok := m.liveProp(info, n); ok {
			m.writeElement(n, "", value)
		} else if i := slices.IndexFunc(stored, func(p webdav.Property) bool { return p.XMLName == n }); i >= 0 {
			m.writeElement(n, stored[i].Lang, string(stored[i].InnerXML))
		} else if m.requestedProps.Names != nil {
			missing = append(missing, n)
		}
	}
	return missing
}

// writeElement writes a property whose value is XML.
func (m *multistatusWriter) writeElement(n xml.Name, lang, value string) {
	if m.requestedProps.OnlyNames {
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

// livePropNames returns the names of the properties that liveProp computes.
func livePropNames() (names []xml.Name) {
	for _, local := range strings.Fields("resourcetype displayname getcontentlength getcontenttype getetag getlastmodified creationdate supportedlock lockdiscovery " +
		quotaUsedProp + " " + quotaAvailableProp) {
		names = append(names, xml.Name{Space: "DAV:", Local: local})
	}
	return names
}

// liveProp returns the XML value of a live property, which the box computes itself. It returns
// false if the entry has no such property.
func (l *propfindListing) liveProp(info *space.Info, n xml.Name) (string, bool) {
	if n.Space != "DAV:" {
		return "", false
	}
	switch n.Local {
	case "resourcetype":
		if info.IsDir {
			return `<D:collection xmlns:D="DAV:"/>`, true
		}
		return "", true
	case "displayname":
		return escapeXML(info.Name), true
	case "getcontentlength":
		return strconv.FormatInt(info.Size, 10), !info.IsDir
	case "getcontenttype":
		return space.ContentType(info.Name), !info.IsDir
	case "getetag":
		tag := info.ETag()
		return tag, tag != "" || !info.IsDir
	case "getlastmodified":
		return info.ModTime.UTC().Format(http.TimeFormat), true
	case "creationdate":
		made := info.ClientCreationTime()
		return made.UTC().Format(time.RFC3339), !made.IsZero()
	case "supportedlock":
		return `<D:lockentry xmlns:D="DAV:"><D:lockscope><D:exclusive/></D:lockscope><D:locktype><D:write/></D:locktype></D:lockentry>`, true
	case "lockdiscovery":
		return l.lockDiscoveryXML(info.Path), true
	case quotaUsedProp, quotaAvailableProp:
		return l.quotaValue(n.Local), info.IsDir && l.usage.IsMeasured
	}
	return "", false
}

// quotaValue returns one of the two quota properties of RFC 4331.
func (l *propfindListing) quotaValue(name string) string {
	if name == quotaUsedProp {
		return strconv.FormatInt(l.usage.UsedBytes, 10)
	}
	return strconv.FormatInt(l.usage.AvailableBytes, 10)
}

// lockDiscoveryXML returns the XML that describes the locks on a path.
func (l *propfindListing) lockDiscoveryXML(p string) string {
	var b strings.Builder
	for _, lock := range l.locks {
		if lock.Covers(p) {
			b.WriteString(l.req.activeLockXML(lock))
		}
	}
	return b.String()
}
