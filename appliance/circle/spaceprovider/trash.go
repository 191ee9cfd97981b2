package spaceprovider

import (
	"context"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/files/trash"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/storage/manifest"
)

// TrashPurger returns the component that permanently deletes files from the trash of any space.
func (p Provider) TrashPurger(now func() time.Time) trash.Purger {
	open := func(sp circlestate.Space) trash.Store {
		underlying := raftSpaceStore{Space: p.raftNode.Space(sp.ID), raftNode: p.raftNode}
		rules := p.rules.Load()
		if sp.Name == circlestate.AlbumSpaceName(sp.ID) && rules.Albums != nil {
			return sharedSpaceTrashStore{rules.Albums.HideInternalFiles(underlying), underlying}
		}
		if sp.Site != nil && rules.Sites != nil {
			return sharedSpaceTrashStore{rules.Sites.HideInternalFiles(underlying), underlying}
		}
		return underlying
	}
	openAlbum := func(sp circlestate.Space, user ident.AccountID) *space.FS {
		if albums := p.rules.Load().Albums; albums != nil {
			return albums.RestrictedFS(sp, user, sp.PermissionOf(user))
		}
		return nil
	}
	beforePurge := func(ctx context.Context, sp circlestate.Space) {
		if hook := p.rules.Load().BeforePurge; hook != nil {
			hook(ctx, sp)
		}
	}
	return trash.Purger{
		CircleState:    p.raftNode,
		OpenStore:      open,
		OpenAlbum:      openAlbum,
		BeforePurge:    beforePurge,
		RetainsNothing: func(id ident.ShardID) bool { return p.raftNode.Space(id).RetainsNothing() },
		Now:            now,
	}
}

// sharedSpaceTrashStore is the store through which the trash accesses an album or a hosted website.
// The embedded Store hides internal files, such as reactions and staged files. Estimates of how
// many bytes a purge would free use the unfiltered underlying store.
type sharedSpaceTrashStore struct {
	space.Store
	underlying raftSpaceStore
}

// EstimatePurge returns the contents that purging the nodes would delete, and the number of bytes
// that this would free.
func (s sharedSpaceTrashStore) EstimatePurge(ctx context.Context, nodes []catalog.NodeID) ([]manifest.Fingerprint, int64, error) {
	return s.underlying.EstimatePurge(ctx, nodes)
}

// QueryRetained answers a query about the trash and the old versions.
func (s sharedSpaceTrashStore) QueryRetained(ctx context.Context, q catalog.RetainedQuery) (catalog.RetainedPage, error) {
	return s.underlying.QueryRetained(ctx, q)
}
