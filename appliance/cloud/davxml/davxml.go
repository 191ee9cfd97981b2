// Package davxml reads and writes the XML of WebDAV in the one form that all apps understand.
// The iPhone's app finds elements by the letters of their prefixes, and reads only the first
// propstat of a response: so the prefixes are fixed and declared at the top, and what was found comes first.
package davxml

import (
	"encoding/xml"
	"net/url"
	"strings"
)

// The namespaces that have a fixed prefix.
const (
	DAV       = "DAV:"                           // d
	Sabre     = "http://sabredav.org/ns"         // s
	OwnCloud  = "http://owncloud.org/ns"         // oc
	Nextcloud = "http://nextcloud.org/ns"        // nc
	CalDAV    = "urn:ietf:params:xml:ns:caldav"  // cal
	CardDAV   = "urn:ietf:params:xml:ns:carddav" // card
	CalServer = "http://calendarserver.org/ns/"  // cs
	AppleICal = "http://apple.com/ns/ical/"      // ical
)

// ContentType is that of every document; ownCloud's programs refuse text/xml.
const ContentType = "application/xml; charset=utf-8"

const declaration = `<?xml version="1.0" encoding="utf-8"?>` + "\n"

// prefixes are those by which values may name elements.
func prefixes() [][2]string {
	return [][2]string{
		{"d", DAV}, {"s", Sabre}, {"oc", OwnCloud}, {"nc", Nextcloud},
		{"cal", CalDAV}, {"card", CardDAV}, {"cs", CalServer}, {"ical", AppleICal},
	}
}

// Name returns the name of an element.
func Name(space, local string) xml.Name { return xml.Name{Space: space, Local: local} }

// Text returns s as it stands in XML. Carriage returns survive the reading; what XML cannot carry becomes U+FFFD.
func Text(s string) string {
	var b strings.Builder
	b.Grow(len(s))
	for _, r := range s {
		switch {
		case r == '&':
			b.WriteString("&amp;")
		case r == '<':
			b.WriteString("&lt;")
		case r == '>':
			b.WriteString("&gt;")
		case r == '"':
			b.WriteString("&quot;")
		case r == '\r':
			b.WriteString("&#13;")
		case r < ' ' && r != '\t' && r != '\n', r == 0xfffe, r == 0xffff:
			b.WriteRune('\ufffd')
		default:
			b.WriteRune(r)
		}
	}
	return b.String()
}

// Href returns the element that names a path of this server.
func Href(path string) string {
	escaped := (&url.URL{Path: path}).EscapedPath()
	return "<d:href>" + strings.NewReplacer("&", "%26", "+", "%2B").Replace(escaped) + "</d:href>" // some apps read + as a space
}
