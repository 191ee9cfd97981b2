package appliance

import (
	"context"
	"fmt"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/nextcloud/mounts"
	"redhen/appliance/frontend/page"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// nextcloudAlbums provides a user's albums to the Nextcloud frontend.
type nextcloudAlbums struct {
	a    *Appliance
	user ident.AccountID
}

var _ mounts.AlbumSource = nextcloudAlbums{}

// Mounts returns all albums of the user. It reads only the circle state and does not query the
// albums' spaces.
func (p nextcloudAlbums) Mounts() (list []mounts.Mount, _ error) {
	albums := p.a.Albums()
	all, err := albums.GetOrLoad(p.user)
	if err != nil {
		return nil, err
	}
	err = p.a.node.ViewCircleState(func(v circlestate.View) error {
		for _, a := range all {
			sp, ok := v.Space(a.ID)
			if !ok {
				continue
			}
			owner, _ := v.Account(a.Owner)
			list = append(list, mounts.Mount{
				Space: a.ID, Files: albums.RestrictedFS(sp, p.user, a.UserPermission), ReadState: readTokenAdapter{p.a.node.Space(a.ID)},
				OwnerLogin: owner.LoginName, OwnerName: page.FullName(owner), Title: a.FolderName,
			})
		}
		return nil
	})
	return list, err
}

// Barrier waits until this box's circle state reflects all committed changes. On a partitioned box
// it fails at once rather than wait for houses that are known to be offline.
func (p nextcloudAlbums) Barrier(ctx context.Context) error {
	if p.a.node.Partitioned() {
		return space.ErrBoxBehindClient
	}
	return p.a.node.Barrier(ctx)
}

// ReadToken returns a token that consists of the circle's era and the latest version of any space
// to which the user has access.
func (p nextcloudAlbums) ReadToken(context.Context) (token string, uncommitted bool, err error) {
	err = p.a.node.ViewCircleState(func(v circlestate.View) error {
		token = fmt.Sprint(v.Roster().Era(), ".", latestSpaceVersion(v.SpacesOf(p.user)))
		return nil
	})
	return token, false, err
}

// CheckReadToken returns nil if this box's circle state is in the token's era and has caught up
// with the token.
func (p nextcloudAlbums) CheckReadToken(_ context.Context, token string) error {
	return p.a.node.ViewCircleState(func(v circlestate.View) error {
		var era, last uint64
		if _, err := fmt.Sscanf(token, "%d.%d", &era, &last); err != nil || era != v.Roster().Era() || last > latestSpaceVersion(v.Spaces()) {
			return space.ErrBoxBehindClient
		}
		return nil
	})
}

func latestSpaceVersion(spaces []circlestate.Space) (version uint64) {
	for _, sp := range spaces {
		version = max(version, sp.Version)
	}
	return version
}
