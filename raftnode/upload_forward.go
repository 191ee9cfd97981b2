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

// serviceFreeSpace is the RPC service, from format level 2 on, through which a box reports its free
// space. If it has less than the request asks for, it removes its garbage first.
const serviceFreeSpace = "redhen/free/1"

const (
	// assumedLevel1FreeBytes is the free space that a box at format level 1 is assumed to have.
	// Such a box only reports when it is full.
	assumedLevel1FreeBytes = 1 << 30
	// Small files are stored inline in the Raft log and the state file, so on a full box they use
	// up the disk space that is kept in reserve. The box accepts them until smallFileReserveBytes
	// of the reserve are in use. Beyond that point, which other data may have caused it to reach,
	// it accepts only another smallFileGraceBytes of small files. Each file counts as
	// smallFileOverheadBytes bytes more than its size.
	smallFileReserveBytes  = 32 << 20
	smallFileGraceBytes    = 1 << 20
	smallFileOverheadBytes = 1 << 10
)

// freeSpaceRequest asks a box how many more bytes it can store for the given Space. If Space is
// zero, it asks for the free bytes on the disk.
type freeSpaceRequest struct {
	Space     ident.ShardID `cbor:"1,keyasint,omitempty"`
	WantBytes int64         `cbor:"2,keyasint,omitempty"`
}

func (rm *diskReclaimer) serveFreeSpace(ctx context.Context, _ ident.BoxID, call freeSpaceRequest) ([]int64, error) {
	if call.Space == 0 {
		return []int64{rm.cfg.ChunkStore.AvailableBytes()}, nil
	}
	if call.WantBytes > max(0, rm.quotaEnforcer.remainingStorageFor(call.Space).Bytes) {
		_ = rm.clearGarbageFor(ctx, call.Space, call.WantBytes) // if garbage collection fails, the reply still reports the current free space
	}
	return []int64{max(0, rm.quotaEnforcer.remainingStorageFor(call.Space).Bytes)}, nil
}

