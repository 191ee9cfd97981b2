package nextcloud

import (
	"encoding/xml"
	"errors"
	"net/http"
	"slices"
	"strings"

	"redhen/appliance/feature/apps/nextcloud/syncguard"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/dav/davxml"
	"redhen/raftnode/fsm/catalog"
)

// maxTrashItems is the maximum number of trash items that an app is shown. The most recent items
// are shown.
const maxTrashItems = 5000

// errListTrashedFolder is returned for a request to list a folder in the trash. A deleted folder is
// a single item until it is restored.
var errListTrashedFolder = errors.New("nextcloud: cannot list a folder in the trash")

// serveTrash serves the trash. PROPFIND on …/trash lists it, MOVE restores an item, and DELETE
// takes an item out of the listing.
func (q *request) serveTrash() error {
	root, rest, err := q.splitUserPath(trashRoot, q.path)
	if err != nil || !space.IsWithin("/"+rest, "/trash") {
		return space.ErrNotFound
	}
	if rest == "trash" {
		return q.serveTrashRoot(root + "/trash/")
	}
	all, err := q.loadTrashItems()
	if err != nil {
		return err
	}
	i := slices.IndexFunc(all, func(item trashItem) bool { return strings.HasSuffix(rest, item.suffix()) })
	if i < 0 {
		return space.ErrNotFound
	}
	switch item := all[i]; q.r.Method {
	case "PROPFIND":
		return q.propfindTrashItem(root+"/trash/", item)
	case "MOVE":
		_, err := item.mount.Files.RestoreFromTrash(q.r.Context(), item.NodeID, space.WriteOptions{})
		return q.respondCreated(err)
	case http.MethodDelete:
		if item.mount.IsAlbum() { // others may want to restore it
			return statusError(http.StatusForbidden)
		}
		return q.servePurge(item.NodeID)
	}
	return statusError(http.StatusMethodNotAllowed)
}

func (q *request) serveTrashRoot(dir string) error {
	switch q.r.Method {
	case http.MethodDelete:
		return q.servePurge(catalog.RootNodeID)
	case "PROPFIND":
		return q.listTrash(dir)
	}
	return statusError(http.StatusMethodNotAllowed)
}

func (q *request) servePurge(node catalog.NodeID) error {
	if err := q.cfg.PurgeTrash(q.r.Context(), q.user, node); err != nil && !errors.Is(err, space.ErrNotFound) {
		return err
	}
	q.w.WriteHeader(http.StatusNoContent)
	return nil
}

func (q *request) listTrash(dir string) error {
	asked, withChildren, err := q.parsePropfind()
	if err == nil {
		err = q.admitListing(syncguard.RegularListing)
	}
	var all []trashItem
	if err == nil && withChildren {
		all, err = q.loadTrashItems()
	}
	if err != nil {
		return err
	}
	a := davxml.BeginMultistatus(q.w, asked)
	kind := davxml.Name(davxml.NamespaceDAV, "resourcetype")
	a.WriteResponse(dir, []xml.Name{kind}, func(n xml.Name) (string, bool) { return "<d:collection/>", n == kind })
	q.writeTrashItems(a, dir, all...)
	return nil
}

func (q *request) propfindTrashItem(dir string, item trashItem) error {
	asked, withChildren, err := q.parsePropfind()
	if err == nil && withChildren && item.IsDir {
		err = errListTrashedFolder
	}
	if err == nil {
		q.writeTrashItems(davxml.BeginMultistatus(q.w, asked), dir, item)
	}
	return err
}

// writeTrashItems adds trash items to a multistatus response and ends the response.
func (q *request) writeTrashItems(a *davxml.MultistatusWriter, dir string, all ...trashItem) {
	l := propResolver{request: q, loadStorageUsage: func() (space.Usage, error) { return space.Usage{}, nil }}
	defaults := defaultProps()
	for _, item := range all {
		a.WriteResponse(entryHref(dir+item.Name+item.suffix(), item.IsDir), defaults, func(n xml.Name) (string, bool) {
			switch n.Local {
			case "trashbin-filename":
				return davxml.EscapeText(item.Name), true
			case "trashbin-original-location":
				return davxml.EscapeText(item.originalLocation()), true
			case "trashbin-deletion-time":
				return formatInt(max(item.DeletedAt.Unix(), 0)), true
			case "has-preview":
				return "false", true
			}
			return l.propValue(item.mount.NewEntry(item.Info), n)
		})
	}
	a.End()
}
