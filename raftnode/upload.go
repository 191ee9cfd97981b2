package raftnode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"redhen/provision/ident"
	"redhen/raftnode/maintenance/gc"
	"redhen/raftnode/replica/outbox"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/manifest"
)

const (
	// reclaimStepBytes is how much disk space is reclaimed at a time for an upload of known length.
	// Reclaiming everything at once could purge too much, because the upload may be aborted, or its
	// next chunks may already be stored.
	reclaimStepBytes = 64 << 20
	// abandonedUploadTimeout is how long the chunks of a finished upload are kept for a
	// [Space.Write] after the upload's context has ended.
	abandonedUploadTimeout = time.Minute
)

// Upload is like [Space.UploadAsAuthor] without an author. If the disk is full, it therefore does not
// purge anybody's trash to make room.
func (s *Space) Upload(ctx context.Context, r io.Reader) (manifest.Content, error) {
	return s.UploadAsAuthor(ctx, "", r, 0)
}

// UploadAsAuthor stores the data from r as local chunks, and starts sending them to the houses that
// vote. Memory use is bounded, whatever the size. The content is kept for a subsequent
// [Space.Write] for as long as ctx lasts, but no longer than the grace period of garbage
// collection. size is the expected number of bytes, or zero or less if that is unknown.
//
// Data that does not fit on this box goes to the other voters, if a majority of them has free
// space. Otherwise garbage is removed, and then the author's trash is purged. Neither happens if
// size cannot fit anyway. The error is then [chunk.ErrDiskFull], together with [ErrOutdatedBox],
// [ErrCannotReclaimNow] or [ErrReclaimedTooLittle] where they apply. An upload that exceeds the
// quota of the space's owner, or that of a member who writes it, fails with a [QuotaExceededError].
func (s *Space) UploadAsAuthor(ctx context.Context, author ident.AccountID, r io.Reader, size int64) (manifest.Content, error) {
	return s.newUpload(author, r, size).run(ctx)
}

func (s *Space) newUpload(author ident.AccountID, r io.Reader, size int64) *upload {
	return &upload{space: s, forwarder: chunkForwarder{space: s}, author: author, expectedSize: size, body: r, prePusher: newPrePusher(s, size), chunkStoreSemaphore: semaphore.NewWeighted(manifest.MaxChunksInFlight)}
}

// run stores the body, and keeps its chunks for the write that follows.
func (u *upload) run(ctx context.Context) (manifest.Content, error) {
	s := u.space
	defer u.prePusher.stopAfterCurrentBatch()
	s.uploads.register(u)
	c, err := u.storeBody(ctx)
	u.prePusher.requireRoomCheck() // if no batch has begun yet, the write sends the first chunks
	forwarded := len(u.forwarder.forwardedChunks) > 0
	if err == nil && forwarded && !u.bodyReadFailed {
		err = u.finishForwardedUpload(ctx, c)
	}
	if err != nil || u.bodyReadFailed || len(c.Chunks) == 0 {
		u.prePusher.abort()
		s.uploads.unregister(u)
	} else {
		s.uploads.holdUntilWritten(ctx, u, c, cmp.Or(s.core.cfg.GCGracePeriod, gc.DefaultGracePeriod))
	}
	if errors.Is(err, chunk.ErrDiskFull) && u.locallyStoredBytes.Load() > 0 || forwarded && (err != nil || u.bodyReadFailed) { // the failed upload left chunks that must be removed, here and on the other voters
		s.reclaimer.requestReclaim()
		s.clearGarbageOnVoters()
	}
	if u.hasPurgedTrash && errors.Is(err, chunk.ErrDiskFull) {
		err = fmt.Errorf("%w: %w", ErrReclaimedTooLittle, err)
	}
	if err != nil {
		return manifest.Content{}, fmt.Errorf("upload: %w", err)
	}
	return c, nil
}

// upload is an upload that is running, or that has finished and is waiting for the [Space.Write]
// that stores its content under a file name.
type upload struct {
	space          *Space
	author         ident.AccountID
	expectedSize   int64
	leadingChunks  iter.Seq2[chunk.Hash, error] // stored chunks that precede the body; may be nil
	body           io.Reader
	bodyReadFailed bool // reading the body failed
	prePusher      *prePusher
	forwarder      chunkForwarder

	chunkStoreSemaphore   *semaphore.Weighted // one unit per chunk being stored; all units while space is reclaimed
	locallyStoredBytes    atomic.Int64        // bytes stored locally
	receivedBytes         atomic.Int64        // bytes read from the body
	reservedBytes         atomic.Int64        // bytes reserved from the quotas of chargedUsers
	reclaimRequestedBytes int64               // total disk space that this upload has asked to have freed, in bytes; guarded by chunkStoreSemaphore
	hasPurgedTrash        bool                // files were purged from the trash for this upload; guarded by chunkStoreSemaphore
	reclaimErr            error               // why no more space can be reclaimed; guarded by chunkStoreSemaphore

	// The following fields are guarded by uploadRegistry.mu.
	pinnedChunks []chunk.Hash
	chargedUsers []ident.AccountID // the users of whose quotas the upload has reserved a part
	content      *manifest.Content // nil while the upload is running
	stopTimers   func()            // stops the timers that unregister a finished upload if no Space.Write uses its content
}

