package filesui

import (
	"context"
	"math"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/files/space"
	"redhen/appliance/media/photometa"
	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
)

// lazySharedStars returns a function that reads the user's stars in shared folders at most once. A
// listing appears without stars if the user's own space does not answer in time.
func (r *pageRequest) lazySharedStars() func() album.Stars {
	return sync.OnceValue(func() album.Stars {
		ctx, cancel := context.WithTimeout(raftnode.WithFailFast(r.R.Context()), sharedSearchTimeout)
		defer cancel()
		stars, _ := r.cfg.Albums.StarsOf(ctx, r.UserSession.Account)
		return stars
	})
}

func (p pathRequest) isInSharedFolder() bool { return p.album != nil && p.album.IsSharedFolder }

// hasStar reports whether the user has starred an entry of the requested space.
func (p pathRequest) hasStar(entry space.Info) bool {
	if p.isInSharedFolder() && p.sharedStars != nil {
		return p.sharedStars().Has(*p.album, entry)
	}
	return p.isPersonalSpace() && isStarred(entry)
}

// setStar adds or removes the user's star on the requested entry.
func (p pathRequest) setStar(on bool) error {
	if p.isInSharedFolder() {
		return p.cfg.Albums.SetStar(p.R.Context(), p.UserSession.Account, *p.album, p.path, on)
	}
	if !p.isPersonalSpace() || p.path == "/" {
		return space.ErrNotFound
	}
	var value []byte
	if on {
		value = []byte("\n1")
	}
	_, err := p.fs.SetProps(p.R.Context(), p.path, map[string][]byte{space.FavouriteProp: value}, space.WriteOptions{})
	return err
}

// addSharedStarred adds the entries of shared folders that the user has starred.
func (p pathRequest) addSharedStarred(found *listing) {
	hasStars := func(s album.Summary) bool { return len(p.sharedStars()[s.ID]) > 0 }
	p.addFromSharedFolders(found, hasStars, func(ctx context.Context, in *pathRequest) ([]space.Info, bool, error) {
		entries, err := album.ListStarred(ctx, in.fs, *in.album, p.sharedStars())
		for i, entry := range entries {
			if entry.Path == "/" {
				entries[i].Name = in.album.Title
			}
		}
		return entries, false, err
	})
}

// addSharedRecent adds the newest files of the user's shared folders, and applies the limits of the
// list again.
func (p pathRequest) addSharedRecent(found *listing) {
	if p.cfg.Albums == nil {
		found.sharedFolderByEntry = make([]*pathRequest, len(found.entries))
		return
	}
	found.entries = slices.Clone(found.entries) // they belong to the cache
	unchanged := p.peekUnchangedShares()
	outranked := findOutranked(found, unchanged)
	isWanted := func(s album.Summary) bool { return !outranked[s.ID] }
	p.addFromSharedFolders(found, isWanted, func(ctx context.Context, in *pathRequest) ([]space.Info, bool, error) {
		if last, ok := unchanged[in.album.ID]; ok {
			return slices.Clone(last.entries), last.mayHaveMore, nil
		}
		newest, err := p.recentCache.GetOrLoad(ctx, in.fs, loadRecent)
		if err != nil {
			return nil, false, err
		}
		entries, err := stillPresent(ctx, in.fs, newest)
		return entries, newest.mayHaveMore, err
	})
	keepNewest(found)
}

// peekUnchangedShares returns the cached recent files of those shares of the user that have not changed
// since. The cache expires with any change to the owner's space, but most of those leave a share as it was.
func (p pathRequest) peekUnchangedShares() map[ident.ShardID]listing {
	user := p.UserSession.Account
	finder := p.cfg.Albums.NewShareFinder()
	summaries, _ := p.cfg.Albums.ListSummaries(user) // the caller reports the error when it lists the shares
	unchanged := map[ident.ShardID]listing{}
	for _, s := range summaries {
		if !s.IsSharedFolder || s.OwnerID == user {
			continue
		}
		digest := finder.Find(s).Digest
		if last, ok := p.recentCache.Peek(p.R.Context(), user, s.Identity()); ok && digest != (catalog.Digest{}) && digest == last.rootDigest {
			unchanged[s.ID] = last
		}
	}
	return unchanged
}

// findOutranked returns the shares whose recent files are all too old for the list, given the user's own
// recent files and those of the shares. It sets own.mayHaveMore if that leaves out a file.
func findOutranked(own *listing, shares map[ident.ShardID]listing) map[ident.ShardID]bool {
	times := map[bool][]int64{} // by whether the file is a photo
	add := func(l listing) {
		for i := range l.entries {
			isPhoto := photometa.IsPhotoOrVideo(l.entries[i].Name)
			times[isPhoto] = append(times[isPhoto], l.entries[i].ModTime.UnixMilli())
		}
	}
	add(*own)
	for _, l := range shares {
		add(l)
	}
	oldestListed := map[bool]int64{false: nthNewest(times[false], maxRecentDocuments), true: nthNewest(times[true], maxRecentPhotos)}
	mayBeListed := func(file space.Info) bool {
		return file.ModTime.UnixMilli() >= oldestListed[photometa.IsPhotoOrVideo(file.Name)]
	}
	outranked := map[ident.ShardID]bool{}
	for id, l := range shares {
		if !slices.ContainsFunc(l.entries, mayBeListed) {
			outranked[id] = true
			own.mayHaveMore = own.mayHaveMore || len(l.entries) > 0
		}
	}
	return outranked
}

// nthNewest sorts times, and returns the nth largest. It returns the lowest time if there are too few.
func nthNewest(times []int64, n int) int64 {
	if len(times) < n {
		return math.MinInt64
	}
	slices.Sort(times)
	return times[len(times)-n]
}

// stillPresent returns the entries of a cached result of loadRecent that fs still shows. The cache may
// be a minute old, and must not name a file that has been taken from a member in that time.
func stillPresent(ctx context.Context, fs *space.FS, cached listing) ([]space.Info, error) {
	entries := slices.Clone(cached.entries)
	root, err := fs.Stat(ctx, "/")
	// mutant: list a file in Recent that has left a shared folder
	if err != nil || root.DirDigest == cached.rootDigest {
		return entries, err
	}
	var group errgroup.Group
	for i, entry := range cached.entries {
		group.Go(func() error {
			_, err := fs.Stat(ctx, entry.Path)
			if isConcurrentChange(err) {
				entries[i] = space.Info{}
				return nil
			}
			return err
		})
	}
	err = group.Wait()
	return slices.DeleteFunc(entries, func(entry space.Info) bool { return entry.Path == "" }), err
}

// keep reorders the entries of a listing, and drops those that have no index in order.
func (l *listing) keep(order []int) {
	l.entries = reorder(l.entries, order)
	if l.sharedFolderByEntry != nil {
		l.sharedFolderByEntry = reorder(l.sharedFolderByEntry, order)
	}
}
