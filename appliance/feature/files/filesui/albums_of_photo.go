package filesui

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
)

// copyIndexKey identifies one user's view of an album.
type copyIndexKey struct {
	user  ident.AccountID
	album ident.ShardID
}

// versionedCopyIndex is the index of an album whose root folder had the given digest.
type versionedCopyIndex struct {
	digest catalog.Digest
	index  album.CopyIndex
}

// loadCopyIndex is like [album.LoadCopyIndex], but lists an album again only after it has changed.
func (p *Pages) loadCopyIndex(ctx context.Context, fs *space.FS) (album.CopyIndex, error) {
	root, err := fs.Stat(ctx, "/")
	if err != nil {
		return album.CopyIndex{}, err
	}
	key := copyIndexKey{fs.Account(), fs.Identity().Shard}
	stored, _ := p.lastCopyIndexes.Load(key)
	if last, ok := stored.(versionedCopyIndex); ok && last.digest == root.DirDigest && last.digest != (catalog.Digest{}) {
		return last.index, nil
	}
	read := fs.BeginRead(root)
	index, err := album.LoadCopyIndex(ctx, fs)
	if err == nil {
		p.lastCopyIndexes.Store(key, versionedCopyIndex{read.ConfirmedDigest(ctx), index})
	}
	return index, err
}

// AlbumsWithCopyOf returns the current user's albums that have a copy of one of the user's own files,
// newest first. It leaves out the albums that are slow to answer.
func (p *Pages) AlbumsWithCopyOf(q *page.Request, files []space.Info) (links []AlbumLink) {
	if p.cfg.Albums == nil || len(files) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(q.R.Context(), otherSpacesTimeout)
	defer cancel()
	albums, _ := p.cfg.Albums.ListForUser(q.UserSession.Account) // the page works without the list
	albums = slices.DeleteFunc(albums, func(a album.Album) bool { return !a.IsPhotoAlbum() })
	hasCopy := make([]bool, len(albums))
	var group errgroup.Group
	group.SetLimit(maxConcurrentAlbumLookups)
	originals := album.NewOriginals(files)
	for i, a := range albums {
		if p.isKnownToLackCopies(a.ID, q.UserSession.Account, originals) {
			continue
		}
		group.Go(func() error {
			index, _ := p.copyIndexes.GetOrLoad(ctx, p.cfg.Albums.FS(a, q.UserSession.Account), p.loadCopyIndex) // empty after an error
			hasCopy[i] = slices.ContainsFunc(files, func(file space.Info) bool { return index.PathOfCopy(file) != "" })
			return nil
		})
	}
	_ = group.Wait() // no lookup returns an error
	for i, a := range albums {
		if hasCopy[i] {
			links = append(links, NewAlbumLink(a))
		}
	}
	return links
}

// isKnownToLackCopies reports whether the last index of an album is current and has none of the originals.
// It spares opening the album.
func (p *Pages) isKnownToLackCopies(id ident.ShardID, user ident.AccountID, originals album.Originals) bool {
	stored, _ := p.lastCopyIndexes.Load(copyIndexKey{user, id})
	last, ok := stored.(versionedCopyIndex)
	if !ok || last.digest == (catalog.Digest{}) || last.index.HasCopyOfAny(originals) {
		return false
	}
	return last.digest == p.cfg.Albums.LocalRootDigest(id)
}
