package raftnode

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/manifest"
)

// UserQuota is a user's storage quota in the circle, in bytes. It covers the spaces that the user
// owns, and what the user stores in the albums and shared folders of others.
type UserQuota struct {
	// UsedBytes includes files, older versions and the trash. A file that is in several of the
	// user's spaces counts once.
	UsedBytes int64
	// BytesAsMember is the part of UsedBytes that is in the albums and shared folders of others.
	BytesAsMember int64
	// LimitBytes is the second-highest of the quotas that the houses give the user, because two
	// houses must store the data. It is the highest one if only one house is asked to hold a copy.
	// It applies only if HasLimit is set.
	LimitBytes int64
	HasLimit   bool
	// LimitingKeepers lists the keepers who could raise the limit.
	LimitingKeepers []ident.AccountID
}

// quotaLimitOf returns a user's quota, without the usage.
func quotaLimitOf(v circlestate.View, who ident.AccountID) (a UserQuota) {
	maxByHouse := map[ident.HouseID]int64{}
	for _, b := range v.Roster().ActiveBoxes() {
		set := v.BoxSettings(b.ID)
		if set.IsRetiring || slices.Contains(set.RefusedAccounts, who) {
			continue
		}
		limit, bounded := set.AccountQuotas[who]
		if !bounded || b.KeeperID == who {
			limit = math.MaxInt64
		} else if !slices.Contains(a.LimitingKeepers, b.KeeperID) {
			a.LimitingKeepers = append(a.LimitingKeepers, b.KeeperID)
		}
		maxByHouse[b.House] = max(maxByHouse[b.House], limit)
	}
	if len(a.LimitingKeepers) == 0 {
		return UserQuota{}
	}
	account, _ := v.Account(who)
	personalSpace, _ := v.Space(account.PersonalSpace)
	limits := slices.Sorted(maps.Values(maxByHouse))
	if a.LimitBytes = limits[len(limits)-min(2, len(limits), personalSpace.WantedCopies())]; a.LimitBytes == math.MaxInt64 {
		return UserQuota{}
	}
	a.HasLimit = true
	return a
}

// usageByOwner returns the bytes used by each owner of the given spaces. It prefers the size from a
// local replica, which is more current than the reported size.
func (rs *quotaEnforcer) usageByOwner(spaces []circlestate.Space) map[ident.AccountID]int64 {
	used, sizes := map[ident.AccountID]int64{}, rs.watermarkTracker.SpaceSizes(rs.peerTracker.OtherMembers())
	for _, s := range spaces {
		size := sizes[s.ID]
		if rep := rs.replicas.get(s.ID); rep != nil && rep.AppliedIndex() > 0 {
			if bytes, err := rep.usedBytes(); err == nil {
				size.Bytes = bytes
			}
		}
		used[s.OwnerID] += max(0, size.Bytes-size.SharedBytes)
	}
	return used
}

// fillUsage sets the usage in the quota of a user who owns the given spaces.
func (rs *quotaEnforcer) fillUsage(a *UserQuota, user ident.AccountID, own []circlestate.Space) {
	a.BytesAsMember = rs.memberUsage.bytesOf(user)
	a.UsedBytes = rs.usageByOwner(own)[user] + a.BytesAsMember
}

// spaceIndex holds the records of all spaces of one circle state. Nobody may modify it.
type spaceIndex struct {
	all     []circlestate.Space
	byOwner map[ident.AccountID][]circlestate.Space
	owners  map[ident.ShardID]ident.AccountID

	isPersonal map[ident.ShardID]bool
	accounts   []ident.AccountID // including those without a space
}

// spaceIndexKey is the key under which the spaceIndex is derived.
type spaceIndexKey struct{}

