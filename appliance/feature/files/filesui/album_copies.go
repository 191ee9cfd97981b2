package filesui

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/files/audience"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
)

// maxConcurrentAlbumLookups is the number of albums that are searched for copies at the same time.
const maxConcurrentAlbumLookups = 8

// FollowRule says whether an action on a file reaches its copy in an album. It is
// [album.Album.FollowsDeletionOf] or [album.Album.FollowsHidingOf].
type FollowRule func(album.Album, space.Info) bool

// listAlbumsWithReaders returns the albums that may show copies of a user's files to other people. It
// leaves out those that skip selects.
func (p *Pages) listAlbumsWithReaders(q *page.Request, skip func(ident.ShardID) bool) ([]album.Album, error) {
	list, err := p.cfg.Albums.ListWithCopiesExcept(raftnode.WithFailFast(q.R.Context()), q.UserSession.Account, skip)
	return slices.DeleteFunc(list, func(a album.Album) bool {
		if len(a.Members) > 1 || a.OwnerID != q.UserSession.Account {
			return false
		}
		links, err := p.cfg.Albums.CountActiveLinks(a, q.Now())
		return links == 0 && err == nil
	}), err
}

// findCopyReaders returns who sees those copies of the user's own files in the albums that follow
// them, by the node ID of the file. After an error, the result covers the albums that have answered.
func (p *Pages) findCopyReaders(ctx context.Context, q *page.Request, files []space.Info, follows FollowRule) (map[catalog.NodeID]audience.Readers, error) {
	if len(files) == 0 {
		return nil, nil
	}
	originals := album.NewOriginals(files)
	albums, listErr := p.listAlbumsWithReaders(q, func(id ident.ShardID) bool {
		return p.isKnownToLackCopies(id, q.UserSession.Account, originals)
	})
	var mu sync.Mutex
	all := map[catalog.NodeID]audience.Readers{}
	var group errgroup.Group
	group.SetLimit(maxConcurrentAlbumLookups)
	for _, a := range albums {
		group.Go(func() error {
			if !slices.ContainsFunc(files, func(file space.Info) bool { return follows(a, file) }) {
				return nil
			}
			found, err := p.findCopyReadersIn(ctx, a, q.UserSession.Account, files, follows)
			mu.Lock()
			defer mu.Unlock()
			for node, readers := range found {
				all[node] = all[node].Union(readers)
			}
			return err
		})
	}
	err := group.Wait()
	return all, cmp.Or(listErr, err)
}

func (p *Pages) findCopyReadersIn(ctx context.Context, a album.Album, user ident.AccountID, files []space.Info, follows FollowRule) (map[catalog.NodeID]audience.Readers, error) {
	albumFS := p.cfg.Albums.FS(a, user)
	index, err := p.copyIndexes.GetOrLoad(ctx, albumFS, p.loadCopyIndex)
	if err != nil {
		return nil, err
	}
	var copied []space.Info
	for _, file := range files {
		if !file.IsDir && index.PathOfCopy(file) != "" && follows(a, file) {
			copied = append(copied, file)
		}
	}
	if len(copied) == 0 {
		return nil, nil
	}
	grants, err := p.cfg.Albums.Audience().Load(ctx, albumFS)
	if err != nil {
		return nil, err
	}
	found := map[catalog.NodeID]audience.Readers{}
	for _, file := range copied {
		readers := grants.Readers(space.Info{Path: index.PathOfCopy(file)}).Without(albumFS.Account())
		for i := range readers {
			readers[i].Path = "" // a path in the album means nothing beside the original
		}
		found[file.NodeID] = readers
	}
	return found, nil
}

// ReadersOfCopies returns who sees, in albums, the copies of some of the user's own files and of the
// files in some folders. It returns nobody for a view other than that of the user's own files.
func (p *Pages) ReadersOfCopies(ctx context.Context, q *page.Request, grants *audience.Grants, entries []space.Info, follows FollowRule) (readers audience.Readers, _ error) {
	if !grants.IsOwnSpace() {
		return nil, nil
	}
	albums, err := p.listAlbumsWithReaders(q, func(ident.ShardID) bool { return false })
	if err != nil || len(albums) == 0 {
		return nil, err
	}
	var files []space.Info
	for _, entry := range entries {
		tree, _, err := audience.ListTree(ctx, grants.View(), entry)
		if err != nil {
			return nil, err
		}
		files = append(files, tree...)
	}
	byNode, err := p.findCopyReaders(ctx, q, files, follows)
	for _, file := range files {
		readers = readers.Union(byNode[file.NodeID])
	}
	return readers, err
}
