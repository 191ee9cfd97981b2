package spaceprovider

import (
	"context"
	"maps"

	"redhen/appliance/files/audience"
	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/catalog"
)

func (s folderStore) recordsAddedBy() bool {
	return s.scope.Member != s.owner && s.whole.raftNode.CircleFormatLevel() >= space.AddedByMinFormatLevel
}

// markAddedFile sets [space.AddedByProp] if the checked operation op creates a file.
func (s folderStore) markAddedFile(op *catalog.Op) {
	if op.Kind != catalog.Put || op.Node != catalog.RootNodeID || !s.recordsAddedBy() {
		return
	}
	props := map[string][]byte{space.AddedByProp: []byte(space.AddedByMember)}
	maps.Copy(props, op.DeadProps)
	if catalog.PropsWithinLimits(props) { // otherwise only the author shows who added the file
		op.DeadProps = props
	}
}

// replacesOwnersFile reports whether the checked operation op moves a file over one that the owner
// added. Many programs save a file in this way.
func (s folderStore) replacesOwnersFile(ctx context.Context, op catalog.Op) bool {
	if op.Kind != catalog.Move || !op.Overwrite || !s.recordsAddedBy() {
		return false
	}
	whole := space.New(space.Config{Store: s.whole, ReadOnly: true})
	dir, err := whole.Locate(ctx, op.ToDir[:])
	if err != nil {
		return false
	}
	replaced, err := whole.StatAnyCase(ctx, dir.Path, op.ToName)
	return err == nil && !replaced.IsDir && replaced.NodeID != op.Node && audience.OriginOf(replaced, s.owner) != audience.AddedByOther
}

// keepAsOwnersFile marks a file as a new version of one that the owner added. An error is ignored,
// because the member's file has been saved, and the replaced one is in the owner's trash.
func (s folderStore) keepAsOwnersFile(ctx context.Context, node catalog.NodeID) {
	op := catalog.Op{
		Kind:         catalog.SetProps,
		Node:         node,
		DeadProps:    map[string][]byte{space.AddedByProp: []byte(space.AddedByOwner)},
		ChangedProps: []string{space.AddedByProp},
	}
	_, _, _ = s.whole.Write(ctx, s.scope.Member, op, 0)
}
