package quota

import (
	"context"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/semaphore"

	"redhen/provision/ident"
	"redhen/raftnode/storage/chunk"
)

// maxConcurrentWrites is the capacity of the write semaphore. It exceeds the number of chunks that
// are ever written concurrently.
const maxConcurrentWrites = 1 << 20

// Ledger tracks which account each byte in a chunk store belongs to. Nothing is persisted, so usage
// is counted again after each start. Its methods are safe for concurrent use.
type Ledger struct {
	chunkStore *chunk.Store

	writeSem               *semaphore.Weighted // a chunk write takes one unit, or all of them to run alone when its account is near a storage limit
	nonKeeperInFlightBytes atomic.Int64        // bytes that are being written for users other than the keeper

	mu                      sync.Mutex // guards the fields below
	usageByAccount          map[ident.AccountID]accountUsage
	pendingChunks           map[chunk.Hash]pendingChunk // newly stored chunks that MeasureAccountUsage has not found in a space yet
	pendingBytesByAccount   map[ident.AccountID]int64
	hasMeasuredUsage        bool  // usageByAccount holds measured values, not estimates
	lastEnforcedOthersQuota int64 // the last Policy.OthersQuota that the measured usage was within, and that is therefore enforced without confirmation
}

// accountUsage is the number of bytes that the spaces of one account use on this box.
type accountUsage struct{ chunkBytes, inlineBytes int64 }

// pendingChunk records the account and size of a stored chunk that [Ledger.MeasureAccountUsage] has
// not found in a space yet.
type pendingChunk struct {
	account ident.AccountID
	size    int64
}

// New returns a [Ledger] with no recorded usage.
func New(chunks *chunk.Store) *Ledger {
	l := &Ledger{chunkStore: chunks, writeSem: semaphore.NewWeighted(maxConcurrentWrites)}
	l.Reset()
	return l
}

// DiskCapacity returns the number of bytes that chunks use or could use, and the part of that which
// is reserved for the keeper. Both are zero if the free space is unknown. Disk space used by other
// programs is not included.
func (l *Ledger) DiskCapacity(t Policy) (all, reserved int64) {
	return l.capacityFromFree(t, l.FreeBytes())
}

// FreeBytes returns the free bytes that the keeper could use. It is negative if the box is using
// its own reserve, and very large if the disk does not report it.
func (l *Ledger) FreeBytes() int64 { return unlimitedBytes - l.chunkStore.SpaceDeficit(unlimitedBytes) }

func (l *Ledger) capacityFromFree(t Policy, free int64) (all, reserved int64) {
	if free == unlimitedBytes {
		return 0, 0
	}
	_, used := l.chunkStore.CachedUsage()
	if all = max(1, used+free); t.KeeperReserveDivisor > 0 {
		reserved = all / t.KeeperReserveDivisor
	}
	return all, reserved
}

// RemainingSpaceFor returns the space that an account may still use. An unknown account is passed as ""
// and is treated like a user other than the keeper who has no individual quota.
func (l *Ledger) RemainingSpaceFor(t Policy, account ident.AccountID) RemainingSpace {
	return l.RemainingSpaceGiven(l.FreeBytes(), t, account)
}

// RemainingSpaceGiven is like [Ledger.RemainingSpaceFor] for a caller that has the result of
// [Ledger.FreeBytes], which costs a system call.
func (l *Ledger) RemainingSpaceGiven(free int64, t Policy, account ident.AccountID) RemainingSpace {
	remaining := RemainingSpace{free, LimitDisk, free}
	if t.isKeeper(account) {
		return remaining
	}
	all, reserved := l.capacityFromFree(t, free)
	if reserved = max(reserved, l.unusedKeeperShare(t, all)); remaining.Bytes >= chunk.MaxSize {
		// mutant: let other users fill the space reserved for the keeper
		remaining = remaining.cappedAt(remaining.Bytes-reserved, LimitKeeperReserve)
	} else { // the disk itself is full, so the result names the disk as the limit and not the keeper's reserve
		remaining.Bytes -= reserved
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.isOthersQuotaEnforced(t) {
		remaining = remaining.cappedAt(t.OthersQuota-l.bytesUsedByOthers(t), LimitOthersQuota)
	}
	if accountQuota, ok := t.AccountQuotas[account]; ok {
		remaining = remaining.cappedAt(accountQuota-l.bytesUsedBy(account), LimitAccountQuota)
	}
	return remaining
}

// unusedKeeperShare returns the part of the keeper's share of a disk with the given capacity that
// the keeper has not filled. It is negative if the keeper stores more.
func (l *Ledger) unusedKeeperShare(t Policy, capacity int64) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	share := capacity / 100 * t.KeeperSharePercent
	if t.KeeperAccountID == "" {
		return share
	}
	return share - l.usageByAccount[t.KeeperAccountID].chunkBytes - l.pendingBytesByAccount[t.KeeperAccountID]
}

// IsAnyUserLowOnSpace reports whether any user has less than n bytes remaining.
func (l *Ledger) IsAnyUserLowOnSpace(t Policy, n int64) bool {
	for account := range t.AccountQuotas {
		if l.RemainingSpaceFor(t, account).Shortfall(n) > 0 {
			return true
		}
	}
	return l.RemainingSpaceFor(t, "").Shortfall(n) > 0
}

