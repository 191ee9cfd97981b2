package nextcloud

import (
	"context"
	"encoding/xml"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/davxml"
	"redhen/appliance/frontend/nextcloud/mounts"
	"redhen/appliance/frontend/nextcloud/syncguard"
)

// list answers a PROPFIND.
func (q *request) list(root, p string) error {
	asked, inside, err := q.propfind()
	if err != nil {
		return err
	}
	if q.visit != nil && inside && q.atTop(p) {
		q.tree.Visit(q.visit)
	}
	if err := q.admit(q.purpose(asked, inside)); err != nil {
		return err
	}
	list, err := q.entries(p, mounts.Wish{Inside: inside, Sizes: wantsSizes(asked)})
	if err != nil {
		return err
	}
	if slices.Contains(asked.Names, star()) {
		q.addStars(list)
	}
	return q.tell(root, asked, list)
}

// atTop reports whether a path of the request's space is the folder in which the albums stand. For rclone they do not:
// it is told to make a folder equal to another, and would empty them for everybody. By their names it reaches them.
func (q *request) atTop(p string) bool {
	return p == "/" && !q.in.IsAlbum() && !strings.HasPrefix(q.r.UserAgent(), "rclone/")
}

func (q *request) entries(p string, w mounts.Wish) ([]mounts.Entry, error) {
	if q.atTop(p) {
		return q.tree.Top(q.r.Context(), w, q.cfg.Now())
	}
	return q.in.List(q.r.Context(), p, w)
}

func wantsSizes(asked davxml.Asked) bool {
	return slices.Contains(asked.Names, davxml.Name(davxml.OwnCloud, "size"))
}

// purpose says what the app does with a list.
func (q *request) purpose(asked davxml.Asked, inside bool) syncguard.Ask {
	switch {
	case !syncguard.Desktop(q.r):
		return syncguard.List
	case !inside:
		return syncguard.Glance
	case slices.Contains(asked.Names, davxml.Name(davxml.OwnCloud, "data-fingerprint")):
		return syncguard.Top
	}
	return syncguard.List
}

// roomPatience bounds the counting of the room for one list.
const roomPatience = 3 * time.Second

// tell answers with the properties of files.
func (q *request) tell(root string, asked davxml.Asked, list []mounts.Entry) error {
	ctx, end := context.WithTimeout(q.r.Context(), roomPatience)
	defer end()
	l := listing{request: q, usage: sync.OnceValues(func() (space.Usage, error) { return q.in.Files.Usage(ctx) })}
	a := davxml.Begin(q.w, asked)
	usual := usualProps()
	for _, e := range list {
		a.Response(hrefOf(root+e.Place(), e.Dir), usual, func(n xml.Name) (string, bool) { return l.prop(e, n) })
	}
	a.End()
	return nil
}

// hrefOf ends the path of a folder with one slash.
func hrefOf(p string, dir bool) string {
	if dir {
		return strings.TrimSuffix(p, "/") + "/"
	}
	return p
}

func number(n int64) string { return strconv.FormatInt(n, 10) }