// storeBody stores the body as chunks and returns its content.
func (u *upload) storeBody(ctx context.Context) (c manifest.Content, err error) {
	if err := u.reserveQuota(u.expectedSize); err != nil {
		return c, err
	}
	if c, err = manifest.BuildAfter(ctx, u.leadingChunks, u, u.putChunk); err != nil || len(c.Chunks) > 0 || u.bodyReadFailed {
		return c, err
	}
	if err := u.reserveQuota(c.Size); err != nil {
		return c, err
	}
	u.expectedSize = c.Size
	return c, u.storeWithReclaim(ctx, c.Size, func() error {
		return u.space.core.quotaEnforcer.remainingStorageForUpload(u.space.id, u.author).CheckFits(0)
	}, func() bool { return u.space.acceptsSmallFile(ctx, c.Size) })
}

// Read reads from the body, and records the byte count and any failure.
func (u *upload) Read(b []byte) (int, error) {
	n, err := u.body.Read(b)
	u.receivedBytes.Add(int64(n))
	u.bodyReadFailed = u.bodyReadFailed || err != nil && err != io.EOF
	return n, err
}

func (u *upload) putChunk(ctx context.Context, b []byte) (h chunk.Hash, err error) {
	if err := u.reserveQuota(u.receivedBytes.Load()); err != nil {
		return h, err
	}
	err = u.storeWithReclaim(ctx, int64(len(b)), func() error {
		if h, err = u.space.core.quotaEnforcer.chunkWriterForAuthor(u.space.id, u.author).Put(b); err != nil {
			return err
		}
		u.space.uploads.pinChunk(u, h)
		if !u.space.core.cfg.ChunkStore.Has(h) { // garbage collection removed the chunk before pinChunk protected it, so store it again
			if err := u.space.core.quotaEnforcer.storeChunk(u.space.id, h, b); err != nil {
				return err
			}
		}
		u.locallyStoredBytes.Add(int64(len(b)))
		if len(b) == chunk.MaxSize && u.receivedBytes.Load() != u.expectedSize && (outbox.EarlyAckFilter(ctx) == nil || !u.space.isUplinkBehind()) { // replicate all but the last chunk during the upload; the subsequent Space.Write sends the last one
			u.prePusher.add(h)
		}
		return nil
	}, func() bool {
		h = chunk.Sum(b)
		u.space.uploads.pinChunk(u, h) // pin before sending, or the other boxes could collect the chunk as garbage
		return u.forwarder.forward(ctx, h, b, max(int64(len(b)), u.expectedSize-u.locallyStoredBytes.Load()))
	})
	return h, err
}

// finishForwardedUpload completes an upload of which some chunks did not fit on this box and were sent to
// other boxes instead. It sends the remaining chunks to a majority as well. If that is no longer
// possible, it fetches the forwarded chunks back and stores them locally.
func (u *upload) finishForwardedUpload(ctx context.Context, c manifest.Content) error {
	s := u.space
	u.prePusher.abort()
	if u.forwarder.targetBoxes != nil {
		if _, err := s.replicateChunks(ctx, &c); err == nil {
			return nil
		}
	}
	forwarded := u.forwarder.forwardedChunks
	u.forwarder.targetBoxes, u.forwarder.forwardedChunks, u.expectedSize = nil, nil, c.Size
	for _, h := range forwarded {
		b, err := s.getChunk(ctx, h)
		if err != nil {
			return u.space.reclaimer.diskFullError(chunk.ErrDiskFull, err)
		}
		if _, err := u.putChunk(ctx, b); err != nil {
			return err
		}
	}
	return nil
}

