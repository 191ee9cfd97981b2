package nextcloud

import (
	"context"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/davxml"
	"redhen/appliance/frontend/nextcloud/mounts"
	"redhen/appliance/frontend/nextcloud/search"
	"redhen/appliance/frontend/nextcloud/syncguard"
)

// search answers a SEARCH: the phones' page of photos, among others.
func (q *request) search() error {
	body, err := davxml.Read(q.r)
	if err != nil {
		return err
	}
	s, err := search.Read(body)
	if err != nil {
		return err
	}
	root, dir, err := q.own(filesRoot, path.Join(davRoot, strings.TrimPrefix(s.Scope, davRoot)))
	if err != nil {
		return err
	}
	if plain, err := url.PathUnescape(dir); err == nil && plain != dir && !q.has(dir) { // the apps write it as it is, the RFC escaped
		dir = plain
	}
	if dir, err = q.enter(dir); err != nil {
		return err
	}
	return q.find(s, root, dir)
}

func (q *request) has(p string) bool {
	in, p, err := q.place(p)
	if err == nil {
		_, err = in.Files.Stat(q.r.Context(), p)
	}
	return err == nil
}

// favourites answers the REPORT by which the iPhone asks for them.
func (q *request) favourites(root, dir string) error {
	body, err := davxml.Read(q.r)
	if err != nil {
		return err
	}
	if body.Child(davxml.OwnCloud, "filter-rules").Child(davxml.OwnCloud, "favorite") == nil {
		return &davxml.Refusal{Status: http.StatusForbidden, Condition: "<d:supported-report/>"}
	}
	return q.find(search.Favourites(davxml.AskedIn(body)), root, dir)
}

// find looks below a folder of the request's space; from the top one also in the albums.
func (q *request) find(s *search.Search, root, dir string) error {
	if err := q.admit(syncguard.List); err != nil {
		return err
	}
	in := func(ctx context.Context, m mounts.Mount) ([]space.Info, error) { return s.In(ctx, m, dir) }
	found, err := q.gather(q.atTop(dir) && !s.Shallow, in)
	if err != nil {
		return err
	}
	if found = s.Page(found); wantsSizes(s.Asked) {
		mounts.Count(q.r.Context(), found)
	}
	return q.tell(root, s.Asked, found)
}

// searchPatience is how long a search waits for albums.
const searchPatience = 5 * time.Second

// gather returns what look finds in the request's space, and in those albums that answer.
func (q *request) gather(albums bool, look func(context.Context, mounts.Mount) ([]space.Info, error)) ([]mounts.Entry, error) {
	all := []mounts.Mount{q.in}
	found, err := look(q.r.Context(), q.in)
	if err == nil && albums {
		var more []mounts.Mount
		more, err = q.tree.Albums(q.r.Context())
		all = append(all, more...)
	}
	if err != nil {
		return nil, err
	}
	lists := slices.Concat([][]space.Info{found}, make([][]space.Info, len(all)-1))
	mounts.Each(q.r.Context(), searchPatience, all[1:], func(ctx context.Context, i int) {
		lists[i+1], _ = look(ctx, all[i+1]) // the others matter more
	})
	var entries []mounts.Entry
	for i, list := range lists {
		for _, info := range list {
			entries = append(entries, all[i].Entry(info))
		}
	}
	return entries, nil
}
