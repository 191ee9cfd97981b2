// Package search implements the part of WebDAV basicsearch (RFC 5323) that the Nextcloud apps use:
// search by media type, time, size, name, file ID and favourite. A query of the catalog, which is the
// index of a file tree, narrows down the candidates. Each candidate is then tested against the full
// condition.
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

	"redhen/appliance/feature/apps/nextcloud/mounts"
	"redhen/appliance/files/audience"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/dav/davxml"
	"redhen/appliance/media/photometa"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/visibility"
)

// maxResults is the maximum number of files in one search response. The phone apps get the next
// page by searching again, with the time of the last file that they received as the bound.
const maxResults = 10_000

// Query is a parsed search request.
type Query struct {
	// ScopeHref is the href of the folder to search, as the app sent it.
	ScopeHref      string
	RequestedProps davxml.PropRequest
	// Shallow limits the search to the direct children of the folder.
	Shallow bool

	where                     condition
	oldestFirst               bool
	resultOffset, resultLimit int
}

// errUnsupportedQuery returns the error for a query that no app is known to send.
func errUnsupportedQuery() error { return &davxml.StatusError{Status: http.StatusBadRequest} }

// Parse parses a searchrequest element.
func Parse(request *davxml.Element) (*Query, error) {
	basic := request.Child(davxml.NamespaceDAV, "basicsearch")
	scope := basic.Child(davxml.NamespaceDAV, "from").Child(davxml.NamespaceDAV, "scope")
	where, err := parseCondition(basic.Child(davxml.NamespaceDAV, "where").FirstChild())
	if err != nil || scope == nil {
		return nil, errUnsupportedQuery()
	}
	s := &Query{
		ScopeHref: scope.Child(davxml.NamespaceDAV, "href").Text(), RequestedProps: davxml.ParsePropRequest(basic.Child(davxml.NamespaceDAV, "select")),
		where: where, Shallow: scope.Child(davxml.NamespaceDAV, "depth").Text() == "1", resultLimit: maxResults,
	}
	order := basic.Child(davxml.NamespaceDAV, "orderby").Child(davxml.NamespaceDAV, "order")
	s.oldestFirst = order != nil && order.Child(davxml.NamespaceDAV, "descending") == nil
	limit := basic.Child(davxml.NamespaceDAV, "limit")
	if n, err := strconv.Atoi(limit.Child(davxml.NamespaceDAV, "nresults").Text()); err == nil && n > 0 {
		s.resultLimit = min(n, maxResults)
	}
	if n, err := strconv.Atoi(limit.Child("https://github.com/icewind1991/SearchDAV/ns", "firstresult").Text()); err == nil {
		s.resultOffset = min(max(n, 0), 100*maxResults)
	}
	return s, nil
}

// FavouritesQuery returns a query for all favourites.
func FavouritesQuery(asked davxml.PropRequest) *Query {
	return &Query{RequestedProps: asked, where: favouriteCondition(true), resultLimit: maxResults}
}

// SearchMount returns the files below the folder dir of one space that match the query, sorted by
// modification time. It may omit matches that come after the requested page, which Paginate would
// drop anyway.
func (q *Query) SearchMount(ctx context.Context, in mounts.Mount, dir string) (found []space.Info, err error) {
	if q.where.fileID != "" && !in.MayHaveID(q.where.fileID) {
		return nil, nil
	}
	var hearts map[catalog.NodeID]bool
	if in.FavoriteStore != nil {
		if hearts, err = in.FavoriteStore.HeartedFiles(ctx); err != nil {
			return nil, err
		}
	}
	needed := q.resultOffset + q.resultLimit
	leftOut := leftOutFolders{}
	for info, err := range q.candidates(ctx, in, dir, hearts) {
		if err != nil {
			return nil, err
		}
		if in.IsAlbum() {
			info = in.WithFavourite(info, hearts)
		}
		if in, _ := space.Split(info.Path); !space.IsWithin(in, dir) || q.Shallow && in != dir || q.excludes(info) {
			continue
		}
		isMatch, err := q.matches(ctx, in.Files, info)
		if err != nil {
			return nil, err
		}
		if !isMatch {
			continue
		}
		if q.isMediaView() && !in.IsAlbum() {
			isLeftOut, err := leftOut.contains(ctx, in.Files, info.Path)
			if err != nil {
				return nil, err
			}
			if isLeftOut {
				continue
			}
		}
		if found = append(found, info); len(found) == needed && !q.oldestFirst {
			break
		}
		if len(found) == 2*needed {
			found = slices.Delete(found, 0, needed)
		}
	}
	if q.oldestFirst {
		slices.Reverse(found)
	}
	return found, nil
}

