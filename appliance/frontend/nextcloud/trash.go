package nextcloud

import (
	"encoding/xml"
	"errors"
	"net/http"
	"slices"
	"strings"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/davxml"
	"redhen/appliance/frontend/nextcloud/syncguard"
	"redhen/raftnode/fsm/catalog"
)

// maxTrash is how many removed things an app is shown: the latest.
const maxTrash = 5000

// errRemovedFolder: a removed folder is one thing, until it is back.
var errRemovedFolder = errors.New("cloud: a removed folder is not opened")

// trash answers for what was removed: …/trash lists it, a MOVE brings a thing back, and DELETE ends it.
func (q *request) trash() error {
	root, rest, err := q.own(trashRoot, q.path)
	if err != nil || !space.Within("/"+rest, "/trash") {
		return space.ErrNotFound
	}
	if rest == "trash" {
		return q.wholeTrash(root + "/trash/")
	}
	all, err := q.removed()
	if err != nil {
		return err
	}
	i := slices.IndexFunc(all, func(g space.Gone) bool { return strings.HasSuffix(rest, q.trashEnding(g)) })
	if i < 0 {
		return space.ErrNotFound
	}
	switch g := all[i]; q.r.Method {
	case "PROPFIND":
		return q.removedThing(root+"/trash/", g)
	case "MOVE":
		_, err := q.who.Files.Undo(q.r.Context(), g.Node, space.WriteOptions{})
		return q.created(err)
	case http.MethodDelete:
		return q.purge(g.Node)
	}
	return refused(http.StatusMethodNotAllowed)
}

func (q *request) wholeTrash(dir string) error {
	switch q.r.Method {
	case http.MethodDelete:
		return q.purge(catalog.Root)
	case "PROPFIND":
		return q.listTrash(dir)
	}
	return refused(http.StatusMethodNotAllowed)
}

func (q *request) purge(node catalog.NodeID) error {
	if err := q.cfg.Purge(q.r.Context(), q.who, node); err != nil && !errors.Is(err, space.ErrNotFound) {
		return err
	}
	q.w.WriteHeader(http.StatusNoContent)
	return nil
}

func (q *request) removed() (all []space.Gone, _ error) {
	for cursor := ""; ; {
		page, next, err := q.who.Files.Removed(q.r.Context(), cursor, 1000)
		if all, cursor = append(all, page...), next; err != nil || next == "" || len(all) >= maxTrash {
			return all, err
		}
	}
}

// trashEnding tells removed things of one name apart.
func (q *request) trashEnding(g space.Gone) string { return ".d" + q.in.ID(g.Node) }

func (q *request) listTrash(dir string) error {
	asked, inside, err := q.propfind()
	if err == nil {
		err = q.admit(syncguard.List)
	}
	var all []space.Gone
	if err == nil && inside {
		all, err = q.removed()
	}
	if err != nil {
		return err
	}
	a := davxml.Begin(q.w, asked)
	kind := davxml.Name(davxml.DAV, "resourcetype")
	a.Response(dir, []xml.Name{kind}, func(n xml.Name) (string, bool) { return "<d:collection/>", n == kind })
	q.tellRemoved(a, dir, all...)
	return nil
}

func (q *request) removedThing(dir string, g space.Gone) error {
	asked, inside, err := q.propfind()
	if err == nil && inside && g.Dir {
		err = errRemovedFolder
	}
	if err == nil {
		q.tellRemoved(davxml.Begin(q.w, asked), dir, g)
	}
	return err
}

// tellRemoved ends an answer with removed things.
func (q *request) tellRemoved(a *davxml.Answer, dir string, all ...space.Gone) {
	l := listing{request: q, usage: func() (space.Usage, error) { return space.Usage{}, nil }}
	usual := usualProps()
	for _, g := range all {
		a.Response(hrefOf(dir+g.Name+q.trashEnding(g), g.Dir), usual, func(n xml.Name) (string, bool) {
			switch n.Local {
			case "trashbin-filename":
				return davxml.Text(g.Name), true
			case "trashbin-original-location":
				in, _ := space.Split(g.Path)
				return davxml.Text(space.Join(in, g.Name)[1:]), true
			case "trashbin-deletion-time":
				return number(max(g.At.Unix(), 0)), true
			case "has-preview":
				return "false", true
			}
			return l.prop(q.in.Entry(g.Info), n)
		})
	}
	a.End()
}
