package raftnode

import (
	"context"
	"hash/fnv"
	"slices"
	"sync"

	"redhen/provision/ident"
	"redhen/provision/wire"
)

// Most of a Status is its shards, a few hundred bytes each, and in a circle at rest they stay as they are: they are not told twice.

// statusCall asks for a Status.
type statusCall struct {
	Have uint64 `cbor:"1,keyasint,omitempty"` // the sum of the shards that the box told last; only to one that sends signs
}

// statusReply answers it.
type statusReply struct {
	Status
	Same bool `cbor:"20,keyasint,omitempty"` // the shards are those of Have, and left out
}

// toldShards is what each box told last of its shards.
type toldShards struct {
	mu sync.Mutex
	by map[ident.BoxID][]ShardStatus
}

func (t *toldShards) get(box ident.BoxID) []ShardStatus {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.by[box]
}

func (t *toldShards) put(box ident.BoxID, shards []ShardStatus) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.by == nil {
		t.by = map[ident.BoxID][]ShardStatus{}
	}
	t.by[box] = shards
}

func sumOfShards(shards []ShardStatus) uint64 {
	h := fnv.New64a()
	for _, sh := range shards {
		h.Write(wire.MustMarshal(sh))
	}
	return h.Sum64()
}

// statusOf asks another box, for as long as it is not overdue.
func (rp *reporter) statusOf(ctx context.Context, box ident.BoxID) (Status, error) {
	ctx, end := rp.peers.WhileInTime(ctx, box)
	defer end()
	var q statusCall
	had := rp.told.get(box)
	if reads, _ := ask(ctx, rp.mail, func() (bool, error) { return rp.loop.beats.peer(box).reads, nil }); reads {
		q.Have = sumOfShards(had)
	}
	var r statusReply
	if err := rp.line.Call(ctx, box, serviceStatus, q, &r); err != nil {
		return Status{}, err
	}
	if r.Same {
		r.Shards = had
	}
	rp.told.put(box, r.Shards)
	r.Shards = slices.Clone(r.Shards)
	return r.Status, nil
}

func (rp *reporter) serve(ctx context.Context, from ident.BoxID, q statusCall) (r statusReply, err error) {
	r.Status, err = rp.Status(ctx)
	if rp.circle.levelOf(from) < 2 {
		r.withoutRoom()
	}
	if r.Same = q.Have != 0 && q.Have == sumOfShards(r.Shards); r.Same {
		r.Shards = nil
	}
	return r, err
}
