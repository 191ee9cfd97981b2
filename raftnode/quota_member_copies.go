package raftnode

import (
	"fmt"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/storage/kv"
)

// A member's photo that is both in their own space and in somebody else's album counts once against the
// member's limit, at a box that has replicas of both spaces and so can compare the contents.

// albumAndOwnReplicas returns this box's replicas of an album and of a member's own space. It returns
// false if one is missing, or if this space is no album. It also returns false for this box's keeper,
// whose originals [Space.memberQuota] does not count.
func (s *Space) albumAndOwnReplicas(member ident.AccountID) (album, own *replica, ok bool) {
	var ownID ident.ShardID
	circlestate.Inspect(s.core.circleReader, func(v circlestate.View) {
		if box, _ := v.Roster().Box(s.core.cfg.Box); box.KeeperID == member {
			return
		}
		account, _ := v.Account(member)
		if sp, exists := v.Space(s.id); exists && v.IsAlbum(sp) {
			ownID = account.PersonalSpace
		}
	})
	if ownID == 0 {
		return nil, nil, false
	}
	album, own = s.core.replicas.get(s.id), s.core.replicas.get(ownID)
	isUsable := func(rep *replica) bool { return rep != nil && rep.failure() == nil && rep.AppliedIndex() > 0 }
	return album, own, isUsable(album) && isUsable(own)
}

// sizeOfOriginals returns how many bytes of the copies the replica own has as their originals.
func sizeOfOriginals(own *replica, copies map[catalog.AlbumCopy]bool) (total int64) {
	_ = own.StateStore.View(func(r kv.Reader) error { // after an error, the remaining copies are charged
		for c := range copies {
			total += catalog.View{Reader: r}.SizeOfOriginal(c)
		}
		return nil
	})
	return total
}

// copiesOwnFile reports whether op, which has a content, adds a copy of a file in the author's own space
// to this album.
func (s *Space) copiesOwnFile(author ident.AccountID, op catalog.Op) bool {
	c, isCopy := catalog.NewAlbumCopy(op.DeadProps, *op.Content)
	if !isCopy {
		return false
	}
	_, own, ok := s.albumAndOwnReplicas(author)
	return ok && sizeOfOriginals(own, map[catalog.AlbumCopy]bool{c: true}) > 0
}

// subtractOwnCopies reduces the bytes that members store in this album by the copies of their own files.
func (s *Space) subtractOwnCopies(bytesByMember map[ident.AccountID]int64) {
	var copies map[ident.AccountID]map[catalog.AlbumCopy]bool
	for member, bytes := range bytesByMember {
		album, own, ok := s.albumAndOwnReplicas(member)
		if !ok {
			continue
		}
		if copies == nil {
			_ = album.StateStore.View(func(r kv.Reader) error { // after an error, the copies are charged
				copies = catalog.View{Reader: r}.CopiesByChargedUser()
				return nil
			})
		}
		bytesByMember[member] = max(0, bytes-sizeOfOriginals(own, copies[member]))
	}
}

// versionOfOriginals returns a text that changes with the own spaces of those members of this album who
// have a limit. The others' bytes are only shown, and can wait for the album's next change.
func (s *Space) versionOfOriginals(limitedMembers []ident.AccountID) (version string) {
	for _, member := range limitedMembers {
		if _, own, ok := s.albumAndOwnReplicas(member); ok {
			version += fmt.Sprint(" ", own.AppliedIndex())
		}
	}
	return version
}
