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

// WithFavourite returns a copy of info whose favourite property is set if, and only if, the file is
// in hearts, the set of files that the user has liked.
func WithFavourite(info space.Info, hearts map[catalog.NodeID]bool) space.Info {
	props := map[string][]byte{}
	maps.Copy(props, info.Props)
	if delete(props, space.FavouriteProp); hearts[info.NodeID] {
		props[space.FavouriteProp] = []byte("\n1")
	}
	info.Props = props
	return info
}
