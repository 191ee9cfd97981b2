package activity

import (
	"context"
	"hash/crc32"
	"time"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
)

// SharedCollection is a calendar or an address book that another user has shared.
type SharedCollection struct {
	Kind CollectionKind
	// Name identifies the collection among those of its kind that the user has. Users see Title.
	Name, Title string
	Owner       ident.AccountID
	OwnerName   string
	SharedAt    time.Time
}

// CollectionKind says how the feed shows the entries for one kind of collection.
type CollectionKind struct {
	MessageKey string // the sentence of an entry, with the arguments name and title
	URL        string // the path of the page that an entry opens
	Icon       string // a name that the template "activity-list" knows
}

// CollectionLister returns the collections that are shared with the user whose own space is files.
// It is called again whenever that space changes.
type CollectionLister func(ctx context.Context, files *space.FS) ([]SharedCollection, error)

// ReportCollections adds an entry to the feed for each collection that list returns. It must be
// called before the service is used.
func (s *Service) ReportCollections(list CollectionLister) { s.listCollections = list }

// IsCollection reports whether the entry is about a [SharedCollection].
func (e Entry) IsCollection() bool { return e.Collection.Kind != CollectionKind{} }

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
	if s.listCollections == nil {
		return nil, nil
	}
	fs, err := s.cfg.OpenSpace(user, ownSpace)
	if err != nil {
		return nil, err
	}
	shared, err := s.listCollections(ctx, fs)
	if err != nil {
		return nil, err
	}
	for _, c := range shared {
		g := Group{Kind: album.EventShare, EventCount: 1, key: crc32.ChecksumIEEE([]byte(c.Name)), newestEventMillis: c.SharedAt.UnixMilli(), actor: c.Owner}
		entries = append(entries, Entry{Group: g, Collection: c, ActorName: c.OwnerName})
	}
	return entries, nil
}
