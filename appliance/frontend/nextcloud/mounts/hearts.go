package mounts

import (
	"context"
	"maps"

	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/catalog"
)

// Hearts is the hearts of one person in one album. The apps call them favourites, and take them for a property of the file.
type Hearts interface {
	// Given returns what has one.
	Given(ctx context.Context) (map[catalog.NodeID]bool, error)
	// Give gives one to what has a path, or takes it back.
	Give(ctx context.Context, path string, heart bool) error
}

// Starred returns a file of an album with a star if it has the person's heart, and else without.
func Starred(info space.Info, hearts map[catalog.NodeID]bool) space.Info {
	props := map[string][]byte{}
	maps.Copy(props, info.Props)
	if delete(props, space.StarProp); hearts[info.Node] {
		props[space.StarProp] = []byte("\n1")
	}
	info.Props = props
	return info
}
