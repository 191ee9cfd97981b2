package raftnode

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// memberUsage tracks how many bytes users store in the albums and shared folders of others. A
// background task counts each space after it has changed, and the writes that this box has accepted
// since then are added. A write therefore never waits for a count. It is safe for concurrent use.
type memberUsage struct {
	mu      sync.Mutex // guards bySpace and its values
	bySpace map[ident.ShardID]*spaceMemberUsage
}

// spaceMemberUsage holds the bytes of each member of one space.
type spaceMemberUsage struct {
	version   string                    // identifies the state that was counted; empty if a count is due
	counted   map[ident.AccountID]int64 // the result of the last count
	uncounted map[ident.AccountID]int64 // the writes that the last count may lack
	finished  map[ident.AccountID]int64 // the part of uncounted that the next count will include
}

// spaceLocked returns the record of a space, which it creates if necessary. The caller holds mu.
func (u *memberUsage) spaceLocked(id ident.ShardID) *spaceMemberUsage {
	if u.bySpace == nil {
		u.bySpace = map[ident.ShardID]*spaceMemberUsage{}
	}
	if u.bySpace[id] == nil {
		u.bySpace[id] = &spaceMemberUsage{uncounted: map[ident.AccountID]int64{}, finished: map[ident.AccountID]int64{}}
	}
	return u.bySpace[id]
}

// bytesOf returns what a user stores in the spaces of others.
func (u *memberUsage) bytesOf(user ident.AccountID) (bytes int64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, s := range u.bySpace {
		bytes += s.counted[user] + s.uncounted[user]
	}
	return bytes
}

// bytesByUser returns the result of bytesOf for all users.
func (u *memberUsage) bytesByUser() map[ident.AccountID]int64 {
	u.mu.Lock()
	defer u.mu.Unlock()
	all := map[ident.AccountID]int64{}
	for _, s := range u.bySpace {
		for _, part := range [...]map[ident.AccountID]int64{s.counted, s.uncounted} {
			for user, bytes := range part {
				all[user] += bytes
			}
		}
	}
	return all
}

// beginWrite charges a member for a write. The caller must call finish once the write is visible to
// reads or has failed.
func (u *memberUsage) beginWrite(id ident.ShardID, member ident.AccountID, size int64) (finish func()) {
	u.mu.Lock()
	defer u.mu.Unlock()
	s := u.spaceLocked(id)
	s.uncounted[member] += size
	return func() {
		u.mu.Lock()
		defer u.mu.Unlock()
		s.finished[member] += size
	}
}

// invalidate makes a count due for the spaces in which a user stores something.
func (u *memberUsage) invalidate(user ident.AccountID) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, s := range u.bySpace {
		if s.counted[user] > 0 {
			s.version = ""
		}
	}
}

