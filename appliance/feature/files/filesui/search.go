package filesui

import (
	"context"
	"slices"
	"time"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/files/space"
	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/visibility"
)

const (
	maxSearchResults       = 5000 // in the space that the user is browsing
	maxSharedFolderResults = 200  // in each shared folder that is searched along with the user's own files
	// sharedSearchTimeout is how long a search waits for shared folders.
	sharedSearchTimeout = 1500 * time.Millisecond
	// Shared folders are searched sharedSearchConcurrency at a time. A search that takes longer than
	// slowSearchDelay no longer holds up the others, because its folder is probably offline.
	sharedSearchConcurrency = 4
	slowSearchDelay         = 100 * time.Millisecond
)

// listing holds the sorted entries of a folder, or the sorted results of a search.
type listing struct {
	entries []space.Info
	// sharedFolderByEntry holds, for each search result, the shared folder in which it was found, or nil
	// for the requested space. The slice is nil for the entries of a folder.
	sharedFolderByEntry []*pathRequest
	mayHaveMore         bool   // the search may have more matches
	warning             string // says which shared folders could not be searched
	// rootDigest is set by loadRecent to the digest of the state that it read, or to zero if that is unknown.
	rootDigest catalog.Digest
}

// search searches the requested space. A search of the user's own files also covers the user's
// shared folders.
func (p pathRequest) search(query string, by sortOrder) (found listing, err error) {
	if found.entries, found.mayHaveMore, err = p.fs.Search(p.R.Context(), query, maxSearchResults); err != nil {
		return found, err
	}
	found.entries = withoutHiddenPhotos(found.entries)
	found.sharedFolderByEntry = make([]*pathRequest, len(found.entries))
	if p.isPersonalSpace() {
		p.addFromSharedFolders(&found, p.mayContain(query), searchFor(query))
	}
	found.keep(sortedIndexes(found.entries, by))
	return found, nil
}

// mayContain returns a filter that skips the shares whose names are known not to match a query.
func (p pathRequest) mayContain(query string) func(album.Summary) bool {
	if p.cfg.Albums == nil {
		return nil // there are no shared folders to filter
	}
	wanted := collation.ParseQuery(query)
	finder := p.cfg.Albums.NewShareFinder()
	return func(s album.Summary) bool { return finder.MayMatch(s, wanted) }
}

func withoutHiddenPhotos(entries []space.Info) []space.Info {
	return slices.DeleteFunc(entries, func(i space.Info) bool { return visibility.IsConcealed(i.Props) })
}

// folderQuery returns the matching entries of the shared folder in, and whether there may be more.
type folderQuery func(ctx context.Context, in *pathRequest) ([]space.Info, bool, error)

func searchFor(text string) folderQuery {
	return func(ctx context.Context, in *pathRequest) ([]space.Info, bool, error) {
		return in.fs.Search(ctx, text, maxSharedFolderResults)
	}
}

// addFromSharedFolders adds the matches in those of the user's shared folders that isWanted selects
// to found, and a warning about the folders that could not be searched.
func (p pathRequest) addFromSharedFolders(found *listing, isWanted func(album.Summary) bool, query folderQuery) {
	found.sharedFolderByEntry = make([]*pathRequest, len(found.entries))
	folders, err := p.listSharedFolders(isWanted)
	if err != nil {
		found.warning = p.Translate("files.unsearched.all")
		return
	}
	var unsearched []string
	for i, r := range p.searchSharedFolders(folders, query) {
		if r.folderRoot == nil {
			unsearched = append(unsearched, p.Translate("files.unsearched.name", "name", folders[i].Title))
		} else {
			r.folderRoot.sharedStars = p.sharedStars
		}
		for _, info := range r.entries {
			found.entries, found.sharedFolderByEntry = append(found.entries, info), append(found.sharedFolderByEntry, r.folderRoot)
		}
		found.mayHaveMore = found.mayHaveMore || r.mayHaveMore
	}
	if len(unsearched) > 0 {
		found.warning = p.Translate("files.unsearched", "n", len(unsearched), "names", p.Translator.JoinList(unsearched))
	}
}

// sharedFolderMatches holds the matches in one shared folder.
type sharedFolderMatches struct {
	folderRoot  *pathRequest // the root of the folder, or nil if it could not be searched
	entries     []space.Info
	mayHaveMore bool
}

// searchSharedFolders returns one result for each folder. It returns within sharedSearchTimeout.
func (r *pageRequest) searchSharedFolders(folders []album.Album, query folderQuery) []sharedFolderMatches {
	ctx, cancel := context.WithTimeout(r.R.Context(), sharedSearchTimeout)
	defer cancel()
	slots := make(chan struct{}, sharedSearchConcurrency)
	answers := make([]chan sharedFolderMatches, len(folders))
	for i := range folders {
		select {
		case slots <- struct{}{}:
		case <-ctx.Done():
			continue
		}
		answers[i] = make(chan sharedFolderMatches, 1)
		slow := time.AfterFunc(slowSearchDelay, func() { <-slots })
		go func() {
			answers[i] <- r.searchSharedFolder(ctx, &folders[i], query)
			if slow.Stop() {
				<-slots
			}
		}()
	}
	results := make([]sharedFolderMatches, len(folders))
	for i, answer := range answers {
		select {
		case results[i] = <-answer:
		case <-ctx.Done():
			if len(answer) > 0 { // this folder answered while an earlier one used up the time
				results[i] = <-answer
			}
		}
	}
	return results
}

func (r *pageRequest) searchSharedFolder(ctx context.Context, a *album.Album, query folderQuery) sharedFolderMatches {
	fs, err := r.cfg.SpaceOpener.Space(ctx, r.UserSession.Account, a.SpaceName)
	if err != nil {
		return sharedFolderMatches{}
	}
	in := &pathRequest{pageRequest: r, spaceName: a.SpaceName, path: "/", fs: fs, album: a}
	entries, more, err := query(ctx, in)
	if err != nil {
		return sharedFolderMatches{}
	}
	return sharedFolderMatches{in, withoutHiddenPhotos(entries), more}
}

// newListingRow returns the row for entry i of l.
func (p pathRequest) newListingRow(l listing, i int) entryRow {
	if l.sharedFolderByEntry == nil || l.sharedFolderByEntry[i] == nil {
		return p.newEntryRow(l.entries[i], l.sharedFolderByEntry != nil)
	}
	in := l.sharedFolderByEntry[i]
	row := in.newEntryRow(l.entries[i], true)
	if dir, _ := space.Split(l.entries[i].Path); dir != "/" {
		row.ParentName = in.rootTitle() + row.ParentName
	}
	if isRoot := l.entries[i].Path == "/"; isRoot || row.IsSharedFile {
		users, _ := in.cfg.Albums.Users() // a listing is still useful without user names
		row.ParentName = in.Translate("album.whose", "name", users.DisplayNames[in.album.OwnerID])
		row.ReadOnly, row.ListingURL = true, ""
	}
	return row
}
