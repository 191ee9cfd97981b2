package space

import (
	"context"

	"redhen/raftnode/fsm/catalog"
)

// RestoreFromTrashTo is like [FS.RestoreFromTrash] but restores the item to the path p. An item
// that has already been restored stays where it is.
func (f *FS) RestoreFromTrashTo(ctx context.Context, node catalog.NodeID, p string, opt WriteOptions) (WriteResult, error) {
	s, err := f.resolvePath(ctx, p)
	if err != nil {
		return WriteResult{}, err
	}
	return f.write(ctx, s, catalog.Op{Kind: catalog.Restore, Node: node, ToDir: s.parent.Node, ToName: s.name}, opt.MinCopies)
}
