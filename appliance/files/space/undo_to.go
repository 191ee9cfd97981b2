package space

import (
	"context"

	"redhen/raftnode/fsm/catalog"
)

// UndoTo is Undo to another place. What is back already stays where it is.
func (f *FS) UndoTo(ctx context.Context, node catalog.NodeID, p string, opt WriteOptions) (Answer, error) {
	s, err := f.slot(ctx, p)
	if err != nil {
		return Answer{}, err
	}
	return f.write(ctx, s, catalog.Op{Kind: catalog.Restore, Node: node, ToDir: s.dir.Node, ToName: s.name}, opt.Insist)
}
