// Package davxml reads and writes the XML of WebDAV in the one form that all apps understand.
// The iPhone's app finds elements by the letters of their prefixes, and reads only the first
// propstat of a response: so the prefixes are fixed and declared at the top, and what was found comes first.
package davxml

import (
	"encoding/xml"
	"net/url"
	"strings"
	"unicode/utf8"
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
	done := 0 // so many bytes of s are in b
	for i, r := range s {
		if other := standIn(r); other != "" {
			_, size := utf8.DecodeRuneInString(s[i:])
			if done == 0 {
				b.Grow(len(s) + 2*len(other)) // quotes come in pairs
			}
			b.WriteString(s[done:i])
			b.WriteString(other)
			done = i + size
		}
	}
	if done == 0 {
		return s
	}
	b.WriteString(s[done:])
	return b.String()
}

// standIn returns what is written for a letter that cannot stand for itself.
func standIn(r rune) string {
	switch {
	case r > '>' && r < utf8.RuneError:
		return ""
	case r == '&':
		return "&amp;"
	case r == '<':
		return "&lt;"
	case r == '>':
		return "&gt;"
	case r == '"':
		return "&quot;"
	case r == '\r':
		return "&#13;"
	case r < ' ' && r != '\t' && r != '\n', utf8.RuneError <= r && r <= 0xffff:
		return "\ufffd"
	}
	return ""
}

// Href returns the element that names a path of this server.
func Href(path string) string {
	escaped := (&url.URL{Path: path}).EscapedPath()
	escaped = strings.ReplaceAll(escaped, "+", "%2B") // some apps read it as a space
	return "<d:href>" + strings.ReplaceAll(escaped, "&", "%26") + "</d:href>"
}
