// Package davxml reads WebDAV XML and writes it in the one form that all clients understand.
//
// The Nextcloud iPhone app identifies elements by their literal namespace prefixes and reads only
// the first propstat element of a response. The prefixes are therefore fixed and declared on the
// root element, and the properties that were found come before those that were not.
package davxml

import (
	"encoding/xml"
	"net/url"
	"strings"
	"unicode/utf8"
)

// The XML namespaces that have a fixed prefix. The comment on each gives its prefix.
const (
	NamespaceDAV            = "DAV:"                           // prefix d
	NamespaceSabre          = "http://sabredav.org/ns"         // prefix s
	NamespaceOwnCloud       = "http://owncloud.org/ns"         // prefix oc
	NamespaceNextcloud      = "http://nextcloud.org/ns"        // prefix nc
	NamespaceCalDAV         = "urn:ietf:params:xml:ns:caldav"  // prefix cal
	NamespaceCardDAV        = "urn:ietf:params:xml:ns:carddav" // prefix card
	NamespaceCalendarServer = "http://calendarserver.org/ns/"  // prefix cs
	NamespaceAppleICal      = "http://apple.com/ns/ical/"      // prefix ical
)

// ContentType is the media type of every response. ownCloud clients reject text/xml.
const ContentType = "application/xml; charset=utf-8"

const xmlDeclaration = `<?xml version="1.0" encoding="utf-8"?>` + "\n"

// fixedPrefixes returns the pairs of prefix and namespace that property values may use.
func fixedPrefixes() [][2]string {
	return [][2]string{
		{"d", NamespaceDAV}, {"s", NamespaceSabre}, {"oc", NamespaceOwnCloud}, {"nc", NamespaceNextcloud},
		{"cal", NamespaceCalDAV}, {"card", NamespaceCardDAV}, {"cs", NamespaceCalendarServer}, {"ical", NamespaceAppleICal},
	}
}

// Name returns the XML name with the given namespace and local name.
func Name(namespace, local string) xml.Name { return xml.Name{Space: namespace, Local: local} }

// EscapeText escapes s for use in XML. Carriage returns are escaped so that they survive parsing.
// Characters that XML cannot represent become U+FFFD.
func EscapeText(s string) string {
	var b strings.Builder
	copied := 0 // number of bytes of s that have been written to b
	for i, r := range s {
		if replacement := escapeRune(r); replacement != "" {
			_, size := utf8.DecodeRuneInString(s[i:])
			if copied == 0 {
				b.Grow(len(s) + 2*len(replacement)) // leave room for two escapes, because quotes come in pairs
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

// escapeRune returns the replacement for a character that cannot appear literally in XML, or "" if
// the character needs none.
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

// HrefElement returns the href element for a path on this server.
func HrefElement(path string) string {
	escaped := (&url.URL{Path: path}).EscapedPath()
	escaped = strings.ReplaceAll(escaped, "+", "%2B") // some clients read "+" as a space
	return "<d:href>" + strings.ReplaceAll(escaped, "&", "%26") + "</d:href>"
}
