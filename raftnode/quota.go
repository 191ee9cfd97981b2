package raftnode

import (
	"context"
	"errors"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/maintenance/quota"
	"redhen/raftnode/storage/chunk"
)

// quotaEnforcer has the box obey its keeper, whatever the plan says. Every chunk comes in by its entrance.
type quotaEnforcer struct {
	*nodeCore
	ledger *quota.Ledger
}

// exactCountTimeout is how long a chunk for which a guess has no room waits for the count.
const exactCountTimeout = 10 * time.Second

// termsFor returns what the keeper has decided, and who owns a space. Without the circle's records nobody is bound.
func (rs *quotaEnforcer) termsFor(space ident.ShardID) (t quota.Policy, owner ident.AccountID) {
	_ = rs.circle.ViewCircleState(func(v circlestate.View) error {
		if v.Roster() == nil {
			return nil
		}
		box, _ := v.Roster().Box(rs.cfg.Box)
		set := v.BoxSettings(rs.cfg.Box)
		t = quota.Policy{Keeper: box.Keeper, OthersQuota: set.CircleQuota, QuotaConfirmed: set.QuotaConfirmed, AccountQuotas: set.AccountQuotas, KeeperReserveDivisor: rs.cfg.KeeperReserveDivisor}
		s, _ := v.Space(space)
		owner = s.Owner
		return nil
	})
	return t, owner
}

// remaining returns the room here for a space; for zero, that of people without a bound of their own.
func (rs *quotaEnforcer) remaining(space ident.ShardID) quota.Remaining {
	return rs.ledger.RemainingFor(rs.termsFor(space))
}

// isTight reports whether anybody lacks room here for n bytes.
func (rs *quotaEnforcer) isTight(n int64) bool {
	t, _ := rs.termsFor(0)
	return rs.ledger.IsAnyUserShort(t, n)
}

// chunkWriter is the way in for the chunks of a space; zero: a box of level 1 did not say of which.
func (rs *quotaEnforcer) chunkWriter(space ident.ShardID) chunk.GatedWriter {
	return rs.cfg.Chunks.WithGate(func(h chunk.Hash, n int64) (func(bool), error) {
		for began := time.Now(); ; {
			t, owner := rs.termsFor(space)
			_, counted := rs.ledger.UsageByOthers(t)
			done, err := rs.ledger.AdmitChunk(context.WithoutCancel(rs.lifetime), t, owner, h, n)
			if counted || !errors.Is(err, quota.ErrQuotaExceeded) || time.Since(began) > exactCountTimeout || !sleepCtx(rs.lifetime, minRetryDelay) {
				return rs.withActivitySignal(done), err
			}
		}
	})
}

// withActivitySignal has the room looked at once a chunk is stored.
func (rs *quotaEnforcer) withActivitySignal(done func(bool)) func(bool) {
	if done == nil {
		return nil
	}
	return func(stored bool) {
		done(stored)
		rs.activity.raise()
	}
}

// storeChunk stores a chunk that came from another box.
func (rs *quotaEnforcer) storeChunk(space ident.ShardID, h chunk.Hash, b []byte) error {
	// mutant: what other boxes send passes the keeper's word
	return rs.chunkWriter(space).PutNamed(h, b)
}

// addToStatus says in a status how the room is used, and for which spaces there is none.
func (rs *quotaEnforcer) addToStatus(st *Status) {
	t, _ := rs.termsFor(0)
	use, _ := rs.ledger.UsageByOthers(t)
	st.Quota = QuotaStatus{UsedByOthers: use.UsedBytes, Unconfirmed: use.QuotaUnconfirmed}
	owners := map[ident.ShardID]ident.AccountID{}
	_ = rs.circle.ViewCircleState(func(v circlestate.View) error { // without a circle no space has one
		for _, s := range v.Spaces() {
			owners[s.ID] = s.Owner
		}
		return nil
	})
	for i, sh := range st.Shards {
		if sh.Replica == 0 || sh.Shard == ident.CircleShard {
			continue
		}
		if remaining := rs.ledger.RemainingFor(t, owners[sh.Shard]); remaining.Shortfall(chunk.MaxSize) > 0 {
			st.Shards[i].LimitReached = remaining.LimitedBy
		}
	}
}

// QuotaStatus is how the room that a keeper gives is used. It is zero where no figure is set.
type QuotaStatus struct {
	UsedByOthers int64 `cbor:"1,keyasint,omitempty"` // bytes that are not the keeper's
	Unconfirmed  bool  `cbor:"2,keyasint,omitempty"` // they were more than is given before that was a bound, and so it is none yet
}

// stripQuotaFields takes out of a status what a box of level 1 cannot read.
func (st *Status) stripQuotaFields() {
	st.Quota = QuotaStatus{}
	for i := range st.Shards {
		st.Shards[i].LimitReached = 0
	}
}
