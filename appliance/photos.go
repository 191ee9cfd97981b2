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

// minFreeSpaceForThumbnails is the free space, in bytes, that thumbnails must leave for users'
// files.
const minFreeSpaceForThumbnails = 128 << 20

// newPhotoLibrary returns the photo library of the box. On a keyless box the library neither stores
// thumbnails nor shares them with peers.
func (a *Appliance) newPhotoLibrary() *photos.Library {
	cfg := photos.Config{Generator: a.frontendServices.thumbnails, Now: a.localTime, Logger: a.log}
	if !a.isKeyless {
		cfg.Dir, cfg.HasFreeSpace = filepath.Join(a.cfg.Dir, statedir.ThumbnailsDir), func() bool { return a.chunks.AvailableBytes() > minFreeSpaceForThumbnails }
		cfg.SpaceLocator, cfg.Box, cfg.Net = spaceLocator{a.node, a.id}, a.id, a.peerTransport
	}
	return photos.New(cfg)
}

// Photos returns the photo library of all spaces, which the web UI uses.
func (a *Appliance) Photos() *photos.Library { return a.frontendServices.photos }

// spaceLocator tells the photo library which boxes hold which spaces.
type spaceLocator struct {
	*raftnode.Node
	box ident.BoxID
}

var _ photos.SpaceLocator = spaceLocator{}

// LocalSpaces returns the spaces of which this box has a replica. It omits sites, because their
// images are not users' photos.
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

// Holders returns the boxes that have a replica of a space, or nil while the circle state is
// unavailable.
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

// ReadOnlyView returns a read-only view of a space.
func (p spaceLocator) ReadOnlyView(id ident.ShardID) *space.FS {
	return space.New(space.Config{Store: raftSpaceStore{Space: p.Space(id), node: p.Node}, ReadOnly: true})
}
