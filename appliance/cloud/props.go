package cloud

import (
	"cmp"
	"encoding/xml"
	"net/http"
	"strings"
	"time"

	"redhen/appliance/cloud/davxml"
	"redhen/appliance/cloud/search"
	"redhen/appliance/cloud/seen"
	"redhen/appliance/dav"
	"redhen/appliance/preview"
	"redhen/appliance/space"
)

// listing is what the properties of one answer tell beyond each file itself.
type listing struct {
	*request
	sizes map[string]int64 // of folders, by path
	usage func() (space.Usage, error)
}

// usualProps are told to whoever names none.
func usualProps() (names []xml.Name) {
	for _, local := range strings.Fields("resourcetype displayname getetag getlastmodified getcontentlength getcontenttype quota-used-bytes quota-available-bytes") {
		names = append(names, davxml.Name(davxml.DAV, local))
	}
	for _, local := range strings.Fields("id fileid permissions") {
		names = append(names, davxml.Name(davxml.OwnCloud, local))
	}
	return names
}

// prop returns a property of a file. No number is ever empty: Android would crash.
func (l listing) prop(i space.Info, n xml.Name) (value string, ok bool) {
	switch n.Space {
	case davxml.DAV:
		value, ok = l.davProp(i, n.Local)
	case davxml.OwnCloud:
		value, ok = l.ownCloudProp(i, n.Local)
	case davxml.Nextcloud:
		value, ok = nextcloudProp(i, n.Local)
	}
	if !ok { // such as which film belongs to a live photo
		value, ok = dav.Stored(i, n)
		ok = ok && value != "" && !strings.Contains(value, "<") // elements would bring prefixes of their own
	}
	return value, ok
}

func (l listing) davProp(i space.Info, name string) (string, bool) {
	switch name {
	case "resourcetype":
		if i.Dir {
			return "<d:collection/>", true
		}
		return "", true
	case "displayname":
		return davxml.Text(cmp.Or(i.Name, l.who.Login)), true
	case "getetag":
		return davxml.Text(i.ETag()), i.ETag() != ""
	case "getlastmodified":
		return i.ModTime.UTC().Format(http.TimeFormat), true
	case "creationdate":
		return i.Made().UTC().Format(time.RFC3339), true
	case "getcontentlength":
		return number(i.Size), !i.Dir
	case "getcontenttype":
		return search.TypeOf(i), !i.Dir
	case "current-user-principal":
		return davxml.Href(davRoot + "/principals/users/" + l.who.Login + "/"), true
	case "quota-used-bytes", "quota-available-bytes":
		return l.quota(i, name == "quota-used-bytes")
	}
	return "", false
}

func (l listing) quota(i space.Info, used bool) (string, bool) {
	if !i.Dir {
		return "", false
	}
	u, err := l.usage()
	if !used {
		return number(u.Available), err == nil && u.Known
	}
	if size, ok := l.sizes[i.Path]; ok {
		return number(size), true
	}
	return number(u.Used), err == nil && u.Known
}

func (l listing) ownCloudProp(i space.Info, name string) (string, bool) {
	switch name {
	case "id":
		return l.longID(i.Node), true
	case "fileid":
		return l.fileID(i.Node), true
	case "permissions":
		return permissions(i), true
	case "size":
		size, counted := l.sizes[i.Path]
		return number(size + i.Size), counted || !i.Dir
	case "favorite":
		if search.Favourite(i) {
			return "1", true
		}
		return "0", true
	case "owner-id":
		return davxml.Text(l.who.Login), true
	case "owner-display-name":
		return davxml.Text(l.who.FullName), true
	case "data-fingerprint":
		if l.visit != nil {
			return davxml.Text(l.visit.Fingerprint()), true
		}
		return seen.Usual, true
	}
	return "", false
}

// permissions are letters: Get, Delete, reName, moVe, Write, and in a folder Create files and maKe folders.
func permissions(i space.Info) string {
	switch {
	case i.Path == "/":
		return "GCK"
	case i.Dir:
		return "GDNVCK"
	}
	return "GDNVW"
}

func nextcloudProp(i space.Info, name string) (string, bool) {
	switch name {
	case "has-preview":
		if !i.Dir && preview.Can(i.Name, i.Size) {
			return "true", true
		}
		return "false", true
	case "is-encrypted":
		return "0", true
	case "mount-type":
		return "", true
	case "creation_time":
		return number(max(i.Made().Unix(), 0)), true
	case "upload_time":
		return number(max(i.Created.Unix(), 0)), true
	}
	return "", false
}