// queryFreeSpace returns the free space of those boxes that report it.
func (rm *diskReclaimer) queryFreeSpace(ctx context.Context, boxes []ident.BoxID, call freeSpaceRequest) map[ident.BoxID]int64 {
	timeout := peerStatusRequestTimeout
	if call.WantBytes > 0 {
		timeout = peer.CallTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	free := map[ident.BoxID]int64{}
	var mu sync.Mutex // guards free
	var all sync.WaitGroup
	for _, box := range boxes {
		all.Go(func() {
			if reply, err := callListRPC[int64](ctx, rm.circleReader, box, serviceFreeSpace, call); err == nil && len(reply) == 1 {
				mu.Lock()
				defer mu.Unlock()
				free[box] = reply[0]
			}
		})
	}
	all.Wait()
	return free
}

// isVoterMajority reports whether the boxes are a majority of the space's voters.
func (s *Space) isVoterMajority(boxes []ident.BoxID) bool {
	m := s.membership()
	ids := replicasOnBoxes(m, boxes)
	return len(ids) > 0 && m.IsMajority(ids)
}

// voterFreeSpace returns the free bytes of the other reachable voters, or nil if those are not a
// majority. A voter that has fewer than want bytes free collects its garbage first.
func (s *Space) voterFreeSpace(ctx context.Context, want int64) map[ident.BoxID]int64 {
	boxes := slices.DeleteFunc(s.otherVoterBoxes(s.membership()), func(box ident.BoxID) bool { return !s.core.peerTracker.MayBeOnline(box) })
	if !s.isVoterMajority(boxes) {
		return nil
	}
	free := s.reclaimer.queryFreeSpace(ctx, boxes, freeSpaceRequest{s.id, want})
	for _, box := range boxes {
		if s.core.circleReader.boxFormatLevel(box) < 2 {
			free[box] = assumedLevel1FreeBytes
		}
	}
	return free
}

// majorityWithFreeSpace returns the boxes that have size bytes free, or nil if they are not a
// majority.
func (s *Space) majorityWithFreeSpace(size int64, free map[ident.BoxID]int64) []ident.BoxID {
	boxes := slices.DeleteFunc(slices.Sorted(maps.Keys(free)), func(box ident.BoxID) bool { return free[box] < size })
	if !s.isVoterMajority(boxes) {
		return nil
	}
	return boxes
}

// forwardingTargets returns the other voters that have size bytes free and can therefore take
// upload data that does not fit on this box. It returns nil if they are not a majority of the
// space's voters.
func (s *Space) forwardingTargets(ctx context.Context, size int64) []ident.BoxID {
	return s.majorityWithFreeSpace(size, s.voterFreeSpace(ctx, size))
}

// RemoteFreeBytes returns the largest number of bytes that a majority of the space's voters, not
// counting this box, each have free. That much can be uploaded even if this box is full.
func (s *Space) RemoteFreeBytes(ctx context.Context) (maxFree int64) {
	free := s.voterFreeSpace(ctx, 0)
	for _, size := range free {
		if s.majorityWithFreeSpace(size, free) != nil {
			maxFree = max(maxFree, size)
		}
	}
	return maxFree
}

// CheckUploadFits returns the error with which [Space.UploadAsAuthor] would fail for lack of space, before any
// data is received. It may remove garbage to find the answer, but it never purges the trash.
func (s *Space) CheckUploadFits(ctx context.Context, author ident.AccountID, size int64) error {
	if err := s.checkQuota(author, size); err != nil || size <= chunk.MaxSize { // storing a single chunk fails as quickly as this check would, so the check is skipped
		return err
	}
	full := s.core.quotaEnforcer.remainingStorageForUpload(s.id, author).CheckFits(size)
	if full == nil || s.reclaimer.surplus.wouldMakeRoom(s.id, size) || s.forwardingTargets(ctx, size) != nil || s.hasContentOfSize(size) {
		return nil
	}
	if _, err := s.reclaimer.planReclaim(ctx, author, reclaimGoal{s.id, size, size}); err != nil {
		return s.reclaimer.diskFullError(full, err)
	}
	return nil
}

// hasContentOfSize reports whether the space has a file or file version of exactly that size. If
// so, an upload of that size may be the same bytes again, which would need no additional disk
// space.
func (s *Space) hasContentOfSize(size int64) (has bool) {
	rep := s.localReplica()
	return rep != nil && rep.StateStore.View(func(r kv.Reader) error {
		for c := range (catalog.View{Reader: r}).RetainedContents() {
			if has = c.Size == size; has {
				break
			}
		}
		return nil
	}) == nil && has
}

// acceptsSmallFile reports whether a file that is small enough to be stored inline in the Raft log
// may be written although the local disk is full. That requires a majority of the voters to have
// room for it, and the small files must stay within their share of the local disk reserve.
func (s *Space) acceptsSmallFile(ctx context.Context, size int64) bool {
	if s.forwardingTargets(ctx, size+smallFileOverheadBytes) == nil {
		return false
	}
	if s.core.cfg.ChunkStore.SpaceDeficit(0) <= smallFileReserveBytes {
		s.reclaimer.smallFileGraceBytesUsed.Store(0)
		return true
	}
	return s.reclaimer.smallFileGraceBytesUsed.Add(size+smallFileOverheadBytes) <= smallFileGraceBytes
}

// chunkForwarder sends the chunks of an upload that do not fit on this box to other houses.
type chunkForwarder struct {
	space    *Space
	initOnce sync.Once

	mu              sync.Mutex    // guards the fields below
	targetBoxes     []ident.BoxID // boxes that have received every forwarded chunk; nil once they are not a majority of the voters
	forwardedChunks []chunk.Hash
}

// forward sends the chunk b with hash h to the other boxes, and reports whether enough of them have
// it on disk. rest is the number of bytes of the upload that remain to be stored. The first call
// picks boxes that have that much free.
func (f *chunkForwarder) forward(ctx context.Context, h chunk.Hash, b []byte, rest int64) bool {
	f.initOnce.Do(func() { f.targetBoxes = f.space.forwardingTargets(ctx, rest) })
	if ctx = chunksync.WithSpace(ctx, f.space.id); f.space.core.circleReader.isLocalKeepersSpace(f.space.id) {
		ctx = transport.WithKeeperTraffic(ctx)
	}
	var all sync.WaitGroup
	f.mu.Lock()
	for _, box := range f.targetBoxes {
		all.Go(func() {
			if f.space.core.chunkSync.PushFrom(ctx, box, []chunk.Hash{h}, func(context.Context, chunk.Hash) ([]byte, error) { return b, nil }) != nil {
				f.dropTarget(box)
			}
		})
	}
	f.mu.Unlock()
	all.Wait()
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.targetBoxes != nil {
		f.forwardedChunks = append(f.forwardedChunks, h)
	}
	return f.targetBoxes != nil
}

// forwardedBytes returns the approximate number of bytes of the upload that were sent to other
// boxes because they did not fit on this one.
func (f *chunkForwarder) forwardedBytes() int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return int64(len(f.forwardedChunks)) * chunk.MaxSize
}

// dropTarget stops forwarding chunks to the given box. If the remaining targets are not a majority
// of the voters, forwarding stops altogether.
func (f *chunkForwarder) dropTarget(box ident.BoxID) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.targetBoxes = slices.DeleteFunc(f.targetBoxes, func(b ident.BoxID) bool { return b == box }); !f.space.isVoterMajority(f.targetBoxes) {
		f.targetBoxes = nil
	}
}

// clearGarbageOnVoters makes the other voters remove the chunks that a failed upload left on them.
func (s *Space) clearGarbageOnVoters() {
	s.core.spawn(func(nodeCtx context.Context) {
		s.reclaimer.queryFreeSpace(nodeCtx, s.otherVoterBoxes(s.membership()), freeSpaceRequest{s.id, lowDiskSpaceThresholdBytes})
	})
}