// isOthersQuotaEnforced reports whether the combined quota for all users other than the keeper is
// enforced. Until usage has been measured for the first time, a quota that is set is assumed to be
// enforced. The caller must hold mu.
func (l *Ledger) isOthersQuotaEnforced(t Policy) bool {
	// mutant: enforce an unconfirmed quota
	if t.QuotaConfirmed || !l.hasMeasuredUsage || l.lastEnforcedOthersQuota == t.OthersQuota {
		return t.OthersQuota > 0
	}
	return false
}

func (l *Ledger) bytesUsedBy(account ident.AccountID) int64 {
	return l.usageByAccount[account].chunkBytes + l.usageByAccount[account].inlineBytes + l.pendingBytesByAccount[account]
}

// bytesUsedByOthers returns all bytes that are not known to belong to the keeper, including
// garbage. The caller must hold mu.
func (l *Ledger) bytesUsedByOthers(t Policy) int64 {
	chunks, inline := l.countedBytesOfOthers(t)
	if !l.hasMeasuredUsage {
		return chunks + inline + l.pendingBytesOfOthers(t)
	}
	return l.nonKeeperChunkBytes(t) + inline
}

// nonKeeperChunkBytes returns the size of the chunk store minus the keeper's chunks. The caller
// must hold mu.
func (l *Ledger) nonKeeperChunkBytes(t Policy) int64 {
	_, all := l.chunkStore.CachedUsage()
	if t.KeeperAccountID == "" {
		return all
	}
	return max(0, all-l.usageByAccount[t.KeeperAccountID].chunkBytes-l.pendingBytesByAccount[t.KeeperAccountID])
}

// countedBytesOfOthers sums the counted usage of all accounts except the keeper's. The caller must
// hold mu.
func (l *Ledger) countedBytesOfOthers(t Policy) (chunks, inline int64) {
	for account, h := range l.usageByAccount {
		if !t.isKeeper(account) {
			chunks, inline = chunks+h.chunkBytes, inline+h.inlineBytes
		}
	}
	return chunks, inline
}

func (l *Ledger) pendingBytesOfOthers(t Policy) (bytes int64) {
	for account, n := range l.pendingBytesByAccount {
		if !t.isKeeper(account) {
			bytes += n
		}
	}
	return bytes
}

// OthersUsage describes how much is in use of the combined quota for all users other than the box's
// keeper.
type OthersUsage struct {
	// UsedBytes is the number of bytes that count against the combined quota for all users other
	// than the keeper. UnreferencedBytes is the part of it that was stored for a space but is not
	// referenced by one.
	UsedBytes, UnreferencedBytes int64
	// QuotaUnconfirmed reports that the combined quota is not enforced, because the users have
	// exceeded it since it was set and the keeper has not confirmed that it should apply anyway.
	QuotaUnconfirmed bool
}

// UsageByOthers returns the usage of the combined quota for all users other than the keeper. It
// returns false until usage has been measured for the first time (see [Ledger.FinishUsageMeasurement]).
func (l *Ledger) UsageByOthers(t Policy) (OthersUsage, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.hasMeasuredUsage {
		return OthersUsage{}, false
	}
	return OthersUsage{l.bytesUsedByOthers(t), l.pendingBytesOfOthers(t), t.OthersQuota > 0 && !l.isOthersQuotaEnforced(t)}, true
}

// AdmitChunk implements a [chunk.WriteGate]: it checks that the account has room for a chunk of n
// bytes. The caller must call done after the write. When the account is near its limit, AdmitChunk
// admits one chunk at a time. Concurrent writers would otherwise rely on the same free bytes, or
// count each other's bytes twice.
func (l *Ledger) AdmitChunk(ctx context.Context, t Policy, account ident.AccountID, h chunk.Hash, n int64) (done func(stored bool), err error) {
	release := func() {}
	if !t.isKeeper(account) && (t.NeedsAccounting() || t.KeeperReserveDivisor > 0) {
		if release, err = l.reserveBytes(ctx, t, account, n); err != nil {
			return nil, err
		}
	}
	return func(stored bool) {
		if stored && t.NeedsAccounting() {
			l.addPending(h, pendingChunk{account, n})
		}
		release()
	}, nil
}

// reserveBytes reserves n bytes for a write. If the concurrent reservations do not all fit, it
// waits for exclusive access and checks again.
func (l *Ledger) reserveBytes(ctx context.Context, t Policy, account ident.AccountID, n int64) (release func(), err error) {
	if err := l.writeSem.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	release = func() { l.nonKeeperInFlightBytes.Add(-n); l.writeSem.Release(1) }
	if inFlight := l.nonKeeperInFlightBytes.Add(n); l.RemainingSpaceFor(t, account).Shortfall(inFlight) == 0 {
		return release, nil
	}
	release()
	if err := l.writeSem.Acquire(ctx, maxConcurrentWrites); err != nil {
		return nil, err
	}
	release = func() { l.writeSem.Release(maxConcurrentWrites) }
	if err := l.RemainingSpaceFor(t, account).CheckFits(n); err != nil {
		release()
		return nil, err
	}
	return release, nil
}

func (l *Ledger) addPending(h chunk.Hash, p pendingChunk) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.removePending(h)
	l.pendingChunks[h] = p
	l.pendingBytesByAccount[p.account] += p.size
}

// removePending stops charging an account for h as a newly stored chunk. The caller must hold mu.
func (l *Ledger) removePending(h chunk.Hash) {
	if p, ok := l.pendingChunks[h]; ok {
		l.pendingBytesByAccount[p.account] -= p.size
		delete(l.pendingChunks, h)
	}
}
