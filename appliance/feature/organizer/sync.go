package organizer

import (
	"context"
	"errors"
	"hash/fnv"
	"maps"
	"slices"

	"redhen/appliance/feature/organizer/contentline"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
)

// ErrUnknownSyncToken says that this box does not know what a token stood for. The app lists everything anew.
var ErrUnknownSyncToken = errors.New("organizer: unknown token")

// maxTrashScan is how far back the removed files are searched for changes.
const maxTrashScan = 1000

// Snapshot is what a collection shows at one moment.
type Snapshot struct {
	// Token is the same at all houses that show the same, and never comes back once something has changed.
	Token string
	Items []Item
}

// A listing is what is remembered of a State.
type cachedListing struct {
	etagHashes  map[string]uint64 // by name, a hash of the ETag
	lastTrashed []space.TrashItem // what had been removed from the space last, if anything
}

type listingKey struct {
	account ident.AccountID
	token   string
}

func hashString(s string) uint64 {
	h := fnv.New64a()
	h.Write([]byte(s))
	return h.Sum64()
}

// TakeSnapshot returns what a collection shows, and remembers it for Changes while there is room.
func (o *Organizer) TakeSnapshot(ctx context.Context, files *space.FS, c Collection) (Snapshot, error) {
	removed, _, err := files.ListTrash(ctx, "", 1)
	if err != nil {
		return Snapshot{}, err
	}
	items, err := o.Items(ctx, files, c)
	if err != nil {
		return Snapshot{}, err
	}
	// The digest makes the token new; the items make it true, whatever was written since the digest was read.
	lines, l, weight := []string{c.Path, c.etag}, &cachedListing{make(map[string]uint64, len(items)), removed}, 1000
	for _, it := range items {
		lines, l.etagHashes[it.Name] = append(lines, it.Name, it.ETag()), hashString(it.ETag())
		weight += 50 + len(it.Path)
	}
	s := Snapshot{contentline.HashLines(lines...), items}
	o.listingCache.Add(listingKey{files.Account(), c.Path + s.Token}, l, weight)
	return s, nil
}

// ChangesSince returns the token of now, the items that are new or changed since another token, and the names that are gone.
func (o *Organizer) ChangesSince(ctx context.Context, files *space.FS, c Collection, since string) (now Snapshot, deleted []string, err error) {
	previous, known := o.listingCache.Get(listingKey{files.Account(), c.Path + since})
	if now, err = o.TakeSnapshot(ctx, files, c); err != nil || now.Token == since {
		return Snapshot{Token: now.Token}, nil, err
	}
	if !known {
		return Snapshot{}, nil, ErrUnknownSyncToken
	}
	oldNames, err := deletedSince(ctx, files, c, previous)
	if err != nil {
		return Snapshot{}, nil, err
	}
	for name := range previous.etagHashes {
		oldNames[name] = true
	}
	now.Items = slices.DeleteFunc(now.Items, func(it Item) bool {
		delete(oldNames, it.Name)
		return previous.etagHashes[it.Name] == hashString(it.ETag())
	})
	return now, slices.Sorted(maps.Keys(oldNames)), nil
}

// deletedSince returns the names that were removed from a collection since a listing. One that came and went
// is in neither listing, but the app that brought it has it. If it was moved away instead, or removed for
// good, that app keeps its copy until it lists everything.
func deletedSince(ctx context.Context, files *space.FS, c Collection, previous *cachedListing) (map[string]bool, error) {
	names := map[string]bool{}
	for cursor, n := "", 0; n < maxTrashScan; n += 50 {
		page, next, err := files.ListTrash(ctx, cursor, 50)
		if err != nil {
			return nil, err
		}
		for _, g := range page {
			if len(previous.lastTrashed) > 0 && g.NodeID == previous.lastTrashed[0].NodeID && g.DeletedAt.Equal(previous.lastTrashed[0].DeletedAt) {
				return names, nil
			}
			if dir, name := space.Split(g.Path); dir == c.Path && c.IsValidItemName(name) {
				names[name] = true
			}
		}
		if cursor = next; next == "" {
			return names, nil
		}
	}
	return nil, ErrUnknownSyncToken
}
