package audience

import (
	"context"
	"slices"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// fileSharesOf returns the shares of single files of a space that are not suspended.
func fileSharesOf(v circlestate.View, id ident.ShardID) []circlestate.Space {
	return slices.DeleteFunc(v.AllFolderShares(), func(sp circlestate.Space) bool {
		return sp.FolderShare.Space != id || !sp.FolderShare.IsFile() || sp.FolderShare.IsSuspended
	})
}

// ShareLocator is implemented by the [space.Replica] of a space.
type ShareLocator interface {
	// LocateShares returns where the shared entries are. It fails if this box has no replica.
	LocateShares() (catalog.ShareLocations, error)
}

// LocateShares returns where the shared folders and files of a personal space are. It returns false
// if this box cannot tell that from a replica of its own.
func (s Service) LocateShares(id ident.ShardID) (catalog.ShareLocations, bool) {
	if s.replicaOf == nil {
		return catalog.ShareLocations{}, false
	}
	locator, ok := s.replicaOf(id).(ShareLocator)
	if !ok {
		return catalog.ShareLocations{}, false
	}
	locations, err := locator.LocateShares()
	return locations, err == nil
}

// areSharedFilesAsRecorded reports whether every shared file is known to be the one that the index
// names, so that followSaves would change nothing.
func (s Service) areSharedFilesAsRecorded(g *Grants) bool {
	if len(g.index.fileShares) == 0 {
		return true
	}
	areRecorded, _ := remember(s.memo, recordedMemoKey(g.space.ID), func() (bool, error) { return s.checkSharedFiles(g), nil })
	return areRecorded
}

func (s Service) checkSharedFiles(g *Grants) bool {
	locations, ok := s.LocateShares(g.space.ID)
	if !ok || locations.HasReplacedFile() {
		return false
	}
	// The locations may belong to a later circle state, which has recorded a replacement.
	return circlestate.Read(s.CircleState, func(v circlestate.View) bool { return readGrantIndex(v, g.space.ID) == g.index })
}

// followSaves points the grants on shared files to the files that members get now. A program may
// have replaced a file since the circle state recorded it.
func (s Service) followSaves(ctx context.Context, g *Grants) error {
	// Each result is named after its share.
	files, err := lookUpAll(ctx, g.index.fileShares, func(ctx context.Context, share circlestate.Space) (space.Info, error) {
		view, err := s.OpenSpace(share)
		if err != nil {
			return space.Info{}, err
		}
		file, err := view.SingleFile(ctx)
		file.Name = share.Name
		return file, err
	})
	for _, file := range files {
		for i, grant := range g.grants {
			if grant.fileShare != 0 && circlestate.AlbumSpaceName(grant.fileShare) == file.Name {
				g.grants[i].Node = file.NodeID
			}
		}
	}
	return err
}

// rootNode returns the shared folder or file to which a member's view is confined.
func rootNode(ctx context.Context, view *space.FS) (catalog.NodeID, error) {
	if !view.IsSingleFile() {
		return view.Identity().Root, nil
	}
	file, err := view.SingleFile(ctx)
	return file.NodeID, err
}

// editorLinkGrant returns the grant of a link that an editor of a share has created, or false if
// the editor has lost that right.
func editorLinkGrant(v circlestate.View, link circlestate.ShareLink, grant Grant) (Grant, bool) {
	if !v.CanCreateLinks(link.ViaShare, link.CreatedBy) {
		return grant, false
	}
	share, _ := v.FolderShare(link.ViaShare)
	grant.confinedTo = share.ID
	if share.FolderShare.IsFile() {
		grant.Node = share.FolderShare.Node()
		grant.fileShare = share.ID
	}
	return grant, true
}

// isConfinedElsewhere reports whether the target of an editor's link has left the editor's share.
func (g *Grants) isConfinedElsewhere(link *Grant) bool {
	return link.confinedTo != 0 && !slices.ContainsFunc(g.grants, func(member Grant) bool {
		return member.Share == link.confinedTo && member.covers(link.Path)
	})
}
