// Package quota determines how much of a box's disk each user may fill, and tracks how much each
// user has stored.
//
// The keeper of the box is limited only by the disk. All other users together are limited by a
// quota that the keeper sets, and they must leave a reserved part of the disk free. Each of them
// may also have an individual quota. Usage consists of chunks (content-addressed pieces of files)
// and small files in the user's spaces (file trees).
package quota

import (
	"fmt"

	"redhen/provision/ident"
	"redhen/raftnode/storage/chunk"
)

// Policy holds the limits that a keeper has set. The zero value limits nobody.
type Policy struct {
	KeeperAccountID ident.AccountID
	// OthersQuota is the number of bytes for all users other than the keeper together. Zero means
	// no limit. Unless QuotaConfirmed is set, the quota is enforced only from the moment at which
	// their usage is found to be within it.
	OthersQuota    int64
	QuotaConfirmed bool
	// AccountQuotas is the limit in bytes for each account that has an individual quota.
	AccountQuotas map[ident.AccountID]int64
	// KeeperReserveDivisor reserves a fraction of the disk for the keeper: a value of n reserves
	// one nth. Zero reserves nothing.
	KeeperReserveDivisor int64
	// KeeperSharePercent is the part of the disk that is set aside for the keeper. Unlike the
	// reserve, it includes what the keeper already stores. Zero sets nothing aside.
	KeeperSharePercent int64
}

// NeedsAccounting reports whether enforcing the policy requires tracking the usage of each account.
func (p Policy) NeedsAccounting() bool {
	return p.OthersQuota > 0 || len(p.AccountQuotas) > 0 || p.KeeperSharePercent > 0
}

func (p Policy) isKeeper(account ident.AccountID) bool {
	return account != "" && account == p.KeeperAccountID
}

// LimitKind identifies the limit that restricts a user's free space. The values are sent to other
// boxes and must not change.
type LimitKind uint8

// The kinds of limits.
const (
	LimitDisk          LimitKind = 1
	LimitKeeperReserve LimitKind = 2
	LimitOthersQuota   LimitKind = 3
	LimitAccountQuota  LimitKind = 4
)

// IsQuota reports whether the limit is a quota, which the keeper can raise.
func (k LimitKind) IsQuota() bool { return k == LimitOthersQuota || k == LimitAccountQuota }

// These errors mean that the disk has free space, but not for this user. Each wraps
// [chunk.ErrDiskFull].
var (
	ErrReservedForKeeper = fmt.Errorf("%w except for the keeper's reserve", chunk.ErrDiskFull)
	ErrQuotaExceeded     = fmt.Errorf("%w up to the limit set by its keeper", chunk.ErrDiskFull)
)

func (k LimitKind) exceededError(shortfall int64) error {
	err := chunk.ErrDiskFull
	if k == LimitKeeperReserve {
		err = ErrReservedForKeeper
	} else if k.IsQuota() {
		err = ErrQuotaExceeded
	}
	return fmt.Errorf("%w: %d bytes too many", err, shortfall)
}

// RemainingSpace is the number of bytes that a user may still store, together with the limit that
// determines it. The number is negative if the limit is exceeded.
type RemainingSpace struct {
	Bytes     int64
	LimitedBy LimitKind
	diskFree  int64 // free bytes on the disk, which the keeper could use
}

// unlimitedBytes stands for the free space of a disk that does not report it.
const unlimitedBytes = 1 << 60

// Shortfall returns the number of bytes that must be freed before n more bytes fit.
func (s RemainingSpace) Shortfall(n int64) int64 { return max(0, min(n, unlimitedBytes)-s.Bytes) }

// CheckFits returns an error that wraps [chunk.ErrDiskFull] if n more bytes do not fit. If the disk
// itself is too small, the error names the disk and not a limit set by the keeper.
func (s RemainingSpace) CheckFits(n int64) error {
	shortfall := s.Shortfall(n)
	switch {
	case shortfall == 0:
		return nil
	case n > s.diskFree:
		return LimitDisk.exceededError(shortfall)
	}
	return s.LimitedBy.exceededError(shortfall)
}

// cappedAt applies a further limit, and returns whichever of the two leaves less space.
func (s RemainingSpace) cappedAt(bytes int64, by LimitKind) RemainingSpace {
	if bytes < s.Bytes {
		return RemainingSpace{bytes, by, s.diskFree}
	}
	return s
}
