package nextcloud

import (
	"cmp"
	"encoding/xml"
	"net/http"
	"strings"
	"time"

	"redhen/appliance/feature/thumbnail"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/dav"
	"redhen/appliance/frontend/davxml"
	"redhen/appliance/frontend/nextcloud/mounts"
	"redhen/appliance/frontend/nextcloud/search"
	"redhen/appliance/frontend/nextcloud/syncguard"
)

// listing is what the properties of one answer tell beyond each file itself.
type listing struct {
	*request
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
func (l listing) prop(i mounts.Entry, n xml.Name) (value string, ok bool) {
	switch n.Space {
	case davxml.DAV:
		value, ok = l.davProp(i, n.Local)
	case davxml.OwnCloud:
		value, ok = l.ownCloudProp(i, n.Local)
	case davxml.Nextcloud:
		value, ok = nextcloudProp(i, n.Local)
	}
	if !ok { // such as which film belongs to a live photo
		value, ok = dav.Stored(i.Info, n)
		ok = ok && value != "" && !strings.Contains(value, "<") // elements would bring prefixes of their own
	}
	return value, ok
}

func (l listing) davProp(i mounts.Entry, name string) (string, bool) {
	switch name {
	case "resourcetype":
		if i.Dir {
			return "<d:collection/>", true
		}
		return "", true
	case "displayname":
		return davxml.Text(cmp.Or(i.Name, l.who.Login)), true
	case "getetag":
		tag := i.ETag()
		return davxml.Text(tag), tag != ""
	case "getlastmodified":
		return i.ModTime.UTC().Format(http.TimeFormat), true
	case "creationdate":
		return i.Made().UTC().Format(time.RFC3339), true
	case "getcontentlength":
		return number(i.Size), !i.Dir
	case "getcontenttype":
		return search.TypeOf(i.Info), !i.Dir
	case "current-user-principal":
		return davxml.Href(davRoot + "/principals/users/" + l.who.inPaths() + "/"), true
	case "quota-used-bytes", "quota-available-bytes":
		return l.quota(i, name == "quota-used-bytes")
	}
	return "", false
}

func (l listing) quota(i mounts.Entry, used bool) (string, bool) {
	if !i.Dir {
		return "", false
	}
	u, err := l.usage()
	if !used {
		return number(u.Available), err == nil && u.Known
	}
	if i.Counted {
		return number(i.Below), true
	}
	return number(u.Used), err == nil && u.Known && i.In.Space == l.in.Space
}

func (l listing) ownCloudProp(i mounts.Entry, name string) (string, bool) {
	switch name {
	case "id":
		return i.In.LongID(i.Node), true
	case "fileid":
		return i.In.ID(i.Node), true
	case "permissions":
		return l.permissions(i), true
	case "size":
		return number(i.Below + i.Size), i.Counted || !i.Dir
	case "favorite":
		if search.Favourite(i.Info) {
			return "1", true
		}
		return "0", true
	case "owner-id":
		return davxml.Text(i.In.Owner), true
	case "owner-display-name":
		return davxml.Text(i.In.OwnerName), true
	case "data-fingerprint":
		if l.visit != nil {
			return davxml.Text(l.who.fingerprint(l.visit.Fingerprint())), true
		}
		return davxml.Text(l.who.fingerprint(syncguard.Usual)), true
	}
	return "", false
}

// permissions let ownCloud's desktop app delete nothing in an album: when the album's folder is deleted on a laptop, it
// fetches the folder again, and deletes all files in it that it may.
func (l listing) permissions(i mounts.Entry) string {
	letters := i.Permissions(l.who.Login)
	if i.In.IsAlbum() && syncguard.Desktop(l.r) && !strings.Contains(strings.ToLower(l.r.UserAgent()), "nextcloud") {
		return strings.ReplaceAll(letters, "D", "")
	}
	return letters
}

func nextcloudProp(i mounts.Entry, name string) (string, bool) {
	switch name {
	case "has-preview":
		if !i.Dir && thumbnail.Can(i.Name, i.Size) {
			return "true", true
		}
		return "false", true
	case "is-encrypted":
		return "0", true
	case "mount-type":
		if i.In.IsAlbum() {
			return "shared", true
		}
		return "", true
	case "creation_time":
		return number(max(i.Made().Unix(), 0)), true
	case "upload_time":
		return number(max(i.Created.Unix(), 0)), true
	}
	return "", false
}
