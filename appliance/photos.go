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

// printsSpare is the room that prints leave to people's files.
const printsSpare = 128 << 20

// newPhotos returns the library of the box. One that only shows its files keeps and shares nothing.
func (a *Appliance) newPhotos() *photos.Library {
	cfg := photos.Config{Previews: a.shared.previews, Now: a.now, Logger: a.log}
	if !a.keyless {
		cfg.Dir, cfg.Room = filepath.Join(a.cfg.Dir, statedir.Prints), func() bool { return a.chunks.Free() > printsSpare }
		cfg.Circle, cfg.Box, cfg.Net = placed{a.node, a.id}, a.id, a.peers
	}
	return photos.New(cfg)
}

// Photos returns the photos of all spaces, as the pages have them.
func (a *Appliance) Photos() *photos.Library { return a.shared.photos }

// placed tells the library where the spaces are.
type placed struct {
	*raftnode.Node
	box ident.BoxID
}

var _ photos.Circle = placed{}

// Held leaves out sites: their pictures are no photos of people.
func (p placed) Held() (held []ident.ShardID, _ error) {
	err := p.Directory(func(v circlestate.View) error {
		for _, sp := range v.Spaces() {
			if sp.Site == nil && slices.Contains(holders(v, sp.ID), p.box) {
				held = append(held, sp.ID)
			}
		}
		return nil
	})
	return held, err
}

// Holders returns none while the circle is not known.
func (p placed) Holders(id ident.ShardID) (boxes []ident.BoxID) {
	_ = p.Directory(func(v circlestate.View) error {
		boxes = holders(v, id)
		return nil
	})
	return boxes
}

func holders(v circlestate.View, id ident.ShardID) (boxes []ident.BoxID) {
	placement, _ := v.Placement(id)
	for _, r := range placement.Replicas {
		if !slices.Contains(boxes, r.Box) {
			boxes = append(boxes, r.Box)
		}
	}
	return boxes
}

// View returns one that only reads.
func (p placed) View(id ident.ShardID) *space.FS {
	return space.New(space.Config{Store: store{Space: p.Space(id), node: p.Node}, ReadOnly: true})
}
