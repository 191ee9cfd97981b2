package album

import (
	"context"
	"slices"

	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/manifest"
)

// maxSearchedTrashItems is how many of a user's latest deletions are searched for originals.
const maxSearchedTrashItems = 10_000

// trashIndex holds what a user has deleted since their space reached format level 4.
type trashIndex struct {
	items    []space.TrashItem
	contents map[manifest.Fingerprint]bool             // of all items together
	byItem   map[catalog.NodeID][]manifest.Fingerprint // read on demand, because that is slow
}

func (p *followPass) readTrash(ctx context.Context) (*trashIndex, error) {
	replica := p.Replica(p.ownSpace.ID)
	t := &trashIndex{contents: map[manifest.Fingerprint]bool{}, byItem: map[catalog.NodeID][]manifest.Fingerprint{}}
	plan, err := replica.PlanRewind(ctx, catalog.RewindRequest{Time: p.Now().UnixMilli()}, false) // the history starts with level 4
	var nodes []catalog.NodeID
	for cursor, more := "", plan.HasHistory; more && err == nil && len(nodes) < maxSearchedTrashItems; more = cursor != "" {
		var page []space.TrashItem
		page, cursor, err = p.own.ListTrash(ctx, cursor, pageSize)
		for _, item := range page {
			if !item.IsRejectedWrite && item.DeletedAt.UnixMilli() >= plan.HistoryStart {
				t.items, nodes = append(t.items, item), append(nodes, item.NodeID)
			}
		}
	}
	if err != nil || len(nodes) == 0 {
		return t, err
	}
	contents, _, err := replica.EstimatePurge(ctx, nodes)
	for _, c := range contents {
		t.contents[c] = true
	}
	return t, err
}

// findDeleted returns the item in the user's trash that is the original of a file in an album, or
// the folder that holds it. A deletion soon after the file was added was part of a move.
func (p *followPass) findDeleted(ctx context.Context, a followedAlbum, file space.Info) (space.Info, bool, error) {
	if p.trash == nil {
		t, err := p.readTrash(ctx)
		if err != nil {
			return space.Info{}, false, err
		}
		p.trash = t
	}
	want, err := a.fs.Fingerprint(ctx, file.Path)
	if err != nil || !p.trash.contents[want] {
		return space.Info{}, false, err
	}
	for _, item := range p.trash.items {
		if !item.IsDir && item.Size != file.Size || item.CreatedAt.After(file.CreatedAt) || item.DeletedAt.Sub(file.CreatedAt) < moveGracePeriod {
			continue
		}
		contents, isKnown := p.trash.byItem[item.NodeID]
		if c, ok := p.Replica(p.ownSpace.ID).TrashedContent(item.NodeID); ok && !item.IsDir {
			contents = []manifest.Fingerprint{c.Fingerprint()}
		} else if !isKnown {
			if contents, _, err = p.Replica(p.ownSpace.ID).EstimatePurge(ctx, []catalog.NodeID{item.NodeID}); err != nil {
				return space.Info{}, false, err
			}
			p.trash.byItem[item.NodeID] = contents
		}
		if slices.Contains(contents, want) {
			return item.Info, true, nil
		}
	}
	return space.Info{}, false, nil
}
