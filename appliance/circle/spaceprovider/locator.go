package spaceprovider

import (
	"slices"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// Locator says which boxes hold which spaces.
type Locator struct {
	node *raftnode.Node
	box  ident.BoxID
}

// LocalSpaces returns the spaces of which this box has a replica. It omits sites, because their
// images are not users' photos.
func (l Locator) LocalSpaces() (held []ident.ShardID, _ error) {
	err := l.node.ViewCircleState(func(v circlestate.View) error {
		for _, sp := range v.Spaces() {
			if sp.Site == nil && sp.Bucket == nil && slices.Contains(replicaHolders(v, sp.ID), l.box) {
				held = append(held, sp.ID)
			}
		}
		return nil
	})
	return held, err
}

// Holders returns the boxes that have a replica of a space, or nil while the circle state is
// unavailable.
func (l Locator) Holders(id ident.ShardID) []ident.BoxID {
	return circlestate.Read(l.node, func(v circlestate.View) []ident.BoxID {
		return replicaHolders(v, id)
	})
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
func (l Locator) ReadOnlyView(id ident.ShardID) *space.FS {
	return space.New(space.Config{Store: raftSpaceStore{Space: l.node.Space(id), raftNode: l.node}, ReadOnly: true})
}

// CircleChanged returns a channel that is closed when the results of the other methods may have
// changed.
func (l Locator) CircleChanged() <-chan struct{} { return l.node.CircleChanged() }

// SpaceLocator returns the component that says where the spaces are stored.
func (p Provider) SpaceLocator() Locator { return Locator{p.raftNode, p.box} }
