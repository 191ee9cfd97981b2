package sharelink

import (
	"context"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// The owner of a folder share can allow its editors to create links. Such a link is stored with the
// owner's own links, but finds its target through the editor's view of the share.

// linkForUser is like linkFromRecord for a user who manages the link. An editor gets the name and
// the paths of the share instead of those of the owner's space.
func (m *Manager) linkForUser(v circlestate.View, record circlestate.ShareLink, user ident.AccountID) Link {
	k := m.linkFromRecord(v, record)
	if isEditorsOwn(v, record, user) {
		share, _ := v.FolderShare(record.ViaShare)
		k.SpaceName = share.Name
		k.SpaceTitle = share.Title
		k.IsSharedFolder = true
		k.isEditorsView = true
	}
	return k
}

func isEditorsOwn(v circlestate.View, record circlestate.ShareLink, user ident.AccountID) bool {
	return record.ViaShare != 0 && record.CreatedBy == user && v.CanCreateLinks(record.ViaShare, user)
}

// editorLinks returns the links that a user has created in the shares of others.
func (m *Manager) editorLinks(v circlestate.View, user ident.AccountID) (list []Link) {
	for _, share := range v.FolderShares(user) {
		if !share.FolderShare.Member(user).CanCreateLinks || !v.CanCreateLinks(share.ID, user) { // the first test is much faster
			continue
		}
		for _, record := range v.ShareLinks(share.FolderShare.Space) {
			if record.ViaShare == share.ID && record.CreatedBy == user {
				list = append(list, m.linkForUser(v, record, user))
			}
		}
	}
	return list
}

// newEditorLink returns an unsaved link to all of a share.
func (m *Manager) newEditorLink(v circlestate.View, share circlestate.Space, user ident.AccountID) (Link, error) {
	if !v.CanCreateLinks(share.ID, user) {
		return Link{}, space.ErrReadOnly
	}
	record := circlestate.ShareLink{
		Space:         share.FolderShare.Space,
		CatalogNodeID: share.FolderShare.Folder,
		CreatedBy:     user,
		ViaShare:      share.ID,
	}
	return m.linkForUser(v, record, user), nil
}

// narrowEditorLink points a new link to a path in its share, and returns the entry at that path.
func (m *Manager) narrowEditorLink(ctx context.Context, k Link, path string) (Link, space.Info, error) {
	view, err := m.openEditorsView(ctx, k)
	if err != nil {
		return k, space.Info{}, err
	}
	target, err := view.Stat(ctx, path)
	if err != nil {
		return k, target, err
	}
	if target.Path != "/" && !view.IsSingleFile() {
		k.CatalogNodeID = target.NodeID
	}
	target, err = m.resolveEditorTarget(ctx, k)
	return k, target, err
}

func (m *Manager) openEditorsView(ctx context.Context, k Link) (*space.FS, error) {
	return m.cfg.SpaceOpener.Space(ctx, k.CreatedBy, circlestate.AlbumSpaceName(k.ViaShare))
}

// resolveEditorTarget is [Manager.ResolveTarget] for an editor's link. The error is
// [space.ErrNotFound] if the target has left the share.
func (m *Manager) resolveEditorTarget(ctx context.Context, k Link) (target space.Info, _ error) {
	view, err := m.openEditorsView(ctx, k)
	if err != nil {
		return target, err
	}
	// mutant: follow an editor's link out of the shared folder
	if view.IsSingleFile() {
		target, err = view.SingleFile(ctx)
	} else {
		target, err = view.Locate(ctx, k.CatalogNodeID[:])
	}
	if err != nil {
		return space.Info{}, err
	}
	if target.NodeID == catalog.RootNodeID {
		target.NodeID = k.CatalogNodeID
		target.Name = k.SpaceTitle
	}
	if k.isEditorsView {
		return target, nil
	}
	whole, err := m.cfg.SpaceOpener.ReadOnlySpace(k.Space)
	if err != nil {
		return space.Info{}, err
	}
	return whole.Locate(ctx, target.NodeID[:])
}
