package raftnode

import (
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/kv"
)

// A user may have hundreds of albums, each of which is a space. The methods in this file let a page
// skip those that have nothing for it, mostly without a read transaction. They use only the local
// replica, and grant nothing.

const (
	// maxOutlinedEntries limits the entries that [Space.Outline] reads. For a larger tree, the overhead of
	// a real search does not matter.
	maxOutlinedEntries = 1000
	// maxCachedOutlineNames limits the names in all cached outlines of a box, at about 60 bytes each.
	maxCachedOutlineNames = 50_000
)

// rootState is what the probes know about one state of a space. The zero value knows nothing.
type rootState struct {
	version        kv.Version // of the stored state; zero if it included pending writes
	digest         catalog.Digest
	retainsNothing bool
}

// localRootState describes the state that local readers see now.
func (s *Space) localRootState() (state rootState) {
	rep := s.localReplica()
	if rep == nil {
		return rootState{}
	}
	read := func(v catalog.View) error {
		state = rootState{digest: v.RootDigest(), retainsNothing: v.RetainsNothing()}
		return nil
	}
	if s.mayShowPendingWrites(rep) {
		_ = s.withView(rep, read) // the state stays zero after an error
		return state
	}
	if last := s.storedRootState.Load(); last != nil && last.version == rep.StateStore.Version() {
		return *last
	}
	_ = rep.StateStore.ViewWithVersion(func(r kv.Reader, version kv.Version) error {
		err := read(catalog.View{Reader: r})
		stored := state
		stored.version = version
		s.storedRootState.Store(&stored)
		return err
	})
	return state
}

// mayShowPendingWrites reports whether readers may see more than the stored state of rep.
func (s *Space) mayShowPendingWrites(rep *replica) bool {
	return s.outbox.HasWrites() || rep.LastLogPosition().Index > rep.AppliedIndex()
}

// LocalRootDigest returns the [catalog.View.RootDigest] of the local replica, or zero if there is no
// replica or it cannot be read.
func (s *Space) LocalRootDigest() catalog.Digest { return s.localRootState().digest }

// RetainsNothing reports whether the local replica shows an empty trash and no old versions.
func (s *Space) RetainsNothing() bool { return s.localRootState().retainsNothing }

// cachedOutline is a result of [Space.Outline].
type cachedOutline struct {
	catalog.Outline
	isComplete bool
}

// Outline returns the outline of the root, or of a shared folder or file, in the state that has the
// digest. It returns false if the local replica does not have that state, or if the tree is large.
func (s *Space) Outline(top catalog.NodeID, digest catalog.Digest) (catalog.Outline, bool) {
	if cached, ok := s.core.outlines.Get(digest); ok {
		return cached.Outline, cached.isComplete
	}
	rep := s.localReplica()
	if rep == nil || digest == (catalog.Digest{}) {
		return catalog.Outline{}, false
	}
	var found cachedOutline
	var isCurrent bool
	err := s.withView(rep, func(v catalog.View) error {
		found.Outline, found.isComplete, isCurrent = v.OutlineOf(top, digest, maxOutlinedEntries)
		return nil
	})
	if err != nil || !isCurrent {
		return catalog.Outline{}, false
	}
	s.core.outlines.Put(digest, found, 2+len(found.PropNames)+len(found.HiddenDirs)+len(found.Names))
	return found.Outline, found.isComplete
}
