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

// rations has the box obey its keeper, whatever the plan says. Every chunk comes in by its entrance.
type rations struct {
	*base
	ledger *quota.Ledger
}

// guessFor is how long a chunk for which a guess has no room waits for the count.
const guessFor = 10 * time.Second

// terms returns what the keeper has decided, and who owns a space. Without the circle's records nobody is bound.
func (rs *rations) terms(space ident.ShardID) (t quota.Terms, owner ident.AccountID) {
	_ = rs.circle.Directory(func(v circlestate.View) error {
		if v.Roster() == nil {
			return nil
		}
		box, _ := v.Roster().Box(rs.cfg.Box)
		set := v.BoxSettings(rs.cfg.Box)
		t = quota.Terms{Keeper: box.Keeper, Given: set.Given, Confirmed: set.GivenHolds, Room: set.Room, Part: rs.cfg.KeepersPart}
		s, _ := v.Space(space)
		owner = s.Owner
		return nil
	})
	return t, owner
}

// left returns the room here for a space; for zero, that of people without a bound of their own.
func (rs *rations) left(space ident.ShardID) quota.Left { return rs.ledger.Left(rs.terms(space)) }

// tight reports whether anybody lacks room here for n bytes.
func (rs *rations) tight(n int64) bool {
	t, _ := rs.terms(0)
	return rs.ledger.Tight(t, n)
}

// entrance is the way in for the chunks of a space; zero: a box of level 1 did not say of which.
func (rs *rations) entrance(space ident.ShardID) chunk.Entrance {
	return rs.cfg.Chunks.Through(func(h chunk.Hash, n int64) (func(bool), error) {
		for began := time.Now(); ; {
			t, owner := rs.terms(space)
			_, counted := rs.ledger.Use(t)
			done, err := rs.ledger.Admit(context.WithoutCancel(rs.lifetime), t, owner, h, n)
			if counted || !errors.Is(err, quota.ErrGiven) || time.Since(began) > guessFor || !pause(rs.lifetime, retryMin) {
				return rs.stirring(done), err
			}
		}
	})
}

// stirring has the room looked at once a chunk is stored.
func (rs *rations) stirring(done func(bool)) func(bool) {
	if done == nil {
		return nil
	}
	return func(stored bool) {
		done(stored)
		rs.stir.raise()
	}
}

// keep stores a chunk that came from another box.
func (rs *rations) keep(space ident.ShardID, h chunk.Hash, b []byte) error {
	// mutant: what other boxes send passes the keeper's word
	return rs.entrance(space).PutNamed(h, b)
}

// addTo says in a status how the room is used, and for which spaces there is none.
func (rs *rations) addTo(st *Status) {
	t, _ := rs.terms(0)
	use, _ := rs.ledger.Use(t)
	st.Room = RoomStatus{Others: use.Others, Unconfirmed: use.Unconfirmed}
	owners := map[ident.ShardID]ident.AccountID{}
	_ = rs.circle.Directory(func(v circlestate.View) error { // without a circle no space has one
		for _, s := range v.Spaces() {
			owners[s.ID] = s.Owner
		}
		return nil
	})
	for i, sh := range st.Shards {
		if sh.Replica == 0 || sh.Shard == ident.CircleShard {
			continue
		}
		if left := rs.ledger.Left(t, owners[sh.Shard]); left.Lacks(chunk.Size) > 0 {
			st.Shards[i].Bound = left.By
		}
	}
}

// RoomStatus is how the room that a keeper gives is used. It is zero where no figure is set.
type RoomStatus struct {
	Others      int64 `cbor:"1,keyasint,omitempty"` // bytes that are not the keeper's
	Unconfirmed bool  `cbor:"2,keyasint,omitempty"` // they were more than is given before that was a bound, and so it is none yet
}

// withoutRoom takes out of a status what a box of level 1 cannot read.
func (st *Status) withoutRoom() {
	st.Room = RoomStatus{}
	for i := range st.Shards {
		st.Shards[i].Bound = 0
	}
}
