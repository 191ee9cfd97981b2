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

// nextcloudAlbums is the albums of a person, for the door of the apps.
type nextcloudAlbums struct {
	a    *Appliance
	user ident.AccountID
}

var _ mounts.AlbumSource = nextcloudAlbums{}

// Mounts returns them all. None is asked anything.
func (p nextcloudAlbums) Mounts() (list []mounts.Mount, _ error) {
	albums := p.a.Albums()
	all, err := albums.ListForUser(p.user)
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
				Space: a.ID, Files: albums.RestrictedFS(sp, p.user, a.UserRight), ReadState: readTokenAdapter{p.a.node.Space(a.ID)},
				Owner: owner.Name, OwnerName: page.FullName(owner), Title: a.FolderName,
			})
		}
		return nil
	})
	return list, err
}

// Barrier does not wait for houses that are known to be away.
func (p nextcloudAlbums) Barrier(ctx context.Context) error {
	if p.a.node.Partitioned() {
		return space.ErrBoxBehindClient
	}
	return p.a.node.Barrier(ctx)
}

// ReadToken returns the era of the circle, and the last change of a space that the person has a right in.
func (p nextcloudAlbums) ReadToken(context.Context) (token string, uncommitted bool, err error) {
	err = p.a.node.ViewCircleState(func(v circlestate.View) error {
		token = fmt.Sprint(v.Roster().Era(), ".", latestSpaceVersion(v.SpacesOf(p.user)))
		return nil
	})
	return token, false, err
}

// CheckReadToken returns nil where the records here have come as far, in the same era.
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
