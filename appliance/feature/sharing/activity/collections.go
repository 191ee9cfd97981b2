package activity

import (
	"context"
	"hash/crc32"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/calendars/organizer"
	"redhen/provision/ident"
)

// SharedCollection is a calendar or an address book that another user has shared.
type SharedCollection struct {
	Kind  organizer.CollectionKind
	Title string
}

// collectionWatcher returns the watcher of the entries for the collections that are shared with a
// user, for uploads to the user's file requests, and for the user's photos in the albums of others.
// It watches the user's own space, in which each new share stores a reference.
func (s *Service) collectionWatcher(user ident.AccountID, ownSpace ident.ShardID) *watcher[[]Entry] {
	var requests map[string][]Entry // used only by the watcher's goroutine
	load := func(ctx context.Context, _ *[]Entry) (*[]Entry, error) {
		entries, err := s.loadCollectionEntries(ctx, user, ownSpace)
		if err == nil {
			requests, err = s.loadRequestEntries(ctx, user, ownSpace, requests)
		}
		for _, uploads := range requests {
			entries = append(entries, uploads...)
		}
		if err != nil {
			return nil, err
		}
		additions, err := s.loadAdditionEntries(ctx, user, ownSpace)
		entries = append(entries, additions...)
		return &entries, err
	}
	return ensureWatcher(s, s.collectionWatchers, ownSpace, func() *watcher[[]Entry] { return newWatcher(load, s.spaceChanged(user, ownSpace)) })
}

func (s *Service) loadCollectionEntries(ctx context.Context, user ident.AccountID, ownSpace ident.ShardID) (entries []Entry, _ error) {
	fs, err := s.cfg.OpenSpace(user, ownSpace)
	if err != nil {
		return nil, err
	}
	for _, kind := range []organizer.CollectionKind{organizer.KindCalendar, organizer.KindAddressBook} {
		shared, err := s.cfg.Organizer.SharedCollections(ctx, fs, kind)
		if err != nil {
			return nil, err
		}
		for _, c := range shared {
			g := Group{Kind: album.EventShare, EventCount: 1, key: crc32.ChecksumIEEE([]byte(c.Name)), newestEventMillis: c.SharedAt.UnixMilli(), actor: c.Owner.ID}
			entries = append(entries, Entry{Group: g, Collection: SharedCollection{kind, c.Title}, ActorName: c.Owner.Name})
		}
	}
	return entries, nil
}
