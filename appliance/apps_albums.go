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

// appAlbums is the albums of a person, for the door of the apps.
type appAlbums struct {
	a   *Appliance
	who ident.AccountID
}

var _ mounts.Albums = appAlbums{}

// Mounts returns them all. None is asked anything.
func (p appAlbums) Mounts() (list []mounts.Mount, _ error) {
	albums := p.a.Albums()
	all, err := albums.Of(p.who)
	if err != nil {
		return nil, err
	}
	err = p.a.node.Directory(func(v circlestate.View) error {
		for _, a := range all {
			sp, ok := v.Space(a.ID)
			if !ok {
				continue
			}
			owner, _ := v.Account(a.Owner)
			list = append(list, mounts.Mount{
				Space: a.ID, Files: albums.Guarded(sp, p.who, a.May), Marks: marks{p.a.node.Space(a.ID)},
				Owner: owner.Name, OwnerName: page.FullName(owner), Title: a.Folder,
			})
		}
		return nil
	})
	return list, err
}

// Barrier does not wait for houses that are known to be away.
func (p appAlbums) Barrier(ctx context.Context) error {
	if p.a.node.Apart() {
		return space.ErrBehind
	}
	return p.a.node.Barrier(ctx)
}

// Shown returns the era of the circle, and the last change of a space that the person has a right in.
func (p appAlbums) Shown(context.Context) (mark string, open bool, err error) {
	err = p.a.node.Directory(func(v circlestate.View) error {
		mark = fmt.Sprint(v.Roster().Era(), ".", lastChange(v.SpacesOf(p.who)))
		return nil
	})
	return mark, false, err
}

// Has returns nil where the records here have come as far, in the same era.
func (p appAlbums) Has(_ context.Context, mark string) error {
	return p.a.node.Directory(func(v circlestate.View) error {
		var era, last uint64
		if _, err := fmt.Sscanf(mark, "%d.%d", &era, &last); err != nil || era != v.Roster().Era() || last > lastChange(v.Spaces()) {
			return space.ErrBehind
		}
		return nil
	})
}

func lastChange(spaces []circlestate.Space) (version uint64) {
	for _, sp := range spaces {
		version = max(version, sp.Version)
	}
	return version
}