// storeWithReclaim stores n bytes by calling store. If the disk is full, it calls elsewhere, which
// reports whether other houses take the bytes instead. If they do not, it reclaims local disk space
// and tries again.
func (u *upload) storeWithReclaim(ctx context.Context, n int64, store func() error, elsewhere func() bool) error {
	if err := u.chunkStoreSemaphore.Acquire(ctx, 1); err != nil {
		return err
	}
	err := store()
	u.chunkStoreSemaphore.Release(1)
	if !errors.Is(err, chunk.ErrDiskFull) {
		return err
	}
	if elsewhere() {
		return nil
	}
	if err := u.chunkStoreSemaphore.Acquire(ctx, manifest.MaxChunksInFlight); err != nil {
		return err
	}
	defer u.chunkStoreSemaphore.Release(manifest.MaxChunksInFlight)
	for try := 0; u.reclaimErr == nil; try++ { // retry, because other uploads may use up the freed space first
		if err = store(); !errors.Is(err, chunk.ErrDiskFull) || try == maxReclaimAttempts {
			return err
		}
		if u.space.reclaimer.surplus.releaseForUpload(ctx, u.space.id, n, u.expectedSize-u.locallyStoredBytes.Load()) {
			continue
		}
		purgedTrash, why := u.space.reclaimer.reclaimLocal(ctx, u.author, u.nextReclaimGoal(n))
		if u.hasPurgedTrash = u.hasPurgedTrash || purgedTrash; why != nil {
			u.reclaimErr = u.space.reclaimer.diskFullError(err, why)
		} else if try > 0 {
			sleepCtx(ctx, minRetryDelay)
		}
	}
	return u.reclaimErr
}

// nextReclaimGoal returns how much disk space to free when the next n bytes of the upload do not
// fit. Every attempt to free space scans everything that the box stores, so each attempt asks for
// at least an eighth of what this upload has asked for so far. The goal's totalBytes includes the
// chunks that were sent to other boxes for lack of space, because this box must store them too.
func (u *upload) nextReclaimGoal(n int64) reclaimGoal {
	want := reclaimGoal{space: u.space.id, immediateBytes: max(n, u.reclaimRequestedBytes/8), totalBytes: n + u.forwarder.forwardedBytes()}
	if rest := u.expectedSize - u.locallyStoredBytes.Load(); rest >= n {
		want = reclaimGoal{space: u.space.id, immediateBytes: min(rest, max(reclaimStepBytes, want.immediateBytes)), totalBytes: rest}
	}
	u.reclaimRequestedBytes += want.immediateBytes
	return want
}

// uploadRegistry tracks the uploads on this box, so that garbage collection spares their chunks, to
// which no file refers yet.
type uploadRegistry struct {
	mu     sync.Mutex
	active map[*upload]bool
}

func (u *uploadRegistry) register(up *upload) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.active[up] = true
}

func (u *uploadRegistry) pinChunk(up *upload, h chunk.Hash) {
	u.mu.Lock()
	defer u.mu.Unlock()
	up.pinnedChunks = append(up.pinnedChunks, h)
}

func (u *uploadRegistry) unregister(up *upload) {
	u.mu.Lock()
	defer u.mu.Unlock()
	delete(u.active, up)
}

// holdUntilWritten protects the chunks of a finished upload from garbage collection until a write
// refers to its content c. The protection also ends after maxWait, or abandonedUploadTimeout after
// ctx has ended.
func (u *uploadRegistry) holdUntilWritten(ctx context.Context, up *upload, c manifest.Content, maxWait time.Duration) {
	u.mu.Lock()
	defer u.mu.Unlock()
	timer := time.AfterFunc(maxWait, func() { u.unregister(up) })
	stop := context.AfterFunc(ctx, func() { timer.Reset(abandonedUploadTimeout) })
	up.content, up.body, up.stopTimers = &c, nil, func() { stop(); timer.Stop() }
}

// wasForwarded reports whether c is the content of a finished upload that is waiting for its write,
// and of which some chunks are stored only on other boxes.
func (u *uploadRegistry) wasForwarded(c *manifest.Content) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	for up := range u.active {
		if c != nil && up.content != nil && len(up.forwarder.forwardedChunks) > 0 && up.content.Equal(*c) {
			return true
		}
	}
	return false
}

// markWritten unregisters the finished upload with content c, because a write refers to that
// content and protects its chunks from garbage collection. It returns the upload, or nil.
func (u *uploadRegistry) markWritten(c *manifest.Content) *upload {
	u.mu.Lock()
	defer u.mu.Unlock()
	for up := range u.active {
		if c != nil && up.content != nil && up.content.Equal(*c) {
			up.stopTimers()
			delete(u.active, up)
			return up
		}
	}
	return nil
}

// forEachChunk calls visit for the chunks of running uploads. If includeWaiting is set, it also
// visits those of uploads that are waiting for their write.
func (u *uploadRegistry) forEachChunk(includeWaiting bool, visit func(chunk.Hash)) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for up := range u.active {
		if up.content != nil && !includeWaiting {
			continue
		}
		for _, h := range up.pinnedChunks {
			visit(h)
		}
	}
}
