package raftnode

import (
	"slices"

	"redhen/provision/ident"
	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// locatedShares is a result of [Space.LocateShares] with its inputs. It is immutable.
type locatedShares struct {
	targets    []catalog.ShareTarget
	rootDigest catalog.Digest
	locations  catalog.ShareLocations
}

// shareTargetsKey is the key under which the targets of a space's shares are derived.
type shareTargetsKey ident.ShardID

func shareTargetsOf(v circlestate.View, id ident.ShardID) []catalog.ShareTarget {
	return circlestate.Derive(v, shareTargetsKey(id), func(v circlestate.View) (targets []catalog.ShareTarget) {
		for _, share := range v.StoredShares(id) {
			target := catalog.ShareTarget{Folder: share.Folder}
			if share.IsFile() {
				target.File = share.Node()
			}
			if !share.IsLibrary() {
				targets = append(targets, target)
			}
		}
		return targets
	})
}

// LocateShares returns where the shared folders and files of the space are now, in one read of the
// local replica. It looks up only those whose folders have changed since the last call. The result
// grants nothing: it lets callers skip the shares that a change did not touch. The error is
// [ErrSpaceNotFound] without a replica.
func (s *Space) LocateShares() (catalog.ShareLocations, error) {
	shares, err := s.locateShares()
	return shares.locations, err
}

func (s *Space) locateShares() (locatedShares, error) {
	rep := s.localReplica()
	if rep == nil {
		return locatedShares{}, ErrSpaceNotFound
	}
	var next locatedShares
	err := s.core.circleReader.ViewCircleState(func(v circlestate.View) error {
		next.targets = shareTargetsOf(v, s.id)
		return nil
	})
	if err != nil {
		return locatedShares{}, err
	}
	err = s.withView(rep, func(v catalog.View) error {
		var last locatedShares
		if stored := s.locatedShares.Load(); stored != nil {
			last = *stored
		}
		next.rootDigest = v.RootDigest()
		next.locations = last.locations
		if !next.hasInputsOf(last) {
			next.locations = v.LocateShares(next.targets, last.locations)
			s.locatedShares.Store(&next)
		}
		return nil
	})
	return next, err
}

// digest returns a digest that changes with everything in the shared folders and files.
func (l locatedShares) digest() catalog.Digest {
	var all []byte
	for _, target := range l.targets {
		digest := l.locations.Of(target.Folder).Digest
		all = append(all, digest[:]...)
	}
	return catalog.Digest{}.Extend(all)
}

func (l locatedShares) hasInputsOf(other locatedShares) bool {
	isKnown := l.rootDigest != catalog.Digest{}
	return isKnown && l.rootDigest == other.rootDigest && slices.Equal(l.targets, other.targets)
}

// maxProbedNames limits the names that [Space.LacksName] reads. For a larger folder, the overhead of a
// real search does not matter.
const maxProbedNames = 1000

// LacksName reports whether the local replica shows that a search of a folder would find nothing. It
// lets a search skip most of a user's shared folders without opening them.
func (s *Space) LacksName(folder catalog.NodeID, query collation.Query) (isLacking bool) {
	rep := s.localReplica()
	if rep == nil {
		return false
	}
	err := s.withView(rep, func(v catalog.View) error {
		isLacking = v.LacksName(folder, query, maxProbedNames)
		return nil
	})
	return isLacking && err == nil
}
