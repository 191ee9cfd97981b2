package album

import (
	"path"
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

// Find returns the entry of a folder share. It returns the zero value if share is nil, or if this box
// has no replica of the owner's space.
func (f *ShareFinder) Find(share *circlestate.Share) catalog.SharedEntry {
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

// nameProber is implemented by the [space.Replica] of a space.
type nameProber interface {
	LacksName(folder catalog.NodeID, query collation.Query) bool
}

// MayMatch reports whether a search in a share may find something. It returns true if share is nil, or
// if this box cannot tell.
func (f *ShareFinder) MayMatch(share *circlestate.Share, query collation.Query) bool {
	entry := f.Find(share)
	if entry.Path == "" {
		return true
	}
	if share.IsFile() {
		return query.Matches(path.Base(entry.Path))
	}
	replica, ok := f.albums.fullViewConfig(circlestate.Space{ID: share.Space}, "").Replica.(nameProber)
	return !ok || !replica.LacksName(entry.Node, query)
}

// eventInputs holds what the circle state contributes to the events of one album or folder share.
type eventInputs struct {
	share   *circlestate.Share // nil for an album
	readers readerSet
}

// eventInputsKey is the key under which the eventInputs of an album are derived.
type eventInputsKey ident.ShardID

// peekEventInputs returns a value that the caller must neither modify nor hand out.
func peekEventInputs(v circlestate.View, id ident.ShardID, now time.Time) eventInputs {
	inputs := circlestate.Derive(v, eventInputsKey(id), func(v circlestate.View) eventInputs {
		sp, _ := v.FolderShare(id)
		return eventInputs{sp.FolderShare, readReaderSet(v, id, time.UnixMilli(0))} // no link has expired then
	})
	if len(inputs.readers.links) > 0 {
		inputs.readers = readReaderSet(v, id, now)
	}
	return inputs
}

// LocalEventDigests returns the [EventSource.Digest] of each album or folder share, at a fraction of
// the cost. A digest is zero if this box cannot tell it from a replica of its own.
func (albums Albums) LocalEventDigests(ids []ident.ShardID) []catalog.Digest {
	digests := make([]catalog.Digest, len(ids))
	now := time.Now()
	all := circlestate.Read(albums.CircleState, func(v circlestate.View) []eventInputs {
		all := make([]eventInputs, len(ids))
		for i, id := range ids {
			all[i] = peekEventInputs(v, id, now)
		}
		return all
	})
	shares := albums.NewShareFinder()
	for i, inputs := range all {
		files := shares.Find(inputs.share).Digest
		if inputs.share == nil {
			files = albums.localRootDigest(ids[i])
		}
		if files != (catalog.Digest{}) {
			digests[i] = inputs.readers.extend(files)
		}
	}
	return digests
}

func (albums Albums) localRootDigest(id ident.ShardID) catalog.Digest {
	replica, ok := albums.fullViewConfig(circlestate.Space{ID: id}, "").Replica.(LocalDigester)
	if !ok {
		return catalog.Digest{}
	}
	return replica.LocalRootDigest()
}
