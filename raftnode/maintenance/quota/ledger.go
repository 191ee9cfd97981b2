package quota

import (
	"context"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/semaphore"

	"redhen/provision/ident"
	"redhen/raftnode/storage/chunk"
)

// maxConcurrentWrites is more than the chunks that are ever written side by side.
const maxConcurrentWrites = 1 << 20

// Ledger knows whose the bytes of one chunk store are. Nothing of it is stored: it is counted after each start.
// Its methods are safe for concurrent use.
type Ledger struct {
	chunks *chunk.Store

	writeSem      *semaphore.Weighted // see Admit
	inFlightBytes atomic.Int64        // bytes of others that are being written

	mu                 sync.Mutex // guards what follows
	countedUsage       map[ident.AccountID]accountUsage
	pendingChunks      map[chunk.Hash]pendingChunk // stored since, and not found in a space yet
	pendingBytes       map[ident.AccountID]int64
	isCounted          bool  // named was counted, not guessed
	lastSatisfiedQuota int64 // the last figure of Given that others were found within
}

// accountUsage is what the spaces of one person have here.
type accountUsage struct{ chunkBytes, inlineBytes int64 }

type pendingChunk struct {
	account ident.AccountID
	size    int64
}

// New returns a Ledger that knows of nobody's bytes.
func New(chunks *chunk.Store) *Ledger {
	l := &Ledger{chunks: chunks, writeSem: semaphore.NewWeighted(maxConcurrentWrites)}
	l.Reset()
	return l
}

// DiskCapacity returns the bytes that chunks have and may have, and the keeper's part of them; zeros where that is not known.
// What other programs have of the disk is no part of it.
func (l *Ledger) DiskCapacity(t Policy) (all, reserved int64) {
	return l.capacityFromFree(t, l.freeBytes())
}

func (l *Ledger) freeBytes() int64 { return unlimitedBytes - l.chunks.SpaceDeficit(unlimitedBytes) }

func (l *Ledger) capacityFromFree(t Policy, free int64) (all, reserved int64) {
	if free == unlimitedBytes {
		return 0, 0
	}
	_, used := l.chunks.CachedUsage()
	if all = max(1, used+free); t.KeeperReserveDivisor > 0 {
		reserved = all / t.KeeperReserveDivisor
	}
	return all, reserved
}

// RemainingFor returns a person's room. Who is not known, "", has that of others without a bound of their own.
func (l *Ledger) RemainingFor(t Policy, account ident.AccountID) Remaining {
	free := l.freeBytes()
	remaining := Remaining{free, LimitDisk, free}
	if t.isKeeper(account) {
		return remaining
	}
	if _, reserved := l.capacityFromFree(t, remaining.Bytes); remaining.Bytes >= chunk.MaxSize {
		// mutant: others fill the keeper's part
		remaining = remaining.cappedAt(remaining.Bytes-reserved, LimitKeeperReserve)
	} else { // the keeper has none either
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

// IsAnyUserShort reports whether anybody lacks room for n bytes.
func (l *Ledger) IsAnyUserShort(t Policy, n int64) bool {
	for account := range t.AccountQuotas {
		if l.RemainingFor(t, account).Shortfall(n) > 0 {
			return true
		}
	}
	return l.RemainingFor(t, "").Shortfall(n) > 0
}

// isOthersQuotaEnforced reports whether Given is a bound; until it is counted, it may be one. The caller holds mu.
func (l *Ledger) isOthersQuotaEnforced(t Policy) bool {
	// mutant: a figure from before holds unconfirmed
	if t.QuotaConfirmed || !l.isCounted || l.lastSatisfiedQuota == t.OthersQuota {
		return t.OthersQuota > 0
	}
	return false
}

func (l *Ledger) bytesUsedBy(account ident.AccountID) int64 {
	return l.countedUsage[account].chunkBytes + l.countedUsage[account].inlineBytes + l.pendingBytes[account]
}

// bytesUsedByOthers is all that is not known to be the keeper's, garbage too. The caller holds mu.
func (l *Ledger) bytesUsedByOthers(t Policy) int64 {
	chunks, inline := l.countedBytesOfOthers(t)
	if !l.isCounted {
		return chunks + inline + l.pendingBytesOfOthers(t)
	}
	return l.nonKeeperChunkBytes(t) + inline
}

func (l *Ledger) nonKeeperChunkBytes(t Policy) int64 {
	_, all := l.chunks.CachedUsage()
	if t.Keeper == "" {
		return all
	}
	return max(0, all-l.countedUsage[t.Keeper].chunkBytes-l.pendingBytes[t.Keeper])
}

func (l *Ledger) countedBytesOfOthers(t Policy) (chunks, inline int64) {
	for account, h := range l.countedUsage {
		if !t.isKeeper(account) {
			chunks, inline = chunks+h.chunkBytes, inline+h.inlineBytes
		}
	}
	return chunks, inline
}

func (l *Ledger) pendingBytesOfOthers(t Policy) (bytes int64) {
	for account, n := range l.pendingBytes {
		if !t.isKeeper(account) {
			bytes += n
		}
	}
	return bytes
}

// OthersUsage is how the room that a keeper gives is used.
type OthersUsage struct {
	// UsedBytes is the bytes that count against it; Loose of them are on their way into a space, or were.
	UsedBytes, PendingBytes int64
	// QuotaUnconfirmed says that the figure is exceeded and bounds nothing.
	QuotaUnconfirmed bool
}

// UsageByOthers returns that; false while it is not counted.
func (l *Ledger) UsageByOthers(t Policy) (OthersUsage, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.isCounted {
		return OthersUsage{}, false
	}
	return OthersUsage{l.bytesUsedByOthers(t), l.pendingBytesOfOthers(t), t.OthersQuota > 0 && !l.isOthersQuotaEnforced(t)}, true
}

// AdmitChunk is a chunk.WriteGate for a person's chunk. Near the end of the room one is written at a time: else each would
// count on the same bytes, or count another's twice.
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

func (l *Ledger) reserveBytes(ctx context.Context, t Policy, account ident.AccountID, n int64) (release func(), err error) {
	if err := l.writeSem.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	release = func() { l.inFlightBytes.Add(-n); l.writeSem.Release(1) }
	if inFlight := l.inFlightBytes.Add(n); l.RemainingFor(t, account).Shortfall(inFlight) == 0 {
		return release, nil
	}
	release()
	if err := l.writeSem.Acquire(ctx, maxConcurrentWrites); err != nil {
		return nil, err
	}
	release = func() { l.writeSem.Release(maxConcurrentWrites) }
	if err := l.RemainingFor(t, account).CheckFits(n); err != nil {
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
	l.pendingBytes[p.account] += p.size
}

// removePending ends a chunk's being loose. The caller holds mu.
func (l *Ledger) removePending(h chunk.Hash) {
	if p, ok := l.pendingChunks[h]; ok {
		l.pendingBytes[p.account] -= p.size
		delete(l.pendingChunks, h)
	}
}
