package album

import (
	"path"
	"slices"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// LocalDigester is implemented by the [space.Replica] of a space.
type LocalDigester interface {
	// LocalRootDigest returns the digest of the root folder, or zero if this box has no replica.
	LocalRootDigest() catalog.Digest
}

// ShareFinder says where the folders and files of shares are. It reads the local replica of each
// owner's space once, so it must not outlive a request. It checks no permissions.
type ShareFinder struct {
	albums Albums

	mu      sync.Mutex // guards bySpace
	bySpace map[ident.ShardID]catalog.ShareLocations
}

// NewShareFinder returns a ShareFinder, which is safe for concurrent use.
func (albums Albums) NewShareFinder() *ShareFinder {
	return &ShareFinder{albums: albums, bySpace: map[ident.ShardID]catalog.ShareLocations{}}
}

// Find returns the entry of a folder share. It returns the zero value for an album, or if this box has
// no replica of the owner's space.
func (f *ShareFinder) Find(s Summary) catalog.SharedEntry { return f.findShare(s.share) }

func (f *ShareFinder) findShare(share *circlestate.Share) catalog.SharedEntry {
	if share == nil {
		return catalog.SharedEntry{}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	locations, ok := f.bySpace[share.Space]
	if !ok {
		locations, _ = f.albums.Audience().LocateShares(share.Space)
		f.bySpace[share.Space] = locations
	}
	return locations.Of(share.Folder)
}

// outliner is implemented by the [space.Replica] of a space.
type outliner interface {
	LocalDigester
	Outline(top catalog.NodeID, digest catalog.Digest) (catalog.Outline, bool)
}

// Outline returns the outline of an album or a folder share, or false if this box cannot tell it cheaply.
func (f *ShareFinder) Outline(s Summary) (catalog.Outline, bool) {
	replica, ok := f.albums.fullViewConfig(circlestate.Space{ID: s.Identity().Shard}, "").Replica.(outliner)
	if !ok {
		return catalog.Outline{}, false
	}
	if !s.IsShare() {
		return replica.Outline(catalog.RootNodeID, replica.LocalRootDigest())
	}
	entry := f.Find(s)
	return replica.Outline(entry.Node, entry.Digest)
}

// MayHaveHearts reports whether anybody may have given a heart in the album that has an outline.
func MayHaveHearts(o catalog.Outline) bool { return slices.Contains(o.HiddenDirs, reactionsDir) }

// nameProber is implemented by the [space.Replica] of a space.
type nameProber interface {
	LacksName(folder catalog.NodeID, query collation.Query) bool
}

// MayMatch reports whether a search in a share may find something. It returns true for an album, or
// if this box cannot tell.
func (f *ShareFinder) MayMatch(s Summary, query collation.Query) bool {
	share, entry := s.share, f.Find(s)
	if entry.Path == "" {
		return true
	}
	if share.IsFile() {
		return query.Matches(path.Base(entry.Path))
	}
	if outline, _ := f.Outline(s); outline.Names != nil {
		return slices.ContainsFunc(outline.Names, query.Matches)
	}
	replica, ok := f.albums.fullViewConfig(circlestate.Space{ID: share.Space}, "").Replica.(nameProber)
	return !ok || !replica.LacksName(entry.Node, query)
}

// eventInputs holds what the circle state contributes to the events of one album or folder share.
type eventInputs struct {
	share   *circlestate.Share // nil for an album
	readers readerSet
}

// eventInputsKey is the key under which readEventInputs is derived.
type eventInputsKey struct{}

// readEventInputs returns the inputs of all spaces and folder shares, including their expired links.
func readEventInputs(v circlestate.View) map[ident.ShardID]eventInputs {
	spaces, shares := v.Spaces(), v.AllFolderShares()
	all := make(map[ident.ShardID]eventInputs, len(spaces)+len(shares))
	for _, list := range [][]circlestate.Space{spaces, shares} {
		for _, sp := range list {
			all[sp.ID] = eventInputs{sp.FolderShare, readerSetOf(v, sp, time.UnixMilli(0))}
		}
	}
	return all
}

// LocalEventDigests returns the [EventSource.Digest] of each album or folder share, at a fraction of
// the cost. A digest is zero if this box cannot tell it from a replica of its own.
func (albums Albums) LocalEventDigests(ids []ident.ShardID) []catalog.Digest {
	digests := make([]catalog.Digest, len(ids))
	now := time.Now()
	all := circlestate.Read(albums.CircleState, func(v circlestate.View) []eventInputs {
		all := make([]eventInputs, len(ids))
		byID := circlestate.Derive(v, eventInputsKey{}, readEventInputs)
		for i, id := range ids {
			all[i] = byID[id]
			if len(all[i].readers.links) > 0 { // some may have expired
				all[i].readers = readReaderSet(v, id, now)
			}
		}
		return all
	})
	shares := albums.NewShareFinder()
	for i, inputs := range all {
		files := shares.findShare(inputs.share).Digest
		if inputs.share == nil {
			files = albums.LocalRootDigest(ids[i])
		}
		if files != (catalog.Digest{}) {
			digests[i] = inputs.readers.extend(files)
		}
	}
	return digests
}

// LocalRootDigest returns the digest of an album's root folder, or zero if this box has no replica.
func (albums Albums) LocalRootDigest(id ident.ShardID) catalog.Digest {
	replica, ok := albums.fullViewConfig(circlestate.Space{ID: id}, "").Replica.(LocalDigester)
	if !ok {
		return catalog.Digest{}
	}
	return replica.LocalRootDigest()
}
