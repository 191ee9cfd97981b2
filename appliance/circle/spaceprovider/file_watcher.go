package spaceprovider

import (
	"context"

	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// planFollowSave returns the correction that records the file with which a program has replaced a
// shared file, or nil if there is none. Reads find that file without the record, but only as long as
// the replaced file is in the trash.
func (w *shareWatcher) planFollowSave(share circlestate.Share) (shareAction, error) {
	if !share.IsFile() {
		return nil, nil
	}
	current, err := w.files.CurrentFileLocally(share)
	if err != nil || current == share.Node() {
		return nil, err
	}
	update := circlestate.UpdateShare{
		ID:          share.ID(),
		Title:       share.Title,
		IsSuspended: share.IsSuspended,
		File:        &circlestate.SharedFile{Node: current, Generation: share.File.Generation + 1},
	}
	return w.proposal(circlestate.Command{UpdateShare: &update}), nil
}

// locateShared returns the folder or file of a share. A hidden file counts as deleted.
func (w *shareWatcher) locateShared(ctx context.Context, share circlestate.Share) (catalog.SearchResult, error) {
	node := share.Node()
	found, err := w.files.Locate(ctx, node[:])
	if err == nil && scopeOf(share, "").Hides(found.Entry) {
		return catalog.SearchResult{}, catalog.ErrNotFound
	}
	return found, err
}
