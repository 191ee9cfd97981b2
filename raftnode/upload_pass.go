package raftnode

import (
	"context"
	"maps"
	"slices"
	"sync"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/network/chunksync"
	"redhen/raftnode/network/peer"
	"redhen/raftnode/network/transport"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/kv"
)

// serviceFree is the service, of level 2, by which a box says how many bytes it has room for.
// It clears its garbage away first where they are fewer than it is asked for.
const serviceFree = "redhen/free/1"

const (
	// oldBoxFree is the room that a box of level 1 is taken to have: it says only when it is full.
	oldBoxFree = 1 << 30
	// Small files lie in log and state, and so take of a full box's reserve: smallShare bytes of it,
	// and smallGrace where something else has taken those. Each counts smallCost more than it has.
	smallShare = 32 << 20
	smallGrace = 1 << 20
	smallCost  = 1 << 10
)

// freeCall asks for the room of a space; without one, for that of the disk.
type freeCall struct {
	Space ident.ShardID `cbor:"1,keyasint,omitempty"`
	Want  int64         `cbor:"2,keyasint,omitempty"`
}

func (rm *room) serveFree(ctx context.Context, _ ident.BoxID, call freeCall) ([]int64, error) {
	if call.Space == 0 {
		return []int64{rm.cfg.Chunks.Free()}, nil
	}
	if call.Want > max(0, rm.rations.left(call.Space).Bytes) {
		_ = rm.clearAway(ctx, call.Space, call.Want) // else there is what there is
	}
	return []int64{max(0, rm.rations.left(call.Space).Bytes)}, nil
}

// askFree returns the room of those boxes that tell it.
func (rm *room) askFree(ctx context.Context, boxes []ident.BoxID, call freeCall) map[ident.BoxID]int64 {
	patience := statusFor
	if call.Want > 0 {
		patience = peer.CallFor
	}
	ctx, end := context.WithTimeout(ctx, patience)
	defer end()
	free := map[ident.BoxID]int64{}
	var mu sync.Mutex // guards free
	var all sync.WaitGroup
	for _, box := range boxes {
		all.Go(func() {
			if said, err := askList[int64](ctx, rm.circle, box, serviceFree, call); err == nil && len(said) == 1 {
				mu.Lock()
				defer mu.Unlock()
				free[box] = said[0]
			}
		})
	}
	all.Wait()
	return free
}

// enough reports whether boxes are a majority of the space's voters.
func (s *Space) enough(boxes []ident.BoxID) bool {
	m := s.membership()
	var ids []ident.ReplicaID
	for _, box := range boxes {
		ids = append(ids, m.ReplicasOf(box)...)
	}
	return len(ids) > 0 && m.Majority(ids)
}

// freeAtVoters returns the room of the other voters in reach; of none where those are too few.
func (s *Space) freeAtVoters(ctx context.Context, want int64) map[ident.BoxID]int64 {
	boxes := slices.DeleteFunc(s.pushOrder(s.membership()), func(box ident.BoxID) bool { return !s.peers.MayBeThere(box) })
	if !s.enough(boxes) {
		return nil
	}
	free := s.room.askFree(ctx, boxes, freeCall{s.id, want})
	for _, box := range boxes {
		if s.circle.levelOf(box) < 2 {
			free[box] = oldBoxFree
		}
	}
	return free
}

// withRoomFor returns the boxes that have room for size bytes, if they are enough.
func (s *Space) withRoomFor(size int64, free map[ident.BoxID]int64) []ident.BoxID {
	boxes := slices.DeleteFunc(slices.Sorted(maps.Keys(free)), func(box ident.BoxID) bool { return free[box] < size })
	if !s.enough(boxes) {
		return nil
	}
	return boxes
}

// takers returns other boxes that can keep size bytes without this one, nil when there are too few.
func (s *Space) takers(ctx context.Context, size int64) []ident.BoxID {
	return s.withRoomFor(size, s.freeAtVoters(ctx, size))
}

// FreeElsewhere returns how many bytes other houses can keep without this one.
func (s *Space) FreeElsewhere(ctx context.Context) (most int64) {
	free := s.freeAtVoters(ctx, 0)
	for _, size := range free {
		if s.withRoomFor(size, free) != nil {
			most = max(most, size)
		}
	}
	return most
}

// Fits returns the error that UploadFor would end with for want of room, before a byte has come. Garbage
// may go for the answer; no removed file does.
func (s *Space) Fits(ctx context.Context, author ident.AccountID, size int64) error {
	if err := s.allows(author, size); err != nil || size <= chunk.Size { // trying is no slower
		return err
	}
	full := s.rations.left(s.id).Spare(size)
	if full == nil || s.takers(ctx, size) != nil || s.hasOfSize(size) {
		return nil
	}
	if _, err := s.room.find(ctx, author, need{s.id, size, size}); err != nil {
		return s.room.noRoom(full, err)
	}
	return nil
}

// hasOfSize reports whether the space has a content of just that size: the same bytes need no room again.
func (s *Space) hasOfSize(size int64) (has bool) {
	rep := s.here()
	return rep != nil && rep.State.View(func(r kv.Reader) error {
		for c := range (catalog.View{Reader: r}).Contents() {
			if has = c.Size == size; has {
				break
			}
		}
		return nil
	}) == nil && has
}

// takesSmall reports whether a small file is taken although the disk here is full.
func (s *Space) takesSmall(ctx context.Context, size int64) bool {
	if s.takers(ctx, size+smallCost) == nil {
		return false
	}
	if s.cfg.Chunks.Lacks(0) <= smallShare {
		s.room.small.Store(0)
		return true
	}
	return s.room.small.Add(size+smallCost) <= smallGrace
}

// passage takes the chunks of an upload for which this box has no room to other houses.
type passage struct {
	s     *Space
	begin sync.Once

	mu sync.Mutex    // guards what follows
	to []ident.BoxID // each of them has all of hs; nil once they are too few
	hs []chunk.Hash
}

// pass reports whether a chunk is on disk at enough other boxes. rest is how many bytes are yet to find room.
func (p *passage) pass(ctx context.Context, h chunk.Hash, b []byte, rest int64) bool {
	p.begin.Do(func() { p.to = p.s.takers(ctx, rest) })
	if ctx = chunksync.For(ctx, p.s.id); p.s.circle.ownSpace(p.s.id) {
		ctx = transport.Own(ctx)
	}
	var all sync.WaitGroup
	p.mu.Lock()
	for _, box := range p.to {
		all.Go(func() {
			if p.s.exchange.PushFrom(ctx, box, []chunk.Hash{h}, func(context.Context, chunk.Hash) ([]byte, error) { return b, nil }) != nil {
				p.drop(box)
			}
		})
	}
	p.mu.Unlock()
	all.Wait()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.to != nil {
		p.hs = append(p.hs, h)
	}
	return p.to != nil
}

// bytes returns about how many went past.
func (p *passage) bytes() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return int64(len(p.hs)) * chunk.Size
}

// drop goes on without a box.
func (p *passage) drop(box ident.BoxID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.to = slices.DeleteFunc(p.to, func(b ident.BoxID) bool { return b == box }); !p.s.enough(p.to) {
		p.to = nil
	}
}

// clearOthers has the other voters clear away what an upload left there that did not fit.
func (s *Space) clearOthers() {
	s.spawn(func(life context.Context) {
		s.room.askFree(life, s.pushOrder(s.membership()), freeCall{s.id, tightBytes})
	})
}
