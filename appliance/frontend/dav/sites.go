package dav

import (
	"slices"
	"strings"
	"time"

	"redhen/appliance/feature/album"
	"redhen/appliance/feature/site"
)

// Sites finds the websites of the circle; site.Sites does.
type Sites interface {
	All() ([]site.Site, error)
	Named(name string) (site.Site, error)
}

// shared is an album or a site as a folder below the door's prefix.
type shared struct {
	folder, space string
	created       time.Time
	site          bool
}

// shared returns the albums and sites of the account. Where one of each has the same name, the older
// keeps it: a program that writes there must not find itself in another space one day.
func (q *request) shared() (all []shared, err error) {
	var albums []album.Album
	var sites []site.Site
	if q.h.cfg.Albums != nil {
		albums, err = q.h.cfg.Albums.Of(q.account)
	}
	if q.h.cfg.Sites != nil && err == nil {
		sites, err = q.h.cfg.Sites.All()
	}
	for _, a := range albums {
		all = append(all, shared{a.Folder, a.Name, a.Created, false})
	}
	for _, s := range sites {
		if !s.MadeBy(q.account) || !s.Ended.IsZero() {
			continue
		}
		one := shared{s.Name, s.Name, s.Created, true}
		if i := slices.IndexFunc(all, func(a shared) bool { return strings.EqualFold(a.folder, s.Name) }); i >= 0 && all[i].created.After(s.Created) {
			all[i].folder += " (album)"
		} else if i >= 0 {
			one.folder += " (site)"
		}
		all = append(all, one)
	}
	return all, err
}

func (q *request) isSite(name string) bool {
	if q.h.cfg.Sites == nil {
		return false
	}
	_, err := q.h.cfg.Sites.Named(name)
	return err == nil
}
