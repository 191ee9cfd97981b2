package mounts

import (
	"context"
	"maps"

	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/catalog"
)

// HeartStore is the hearts of one person in one album. The apps call them favourites, and take them for a property of the file.
type HeartStore interface {
	// HeartedFiles returns what has one.
	HeartedFiles(ctx context.Context) (map[catalog.NodeID]bool, error)
	// SetHeart gives one to what has a path, or takes it back.
	SetHeart(ctx context.Context, path string, heart bool) error
}

// WithFavourite returns a file of an album with a star if it has the person's heart, and else without.
func WithFavourite(info space.Info, hearts map[catalog.NodeID]bool) space.Info {
	props := map[string][]byte{}
	maps.Copy(props, info.Props)
	if delete(props, space.FavouriteProp); hearts[info.NodeID] {
		props[space.FavouriteProp] = []byte("\n1")
	}
	info.Props = props
	return info
}