func peekSpaces(v circlestate.View) spaceIndex {
	return circlestate.Derive(v, spaceIndexKey{}, func(v circlestate.View) spaceIndex {
		index := spaceIndex{
			all:        v.Spaces(),
			byOwner:    map[ident.AccountID][]circlestate.Space{},
			owners:     map[ident.ShardID]ident.AccountID{},
			isPersonal: map[ident.ShardID]bool{},
		}
		for _, s := range index.all {
			index.byOwner[s.OwnerID] = append(index.byOwner[s.OwnerID], s)
			index.owners[s.ID] = s.OwnerID
			index.isPersonal[s.ID] = v.IsPersonalSpace(s)
		}
		for _, a := range v.Accounts() {
			index.accounts = append(index.accounts, a.ID)
		}
		return index
	})
}

// spacesOwnedBy returns a list that the caller must not modify.
func spacesOwnedBy(v circlestate.View, user ident.AccountID) []circlestate.Space {
	return peekSpaces(v).byOwner[user]
}

// UserQuotas implements [Node.UserQuotas].
func (rs *quotaEnforcer) UserQuotas() map[ident.AccountID]UserQuota {
	all := map[ident.AccountID]UserQuota{}
	var spaces []circlestate.Space
	circlestate.Inspect(rs.circleReader, func(v circlestate.View) {
		if v.Roster() != nil && v.StoredFormatLevel() >= 2 {
			spaces = peekSpaces(v).all
			limited := usersWithQuota(v)
			for _, id := range peekSpaces(v).accounts {
				all[id] = UserQuota{}
				if limited[id] {
					all[id] = quotaLimitOf(v, id)
				}
			}
		}
	})
	used, asMember := rs.usageByOwner(spaces), rs.memberUsage.bytesByUser()
	for who, a := range all {
		a.BytesAsMember = asMember[who]
		a.UsedBytes = used[who] + a.BytesAsMember
		all[who] = a
	}
	return all
}

// usersWithQuota returns the users for whom any box has set an individual quota. No other user has
// a limit.
func usersWithQuota(v circlestate.View) map[ident.AccountID]bool {
	limited := map[ident.AccountID]bool{}
	for _, b := range v.Roster().ActiveBoxes() {
		for who := range v.BoxSettings(b.ID).AccountQuotas {
			limited[who] = true
		}
	}
	return limited
}

// QuotaExceededError means that a write would take the owner of a space, or the member who writes
// it, over their [UserQuota]. It wraps [chunk.ErrDiskFull].
type QuotaExceededError struct {
	UsedBytes, LimitBytes int64
	AuthorIsOwner         bool     // the author of the write owns the space
	IsMemberQuota         bool     // the quota is that of the author, who does not own the space
	LimitingKeepers       []string // names of the keepers who could raise the limit
}

// Error returns a message with the usage and the limit.
func (e *QuotaExceededError) Error() string {
	return fmt.Sprintf("past the owner's room: %d of %d bytes are taken", e.UsedBytes, e.LimitBytes)
}

// Unwrap returns [chunk.ErrDiskFull].
func (e *QuotaExceededError) Unwrap() error { return chunk.ErrDiskFull }

// ownerQuota returns the quota of the space's owner. No quota limits a keeper on their own box.
func (s *Space) ownerQuota() (owner ident.AccountID, a UserQuota) {
	var spaces []circlestate.Space
	circlestate.Inspect(s.core.circleReader, func(v circlestate.View) { // without a circle, there is no limit
		space, ok := v.Space(s.id)
		if !ok || v.StoredFormatLevel() < 2 {
			return
		}
		if box, _ := v.Roster().Box(s.core.cfg.Box); box.KeeperID != space.OwnerID {
			owner, a = space.OwnerID, quotaLimitOf(v, space.OwnerID)
		}
		if a.HasLimit {
			spaces = spacesOwnedBy(v, owner)
		}
	})
	if a.HasLimit {
		s.core.quotaEnforcer.fillUsage(&a, owner, spaces)
		a.UsedBytes += s.uncommittedBytes()
	}
	return owner, a
}

// chargedQuota is a quota against which a write counts.
type chargedQuota struct {
	UserQuota
	user     ident.AccountID
	isMember bool
}

