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
	NamespaceDAV            = "DAV:"                           // d
	NamespaceSabre          = "http://sabredav.org/ns"         // s
	NamespaceOwnCloud       = "http://owncloud.org/ns"         // oc
	NamespaceNextcloud      = "http://nextcloud.org/ns"        // nc
	NamespaceCalDAV         = "urn:ietf:params:xml:ns:caldav"  // cal
	NamespaceCardDAV        = "urn:ietf:params:xml:ns:carddav" // card
	NamespaceCalendarServer = "http://calendarserver.org/ns/"  // cs
	NamespaceAppleICal      = "http://apple.com/ns/ical/"      // ical
)

// ContentType is that of every document; ownCloud's programs refuse text/xml.
const ContentType = "application/xml; charset=utf-8"

const xmlDeclaration = `<?xml version="1.0" encoding="utf-8"?>` + "\n"

// fixedPrefixes are those by which values may name elements.
func fixedPrefixes() [][2]string {
	return [][2]string{
		{"d", NamespaceDAV}, {"s", NamespaceSabre}, {"oc", NamespaceOwnCloud}, {"nc", NamespaceNextcloud},
		{"cal", NamespaceCalDAV}, {"card", NamespaceCardDAV}, {"cs", NamespaceCalendarServer}, {"ical", NamespaceAppleICal},
	}
}

// Name returns the name of an element.
func Name(namespace, local string) xml.Name { return xml.Name{Space: namespace, Local: local} }

// EscapeText returns s as it stands in XML. Carriage returns survive the reading; what XML cannot carry becomes U+FFFD.
func EscapeText(s string) string {
	var b strings.Builder
	copied := 0 // so many bytes of s are in b
	for i, r := range s {
		if replacement := escapeRune(r); replacement != "" {
			_, size := utf8.DecodeRuneInString(s[i:])
			if copied == 0 {
				b.Grow(len(s) + 2*len(replacement)) // quotes come in pairs
			}
			b.WriteString(s[copied:i])
			b.WriteString(replacement)
			copied = i + size
		}
	}
	if copied == 0 {
		return s
	}
	b.WriteString(s[copied:])
	return b.String()
}

// escapeRune returns what is written for a letter that cannot stand for itself.
func escapeRune(r rune) string {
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

// HrefElement returns the element that names a path of this server.
func HrefElement(path string) string {
	escaped := (&url.URL{Path: path}).EscapedPath()
	escaped = strings.ReplaceAll(escaped, "+", "%2B") // some apps read it as a space
	return "<d:href>" + strings.ReplaceAll(escaped, "&", "%26") + "</d:href>"
}
