package albums

import (
	"context"
	"time"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/files/audience"
	"redhen/appliance/files/space"
	"redhen/appliance/media/filetype"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

const (
	// albumSearchTimeout limits the search for the deleted photos that albums have shown.
	albumSearchTimeout = 5 * time.Second
	// maxDeletedOriginals is how many such photos one request for a plan can name.
	maxDeletedOriginals = 2000
)

// AddSharingForRewind implements [spaceprovider.AlbumRules]. It adds the deleted photos whose copies
// would return to albums, or those copies if the space is an album.
func (r spaceRules) AddSharingForRewind(ctx context.Context, sp circlestate.Space, s *catalog.Sharing) error {
	var albums []string
	isAlbum := false
	err := r.CircleState.ViewCircleState(func(v circlestate.View) error {
		isAlbum = v.IsAlbum(sp)
		if v.IsPersonalSpace(sp) {
			albums = sharedAlbumsOf(v, sp.OwnerID)
		}
		return nil
	})
	if isAlbum {
		copies, err := r.ListWithheldInTrash(ctx, sp)
		s.WithheldCopies = copies[:min(len(copies), maxDeletedOriginals)] // the follower hides any others
		return err
	}
	originals, isComplete := r.findDeletedOriginals(ctx, sp.OwnerID, albums)
	if !isComplete || r.hasPhotosInOthersAlbums(ctx, sp) {
		s.SharedExtensions = filetype.PhotoAndVideoExtensions()
	}
	s.SharedNodes = append(s.SharedNodes, originals...)
	return err
}

// hasPhotosInOthersAlbums reports whether others may have added photos from a space to albums, in
// which a restored photo would appear again.
func (r spaceRules) hasPhotosInOthersAlbums(ctx context.Context, sp circlestate.Space) bool {
	root, err := space.New(r.spaces.FullAccessConfig(sp, "")).Stat(ctx, "/")
	return err != nil || len(album.AdditionsIn(root)) > 0
}

// sharedAlbumsOf returns the names of a user's albums that somebody else can see.
func sharedAlbumsOf(v circlestate.View, user ident.AccountID) (names []string) {
	for _, sp := range v.Spaces() {
		if v.IsAlbum(sp) && sp.DeletedAt == 0 && sp.PermissionOf(user) != circlestate.PermissionNone && len(audience.SharingForRewind(v, sp).SharedNodes) > 0 {
			names = append(names, sp.Name)
		}
	}
	return names
}

// findDeletedOriginals returns the deleted files of a user that would appear in one of the albums
// again if they were restored. If the list is not complete, that can be any photo.
func (r spaceRules) findDeletedOriginals(ctx context.Context, user ident.AccountID, albums []string) (list []catalog.NodeID, isComplete bool) {
	ctx, cancel := context.WithTimeout(ctx, albumSearchTimeout)
	defer cancel()
	for _, name := range albums {
		found, err := r.ListDeletedOriginals(ctx, user, name)
		if err != nil || len(list)+len(found) > maxDeletedOriginals {
			return list, false
		}
		list = append(list, found...)
	}
	return list, true
}
