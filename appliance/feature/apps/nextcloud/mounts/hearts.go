package mounts

import (
	"context"
	"maps"

	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/catalog"
)

// HeartStore gives access to the hearts (likes) of one user in one album. The apps call them
// favourites and treat them as a property of the file.
type HeartStore interface {
	// HeartedFiles returns the set of files in the album that the user has liked (given a heart).
	HeartedFiles(ctx context.Context) (map[catalog.NodeID]bool, error)
	// SetHeart sets or removes the user's like (heart) on the file at path.
	SetHeart(ctx context.Context, path string, heart bool) error
}

// HasFavouriteProp reports whether an entry of an album is the user's favourite by its property.
// Folders, which cannot have hearts, are marked that way, and older releases mark files that way
// too. The property counts only for users who can remove it.
func (m Mount) HasFavouriteProp(info space.Info) bool {
	return len(info.Props[space.FavouriteProp]) > 0 && m.Files.CanModify(info.Author)
}

// WithFavourite returns a copy of info with the favourite property that the user sees in an album.
// hearts is the set of files that the user has liked.
func (m Mount) WithFavourite(info space.Info, hearts map[catalog.NodeID]bool) space.Info {
	if m.HasFavouriteProp(info) && !hearts[info.NodeID] {
		return info
	}
	props := map[string][]byte{}
	maps.Copy(props, info.Props)
	if delete(props, space.FavouriteProp); hearts[info.NodeID] {
		props[space.FavouriteProp] = []byte("\n1")
	}
	info.Props = props
	return info
}
