// Package albums lets several users have one space: an album, or a share of a folder or a photo
// library. It has the rights of the members. Feature sharing has their pages.
package albums

import (
	"context"
	"time"

	"redhen/appliance/circle/spaceprovider"
	"redhen/appliance/core"
	"redhen/appliance/feature/albums/album"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/dav"
	"redhen/provision/ident"
)

// Module is the feature.
type Module struct {
	core.Feature
	Albums    album.Albums
	Reactions *album.ReactionStore // the only one, so that its rate limit applies to the whole box
}

// New returns the feature.
func New(c *core.Core) *Module {
	albums := album.New(c.Node, c.Spaces.FullAccessConfig)
	follower := album.Follower{
		Albums:        albums,
		Box:           c.BoxID,
		Replica:       func(id ident.ShardID) album.Replica { return c.Node.Space(id) },
		CircleChanged: c.Node.CircleChanged,
		Now:           c.Node.AgreedTime,
		Logger:        c.Log,
	}
	return &Module{Albums: albums, Reactions: album.NewReactionStore(albums, time.Now), Feature: core.Feature{
		Name:       "albums",
		SpaceRules: spaceprovider.Rules{Albums: spaceRules{albums, c.Spaces}},
		Protocol:   core.Protocol{WebDAV: dav.Hooks{ListAlbums: rootFolders(albums)}},
		Workers: []core.Worker{
			{Name: "album copies", Run: follower.Run},
			{Name: "shared folders", Run: func(ctx context.Context) error { return c.Spaces.WatchShares(ctx, c.Log) }},
		},
	}}
}

// rootFolders returns the function that lists a user's albums as WebDAV folders.
func rootFolders(albums album.Albums) func(ident.AccountID) ([]dav.RootFolder, error) {
	return func(user ident.AccountID) (folders []dav.RootFolder, _ error) {
		all, err := albums.ListForUser(user)
		for _, a := range all {
			folders = append(folders, dav.RootFolder{Name: a.FolderName, SpaceName: a.SpaceName, CreatedAt: a.CreatedAt})
		}
		return folders, err
	}
}

// spaceRules implements [spaceprovider.AlbumRules].
type spaceRules struct {
	album.Albums
	spaces spaceprovider.Provider
}

// HideInternalFiles implements [spaceprovider.AlbumRules].
func (spaceRules) HideInternalFiles(s space.Store) space.Store { return album.HideReactions(s) }
