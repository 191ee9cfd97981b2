package album

import (
	"context"
	"maps"
	"slices"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/media/photometa"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// readerSet holds what the circle state says about the readers of an album or a folder share.
type readerSet struct {
	owner   ident.AccountID
	members []ident.AccountID // empty for a folder share
	// links holds the usable links that show files. For a folder share, they are those of its editors.
	links         []circlestate.ShareLink
	isFolderShare bool
}

func readReaderSet(v circlestate.View, id ident.ShardID, now time.Time) readerSet {
	sp, isFolderShare := v.FolderShare(id)
	if !isFolderShare {
		sp, _ = v.Space(id)
	}
	return readerSetOf(v, sp, now)
}

func readerSetOf(v circlestate.View, sp circlestate.Space, now time.Time) (r readerSet) {
	if sp.DeletedAt != 0 {
		return r
	}
	r.owner = sp.OwnerID
	r.isFolderShare = sp.FolderShare != nil
	canCreateLinks := func(m circlestate.ShareMember) bool { return m.CanCreateLinks }
	switch {
	case !r.isFolderShare:
		r.links = v.ShareLinks(sp.ID)
		for _, m := range sp.Members {
			r.members = append(r.members, m.Account)
		}
	case slices.ContainsFunc(sp.FolderShare.Members, canCreateLinks):
		r.links = slices.DeleteFunc(v.ShareLinks(sp.FolderShare.Space), func(l circlestate.ShareLink) bool { return l.ViaShare != sp.ID })
	}
	r.links = slices.DeleteFunc(r.links, func(l circlestate.ShareLink) bool {
		_, isUsable := v.UsableShareLink(l.KeyHash, now.UnixMilli())
		return !isUsable || !l.AllowView
	})
	return r
}

// extend returns a digest that also depends on the readers.
func (r readerSet) extend(digest catalog.Digest) catalog.Digest {
	readers := []byte(r.owner)
	for _, member := range r.members {
		readers = append(readers, member...)
	}
	for _, l := range r.links {
		readers = append(readers, l.KeyHash[:]...)
	}
	return digest.Extend(readers)
}

// newReader is a member or a link, and the users whose photos it has given more readers.
type newReader struct {
	event    Event  // without a Recipient
	path     string // what the reader can open
	exposing map[ident.AccountID]bool
}

// newReaders collects the events that tell users of further readers of their photos.
type newReaders struct {
	owner ident.AccountID
	list  []newReader
}

// findNewReaders returns the links of an album, and those of its members for whom shares has an
// [EventShare].
func (s EventSource) findNewReaders(ctx context.Context, shares []Event) (newReaders, error) {
	found := newReaders{owner: s.readers.owner}
	if s.readers.isFolderShare {
		return found, nil
	}
	for _, e := range shares {
		if slices.Contains(s.readers.members, e.NewMember) {
			e.Kind = EventNewReader
			found.list = append(found.list, newReader{e, "/", map[ident.AccountID]bool{}})
		}
	}
	for _, l := range s.readers.links {
		target, err := space.New(s.cfg).Locate(ctx, l.CatalogNodeID[:])
		if ignoreNotFound(err) != nil {
			return found, err
		}
		if err == nil {
			e := Event{Kind: EventNewLink, Actor: l.CreatedBy, UnixMilli: l.CreatedAt}
			found.list = append(found.list, newReader{e, target.Path, map[ident.AccountID]bool{}})
		}
	}
	return found, nil
}

// addFile records a visible file of the album. The album's owner needs no such events, because the
// album's members and links are theirs to manage.
func (r newReaders) addFile(path string, file catalog.Entry) {
	if file.Author == r.owner || file.DeadProps[space.GuestTagProp] != nil || !photometa.IsPhotoOrVideo(path) {
		return
	}
	for _, reader := range r.list {
		isNew := reader.event.UnixMilli > file.CreatedAt && reader.event.NewMember != file.Author
		if isNew && space.IsWithin(path, reader.path) {
			reader.exposing[file.Author] = true
		}
	}
}

// forEach calls fn once for each new reader and each user whose photos it can see.
func (r newReaders) forEach(fn func(Event)) {
	for _, reader := range r.list {
		for _, user := range slices.Sorted(maps.Keys(reader.exposing)) {
			e := reader.event
			e.Recipient = user
			fn(e)
		}
	}
}

// forEachEditorLink calls fn for the links that the editors of a folder share have created.
func (r readerSet) forEachEditorLink(fn func(Event)) {
	if !r.isFolderShare {
		return
	}
	for _, l := range r.links {
		fn(Event{Kind: EventEditorLink, Actor: l.CreatedBy, UnixMilli: l.CreatedAt, Recipient: r.owner})
	}
}
