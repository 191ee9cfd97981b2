package album

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/media/photometa"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/visibility"
)

// A user can add a photo that a partner or a folder's member has shared with them to an album. The
// copy is written in the name of the photo's owner, and follows the original like any other.

// OthersPhotosMinFormatLevel is the format level from which users can add other people's photos.
const OthersPhotosMinFormatLevel = 5

// additionPropPrefix, followed by "ALBUM:ACCOUNT", names a property of the root folder of a user's
// own space. It says that the account has added photos of that user, or from that space, to the
// album. The value is the time of the last addition in Unix milliseconds, or 0 if the photos are
// only from the space. An album that the user can no longer add to has a property with their own account and 0.
const additionPropPrefix = "redhen:added-to-album:"

// Addition says that somebody has added photos of a user to an album, of which the user need not be
// a member.
type Addition struct {
	Album   ident.ShardID
	AddedBy ident.AccountID
	// UnixMilli is the time of the last addition. It is zero if members of the user's folders took all
	// the photos, or if the user added them before leaving the album.
	UnixMilli int64
}

// AdditionsIn returns the additions that the root folder of a user's own space records.
func AdditionsIn(root space.Info) (list []Addition) {
	for name, value := range root.Props {
		rest, isAddition := strings.CutPrefix(name, additionPropPrefix)
		albumText, addedBy, _ := strings.Cut(rest, ":")
		id, err := ident.ParseShardID(albumText)
		if isAddition && err == nil {
			a := Addition{Album: id, AddedBy: ident.AccountID(addedBy)}
			_, _ = fmt.Sscan(string(value), &a.UnixMilli) // a malformed time counts as zero
			list = append(list, a)
		}
	}
	slices.SortFunc(list, func(a, b Addition) int { return strings.Compare(a.prop(), b.prop()) })
	return list
}

func (a Addition) prop() string {
	return additionPropPrefix + a.Album.String() + ":" + string(a.AddedBy)
}

// SourceFile is a file of a photo that a user may see, in the space that stores it.
type SourceFile struct {
	FS   *space.FS
	Path string
}

// othersFile is a [SourceFile] that can be added.
type othersFile struct {
	SourceFile
	original original
	// spaceOwner owns the space of the original. It differs from original.Owner for a photo that a
	// member has put into a shared folder.
	spaceOwner ident.AccountID
}

// CanAddOthersPhotos reports whether all boxes support [Albums.AddOthersPhotos].
func (albums Albums) CanAddOthersPhotos() bool {
	return albums.CheckFormatLevel(OthersPhotosMinFormatLevel) == nil
}

// resolveOthersFile finds the original and the owner of a file. It returns false for a file that
// exists only in an album, and so has no original to follow.
func (albums Albums) resolveOthersFile(ctx context.Context, user ident.AccountID, src SourceFile) (f othersFile, ok bool, _ error) {
	info, err := src.FS.Stat(ctx, src.Path)
	if err != nil || info.IsDir || !photometa.IsPhotoOrVideo(info.Name) || info.IsWithheld() {
		return f, false, err
	}
	f.SourceFile = src
	err = albums.CircleState.ViewCircleState(func(v circlestate.View) error {
		stored, _ := v.Space(src.FS.Identity().Shard)
		if v.IsPersonalSpace(stored) {
			f.original, ok = newOriginal(stored.ID, info), true
		} else {
			f.original, ok = originalOf(info)
		}
		home, exists := v.Space(f.original.Space)
		f.spaceOwner = home.OwnerID
		f.original.Owner = home.OwnerID
		if author, isKnown := v.Account(info.Author); isKnown && !author.IsRemoved {
			f.original.Owner = author.ID
		}
		ok = ok && exists
		return nil
	})
	f.original.AddedBy = user
	f.original.Size = info.Size
	return f, ok, err
}

// OwnersOf returns the other people whose photos are among the files, and how many of the files
// [Albums.AddOthersPhotos] would leave out.
func (albums Albums) OwnersOf(ctx context.Context, user ident.AccountID, files []SourceFile) (owners []ident.AccountID, leftOut int, _ error) {
	for _, src := range files {
		f, ok, err := albums.resolveOthersFile(ctx, user, src)
		switch {
		case err != nil:
			return nil, 0, err
		case !ok:
			leftOut++
		case f.original.Owner != user && !slices.Contains(owners, f.original.Owner):
			owners = append(owners, f.original.Owner)
		}
	}
	return owners, leftOut, nil
}

