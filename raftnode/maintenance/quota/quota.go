// Package quota says how much of a box's disk each person may fill, and keeps count of what they have.
//
// The keeper of the box is bound by the disk alone. All others together are bound by the room that the keeper
// gives, and leave the last part of the disk free; each of them may have a bound of their own.
package quota

import (
	"fmt"

	"redhen/provision/ident"
	"redhen/raftnode/storage/chunk"
)

// Policy is what a keeper has decided. The zero value bounds nobody.
type Policy struct {
	Keeper ident.AccountID
	// OthersQuota is the bytes for all others together; zero: no bound. Unless Confirmed it holds only
	// from the moment at which they are found to have no more than that.
	OthersQuota    int64
	QuotaConfirmed bool
	// AccountQuotas is the bytes for each account that has a bound.
	AccountQuotas map[ident.AccountID]int64
	// KeeperReserveDivisor: one byte in so many of the disk is the keeper's alone; zero: none.
	KeeperReserveDivisor int64
}

// NeedsAccounting reports whether the terms need to know who has what.
func (t Policy) NeedsAccounting() bool { return t.OthersQuota > 0 || len(t.AccountQuotas) > 0 }

func (t Policy) isKeeper(account ident.AccountID) bool { return account != "" && account == t.Keeper }

// LimitKind is what leaves somebody no more room. The numbers are sent.
type LimitKind uint8

// The bounds.
const (
	LimitDisk          LimitKind = 1
	LimitKeeperReserve LimitKind = 2
	LimitOthersQuota   LimitKind = 3
	LimitAccountQuota  LimitKind = 4
)

// IsQuota reports whether the keeper can lift it with a figure.
func (b LimitKind) IsQuota() bool { return b == LimitOthersQuota || b == LimitAccountQuota }

// The errors of a disk that has room, but not for this person. Each is a chunk.ErrDiskFull.
var (
	ErrReservedForKeeper = fmt.Errorf("%w but for its keeper's part", chunk.ErrDiskFull)
	ErrQuotaExceeded     = fmt.Errorf("%w as far as its keeper gives it", chunk.ErrDiskFull)
)

func (b LimitKind) exceededError(shortfall int64) error {
	err := chunk.ErrDiskFull
	if b == LimitKeeperReserve {
		err = ErrReservedForKeeper
	} else if b.IsQuota() {
		err = ErrQuotaExceeded
	}
	return fmt.Errorf("%w: %d bytes too many", err, shortfall)
}

// Remaining is for how many more bytes somebody has room, and by which bound. It is below zero where that is exceeded.
type Remaining struct {
	Bytes     int64
	LimitedBy LimitKind
	diskFree  int64 // is left for the keeper
}

// unlimitedBytes is the room of a disk that does not tell.
const unlimitedBytes = 1 << 60

// Shortfall returns how many bytes must go for n more to have room.
func (l Remaining) Shortfall(n int64) int64 { return max(0, min(n, unlimitedBytes)-l.Bytes) }

// CheckFits returns a chunk.ErrDiskFull when n more bytes are too many. Where the disk itself is too small, no keeper's word is blamed.
func (l Remaining) CheckFits(n int64) error {
	shortfall := l.Shortfall(n)
	switch {
	case shortfall == 0:
		return nil
	case n > l.diskFree:
		return LimitDisk.exceededError(shortfall)
	}
	return l.LimitedBy.exceededError(shortfall)
}

func (l Remaining) cappedAt(bytes int64, by LimitKind) Remaining {
	if bytes < l.Bytes {
		return Remaining{bytes, by, l.diskFree}
	}
	return l
}
