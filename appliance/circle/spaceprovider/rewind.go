package spaceprovider

import (
	"cmp"
	"context"
	"slices"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/files/audience"
	"redhen/appliance/files/rewind"
	"redhen/appliance/files/space"
	"redhen/appliance/media/filetype"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// NewRewindService returns the component that rewinds spaces. A box needs only one.
func (p Provider) NewRewindService() *rewind.Service {
	return rewind.New(rewind.Config{
		ViewCircleState: p.raftNode.ViewCircleState, Now: time.Now,
		OpenStore: func(id ident.ShardID) rewind.Store {
			return raftSpaceStore{Space: p.raftNode.Space(id), raftNode: p.raftNode}
		},
		FindSharing: p.findSharing, DescribeDevice: describeDevice,
		CalendarFolders: []string{string(organizer.KindCalendar), string(organizer.KindAddressBook)}, ReactionFolders: []string{album.ReactionsFolder},
	})
}

const (
	// albumSearchTimeout limits the search for the deleted photos that albums have shown.
	albumSearchTimeout = 5 * time.Second
	// maxDeletedOriginals is how many such photos one request for a plan can name.
	maxDeletedOriginals = 2000
)

// findSharing implements [rewind.Config.FindSharing]. To the grants of the space, it adds the
// deleted photos whose copies would return to albums, or those copies if the space is an album.
func (p Provider) findSharing(ctx context.Context, sp circlestate.Space) (s catalog.Sharing, err error) {
	var albums []string
	isAlbum := false
	err = p.raftNode.ViewCircleState(func(v circlestate.View) error {
		s = audience.SharingForRewind(v, sp)
		isAlbum = v.IsAlbum(sp)
		if v.IsPersonalSpace(sp) {
			albums = sharedAlbumsOf(v, sp.OwnerID)
		}
		return nil
	})
	if isAlbum {
		copies, err := p.Albums().ListWithheldInTrash(ctx, sp)
		s.WithheldCopies = copies[:min(len(copies), maxDeletedOriginals)] // the follower hides any others
		return s, err
	}
	originals, isComplete := p.findDeletedOriginals(ctx, sp.OwnerID, albums)
	if !isComplete || p.hasPhotosInOthersAlbums(ctx, sp) {
		s.SharedExtensions = filetype.PhotoAndVideoExtensions()
	}
	s.SharedNodes = append(s.SharedNodes, originals...)
	return s, err
}

// hasPhotosInOthersAlbums reports whether others may have added photos from a space to albums, in
// which a restored photo would appear again.
func (p Provider) hasPhotosInOthersAlbums(ctx context.Context, sp circlestate.Space) bool {
	root, err := space.New(p.fullAccessConfig(sp, "")).Stat(ctx, "/")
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
func (p Provider) findDeletedOriginals(ctx context.Context, user ident.AccountID, albums []string) (list []catalog.NodeID, isComplete bool) {
	ctx, cancel := context.WithTimeout(ctx, albumSearchTimeout)
	defer cancel()
	for _, name := range albums {
		found, err := p.Albums().ListDeletedOriginals(ctx, user, name)
		if err != nil || len(list)+len(found) > maxDeletedOriginals {
			return list, false
		}
		list = append(list, found...)
	}
	return list, true
}

// describeDevice implements [rewind.Config.DescribeDevice].
func describeDevice(v circlestate.View, user, author ident.AccountID, id catalog.DeviceID) rewind.Device {
	d := rewind.Device{ID: id}
	if id != "" {
		d.Kind = cmp.Or(string(account.KindOfDevice(id)), "disconnected")
	}
	accounts := v.Accounts()
	for _, acc := range accounts {
		i := slices.IndexFunc(acc.AppPasswords, func(p circlestate.AppPassword) bool { return p.ID == string(id) })
		if i < 0 {
			continue
		}
		author, d.Kind = acc.ID, "connected"
		if author == user { // what others call their devices is private
			d.Name = acc.AppPasswords[i].Name
		}
	}
	if author != user {
		d.Owner = account.DisplayNames(accounts)[author]
	}
	return d
}

// PlanRewind returns the writes that take a folder back to an earlier time.
func (s raftSpaceStore) PlanRewind(ctx context.Context, q catalog.RewindRequest, withSteps bool) (catalog.RewindPlan, error) {
	plan, err := s.Space.PlanRewind(ctx, q, withSteps)
	return plan, s.translateError(err)
}

// Bursts returns the bursts of changes in a folder.
func (s raftSpaceStore) Bursts(ctx context.Context, q catalog.RewindRequest) ([]catalog.Burst, error) {
	list, err := s.Space.Bursts(ctx, q)
	return list, s.translateError(err)
}