// AddOthersPhotos adds files that others have shared with a user to the named album. The caller must
// have checked that the user may see them. Each owner is told before any photo becomes visible. Like
// [CopyFiles], it continues after a lost file and can be repeated after an error. It calls added for
// each new copy.
func (albums Albums) AddOthersPhotos(ctx context.Context, user ident.AccountID, name string, files []SourceFile, added func(SourceFile, string)) (result CopyResult, _ error) {
	if !albums.CanAddOthersPhotos() {
		return result, space.ErrBoxOutdated
	}
	told := toldOwners{}
	var lost space.LostFiles
	for _, src := range files {
		sp, err := albums.LookupActiveSpace(user, name, circlestate.PermissionAdd)
		if err != nil {
			return result, err
		}
		if sp.IsSharedFolder { // its copies do not follow deletions
			return result, space.ErrReadOnly
		}
		f, ok, err := albums.resolveOthersFile(ctx, user, src)
		if err != nil {
			return result, err
		}
		if !ok {
			continue
		}
		if err := albums.tellOwnersOnce(ctx, sp.ID, f, told); err != nil {
			return result, err
		}
		written, err := albums.writeOthersFile(ctx, sp, f, copiedProps)
		switch {
		case err != nil:
			if err := lost.Skip(path.Base(src.Path), err); err != nil {
				return result, err
			}
		case written.SameContentExisted:
			result.SkippedCount++
		default:
			result.CopiedCount++
			added(src, written.Info.Path)
		}
	}
	return result, lost.Err()
}

func (albums Albums) writeOthersFile(ctx context.Context, sp circlestate.Space, f othersFile, props []string) (space.WriteResult, error) {
	cfg := albums.fullViewConfig(sp, f.original.AddedBy)
	cfg.Account = f.original.Owner
	cfg.DescribeOriginal = func(*space.FS, space.Info, bool) []byte { return f.original.encode() }
	return space.New(cfg).AddFromSpace(ctx, f.FS, f.Path, "/"+path.Base(f.Path), props...)
}

// toldOwners holds the pairs of a photo's owner and its space's owner who know of an addition.
type toldOwners map[[2]ident.AccountID]bool

// tellOwnersOnce calls tellOwners, unless told says that it has been called for the same people.
func (albums Albums) tellOwnersOnce(ctx context.Context, album ident.ShardID, f othersFile, told toldOwners) error {
	people := [2]ident.AccountID{f.original.Owner, f.spaceOwner}
	if told[people] {
		return nil
	}
	told[people] = true
	return albums.tellOwners(ctx, album, f)
}

// tellOwners records an addition for the photo's owner, who can withdraw it, and for the owner of
// its space, whose [Follower] then looks into the album.
func (albums Albums) tellOwners(ctx context.Context, album ident.ShardID, f othersFile) error {
	a := Addition{Album: album, AddedBy: f.original.AddedBy}
	if f.spaceOwner != f.original.Owner {
		if err := albums.recordAddition(ctx, f.spaceOwner, a); err != nil {
			return err
		}
	}
	if f.original.Owner == a.AddedBy {
		return nil
	}
	a.UnixMilli = time.Now().UnixMilli()
	return albums.recordAddition(ctx, f.original.Owner, a)
}

// recordAddition stores an addition in a user's space, and deletes those of purged albums.
func (albums Albums) recordAddition(ctx context.Context, user ident.AccountID, a Addition) error {
	own, err := albums.ownFS(user)
	if err != nil {
		return err
	}
	root, err := own.Stat(ctx, "/")
	if err != nil || a.UnixMilli == 0 && root.Props[a.prop()] != nil {
		return err
	}
	props := map[string][]byte{a.prop(): fmt.Append(nil, a.UnixMilli)}
	err = albums.CircleState.ViewCircleState(func(v circlestate.View) error {
		purged := v.PurgedSpaces()
		for _, old := range AdditionsIn(root) {
			if slices.Contains(purged, old.Album) {
				props[old.prop()] = nil
			}
		}
		return nil
	})
	if err == nil {
		_, err = own.SetProps(ctx, "/", props, space.WriteOptions{})
	}
	return err
}

// ListOthersWithPhotosOf returns the albums to which others have added photos from a user's space,
// or in which the user has left photos, and of which the user is no member. The user must be shown
// nothing of them but their readers.
func (albums Albums) ListOthersWithPhotosOf(ctx context.Context, user ident.AccountID) (list []Album, _ error) {
	additions, err := albums.additionsByAlbum(ctx, user)
	if err != nil {
		return nil, err
	}
	err = albums.CircleState.ViewCircleState(func(v circlestate.View) error {
		for _, a := range additions {
			sp, ok := v.Space(a.Album)
			if ok && sp.DeletedAt == 0 && sp.PermissionOf(user) == circlestate.PermissionNone {
				list = append(list, albumFromSpace(sp, user))
			}
		}
		return nil
	})
	return list, err
}

// additionsByAlbum returns one of the additions of a user's photos for each album.
func (albums Albums) additionsByAlbum(ctx context.Context, user ident.AccountID) ([]Addition, error) {
	own, err := albums.ownFS(user)
	if err != nil {
		return nil, err
	}
	root, err := own.Stat(ctx, "/")
	return slices.CompactFunc(AdditionsIn(root), func(a, b Addition) bool { return a.Album == b.Album }), err
}

