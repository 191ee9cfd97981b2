package filesui

import (
	"cmp"
	"context"
	"net/url"
	"slices"
	"strings"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/media/filetype"
	"redhen/appliance/media/photometa"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/visibility"
)

// These values of the query parameter "view" list entries from all of the user's own and shared
// folders.
const (
	viewRecent  = "recent"
	viewStarred = "starred"
)

const (
	maxRecentDocuments = 100
	maxRecentPhotos    = 20              // photos and videos, which would otherwise crowd out all documents
	recentWait         = 5 * time.Second // how long the page waits for the list
)

// requestedView returns viewRecent, viewStarred, or "" for an ordinary listing or a search.
func (p pathRequest) requestedView() string {
	params := p.R.URL.Query()
	if v := params.Get("view"); (v == viewRecent || v == viewStarred) && p.isPersonalSpace() && p.path == "/" && params.Get("q") == "" {
		return v
	}
	return ""
}

// listStarred returns the files and folders that have a star. Photos come last, because they
// include all favourites of the Photos tab.
func (p pathRequest) listStarred(by sortOrder) (found listing, _ error) {
	for info, err := range p.fs.Find(p.R.Context(), "/", catalog.FileQuery{RequiredProp: space.FavouriteProp, IncludeDirs: true}) {
		if err != nil {
			return found, err
		}
		if isStarred(info) && !visibility.IsConcealed(info.Props) {
			found.entries = append(found.entries, info)
		}
	}
	p.addSharedStarred(&found)
	order, rank := sortedIndexes(found.entries, by), map[bool]int{true: 1}
	slices.SortStableFunc(order, func(a, b int) int {
		return rank[photometa.IsPhotoOrVideo(found.entries[a].Name)] - rank[photometa.IsPhotoOrVideo(found.entries[b].Name)]
	})
	found.keep(order)
	return found, nil
}

// isStarred reports whether an entry has the mark that the Nextcloud apps show as a star, and Photos
// as a heart. The value of the property follows a line of XML attributes.
func isStarred(info space.Info) bool {
	_, value, _ := strings.Cut(string(info.Props[space.FavouriteProp]), "\n")
	value = strings.TrimSpace(value)
	return value == "1" || value == "true"
}

// handleStar adds or removes the star of an entry, and returns to the page that the user was on.
func (p pathRequest) handleStar(on bool) error {
	key := "star.removed"
	if on {
		key = "star.added"
	}
	if err := p.setStar(on); err != nil {
		return err
	}
	p.clearCaches()
	dir, name := space.Split(p.path)
	n := page.Flash{Text: p.Translate(key, "name", cmp.Or(name, p.rootTitle())), Link: "/files/" + url.PathEscape(p.UserSession.LoginName) + "?view=" + viewStarred, LinkText: p.Translate("files.view.starred")}
	back, err := url.Parse(p.ReturnURI())
	if err != nil || !strings.HasPrefix(back.Path, "/files/") {
		return p.redirectToEntry(dir, name, n)
	}
	params := back.Query()
	params.Del("m") // the previous flash message
	params.Del("do")
	back.RawQuery = params.Encode()
	p.RedirectFlash(back.RequestURI(), n)
	return nil
}

// listRecent returns the files that were added or changed last.
func (p pathRequest) listRecent() (listing, error) {
	ctx, cancel := context.WithTimeout(p.R.Context(), recentWait)
	defer cancel()
	found, err := p.ownRecent.GetOrLoad(ctx, p.fs, p.loadOwnRecent)
	if err != nil && ctx.Err() != nil {
		return listing{warning: p.Translate("files.view.recent.slow")}, nil
	}
	if err == nil {
		p.addSharedRecent(&found)
	}
	return found, err
}

// loadRecent reads every folder, because [space.FS.Find] knows only modification times, and an old
// document keeps its modification time when it is uploaded.
func loadRecent(ctx context.Context, fs *space.FS) (found listing, _ error) {
	root, err := fs.Stat(ctx, "/")
	if err != nil {
		return found, err
	}
	read := fs.BeginRead(root)
	for dirs := []string{"/"}; len(dirs) > 0; dirs = dirs[1:] {
		entries, err := fs.List(ctx, dirs[0])
		if err != nil && !isConcurrentChange(err) {
			return found, err
		}
		for _, info := range entries {
			switch {
			case !mayBeRecent(info):
			case info.IsDir:
				dirs = append(dirs, info.Path)
			default:
				info.ModTime = lastChange(info)
				if found.entries = append(found.entries, info); len(found.entries) > 10*maxRecentDocuments {
					keepNewest(&found)
				}
			}
		}
	}
	keepNewest(&found)
	found.rootDigest = read.ConfirmedDigest(ctx)
	return found, nil
}

// mayBeRecent reports whether Recent lists a file, or looks into a folder.
func mayBeRecent(info space.Info) bool {
	if info.Name[0] == '.' || filetype.IsSystemFile(info.Name) || visibility.SectionOf(info.Props) != photometa.Visible {
		return false
	}
	return info.Path != "/"+space.CalendarsFolder && info.Path != "/"+space.ContactsFolder
}

// lastChange returns when a file was added or modified, whichever is later.
func lastChange(info space.Info) time.Time {
	if info.CreatedAt.After(info.ModTime) {
		return info.CreatedAt
	}
	return info.ModTime
}

// loadOwnRecent is like loadRecent for the user's own space, but reads only what has changed.
func (p *Pages) loadOwnRecent(ctx context.Context, fs *space.FS) (found listing, _ error) {
	ranked := newRecentRanking(0)
	rank := func(dir *tableFolder) bool {
		if dir.isRecent {
			ranked.addAll(dir, dir.recentCandidates())
		}
		return dir.isRecent
	}
	if err := p.fileTables.read(ctx, fs, func(root *tableFolder) { root.walk(rank) }); err != nil {
		return found, err
	}
	newest, hasMore := ranked.finish()
	found.mayHaveMore = hasMore
	results, errs := space.WriteConcurrently(newest, func(file rankedFile) (r space.WriteResult, err error) {
		r.Info, err = fs.Stat(ctx, space.Join(file.dir, file.name)) // each may take a round trip to another house
		return r, err
	})
	for i, result := range results {
		switch info := result.Info; {
		case isConcurrentChange(errs[i]):
		case errs[i] != nil:
			return found, errs[i]
		case !info.IsDir && mayBeRecent(info):
			info.ModTime = lastChange(info)
			found.entries = append(found.entries, info)
		}
	}
	keepNewest(&found)
	return found, nil
}

// keepNewest sorts the entries, newest first, and drops those beyond the limits.
func keepNewest(l *listing) {
	order := make([]int, len(l.entries))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return l.entries[b].ModTime.Compare(l.entries[a].ModTime) })
	room := map[bool]int{false: maxRecentDocuments, true: maxRecentPhotos}
	order = slices.DeleteFunc(order, func(i int) bool {
		isPhoto := photometa.IsPhotoOrVideo(l.entries[i].Name)
		room[isPhoto]--
		l.mayHaveMore = l.mayHaveMore || room[isPhoto] < 0
		return room[isPhoto] < 0
	})
	l.keep(order)
}
