package album

import (
	"context"
	"encoding/hex"
	"strings"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// UserHearts is those of one person in one album.
type UserHearts struct {
	reactions *ReactionStore
	user      ident.AccountID
	albumName string
}

// HeartsForUser returns those of a person in the album that has a Name.
func (t *ReactionStore) HeartsForUser(user ident.AccountID, name string) UserHearts {
	return UserHearts{t, user, name}
}

// HeartedFiles returns the files that have one, removed ones too.
func (h UserHearts) HeartedFiles(ctx context.Context) (map[catalog.NodeID]bool, error) {
	sp, err := h.reactions.albums.LookupActiveSpace(h.user, h.albumName, circlestate.PermissionView)
	if err != nil {
		return nil, err
	}
	given := map[catalog.NodeID]bool{}
	for info, err := range space.New(h.reactions.albums.fullViewConfig(sp, h.user)).Find(ctx, "/"+reactionsDir, catalog.Query{}) {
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

// SetHeart gives one to the file that has a path, or takes it back.
func (h UserHearts) SetHeart(ctx context.Context, path string, heart bool) error {
	file, err := h.reactions.ForFile(ctx, h.user, h.albumName, path)
	if err != nil {
		return err
	}
	return file.SetHeart(ctx, heart)
}
