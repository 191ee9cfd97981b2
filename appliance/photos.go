package appliance

import (
	"path/filepath"
	"slices"

	"redhen/appliance/feature/photos"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// minFreeSpaceForThumbnails is the room that prints leave to people's files.
const minFreeSpaceForThumbnails = 128 << 20

// newPhotoLibrary returns the library of the box. One that only shows its files keeps and shares nothing.
func (a *Appliance) newPhotoLibrary() *photos.Library {
	cfg := photos.Config{Generator: a.shared.thumbnails, Now: a.localTime, Logger: a.log}
	if !a.keyless {
		cfg.Dir, cfg.HasFreeSpace = filepath.Join(a.cfg.Dir, statedir.ThumbnailsDir), func() bool { return a.chunks.AvailableBytes() > minFreeSpaceForThumbnails }
		cfg.Circle, cfg.Box, cfg.Net = spaceLocator{a.node, a.id}, a.id, a.peers
	}
	return photos.New(cfg)
}

// Photos returns the photos of all spaces, as the pages have them.
func (a *Appliance) Photos() *photos.Library { return a.shared.photos }

// spaceLocator tells the library where the spaces are.
type spaceLocator struct {
	*raftnode.Node
	box ident.BoxID
}

var _ photos.SpaceLocator = spaceLocator{}

// LocalSpaces leaves out sites: their pictures are no photos of people.
func (p spaceLocator) LocalSpaces() (held []ident.ShardID, _ error) {
	err := p.ViewCircleState(func(v circlestate.View) error {
		for _, sp := range v.Spaces() {
			if sp.Site == nil && slices.Contains(replicaHolders(v, sp.ID), p.box) {
				held = append(held, sp.ID)
			}
		}
		return nil
	})
	return held, err
}

// Holders returns none while the circle is not known.
func (p spaceLocator) Holders(id ident.ShardID) (boxes []ident.BoxID) {
	_ = p.ViewCircleState(func(v circlestate.View) error {
		boxes = replicaHolders(v, id)
		return nil
	})
	return boxes
}

func replicaHolders(v circlestate.View, id ident.ShardID) (boxes []ident.BoxID) {
	placement, _ := v.Placement(id)
	for _, r := range placement.Replicas {
		if !slices.Contains(boxes, r.Box) {
			boxes = append(boxes, r.Box)
		}
	}
	return boxes
}

// ReadOnlyView returns one that only reads.
func (p spaceLocator) ReadOnlyView(id ident.ShardID) *space.FS {
	return space.New(space.Config{Store: nodeStore{Space: p.Space(id), node: p.Node}, ReadOnly: true})
}
