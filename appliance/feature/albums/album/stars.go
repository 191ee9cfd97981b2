package album

import (
	"context"
	"encoding/hex"
	"errors"
	"strings"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

const (
	// StarsMinFormatLevel is the format level from which boxes store stars in shared folders.
	StarsMinFormatLevel = 5
	// starPropPrefix, followed by "SHARE:NODE" in hex, names a property of the root folder of a user's
	// own space. One property for each star lets two houses change stars without a conflict.
	starPropPrefix = "redhen:star:"
	// MaxSharedStars limits a user's stars in all shared folders together, because the root folder
	// must keep room for its other properties.
	MaxSharedStars = 400
)

// Stars holds what one user has starred in shared folders, by [Album.ID]. Nobody else sees them. The
// node [catalog.RootNodeID] stands for the shared folder or file itself.
type Stars map[ident.ShardID]map[catalog.NodeID]bool

// Has reports whether an entry of the shared folder a has a star.
func (s Stars) Has(a Album, entry space.Info) bool { return s[a.ID][starredNode(a, entry)] }

// starredNode lets the star of a shared file survive a save that replaces the file.
func starredNode(a Album, entry space.Info) catalog.NodeID {
	if a.IsSharedFile() {
		return catalog.RootNodeID
	}
	return entry.NodeID
}

func starProp(folder ident.ShardID, node catalog.NodeID) string {
	return starPropPrefix + folder.String() + ":" + node.String()
}

// StarsOf returns a user's stars in shared folders, including those of entries that are gone.
func (albums Albums) StarsOf(ctx context.Context, user ident.AccountID) (Stars, error) {
	own, err := albums.ownFS(user)
	if err != nil {
		return nil, err
	}
	root, err := own.Stat(ctx, "/")
	stars := Stars{}
	for name := range root.Props {
		rest, isStar := strings.CutPrefix(name, starPropPrefix)
		folderText, nodeText, _ := strings.Cut(rest, ":")
		folder, folderErr := ident.ParseShardID(folderText)
		node, nodeErr := hex.DecodeString(nodeText)
		if !isStar || folderErr != nil || nodeErr != nil || len(node) != len(catalog.NodeID{}) {
			continue
		}
		if stars[folder] == nil {
			stars[folder] = map[catalog.NodeID]bool{}
		}
		stars[folder][catalog.NodeID(node)] = true
	}
	return stars, err
}

// ownFS returns a user's view of their own space.
func (albums Albums) ownFS(user ident.AccountID) (*space.FS, error) {
	var own circlestate.Space
	err := albums.CircleState.ViewCircleState(func(v circlestate.View) error {
		acc, _ := v.Account(user)
		var ok bool
		if own, ok = v.Space(acc.PersonalSpace); !ok {
			return space.ErrNotFound
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return space.New(albums.fullViewConfig(own, user)), nil
}

// ListStarred returns the entries of the shared folder a that have one of the stars and that the
// view fs still shows.
func ListStarred(ctx context.Context, fs *space.FS, a Album, stars Stars) (list []space.Info, _ error) {
	for node := range stars[a.ID] {
		entry, err := locateStarred(ctx, fs, node)
		if err == nil {
			list = append(list, entry)
		} else if !errors.Is(err, space.ErrNotFound) {
			return nil, err
		}
	}
	return list, nil
}

func locateStarred(ctx context.Context, fs *space.FS, node catalog.NodeID) (space.Info, error) {
	if fs.IsSingleFile() {
		return fs.SingleFile(ctx)
	}
	return fs.Locate(ctx, node[:])
}

// SetStar adds or removes a user's star on the entry at path in the shared folder a. Viewing the
// folder is enough. The error is [space.ErrLimitExceeded] beyond [MaxSharedStars], and
// [space.ErrBoxOutdated] below [StarsMinFormatLevel].
func (albums Albums) SetStar(ctx context.Context, user ident.AccountID, a Album, path string, on bool) error {
	if err := albums.CheckFormatLevel(StarsMinFormatLevel); err != nil {
		return err
	}
	entry, err := albums.FS(a, user).Stat(ctx, path)
	if err != nil {
		return err
	}
	props := map[string][]byte{starProp(a.ID, starredNode(a, entry)): nil}
	if on {
		if props, err = albums.makeRoomForStar(ctx, user); err != nil {
			return err
		}
		props[starProp(a.ID, starredNode(a, entry))] = []byte("1")
	}
	own, err := albums.ownFS(user)
	if err != nil {
		return err
	}
	_, err = own.SetProps(ctx, "/", props, space.WriteOptions{})
	return err
}

// makeRoomForStar returns no changes while a user is below [MaxSharedStars]. At the limit, it returns
// the changes that remove the stars of entries which the user can no longer open.
func (albums Albums) makeRoomForStar(ctx context.Context, user ident.AccountID) (map[string][]byte, error) {
	stars, err := albums.StarsOf(ctx, user)
	count, removals := 0, map[string][]byte{}
	for _, nodes := range stars {
		count += len(nodes)
	}
	if err != nil || count < MaxSharedStars {
		return removals, err
	}
	for folder, nodes := range stars {
		fs, openErr := albums.UserFS(user, circlestate.AlbumSpaceName(folder))
		for node := range nodes {
			err := openErr
			if err == nil {
				_, err = locateStarred(ctx, fs, node)
			}
			if errors.Is(err, space.ErrNotFound) {
				removals[starProp(folder, node)] = nil
			}
		}
	}
	if count-len(removals) >= MaxSharedStars {
		return nil, space.LimitError("star-limit", MaxSharedStars)
	}
	return removals, nil
}

// UserStars presents a user's stars in one folder share with the methods of [UserHearts].
type UserStars struct {
	Albums Albums
	User   ident.AccountID
	Share  Album
}

// HeartedFiles returns the set of entries that the user has starred.
func (s UserStars) HeartedFiles(ctx context.Context) (map[catalog.NodeID]bool, error) {
	stars, err := s.Albums.StarsOf(ctx, s.User)
	starred := stars[s.Share.ID]
	if err != nil || !s.Share.IsSharedFile() || len(starred) == 0 {
		return starred, err
	}
	file, err := s.Albums.FS(s.Share, s.User).SingleFile(ctx)
	return map[catalog.NodeID]bool{file.NodeID: err == nil}, ignoreNotFound(err)
}

// SetHeart adds or removes the user's star on the entry at path.
func (s UserStars) SetHeart(ctx context.Context, path string, on bool) error {
	return s.Albums.SetStar(ctx, s.User, s.Share, path, on)
}
