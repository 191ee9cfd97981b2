package spaceprovider

import (
	"cmp"
	"context"
	"slices"

	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/catalog"
)

// writeSharedFile is [folderStore.Write] for the share of a single file. A member changes the file's
// content, but neither its name nor anything else in the owner's folder.
func (s folderStore) writeSharedFile(ctx context.Context, op catalog.Op, minCopies int) (catalog.Outcome, int, error) {
	isAllowed := slices.Contains([]catalog.OpKind{catalog.Put, catalog.SetProps, catalog.SetLock, catalog.Unlock}, op.Kind) ||
		op.Kind == catalog.Restore && !op.RestoreVersion.IsZero()
	if !isAllowed || op.ToName != "" {
		return catalog.Outcome{}, 0, space.ErrReadOnly
	}
	list, err := s.List(ctx, "", "", 1)
	if err != nil || len(list) == 0 {
		return catalog.Outcome{}, 0, cmp.Or(err, catalog.ErrNotFound)
	}
	current := list[0].Node
	if op.Node == catalog.RootNodeID && (op.Kind != catalog.Put || op.Name != list[0].Name) {
		return catalog.Outcome{}, 0, space.ErrReadOnly
	}
	if op.Kind == catalog.Put {
		// If the owner's program has replaced the file during the upload, the base version differs, and
		// the content becomes a conflict copy.
		op.Node = current
	}
	if err := s.checkOp(ctx, &op); err != nil {
		return catalog.Outcome{}, 0, err
	}
	inOwnersTree, err := s.whole.Locate(ctx, current[:])
	if err != nil {
		return catalog.Outcome{}, 0, err
	}
	op.Dir = inOwnersTree.Entry.Dir
	out, copies, err := s.whole.Write(ctx, s.scope.Member, op, minCopies)
	out.Dir, out.Name = catalog.RootNodeID, op.Name // only the owner sees a conflict copy
	return out, copies, err
}
