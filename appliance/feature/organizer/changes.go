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

// ErrForgotten says that this box does not know what a token stood for. The app lists everything anew.
var ErrForgotten = errors.New("organizer: unknown token")

// maxRemoved is how far back the removed files are searched for changes.
const maxRemoved = 1000

// State is what a collection shows at one moment.
type State struct {
	// Token is the same at all houses that show the same, and never comes back once something has changed.
	Token string
	Items []Item
}

// A listing is what is remembered of a State.
type listing struct {
	versions map[string]uint64 // by name, a hash of the ETag
	removed  []space.Gone      // what had been removed from the space last, if anything
}

type listingKey struct {
	account ident.AccountID
	token   string
}

func mark(s string) uint64 {
	h := fnv.New64a()
	h.Write([]byte(s))
	return h.Sum64()
}

// State returns what a collection shows, and remembers it for Changes while there is room.
func (o *Organizer) State(ctx context.Context, files *space.FS, c Collection) (State, error) {
	removed, _, err := files.Removed(ctx, "", 1)
	if err != nil {
		return State{}, err
	}
	items, err := o.Items(ctx, files, c)
	if err != nil {
		return State{}, err
	}
	// The digest makes the token new; the items make it true, whatever was written since the digest was read.
	lines, l, weight := []string{c.Path, c.etag}, &listing{make(map[string]uint64, len(items)), removed}, 1000
	for _, it := range items {
		lines, l.versions[it.Name] = append(lines, it.Name, it.ETag()), mark(it.ETag())
		weight += 50 + len(it.Path)
	}
	s := State{contentline.Hash(lines...), items}
	o.listings.Add(listingKey{files.Account(), c.Path + s.Token}, l, weight)
	return s, nil
}

// Changes returns the token of now, the items that are new or changed since another token, and the names that are gone.
func (o *Organizer) Changes(ctx context.Context, files *space.FS, c Collection, since string) (now State, gone []string, err error) {
	then, known := o.listings.Get(listingKey{files.Account(), c.Path + since})
	if now, err = o.State(ctx, files, c); err != nil || now.Token == since {
		return State{Token: now.Token}, nil, err
	}
	if !known {
		return State{}, nil, ErrForgotten
	}
	had, err := removedSince(ctx, files, c, then)
	if err != nil {
		return State{}, nil, err
	}
	for name := range then.versions {
		had[name] = true
	}
	now.Items = slices.DeleteFunc(now.Items, func(it Item) bool {
		delete(had, it.Name)
		return then.versions[it.Name] == mark(it.ETag())
	})
	return now, slices.Sorted(maps.Keys(had)), nil
}

// removedSince returns the names that were removed from a collection since a listing. One that came and went
// is in neither listing, but the app that brought it has it. If it was moved away instead, or removed for
// good, that app keeps its copy until it lists everything.
func removedSince(ctx context.Context, files *space.FS, c Collection, then *listing) (map[string]bool, error) {
	names := map[string]bool{}
	for cursor, n := "", 0; n < maxRemoved; n += 50 {
		page, next, err := files.Removed(ctx, cursor, 50)
		if err != nil {
			return nil, err
		}
		for _, g := range page {
			if len(then.removed) > 0 && g.Node == then.removed[0].Node && g.At.Equal(then.removed[0].At) {
				return names, nil
			}
			if dir, name := space.Split(g.Path); dir == c.Path && c.Holds(name) {
				names[name] = true
			}
		}
		if cursor = next; next == "" {
			return names, nil
		}
	}
	return nil, ErrForgotten
}