// limitingQuotas returns the quotas with a limit against which the author's writes count.
func (s *Space) limitingQuotas(author ident.AccountID) (list []chargedQuota) {
	if a := s.memberQuota(author); a.HasLimit {
		list = append(list, chargedQuota{a, author, true})
	}
	if owner, a := s.ownerQuota(); a.HasLimit {
		list = append(list, chargedQuota{a, owner, false})
	}
	return list
}

// newQuotaExceededError also asks for a new count of what the user stores as a member, because not
// every change of a space without a local replica shows in its size.
func (s *Space) newQuotaExceededError(a chargedQuota, author ident.AccountID) error {
	s.core.quotaEnforcer.memberUsage.invalidate(a.user)
	e := &QuotaExceededError{
		UsedBytes:     a.UsedBytes,
		LimitBytes:    a.LimitBytes,
		AuthorIsOwner: a.user == author && !a.isMember,
		IsMemberQuota: a.isMember,
	}
	circlestate.Inspect(s.core.circleReader, func(v circlestate.View) { // the error is useful without the names
		for _, id := range a.LimitingKeepers {
			if keeper, ok := v.Account(id); ok {
				e.LimitingKeepers = append(e.LimitingKeepers, cmp.Or(keeper.FullName, keeper.LoginName))
			}
		}
	})
	return e
}

// checkQuota returns a [QuotaExceededError] if size more bytes would exceed the quota of the owner,
// or that of a member who writes them.
func (s *Space) checkQuota(author ident.AccountID, size int64) error {
	for _, a := range s.limitingQuotas(author) {
		if size > a.LimitBytes-a.UsedBytes {
			return s.newQuotaExceededError(a, author)
		}
	}
	return nil
}

// checkQuotaForCopy is like checkQuota for file content that someone other than the owner of this
// space copies into it from another space by reference, without uploading it. Content that the
// owner copies in this way is not checked, because it already counts against the owner's quota.
func (s *Space) checkQuotaForCopy(author ident.AccountID, op catalog.Op) error {
	c := op.Content
	if c == nil || len(c.Chunks) == 0 || s.uploads.isAwaitingWrite(*c) {
		return nil
	}
	for _, a := range s.limitingQuotas(author) {
		if a.isMember && s.copiesOwnFile(author, op) {
			continue
		}
		if (a.isMember || a.user != author) && c.Size > a.LimitBytes-a.UsedBytes {
			return s.newQuotaExceededError(a, author)
		}
	}
	return nil
}

// isAwaitingWrite reports whether the file content c has been uploaded and is still waiting for the
// write that stores it under a file name.
func (u *uploadRegistry) isAwaitingWrite(c manifest.Content) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	for up := range u.active {
		if up.content != nil && up.content.Equal(c) {
			return true
		}
	}
	return false
}

// reserveQuota reserves size bytes of each limiting quota for the upload, in addition to the
// reservations of other uploads on this box.
func (u *upload) reserveQuota(size int64) error {
	if size <= u.reservedBytes.Load() {
		return nil
	}
	quotas := u.space.limitingQuotas(u.author)
	// mutant: ignore the user quota during uploads
	if len(quotas) == 0 {
		u.reservedBytes.Store(math.MaxInt64)
		return nil
	}
	if exceeded, fits := u.space.uploads.reserve(u, size, quotas); !fits {
		return u.space.newQuotaExceededError(exceeded, u.author)
	}
	return nil
}

// reserve reserves size bytes of all quotas for an upload, or returns the first that is too small.
func (u *uploadRegistry) reserve(up *upload, size int64, quotas []chargedQuota) (exceeded chargedQuota, fits bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	var users []ident.AccountID
	for _, a := range quotas {
		for other := range u.active {
			if other != up && slices.Contains(other.chargedUsers, a.user) {
				a.UsedBytes += min(other.reservedBytes.Load(), a.LimitBytes)
			}
		}
		if size > a.LimitBytes-a.UsedBytes {
			return a, false
		}
		users = append(users, a.user)
	}
	up.chargedUsers = users
	up.reservedBytes.Store(max(size, up.reservedBytes.Load()))
	return chargedQuota{}, true
}
