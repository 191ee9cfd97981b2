package activity

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/sharing/sharelink"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// loadRequestEntries returns the entries for the files that guests have uploaded into a user's own
// space through file requests. They are keyed by the path and digest of each guest's folder, so that
// only the folders that have changed since old are listed again.
func (s *Service) loadRequestEntries(ctx context.Context, user ident.AccountID, ownSpace ident.ShardID, old map[string][]Entry) (map[string][]Entry, error) {
	var links []circlestate.ShareLink
	var own circlestate.Space
	viewErr := s.cfg.Albums.CircleState.ViewCircleState(func(v circlestate.View) error {
		links = v.ShareLinks(ownSpace)
		own, _ = v.Space(ownSpace)
		return nil
	})
	fs, err := s.cfg.OpenSpace(user, ownSpace)
	if err := errors.Join(viewErr, err); err != nil {
		return nil, err
	}
	cache := map[string][]Entry{}
	isRead := map[string]bool{} // several links can lead to one folder
	for _, link := range links {
		folder := string(link.CatalogNodeID[:])
		if !link.AllowUpload || isRead[folder] {
			continue
		}
		isRead[folder] = true
		var children []space.Info
		target, err := fs.Locate(ctx, link.CatalogNodeID[:])
		if err == nil {
			children, err = fs.List(ctx, target.Path)
		}
		for _, dir := range children {
			key := fmt.Sprint(dir.Path, dir.DirDigest)
			if entries, ok := old[key]; ok && dir.DirDigest != (catalog.Digest{}) {
				cache[key] = entries
			} else if dir.IsDir && err == nil {
				read := fs.BeginRead(dir)
				entries, err = readGuestFolder(ctx, fs, dir, album.Album{ID: ownSpace, SpaceName: own.Name, Title: target.Name})
				cache[fmt.Sprint(dir.Path, read.ConfirmedDigest(ctx))] = entries
			}
		}
		if err != nil && !errors.Is(err, space.ErrNotFound) {
			return nil, err
		}
	}
	return cache, nil
}

// readGuestFolder returns an entry for each guest and day of the uploads in dir. The argument
// request names the space and the title of the file request.
func readGuestFolder(ctx context.Context, fs *space.FS, dir space.Info, request album.Album) (entries []Entry, _ error) {
	files, err := fs.List(ctx, dir.Path)
	groups := map[uint32]Group{}
	for _, f := range files {
		if len(f.Props[sharelink.GuestNameProp]) > 0 {
			g := newGroup(request.ID, album.Event{Kind: album.EventAddFile, UnixMilli: f.CreatedAt.UnixMilli(), FileProps: f.Props})
			g.key = crc32.ChecksumIEEE(fmt.Append(nil, g.key, dir.NodeID))
			g.EventCount, g.newestEventMillis = groups[g.key].EventCount+1, max(g.newestEventMillis, groups[g.key].newestEventMillis)
			g.hasNonMediaFiles = true // a file request collects documents, even if they are scans
			groups[g.key] = g
		}
	}
	for _, g := range groups {
		entries = append(entries, Entry{Group: g, Album: request, ActorName: g.guestName, IsUploadViaReadersLink: true, guestFolder: dir.Path})
	}
	return entries, err
}
