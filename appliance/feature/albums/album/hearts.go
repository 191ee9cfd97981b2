package album

import (
	"context"
	"encoding/hex"
	"strings"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// UserHearts reads and sets the hearts (likes) that one user has given to files in one album.
type UserHearts struct {
	reactionStore  *ReactionStore
	user           ident.AccountID
	albumSpaceName string
}

// HeartsForUser returns the hearts (likes) that a user has given in the album with the given
// [Album.SpaceName].
func (s *ReactionStore) HeartsForUser(user ident.AccountID, name string) UserHearts {
	return UserHearts{s, user, name}
}

// HeartedFiles returns the set of files to which the user has given a heart, including files in the
// trash.
func (h UserHearts) HeartedFiles(ctx context.Context) (map[catalog.NodeID]bool, error) {
	sp, err := h.reactionStore.albums.LookupActiveSpace(h.user, h.albumSpaceName, circlestate.PermissionView)
	if err != nil {
		return nil, err
	}
	given := map[catalog.NodeID]bool{}
	for info, err := range h.reactionStore.albums.reactionsFS(sp, h.user).Find(ctx, "/"+reactionsDir, catalog.FileQuery{}) {
		if err != nil {
			return given, ignoreNotFound(err)
		}
		name, rest, _ := strings.Cut(strings.TrimPrefix(info.Path, "/"+reactionsDir+"/"), "/")
		if node, _ := hex.DecodeString(name); len(node) == len(catalog.NodeID{}) && rest == "heart/"+string(h.user) {
			given[catalog.NodeID(node)] = true
		}
	}
	return given, nil
}

// SetHeart gives the user's heart to the file at path, or withdraws it if heart is false.
func (h UserHearts) SetHeart(ctx context.Context, path string, heart bool) error {
	file, err := h.reactionStore.ForFile(ctx, h.user, h.albumSpaceName, path)
	if err != nil {
		return err
	}
	return file.SetHeart(ctx, heart)
}
