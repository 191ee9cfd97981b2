package dav

import (
	"bytes"
	"encoding/xml"
	"math"
	"net/http"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/webdav"

	"redhen/appliance/files/space"
)

const (
	namespaceMicrosoft = "urn:schemas-microsoft-com:"
	namespaceNextcloud = "http://nextcloud.org/ns"
)

// writableTimePrefix is in front of the names of times that the library would refuse to have set, as
// it is given them to read; the answer has the name that was asked for.
const writableTimePrefix = "redhen-"

// A timePropKind says which of the two times of a file a property is.
type timePropKind int

const (
	notTimeProp timePropKind = iota
	modTimeProp
	creationTimeProp
)

// timePropKindOf tells by which names programs set times, and read them.
func timePropKindOf(n xml.Name) timePropKind {
	switch n {
	case xml.Name{Space: "DAV:", Local: writableTimePrefix + "getlastmodified"}, // ownCloud's iPhone app
		xml.Name{Space: "DAV:", Local: "lastmodified"},                      // rclone, Cyberduck
		xml.Name{Space: namespaceMicrosoft, Local: "Win32LastModifiedTime"}: // Windows
		return modTimeProp
	case xml.Name{Space: "DAV:", Local: writableTimePrefix + "creationdate"},
		xml.Name{Space: namespaceNextcloud, Local: "creation_time"},
		xml.Name{Space: namespaceMicrosoft, Local: "Win32CreationTime"}:
		return creationTimeProp
	}
	return notTimeProp
}

// ParseDate reads a time in the ways in which programs write it: as HTTP, e-mail or XML do,
// or in seconds since 1970. One that no file can have is none.
func ParseDate(s string) (time.Time, bool) {
	s = strings.TrimSpace(s)
	if t, ok := parseUnixSeconds(s); ok {
		return t, space.IsValidFileTime(t)
	}
	if t, err := http.ParseTime(s); err == nil {
		return t, space.IsValidFileTime(t)
	}
	for _, layout := range []string{"Mon, 2 Jan 2006 15:04:05 GMT", "Mon, 2 Jan 2006 15:04:05 -0700", time.RFC3339, "2006-01-02T15:04:05Z0700", "2006-01-02T15:04:05", time.DateTime} {
		if t, err := time.Parse(layout, s); err == nil {
			return t, space.IsValidFileTime(t)
		}
	}
	return time.Time{}, false
}

// parseUnixSeconds reads seconds since 1970, with or without a fraction.
func parseUnixSeconds(s string) (time.Time, bool) {
	const maxSeconds = 1e12 // more than the years up to 9999 have
	f, err := strconv.ParseFloat(s, 64)
	if err != nil || !(f > -maxSeconds && f < maxSeconds) {
		return time.Time{}, false
	}
	return time.UnixMilli(int64(math.Round(f * 1000))), true
}

// A timeUpdate is the times that a PROPPATCH sets.
type timeUpdate struct{ modified, created time.Time }

// setFromProp notes the time that a property sets; false when it is none that can be kept.
func (d *timeUpdate) setFromProp(kind timePropKind, p webdav.Property) bool {
	t, ok := ParseDate(string(p.InnerXML))
	if ok && kind == modTimeProp {
		d.modified = t
	} else if ok {
		d.created = t
	}
	return ok
}

// withCurrentTime gives a stored date the value that it has now: whoever wrote the file since
// need not have known that a program had stored its time by this name, too.
func withCurrentTime(p webdav.Property, info *space.Info) webdav.Property {
	t := info.ModTime
	switch timePropKindOf(p.XMLName) {
	case notTimeProp:
		return p
	case creationTimeProp:
		t = info.ClientCreationTime()
	}
	text := t.UTC().Format(http.TimeFormat)
	if _, seconds := parseUnixSeconds(strings.TrimSpace(string(p.InnerXML))); seconds {
		text = strconv.FormatInt(t.Unix(), 10)
	}
	p.InnerXML = []byte(text)
	return p
}

// renameProtectedTimeProps has the library read what sets a time.
func renameProtectedTimeProps(body []byte) []byte {
	var out []byte
	d := xml.NewDecoder(bytes.NewReader(body))
	for from := int64(0); ; from = d.InputOffset() {
		t, err := d.Token()
		if err != nil {
			return append(out, body[from:]...)
		}
		raw, name := body[from:d.InputOffset()], elementName(t)
		if name.Space == "DAV:" && (name.Local == "getlastmodified" || name.Local == "creationdate") {
			raw = bytes.Replace(raw, []byte(name.Local), []byte(writableTimePrefix+name.Local), 1)
		}
		out = append(out, raw...)
	}
}

// elementName returns the name of the element that begins or ends with a token.
func elementName(t xml.Token) xml.Name {
	switch t := t.(type) {
	case xml.StartElement:
		return t.Name
	case xml.EndElement:
		return t.Name
	}
	return xml.Name{}
}