// update calls count unless the space has been counted in the given version.
func (u *memberUsage) update(id ident.ShardID, version string, count func() (map[ident.AccountID]int64, error)) {
	u.mu.Lock()
	s := u.spaceLocked(id)
	included := maps.Clone(s.finished)
	isCurrent := s.version == version && len(included) == 0
	u.mu.Unlock()
	if isCurrent {
		return
	}
	counted, err := count()
	if err != nil {
		return // the last count stays in effect until the space is reachable again
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	s.version = version
	s.counted = counted
	for member, size := range included {
		s.uncounted[member] -= size
		s.finished[member] -= size
	}
	maps.DeleteFunc(s.finished, func(_ ident.AccountID, size int64) bool { return size == 0 })
}

// retain forgets the spaces that are not in shared.
func (u *memberUsage) retain(shared map[ident.ShardID]*writableSpace) {
	u.mu.Lock()
	defer u.mu.Unlock()
	maps.DeleteFunc(u.bySpace, func(id ident.ShardID, _ *spaceMemberUsage) bool { return shared[id] == nil })
}

// writableSpace is what the circle state says about a space to which members may add files.
type writableSpace struct {
	folders    catalog.MemberFolders
	version    string // a hash of folders
	isPersonal bool
	// limitedMembers lists the members of an album who have a quota.
	limitedMembers []ident.AccountID
}

// writableSpacesKey is the key under which writableSpaces is derived.
type writableSpacesKey struct{}

func writableSpaces(v circlestate.View) map[ident.ShardID]*writableSpace {
	all := map[ident.ShardID]*writableSpace{}
	var limited map[ident.AccountID]bool
	for id, folders := range writableFolders(v) {
		if limited == nil { // a circle that has spaces has a roster
			limited = usersWithQuota(v)
		}
		sum := sha256.Sum256(wire.MustMarshal(folders))
		w := &writableSpace{folders: folders, version: string(sum[:]), isPersonal: peekSpaces(v).isPersonal[id]}
		for _, member := range slices.Sorted(maps.Keys(folders)) {
			if limited[member] {
				w.limitedMembers = append(w.limitedMembers, member)
			}
		}
		all[id] = w
	}
	return all
}

// writableFolders returns the folders to which users other than the owner may add files, by the
// space that stores them.
func writableFolders(v circlestate.View) map[ident.ShardID]catalog.MemberFolders {
	all := map[ident.ShardID]catalog.MemberFolders{}
	for _, sp := range append(v.Spaces(), v.AllFolderShares()...) {
		if len(sp.Members) == 0 || sp.DeletedAt != 0 || !v.IsAlbum(sp) {
			continue
		}
		id, folder := sp.ID, catalog.RootNodeID
		if sp.FolderShare != nil {
			id, folder = sp.FolderShare.Space, sp.FolderShare.Node()
		}
		for _, m := range sp.Members {
			if m.Permission < circlestate.PermissionAdd {
				continue
			}
			if all[id] == nil {
				all[id] = catalog.MemberFolders{}
			}
			all[id][m.Account] = append(all[id][m.Account], folder)
		}
	}
	return all
}

// runMemberUsageCounter keeps the [memberUsage] of this box up to date until ctx ends. It does not
// poll while no member can write anywhere.
func (ss *spaceRegistry) runMemberUsageCounter(ctx context.Context) {
	for ctx.Err() == nil {
		began, activity := time.Now(), ss.core.activitySignal.nextActivity()
		circleChanged := ss.core.circleReader.CircleChanged()
		hasWriters := ss.countMemberUsage(ctx)
		pause := min(usageCountPauseFactor*time.Since(began), time.Minute)
		if !hasWriters {
			select {
			case <-circleChanged:
			case <-ctx.Done():
			}
			activity = nil // count at the next tick
		}
		sleepCtx(ctx, pause)
		ss.core.activitySignal.wait(ctx, boxHeartbeatInterval, activity, nil)
	}
}

// countMemberUsage counts the spaces that have changed. It notices a change of a space without a
// local replica by the size that other boxes report. It reports whether any member can write.
func (ss *spaceRegistry) countMemberUsage(ctx context.Context) bool {
	var shared map[ident.ShardID]*writableSpace
	err := ss.core.circleReader.ViewCircleState(func(v circlestate.View) error {
		shared = circlestate.Derive(v, writableSpacesKey{}, writableSpaces)
		return nil
	})
	if err != nil {
		return false // the box is in no circle
	}
	usage := &ss.core.quotaEnforcer.memberUsage
	usage.retain(shared)
	sizes := ss.core.watermarkTracker.SpaceSizes(ss.core.peerTracker.OtherMembers())
	for id, w := range shared {
		s := ss.Space(id)
		usage.update(id, s.memberUsageVersion(w, sizes[id].Bytes), func() (map[ident.AccountID]int64, error) {
			r, err := s.readOnce(ctx, readRequest{Shard: id, Kind: readKindMemberBytes, MemberFolders: w.folders})
			s.subtractOwnCopies(r.BytesByMember)
			return r.BytesByMember, err
		})
	}
	return len(shared) > 0
}

// memberUsageVersion returns a text that changes with what members store in the space, whose size
// according to the reports of all boxes is reportedBytes.
func (s *Space) memberUsageVersion(w *writableSpace, reportedBytes int64) string {
	if rep := s.localReplica(); rep != nil && w.isPersonal { // most uploads are outside the shares
		if shares, err := s.locateShares(); err == nil {
			return fmt.Sprint(w.version, shares.digest(), rep.versionApartFromUploads())
		}
	}
	version := w.version + strconv.FormatInt(reportedBytes, 10)
	if rep := s.core.replicas.get(s.id); rep != nil {
		version += " " + strconv.FormatUint(rep.AppliedIndex(), 10)
	}
	return version + s.versionOfOriginals(w.limitedMembers)
}

// isMemberWrite reports whether the author writes to this space as a member of an album or of a
// folder share.
func (s *Space) isMemberWrite(v circlestate.View, author ident.AccountID) bool {
	sp, ok := v.Space(s.id)
	if !ok || author == "" || author == sp.OwnerID {
		return false
	}
	if !v.IsPersonalSpace(sp) {
		return v.IsAlbum(sp)
	}
	for _, share := range v.FolderShares(author) {
		if share.FolderShare.Space == s.id && share.PermissionOf(author) >= circlestate.PermissionAdd {
			return true
		}
	}
	return false
}

// memberQuota returns the author's own quota if the author writes to this space as a member. At
// their own box, no quota limits a keeper's own spaces, so these do not count.
func (s *Space) memberQuota(author ident.AccountID) (a UserQuota) {
	var own []circlestate.Space
	circlestate.Inspect(s.core.circleReader, func(v circlestate.View) { // without a circle, there is no limit
		if !s.isMemberWrite(v, author) {
			return
		}
		a = quotaLimitOf(v, author)
		if box, _ := v.Roster().Box(s.core.cfg.Box); a.HasLimit && box.KeeperID != author {
			own = spacesOwnedBy(v, author)
		}
	})
	if a.HasLimit {
		s.core.quotaEnforcer.fillUsage(&a, author, own)
	}
	return a
}

// chargeMember adds content that a member writes to the member's usage. The caller must call finish
// when the write returns.
func (s *Space) chargeMember(author ident.AccountID, op catalog.Op) (finish func()) {
	isMember := false
	if op.Content != nil && op.Content.Size > 0 {
		circlestate.Inspect(s.core.circleReader, func(v circlestate.View) {
			isMember = s.isMemberWrite(v, author)
		})
	}
	if !isMember || s.copiesOwnFile(author, op) {
		return func() {}
	}
	return s.core.quotaEnforcer.memberUsage.beginWrite(s.id, author, op.Content.Size)
}

// FreeBytesFor is like [Space.FreeBytes], but is also limited by the quota of a member.
func (s *Space) FreeBytesFor(ctx context.Context, author ident.AccountID) int64 {
	free := s.FreeBytes(ctx)
	if a := s.memberQuota(author); a.HasLimit {
		return min(free, max(0, a.LimitBytes-a.UsedBytes))
	}
	return free
}
