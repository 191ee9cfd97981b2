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
	microsoft = "urn:schemas-microsoft-com:"
	nextcloud = "http://nextcloud.org/ns"
)

// settable is in front of the names of times that the library would refuse to have set, as
// it is given them to read; the answer has the name that was asked for.
const settable = "redhen-"

// A dateKind says which of the two times of a file a property is.
type dateKind int

const (
	noDate dateKind = iota
	modified
	made
)

// dateOf tells by which names programs set times, and read them.
func dateOf(n xml.Name) dateKind {
	switch n {
	case xml.Name{Space: "DAV:", Local: settable + "getlastmodified"}, // ownCloud's iPhone app
		xml.Name{Space: "DAV:", Local: "lastmodified"},             // rclone, Cyberduck
		xml.Name{Space: microsoft, Local: "Win32LastModifiedTime"}: // Windows
		return modified
	case xml.Name{Space: "DAV:", Local: settable + "creationdate"},
		xml.Name{Space: nextcloud, Local: "creation_time"},
		xml.Name{Space: microsoft, Local: "Win32CreationTime"}:
		return made
	}
	return noDate
}

// ParseDate reads a time in the ways in which programs write it: as HTTP, e-mail or XML do,
// or in seconds since 1970. One that no file can have is none.
func ParseDate(s string) (time.Time, bool) {
	s = strings.TrimSpace(s)
	if t, ok := parseSeconds(s); ok {
		return t, space.CanKeep(t)
	}
	if t, err := http.ParseTime(s); err == nil {
		return t, space.CanKeep(t)
	}
	for _, layout := range []string{"Mon, 2 Jan 2006 15:04:05 GMT", "Mon, 2 Jan 2006 15:04:05 -0700", time.RFC3339, "2006-01-02T15:04:05Z0700", "2006-01-02T15:04:05", time.DateTime} {
		if t, err := time.Parse(layout, s); err == nil {
			return t, space.CanKeep(t)
		}
	}
	return time.Time{}, false
}

// parseSeconds reads seconds since 1970, with or without a fraction.
func parseSeconds(s string) (time.Time, bool) {
	const most = 1e12 // more than the years up to 9999 have
	f, err := strconv.ParseFloat(s, 64)
	if err != nil || !(f > -most && f < most) {
		return time.Time{}, false
	}
	return time.UnixMilli(int64(math.Round(f * 1000))), true
}

// A dateWish is the times that a PROPPATCH sets.
type dateWish struct{ modified, made time.Time }

// take notes the time that a property sets; false when it is none that can be kept.
func (d *dateWish) take(kind dateKind, p webdav.Property) bool {
	t, ok := ParseDate(string(p.InnerXML))
	if ok && kind == modified {
		d.modified = t
	} else if ok {
		d.made = t
	}
	return ok
}

// dateNow gives a stored date the value that it has now: whoever wrote the file since
// need not have known that a program had stored its time by this name, too.
func dateNow(p webdav.Property, info *space.Info) webdav.Property {
	t := info.ModTime
	switch dateOf(p.XMLName) {
	case noDate:
		return p
	case made:
		t = info.Made()
	}
	text := t.UTC().Format(http.TimeFormat)
	if _, seconds := parseSeconds(strings.TrimSpace(string(p.InnerXML))); seconds {
		text = strconv.FormatInt(t.Unix(), 10)
	}
	p.InnerXML = []byte(text)
	return p
}

// withSettable has the library read what sets a time.
func withSettable(body []byte) []byte {
	var out []byte
	d := xml.NewDecoder(bytes.NewReader(body))
	for from := int64(0); ; from = d.InputOffset() {
		t, err := d.Token()
		if err != nil {
			return append(out, body[from:]...)
		}
		raw, name := body[from:d.InputOffset()], elementOf(t)
		if name.Space == "DAV:" && (name.Local == "getlastmodified" || name.Local == "creationdate") {
			raw = bytes.Replace(raw, []byte(name.Local), []byte(settable+name.Local), 1)
		}
		out = append(out, raw...)
	}
}

// elementOf returns the name of the element that begins or ends with a token.
func elementOf(t xml.Token) xml.Name {
	switch t := t.(type) {
	case xml.StartElement:
		return t.Name
	case xml.EndElement:
		return t.Name
	}
	return xml.Name{}
}
