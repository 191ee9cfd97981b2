package cloud

import (
	"context"
	"encoding/xml"
	"errors"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"redhen/appliance/cloud/davxml"
	"redhen/appliance/cloud/search"
	"redhen/appliance/cloud/seen"
	"redhen/appliance/space"
)

// list answers a PROPFIND.
func (q *request) list(root, p string) error {
	asked, inside, err := q.propfind()
	if err != nil {
		return err
	}
	if err := q.admit(q.purpose(asked, inside)); err != nil {
		return err
	}
	// First the folder: with an ETag newer than its list, an app would never ask again.
	info, err := q.who.Files.Stat(q.r.Context(), p)
	if errors.Is(err, space.ErrNotDirectory) {
		err = space.ErrNotFound
	}
	var members []space.Info
	if err == nil && inside && info.Dir {
		members, err = q.who.Files.List(q.r.Context(), p)
	}
	if err != nil {
		return err
	}
	return q.tell(root, asked, slices.Insert(members, 0, info))
}

// purpose says what the app does with a list.
func (q *request) purpose(asked davxml.Asked, inside bool) seen.Ask {
	switch {
	case !seen.Desktop(q.r):
		return seen.List
	case !inside:
		return seen.Glance
	case slices.Contains(asked.Names, davxml.Name(davxml.OwnCloud, "data-fingerprint")):
		return seen.Top
	}
	return seen.List
}

// search answers a SEARCH: the phones' page of photos, among others.
func (q *request) search() error {
	body, err := davxml.Read(q.r.Body)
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
	if _, err := q.who.Files.Stat(q.r.Context(), dir); err != nil { // the apps write it as it is, the RFC escaped
		if plain, err := url.PathUnescape(dir); err == nil {
			dir = plain
		}
	}
	return q.find(s, root, dir)
}

// favourites answers the REPORT by which the iPhone asks for them.
func (q *request) favourites(root, dir string) error {
	body, err := davxml.Read(q.r.Body)
	if err != nil {
		return err
	}
	if body.Child(davxml.OwnCloud, "filter-rules").Child(davxml.OwnCloud, "favorite") == nil {
		return &davxml.Refusal{Status: http.StatusForbidden, Condition: "<d:supported-report/>"}
	}
	return q.find(search.Favourites(davxml.AskedIn(body)), root, dir)
}

func (q *request) find(s *search.Search, root, dir string) error {
	dir, err := space.Clean(dir)
	if err != nil {
		return err
	}
	if err := q.admit(seen.List); err != nil {
		return err
	}
	found, err := s.In(q.r.Context(), search.Files{FS: q.who.Files, ByID: q.byID}, dir)
	if err != nil {
		return err
	}
	return q.tell(root, s.Asked, found)
}

// countPatience bounds the adding up of folders for one list: a box without a copy asks another house for each.
const countPatience = 3 * time.Second

// tell answers with the properties of files.
func (q *request) tell(root string, asked davxml.Asked, infos []space.Info) error {
	ctx, end := context.WithTimeout(q.r.Context(), countPatience)
	defer end()
	l := listing{request: q, sizes: map[string]int64{}, usage: sync.OnceValues(func() (space.Usage, error) { return q.who.Files.Usage(ctx) })}
	for _, info := range infos {
		if info.Dir && slices.Contains(asked.Names, davxml.Name(davxml.OwnCloud, "size")) {
			if size, err := q.who.Files.Size(ctx, info.Path); err == nil { // the list matters more
				l.sizes[info.Path] = size
			}
		}
	}
	a := davxml.Begin(q.w, asked)
	usual := usualProps()
	for _, info := range infos {
		a.Response(hrefOf(root+info.Path, info.Dir), usual, func(n xml.Name) (string, bool) { return l.prop(info, n) })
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
