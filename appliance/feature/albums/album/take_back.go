package album

import (
	"context"
	"errors"
	"slices"

	"redhen/appliance/files/audience"
	"redhen/appliance/files/space"
	"redhen/appliance/media/photometa"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// Users can take their photos back from an album in which they can no longer remove them.

// canRemoveOwnFiles reports whether a user can remove their files on the pages of the album itself,
// if necessary after restoring the album.
func canRemoveOwnFiles(sp circlestate.Space, user ident.AccountID) bool {
	if sp.DeletedAt != 0 {
		return sp.PermissionOf(user) == circlestate.PermissionManage
	}
	return sp.PermissionOf(user) >= circlestate.PermissionAdd
}

// isOwnPhoto reports whether a file of the album sp is a user's photo or video that the user has added.
// A shared folder has no such files, because its members keep what somebody has put into it.
func isOwnPhoto(sp circlestate.Space, file space.Info, user ident.AccountID) bool {
	if sp.IsSharedFolder || !audience.WriterOf(file).Is(user) || !photometa.IsPhotoOrVideo(file.Name) {
		return false
	}
	o, _ := originalOf(file)
	return o.AddedBy == "" || o.AddedBy == user
}

// isCopyOfOthersPhoto reports whether a file of an album was made from a photo that is not its author's,
// whose own space is ownSpace. Unlike an old version, that record does not expire.
func isCopyOfOthersPhoto(file space.Info, ownSpace ident.ShardID) bool {
	o, isCopy := originalOf(file)
	if o.Owner != "" {
		return o.Owner != file.Author
	}
	return isCopy && o.Space != ownSpace
}

// withoutOverwrittenPhotos drops the files that their author has written over somebody else's. Such a file
// holds the other person's photo, as an old version or because its author has restored that version. The
// other person may since have hidden or deleted the photo.
func withoutOverwrittenPhotos(ctx context.Context, album *space.FS, ownSpace ident.ShardID, files []space.Info) (own []space.Info, _ error) {
	for _, file := range files {
		if isCopyOfOthersPhoto(file, ownSpace) {
			continue
		}
		if isFirstVersion := catalog.NodeIDFor(file.VersionID) == file.NodeID; isFirstVersion {
			own = append(own, file)
			continue
		}
		versions, err := album.Versions(ctx, file.Path)
		if ignoreNotFound(err) != nil {
			return nil, err
		}
		if len(versions) > 0 && versions[len(versions)-1].Author == file.Author {
			own = append(own, file)
		}
	}
	return own, nil
}

// albumsToTakeBackFrom returns the albums that may hold photos for [Albums.ListAddedPhotos]. The
// circle state names those that a [Follower] has not recorded yet, or never looks into.
func (albums Albums) albumsToTakeBackFrom(ctx context.Context, user ident.AccountID) (ids []ident.ShardID, _ error) {
	additions, err := albums.additionsByAlbum(ctx, user)
	if err != nil {
		return nil, err
	}
	for _, a := range additions {
		ids = append(ids, a.Album)
	}
	err = albums.CircleState.ViewCircleState(func(v circlestate.View) error {
		for _, sp := range v.SpacesOf(user) {
			if v.IsAlbum(sp) && !sp.IsSharedFolder && !canRemoveOwnFiles(sp, user) {
				ids = append(ids, sp.ID)
			}
		}
		for _, lost := range v.LostAccess(user) {
			if lost.IsAlbum {
				ids = append(ids, lost.ID)
			}
		}
		return nil
	})
	slices.Sort(ids)
	return slices.Compact(ids), err
}

// MayHavePhotosToTakeBack reports whether it is worth offering [Albums.ListAddedPhotos] to a user. It
// reads no album. root is the root folder of the user's own space.
func (albums Albums) MayHavePhotosToTakeBack(user ident.AccountID, root space.Info) bool {
	if slices.ContainsFunc(AdditionsIn(root), func(a Addition) bool { return a.UnixMilli != 0 || a.AddedBy == user }) {
		return true
	}
	isDeleted := func(a *Album) bool { return !a.DeletedAt.IsZero() }
	list, _ := albums.listMatching(user, isDeleted) // the caller's page fails anyway without the circle state
	return slices.ContainsFunc(list, func(a Album) bool {
		return a.IsPhotoAlbum() && a.UserPermission == circlestate.PermissionAdd
	})
}

// OnlyCopiesAmong returns those of the files that [OwnLibrary.TakeBack] would save to the library.
func (l *OwnLibrary) OnlyCopiesAmong(ctx context.Context, photos AddedPhotos) ([]space.Info, error) {
	only, err := l.FindOnlyCopies(ctx, photos.view, photos.Files)
	return only.Own, err
}

// TakeBackResult says what [OwnLibrary.TakeBack] has done with the only copies.
type TakeBackResult struct {
	SavedCount int
	// LostNames lists those that were withdrawn without being saved, because their content is lost.
	LostNames []string
}

// TakeBack is like [Albums.WithdrawPhotos], but first saves the only copies to the library.
func (l *OwnLibrary) TakeBack(ctx context.Context, id ident.ShardID, isChosen func(space.Info) bool) (result TakeBackResult, _ error) {
	photos := l.albums.readAddedPhotos(ctx, l.own.Account(), id)
	if photos.Err != nil {
		return result, photos.Err
	}
	photos.Files = slices.DeleteFunc(photos.Files, func(file space.Info) bool { return !isChosen(file) })
	only, err := l.OnlyCopiesAmong(ctx, photos)
	if err != nil {
		return result, err
	}
	// mutant: take the only copy of a photo out of an album without saving it
	err = l.Keep(ctx, photos.view, only)
	if lost, ok := errors.AsType[*space.LostFilesError](err); ok {
		result.LostNames = lost.Paths
	} else if err != nil {
		return result, err
	}
	result.SavedCount = len(only) - len(result.LostNames)
	examined := map[catalog.NodeID]bool{}
	for _, file := range photos.Files {
		examined[file.NodeID] = true
	}
	return result, l.albums.WithdrawPhotos(ctx, l.own.Account(), id, func(file space.Info) bool { return examined[file.NodeID] })
}
