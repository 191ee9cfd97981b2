package raftnode

import (
	"context"
	"errors"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/maintenance/quota"
	"redhen/raftnode/network/peer"
	"redhen/raftnode/network/watermark"
	"redhen/raftnode/storage/chunk"
)

// quotaEnforcer enforces the storage quotas that the keeper has set on this box, even for spaces
// that the circle has assigned to the box. Every chunk is stored through it.
type quotaEnforcer struct {
	cfg              *Config
	peerTracker      *peer.Tracker
	watermarkTracker *watermark.Tracker
	replicas         *replicaSet
	circleReader     *circleReader
	activitySignal   *activitySignal
	lifetimeCtx      context.Context
	ledger           *quota.Ledger
	keeperShare      keeperShare
	memberUsage      memberUsage
}

// exactUsageCountTimeout is how long a chunk that seems to exceed a quota waits for disk usage to
// be counted exactly. Until that count is done, quotas are checked against an estimate, which may
// be too high.
const exactUsageCountTimeout = 10 * time.Second

// policyAndOwnerOf returns the keeper's quota settings and the owner of a space. Without a circle state, no
// quota applies.
func (rs *quotaEnforcer) policyAndOwnerOf(space ident.ShardID) (t quota.Policy, owner ident.AccountID) {
	circlestate.Inspect(rs.circleReader, func(v circlestate.View) {
		if v.Roster() == nil {
			return
		}
		box, _ := v.Roster().Box(rs.cfg.Box)
		set := v.BoxSettings(rs.cfg.Box)
		t = quota.Policy{KeeperAccountID: box.KeeperID, OthersQuota: set.CircleQuota, QuotaConfirmed: set.IsQuotaConfirmed, AccountQuotas: set.AccountQuotas, KeeperReserveDivisor: rs.cfg.KeeperDiskReserveDivisor}
		// mutant: treat the giver as the keeper of an unclaimed gift
		if t.KeeperSharePercent = rs.keeperShare.percent.Load(); t.KeeperSharePercent > 0 && box.IsUnclaimedGift {
			t.KeeperAccountID = "" // the share waits for the recipient
		}
		s, _ := v.Space(space)
		owner = s.OwnerID
	})
	return t, owner
}

// remainingStorageFor returns how much more data the given space may store on this box. If space is zero, it
// returns the amount for users without a quota of their own.
func (rs *quotaEnforcer) remainingStorageFor(space ident.ShardID) quota.RemainingSpace {
	return rs.ledger.RemainingSpaceFor(rs.policyAndOwnerOf(space))
}

// isAnyUserShortOfSpace reports whether any user lacks free space for n bytes on this box.
func (rs *quotaEnforcer) isAnyUserShortOfSpace(n int64) bool {
	t, _ := rs.policyAndOwnerOf(0)
	return rs.ledger.IsAnyUserLowOnSpace(t, n)
}

// chunkWriter returns a writer that stores the chunks of a space, subject to the quotas. space is
// zero for chunks from a box at format level 1, which does not say which space they belong to.
func (rs *quotaEnforcer) chunkWriter(space ident.ShardID) chunk.GatedWriter {
	return rs.chunkWriterForAuthor(space, "")
}

// chunkWriterForAuthor is like chunkWriter for an upload by the given user.
func (rs *quotaEnforcer) chunkWriterForAuthor(space ident.ShardID, author ident.AccountID) chunk.GatedWriter {
	return rs.cfg.ChunkStore.WithGate(func(h chunk.Hash, n int64) (func(bool), error) {
		for began := time.Now(); ; {
			t, owner := rs.policyForUpload(space, author)
			_, counted := rs.ledger.UsageByOthers(t)
			done, err := rs.ledger.AdmitChunk(context.WithoutCancel(rs.lifetimeCtx), t, owner, h, n)
			if counted || !errors.Is(err, quota.ErrQuotaExceeded) || time.Since(began) > exactUsageCountTimeout || !sleepCtx(rs.lifetimeCtx, minRetryDelay) {
				return rs.withActivitySignal(done), err
			}
		}
	})
}

// withActivitySignal wraps done, the callback that ends the storing of a chunk, so that it also
// wakes the background tasks that check the free disk space.
func (rs *quotaEnforcer) withActivitySignal(done func(bool)) func(bool) {
	if done == nil {
		return nil
	}
	return func(stored bool) {
		done(stored)
		rs.activitySignal.raise()
	}
}

// storeChunk stores a chunk that came from another box.
func (rs *quotaEnforcer) storeChunk(space ident.ShardID, h chunk.Hash, b []byte) error {
	// mutant: store chunks from other boxes without a quota check
	return rs.chunkWriter(space).PutWithHash(h, b)
}

// addQuotaUsageToStatus adds the quota usage to a status, and marks the spaces that have no free space left.
func (rs *quotaEnforcer) addQuotaUsageToStatus(st *Status) {
	t, _ := rs.policyAndOwnerOf(0)
	use, _ := rs.ledger.UsageByOthers(t)
	st.Quota = QuotaStatus{BytesUsedByOthers: use.UsedBytes, IsNotYetEnforced: use.QuotaUnconfirmed}
	owners := circlestate.Read(rs.circleReader, peekSpaces).owners
	free := rs.ledger.FreeBytes()
	for i := range st.Shards {
		sh := &st.Shards[i]
		if sh.LocalReplicaID == 0 || sh.Shard == ident.CircleShard {
			continue
		}
		remaining := rs.ledger.RemainingSpaceGiven(free, t, owners[sh.Shard])
		if remaining.Shortfall(chunk.MaxSize) > 0 {
			sh.ReachedStorageLimit = remaining.LimitedBy
		}
	}
}

// QuotaStatus says how the storage that a keeper gives to others is used. It is zero if no quota is
// set.
type QuotaStatus struct {
	BytesUsedByOthers int64 `cbor:"1,keyasint,omitempty"` // bytes that do not belong to the keeper
	IsNotYetEnforced  bool  `cbor:"2,keyasint,omitempty"` // the usage is above the quota, which is not enforced because the keeper has not confirmed it
}

// stripQuotaFields removes the quota fields from a status, because a box at format level 1 cannot
// read them.
func (st *Status) stripQuotaFields() {
	st.Quota = QuotaStatus{}
	for i := range st.Shards {
		st.Shards[i].ReachedStorageLimit = 0
	}
}