// BoundsAfter returns what the results from further mounts must have in common to appear on the requested
// page, given the result of SearchMount for the first mount.
func (q *Query) BoundsAfter(first []space.Info) mounts.SearchBounds {
	bounds := mounts.SearchBounds{ModifiedFrom: q.where.modifiedFrom, OnlyFavourites: q.where.requiredProp == space.FavouriteProp}
	if q.oldestFirst || len(first) < q.resultOffset+q.resultLimit {
		return bounds
	}
	oldest := slices.MinFunc(first, func(a, b space.Info) int { return a.ModTime.Compare(b.ModTime) })
	bounds.ModifiedFrom = max(bounds.ModifiedFrom, oldest.ModTime.UnixMilli())
	return bounds
}

// matches reports whether a file or folder satisfies the query's condition.
func (q *Query) matches(ctx context.Context, files *space.FS, info space.Info) (_ bool, err error) {
	if info.IsDir && q.where.needsFolderSize {
		info.Size, err = files.Size(ctx, info.Path)
	}
	if errors.Is(err, space.ErrNotFound) { // the folder has just been moved or deleted
		return false, nil
	}
	return q.where.matches(info), err
}

// excludes reports whether the query leaves out a hidden or archived photo. An archived photo is left
// out only of the apps' media view, which searches by file type. A lookup by file ID finds any file.
func (q *Query) excludes(info space.Info) bool {
	v := visibility.SectionOf(info.Props)
	return q.where.fileID == "" && (v == photometa.Hidden || (v == photometa.Archived || info.IsReuploaded()) && q.isMediaView())
}

func (q *Query) isMediaView() bool {
	w := q.where
	return w.extensions != nil && w.nameQuery == "" && w.requiredProp == "" && w.fileID == ""
}

// leftOutFolders remembers which folders of a user's own space are left out of Photos.
type leftOutFolders map[string]bool

// contains reports whether the file at path is in such a folder.
func (known leftOutFolders) contains(ctx context.Context, fs *space.FS, path string) (bool, error) {
	dir, _ := space.Split(path)
	if isLeftOut, ok := known[dir]; ok {
		return isLeftOut, nil
	}
	chain, err := audience.ReadFolderChain(ctx, fs, fs.Account(), dir)
	if err != nil && !errors.Is(err, space.ErrNotFound) {
		return false, err
	}
	known[dir] = chain.IsLeftOut()
	return known[dir], nil
}

// Paginate returns the requested page of results. found is the concatenation of the results of
// SearchMount for each mount.
func (q *Query) Paginate(found []mounts.Entry) []mounts.Entry {
	if len(found) > 0 && found[0].Mount.SpaceID != found[len(found)-1].Mount.SpaceID {
		slices.SortStableFunc(found, func(a, b mounts.Entry) int {
			if q.oldestFirst {
				return a.ModTime.Compare(b.ModTime)
			}
			return b.ModTime.Compare(a.ModTime)
		})
	}
	return found[min(q.resultOffset, len(found)):min(q.resultOffset+q.resultLimit, len(found))]
}

// candidates iterates over all files of a space that may match the query, newest first. hearts is
// the set of files that the user has liked if the space is an album, where likes serve as
// favourites.
func (q *Query) candidates(ctx context.Context, in mounts.Mount, dir string, hearts map[catalog.NodeID]bool) iter.Seq2[space.Info, error] {
	var results []space.Info
	var err error
	add := func(info space.Info, lookupErr error) {
		if lookupErr == nil {
			results = append(results, info)
		} else if !errors.Is(lookupErr, space.ErrNotFound) {
			err = lookupErr
		}
	}
	switch w := q.where; {
	case w.fileID != "":
		add(in.FindByID(ctx, w.fileID))
	case w.requiredProp != "" && in.IsAlbum():
		for node := range hearts {
			add(in.Files.Locate(ctx, node[:]))
		}
		for info, err := range in.Files.Find(ctx, dir, catalog.FileQuery{RequiredProp: w.requiredProp, IncludeDirs: true}) {
			if !hearts[info.NodeID] {
				add(info, err)
			}
		}
	case strings.TrimSpace(w.nameQuery) != "":
		results, _, err = in.Files.Search(ctx, w.nameQuery, maxResults)
	default:
		return in.Files.Find(ctx, dir, catalog.FileQuery{Extensions: w.extensions, ModifiedFrom: w.modifiedFrom, ModifiedBefore: w.modifiedUntil, RequiredProp: w.requiredProp, IncludeDirs: w.extensions == nil})
	}
	slices.SortFunc(results, func(a, b space.Info) int { return cmp.Or(b.ModTime.Compare(a.ModTime), cmp.Compare(a.Path, b.Path)) })
	return func(yield func(space.Info, error) bool) {
		if err != nil {
			yield(space.Info{}, err)
		}
		for _, info := range results {
			if !yield(info, nil) {
				return
			}
		}
	}
}
