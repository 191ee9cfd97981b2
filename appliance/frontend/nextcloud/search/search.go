// Package search answers the basicsearch of RFC 5323 as far as the apps ask it: by type, time, name,
// file id and favourite. The catalog narrows down; then each file is held against the whole condition.
package search

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/davxml"
	"redhen/appliance/frontend/nextcloud/mounts"
	"redhen/raftnode/fsm/catalog"
)

// maxFound bounds an answer; the phones ask for the next page by the time of the last file.
const maxFound = 10_000

// Search is one question.
type Search struct {
	// Scope is the href of the folder, as the app wrote it.
	Scope string
	Asked davxml.Asked
	// Shallow: only what is in the folder itself.
	Shallow bool

	where       condition
	oldestFirst bool
	skip, limit int
}

// errUnknown refuses what no app is known to ask.
func errUnknown() error { return &davxml.Refusal{Status: http.StatusBadRequest} }

// Read reads a searchrequest.
func Read(request *davxml.Element) (*Search, error) {
	basic := request.Child(davxml.DAV, "basicsearch")
	scope := basic.Child(davxml.DAV, "from").Child(davxml.DAV, "scope")
	where, err := read(basic.Child(davxml.DAV, "where").First())
	if err != nil || scope == nil {
		return nil, errUnknown()
	}
	s := &Search{
		Scope: scope.Child(davxml.DAV, "href").Text(), Asked: davxml.AskedIn(basic.Child(davxml.DAV, "select")),
		where: where, Shallow: scope.Child(davxml.DAV, "depth").Text() == "1", limit: maxFound,
	}
	order := basic.Child(davxml.DAV, "orderby").Child(davxml.DAV, "order")
	s.oldestFirst = order != nil && order.Child(davxml.DAV, "descending") == nil
	limit := basic.Child(davxml.DAV, "limit")
	if n, err := strconv.Atoi(limit.Child(davxml.DAV, "nresults").Text()); err == nil && n > 0 {
		s.limit = min(n, maxFound)
	}
	if n, err := strconv.Atoi(limit.Child("https://github.com/icewind1991/SearchDAV/ns", "firstresult").Text()); err == nil {
		s.skip = min(max(n, 0), 100*maxFound)
	}
	return s, nil
}

// Favourites is the search for all that has a star.
func Favourites(asked davxml.Asked) *Search {
	return &Search{Asked: asked, where: favourite(true), limit: maxFound}
}

// In returns what is found below a clean path of one space, by its time: all that Page may need.
func (s *Search) In(ctx context.Context, in mounts.Mount, dir string) (found []space.Info, err error) {
	var hearts map[catalog.NodeID]bool
	if in.Hearts != nil {
		if hearts, err = in.Hearts.Given(ctx); err != nil {
			return nil, err
		}
	}
	enough := s.skip + s.limit
	for info, err := range s.candidates(ctx, in, dir, hearts) {
		if err != nil {
			return nil, err
		}
		if in.IsAlbum() {
			info = mounts.Starred(info, hearts)
		}
		if in, _ := space.Split(info.Path); !space.Within(in, dir) || s.Shallow && in != dir || !s.where.holds(info) {
			continue
		}
		if found = append(found, info); len(found) == enough && !s.oldestFirst {
			break
		}
		if len(found) == 2*enough {
			found = slices.Delete(found, 0, enough)
		}
	}
	if s.oldestFirst {
		slices.Reverse(found)
	}
	return found, nil
}

// Page returns those that are asked for, of what In has found in one space after the other.
func (s *Search) Page(found []mounts.Entry) []mounts.Entry {
	if len(found) > 0 && found[0].In.Space != found[len(found)-1].In.Space {
		slices.SortStableFunc(found, func(a, b mounts.Entry) int {
			if s.oldestFirst {
				return a.ModTime.Compare(b.ModTime)
			}
			return b.ModTime.Compare(a.ModTime)
		})
	}
	return found[min(s.skip, len(found)):min(s.skip+s.limit, len(found))]
}

// candidates goes through all that may be found, the newest first.
func (s *Search) candidates(ctx context.Context, in mounts.Mount, dir string, hearts map[catalog.NodeID]bool) iter.Seq2[space.Info, error] {
	var some []space.Info
	var err error
	add := func(one space.Info, why error) {
		if why == nil {
			some = append(some, one)
		} else if !errors.Is(why, space.ErrNotFound) {
			err = why
		}
	}
	switch w := s.where; {
	case w.id != "":
		add(in.ByID(ctx, w.id))
	case w.prop != "" && in.IsAlbum():
		for node := range hearts {
			add(in.Files.Locate(ctx, node[:]))
		}
	case strings.TrimSpace(w.text) != "":
		some, _, err = in.Files.Search(ctx, w.text, maxFound)
	default:
		return in.Files.Find(ctx, dir, catalog.Query{Endings: w.endings, From: w.from, Until: w.until, Prop: w.prop, Dirs: w.endings == nil})
	}
	slices.SortFunc(some, func(a, b space.Info) int { return cmp.Or(b.ModTime.Compare(a.ModTime), cmp.Compare(a.Path, b.Path)) })
	return func(yield func(space.Info, error) bool) {
		if err != nil {
			yield(space.Info{}, err)
		}
		for _, info := range some {
			if !yield(info, nil) {
				return
			}
		}
	}
}