// AddedPhotos holds the photos of a user in one album that others have added, or that the user has
// added and can no longer remove there.
type AddedPhotos struct {
	Album      ident.ShardID
	AlbumOwner ident.AccountID
	IsDeleted  bool // the album can still be restored
	// Title is empty unless the user is a member of the album.
	Title string
	// AddedBy lists the others who have added photos. It may be empty.
	AddedBy []ident.AccountID
	// Files have paths in the album, which must not be shown to a user who is no member.
	Files []space.Info
	// Err is set if the album could not be read.
	Err error

	view *space.FS // unrestricted, in the name of the user
}

// ListAddedPhotos returns the albums from which a user can withdraw photos, including deleted albums
// that can be restored.
func (albums Albums) ListAddedPhotos(ctx context.Context, user ident.AccountID) (list []AddedPhotos, _ error) {
	ids, err := albums.albumsToTakeBackFrom(ctx, user)
	if err != nil {
		return nil, err
	}
	for _, id := range ids {
		photos := albums.readAddedPhotos(ctx, user, id)
		if len(photos.Files) > 0 || ignoreNotFound(photos.Err) != nil {
			list = append(list, photos)
		}
	}
	return list, nil
}

func (albums Albums) readAddedPhotos(ctx context.Context, user ident.AccountID, id ident.ShardID) (photos AddedPhotos) {
	var sp circlestate.Space
	var account circlestate.Account
	photos.Album = id
	photos.Err = albums.CircleState.ViewCircleState(func(v circlestate.View) error {
		var ok bool
		if sp, ok = v.Space(id); !ok || !v.IsAlbum(sp) {
			return space.ErrNotFound
		}
		account, _ = v.Account(user)
		return nil
	})
	if photos.Err != nil {
		return photos
	}
	photos.AlbumOwner = sp.OwnerID
	photos.IsDeleted = sp.DeletedAt != 0
	// mutant: tell the owner of a photo the title of an album that they cannot open
	if sp.PermissionOf(user) != circlestate.PermissionNone {
		photos.Title = sp.Title
	}
	photos.view = space.New(albums.fullViewConfig(sp, user))
	var written []space.Info
	photos.Err = walkFiles(ctx, photos.view, "/", func(file space.Info) {
		// mutant: leave a former member no way to take their photos back
		if !canRemoveOwnFiles(sp, user) && isOwnPhoto(sp, file, user) {
			written = append(written, file)
			return
		}
		o, ok := originalOf(file)
		if !ok || o.Owner != user || o.AddedBy == user {
			return
		}
		photos.Files = append(photos.Files, file)
		if !slices.Contains(photos.AddedBy, o.AddedBy) {
			photos.AddedBy = append(photos.AddedBy, o.AddedBy)
		}
	})
	if photos.Err != nil {
		return photos
	}
	written, photos.Err = withoutOverwrittenPhotos(ctx, photos.view, account.PersonalSpace, written)
	photos.Files = append(photos.Files, written...)
	return photos
}

// LocateOriginal returns the original of a file of [AddedPhotos] if it is in the space own.
func LocateOriginal(ctx context.Context, own *space.FS, file space.Info) (space.Info, error) {
	o, ok := originalOf(file)
	if !ok || o.Space != own.Identity().Shard {
		return space.Info{}, space.ErrNotFound
	}
	return own.Locate(ctx, o.node())
}

// WithdrawPhotos removes those files of [AddedPhotos] from an album that isChosen selects. A manager
// who restores such a file from the trash does not get it back. See also [OwnLibrary.TakeBack].
func (albums Albums) WithdrawPhotos(ctx context.Context, user ident.AccountID, id ident.ShardID, isChosen func(space.Info) bool) error {
	photos := albums.readAddedPhotos(ctx, user, id)
	if photos.Err != nil {
		return photos.Err
	}
	fs := photos.view
	chosen := slices.DeleteFunc(photos.Files, func(file space.Info) bool { return !isChosen(file) })
	_, errs := space.WriteConcurrently(chosen, func(file space.Info) (space.WriteResult, error) {
		o, _ := originalOf(file)
		withheld := map[string][]byte{
			photometa.VisibilityProp: []byte(visibility.OriginalDeleted),
			space.OriginalProp:       original{addedPhoto: o.addedPhoto}.encode(), // follows nothing, and stays charged to whoever added it
		}
		// mutant: leave a withdrawn photo readable in the album's trash
		if _, err := fs.SetProps(ctx, file.Path, withheld, space.WriteOptions{}); err != nil {
			return space.WriteResult{}, err
		}
		return fs.Remove(ctx, file.Path, space.WriteOptions{})
	})
	return errors.Join(errs...)
}
