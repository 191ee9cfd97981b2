package backend

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"redhen/appliance/account"
	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/apps/nextcloud/mounts"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// userAlbums provides a user's albums to the Nextcloud frontend.
type userAlbums struct {
	node      *raftnode.Node
	albums    album.Albums
	reactions *album.ReactionStore
	user      ident.AccountID
}

var _ mounts.AlbumSource = userAlbums{}

// Mounts returns the albums and shared folders of the user. Without bounds, it reads only the circle
// state. A folder share has its own ID, but the read tokens of its owner's space.
func (u userAlbums) Mounts(ctx context.Context, bounds mounts.SearchBounds) (list []mounts.Mount, _ error) {
	albums := u.albums
	all, err := albums.Select(u.user, u.mayHaveResults(ctx, bounds))
	if err != nil {
		return nil, err
	}
	err = u.node.ViewCircleState(func(v circlestate.View) error {
		for _, a := range all {
			owner, _ := v.Account(a.OwnerID)
			var favorites mounts.HeartStore = u.reactions.HeartsForUser(u.user, a.SpaceName)
			if a.Share != nil {
				favorites = album.UserStars{Albums: albums, User: u.user, Share: a}
			}
			list = append(list, mounts.Mount{
				SpaceID: a.ID, Files: albums.FS(a, u.user), ReadState: readTokenAdapter{u.node.Space(a.StorageID())},
				OwnerLogin: owner.LoginName, OwnerName: account.FullName(owner), AlbumTitle: a.FolderName, FavoriteStore: favorites,
				StoresFavoriteFolders: a.Share != nil, IsSharedFolder: a.IsSharedFolder,
			})
		}
		return nil
	})
	return list, err
}

// mayHaveResults returns a function that reports whether an album may have an entry within bounds.
func (u userAlbums) mayHaveResults(ctx context.Context, bounds mounts.SearchBounds) func(album.Summary) bool {
	if bounds == (mounts.SearchBounds{}) {
		return func(album.Summary) bool { return true }
	}
	finder := u.albums.NewShareFinder()
	loadStars := sync.OnceValues(func() (album.Stars, error) { return u.albums.StarsOf(ctx, u.user) })
	mayHaveFavourites := func(s album.Summary, o catalog.Outline) bool {
		if slices.Contains(o.PropNames, space.FavouriteProp) {
			return true
		}
		if !s.IsShare() {
			return album.MayHaveHearts(o)
		}
		stars, err := loadStars()
		return err != nil || len(stars[s.ID]) > 0
	}
	return func(s album.Summary) bool {
		outline, isKnown := finder.Outline(s)
		if !isKnown {
			return true
		}
		if !space.MayBeModifiedSince(outline, bounds.ModifiedFrom) {
			return false
		}
		return !bounds.OnlyFavourites || mayHaveFavourites(s, outline)
	}
}

// Barrier waits until this box's circle state reflects all committed changes. On a partitioned box
// it fails at once rather than wait for houses that are known to be offline.
func (u userAlbums) Barrier(ctx context.Context) error {
	if u.node.Partitioned() {
		return space.ErrBoxBehindClient
	}
	return u.node.ReadBarrier(ctx)
}

// ReadToken returns a token that records how recent this box's list of the user's albums is. The
// token consists of the circle's era, which changes when the circle continues without most of its
// Raft voters, and the highest version of any space to which the user has access.
func (u userAlbums) ReadToken(context.Context) (token string, uncommitted bool, err error) {
	err = u.node.ViewCircleState(func(v circlestate.View) error {
		token = fmt.Sprint(v.Roster().Era(), ".", latestSpaceVersion(v.MountedSpaces(u.user)))
		return nil
	})
	return token, false, err
}

// CheckReadToken returns nil if this box's list of albums is at least as recent as the one for
// which ReadToken returned token. The circle must also be in the same era, which means that it has
// not had to continue without most of its Raft voters since then.
func (u userAlbums) CheckReadToken(_ context.Context, token string) error {
	return u.node.ViewCircleState(func(v circlestate.View) error {
		var era, last uint64
		if _, err := fmt.Sscanf(token, "%d.%d", &era, &last); err != nil || era != v.Roster().Era() || last > latestSpaceVersion(v.Spaces()) {
			return space.ErrBoxBehindClient
		}
		return nil
	})
}

func latestSpaceVersion(spaces []circlestate.Space) (version uint64) {
	for _, sp := range spaces {
		version = max(version, sp.ModifiedAtIndex)
	}
	return version
}
