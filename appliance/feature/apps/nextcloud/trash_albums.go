package nextcloud

import (
	"context"
	"slices"
	"time"

	"redhen/appliance/feature/apps/nextcloud/mounts"
	"redhen/appliance/files/space"
)

// albumTrashTimeout limits how long unavailable albums delay a request for the trash.
const albumTrashTimeout = 3 * time.Second

// trashItem is an item in the trash of the user's own space or of an album.
type trashItem struct {
	space.TrashItem
	mount mounts.Mount
}

// suffix returns the name suffix that distinguishes trash items with the same name.
func (t trashItem) suffix() string { return ".d" + t.mount.FileID(t.NodeID) }

// originalLocation returns the former path of the item as the app sees it, without a leading slash.
func (t trashItem) originalLocation() string {
	dir, _ := space.Split(t.Path)
	return t.mount.NewEntry(space.Info{Path: space.Join(dir, t.Name)}).TreePath()[1:]
}

// loadTrashItems returns the most recent items that the user can restore, in their own space and in
// the albums and shared folders that answer in time.
func (q *request) loadTrashItems() ([]trashItem, error) {
	ctx := q.r.Context()
	own, err := loadMountTrash(ctx, q.targetMount)
	if err != nil {
		return nil, err
	}
	albums, err := q.mountTree.NamedAlbums(ctx)
	if err != nil {
		return nil, err
	}
	albums = slices.DeleteFunc(albums, func(m mounts.Mount) bool { return m.Files.ReadOnly() })
	lists := make([][]trashItem, len(albums))
	mounts.ForEachAlbum(ctx, albumTrashTimeout, albums, func(ctx context.Context, i int) {
		lists[i], _ = loadMountTrash(ctx, albums[i]) // an unavailable album blocks nothing but itself
	})
	all := slices.Concat(append(lists, own)...)
	slices.SortStableFunc(all, func(a, b trashItem) int { return b.DeletedAt.Compare(a.DeletedAt) })
	return withoutRepeatedItems(all), nil
}

func loadMountTrash(ctx context.Context, m mounts.Mount) (all []trashItem, _ error) {
	for cursor := ""; ; {
		page, next, err := m.Files.ListTrash(ctx, cursor, 1000)
		for _, item := range page {
			all = append(all, trashItem{item, m})
		}
		if err != nil || next == "" || len(all) >= maxTrashItems {
			return all, err
		}
		cursor = next
	}
}

// withoutRepeatedItems keeps the first maxTrashItems items. It lists an item once even if it lies in
// nested shared folders.
func withoutRepeatedItems(all []trashItem) []trashItem {
	isListed := map[string]bool{}
	all = slices.DeleteFunc(all, func(t trashItem) bool {
		key := t.mount.Files.Identity().Shard.String() + t.NodeID.String()
		isRepeated := isListed[key]
		isListed[key] = true
		return isRepeated
	})
	return all[:min(len(all), maxTrashItems)]
}
