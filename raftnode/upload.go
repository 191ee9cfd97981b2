package raftnode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"redhen/provision/ident"
	"redhen/raftnode/maintenance/gc"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/manifest"
)

const (
	// reclaimStepBytes is how many bytes of room are made ahead for an upload of known length: it may
	// break off, or its next chunks may be here already.
	reclaimStepBytes = 64 << 20
	// abandonedUploadTimeout is how long a content waits for its Write when its caller has gone.
	abandonedUploadTimeout = time.Minute
)

// Upload is UploadFor of nobody: no removed file goes for it.
func (s *Space) Upload(ctx context.Context, r io.Reader) (manifest.Content, error) {
	return s.UploadFor(ctx, "", r, 0)
}

// UploadFor stores what r gives as chunks here, and begins to bring them to the
// houses that vote. Memory is bounded, whatever the size. The content waits for
// a Write as long as ctx lasts, but no longer than garbage does.
//
// What has no room here goes to the other voters, if a majority has room. Else
// garbage goes, and then what the author has removed; none of that when size,
// the bytes that are expected (zero or less: not known), cannot fit anyway. Then it is chunk.ErrDiskFull,
// with ErrOutdatedBox, ErrCannotReclaimNow or ErrReclaimedTooLittle where they hold. Past the room of the space's owner it is a QuotaExceededError.
func (s *Space) UploadFor(ctx context.Context, author ident.AccountID, r io.Reader, size int64) (manifest.Content, error) {
	u := &upload{space: s, forwarder: chunkForwarder{space: s}, author: author, expectedSize: size, body: r, prePusher: &prePusher{space: s}, putSlots: semaphore.NewWeighted(manifest.MaxChunksInFlight)}
	defer u.prePusher.finish()
	s.uploads.register(u)
	c, err := u.storeBody(ctx)
	forwarded := len(u.forwarder.chunks) > 0
	if err == nil && forwarded && !u.readFailed {
		err = u.finishForwarded(ctx, c)
	}
	if err != nil || u.readFailed || len(c.Chunks) == 0 {
		u.prePusher.abort()
		s.uploads.unregister(u)
	} else {
		s.uploads.holdUntilWritten(ctx, u, c, cmp.Or(s.cfg.GCGracePeriod, gc.DefaultGracePeriod))
	}
	if errors.Is(err, chunk.ErrDiskFull) && u.storedBytes.Load() > 0 || forwarded && (err != nil || u.readFailed) { // it has filled disks
		s.reclaimer.requestReclaim()
		s.clearGarbageOnVoters()
	}
	if u.purgedTrash && errors.Is(err, chunk.ErrDiskFull) {
		err = fmt.Errorf("%w: %w", ErrReclaimedTooLittle, err)
	}
	if err != nil {
		return manifest.Content{}, fmt.Errorf("upload: %w", err)
	}
	return c, nil
}

// upload is one that runs, or whose content waits for its name.
type upload struct {
	space        *Space
	author       ident.AccountID
	expectedSize int64
	body         io.Reader
	readFailed   bool // the body did
	prePusher    *prePusher
	forwarder    chunkForwarder

	putSlots       *semaphore.Weighted // one for each chunk that is being stored, all while room is made
	storedBytes    atomic.Int64        // bytes that are here
	receivedBytes  atomic.Int64        // bytes of the body
	reservedBytes  atomic.Int64        // bytes of its owner's allowance
	requestedBytes int64               // bytes of room that it has asked for; guarded by puts
	purgedTrash    bool                // removed files did for it; guarded by puts
	reclaimErr     error               // why it gets no more; guarded by puts

	// Guarded by uploads.mu.
	chunks     []chunk.Hash
	owner      ident.AccountID   // once it has a claim
	content    *manifest.Content // nil while it runs
	stopTimers func()            // of what ends its waiting
}

// storeBody stores the body.
func (u *upload) storeBody(ctx context.Context) (c manifest.Content, err error) {
	if err := u.reserveQuota(u.expectedSize); err != nil {
		return c, err
	}
	if c, err = manifest.Build(ctx, u, u.putChunk); err != nil || len(c.Chunks) > 0 || u.readFailed {
		return c, err
	}
	if err := u.reserveQuota(c.Size); err != nil {
		return c, err
	}
	u.expectedSize = c.Size
	return c, u.storeWithReclaim(ctx, c.Size, func() error { return u.space.quotas.remaining(u.space.id).CheckFits(0) }, func() bool { return u.space.acceptsSmallFile(ctx, c.Size) })
}

// Read reads the body.
func (u *upload) Read(b []byte) (int, error) {
	n, err := u.body.Read(b)
	u.receivedBytes.Add(int64(n))
	u.readFailed = u.readFailed || err != nil && err != io.EOF
	return n, err
}

func (u *upload) putChunk(ctx context.Context, b []byte) (h chunk.Hash, err error) {
	if err := u.reserveQuota(u.receivedBytes.Load()); err != nil {
		return h, err
	}
	err = u.storeWithReclaim(ctx, int64(len(b)), func() error {
		if h, err = u.space.quotas.chunkWriter(u.space.id).Put(b); err != nil {
			return err
		}
		u.space.uploads.pinChunk(u, h)
		if !u.space.cfg.Chunks.Has(h) { // cleared away before it was pinned
			if err := u.space.quotas.storeChunk(u.space.id, h, b); err != nil {
				return err
			}
		}
		u.storedBytes.Add(int64(len(b)))
		if len(b) == chunk.MaxSize && u.receivedBytes.Load() != u.expectedSize { // else all is here, and goes with its write
			u.prePusher.add(h)
		}
		return nil
	}, func() bool {
		h = chunk.Sum(b)
		u.space.uploads.pinChunk(u, h) // first: the others keep what this box says that it relies on
		return u.forwarder.forward(ctx, h, b, max(int64(len(b)), u.expectedSize-u.storedBytes.Load()))
	})
	return h, err
}

// finishForwarded ends an upload of which chunks went past this box: a majority gets the others, too.
// Where that cannot be any more, all must find room here.
func (u *upload) finishForwarded(ctx context.Context, c manifest.Content) error {
	s := u.space
	u.prePusher.abort()
	if u.forwarder.targets != nil {
		if _, err := s.replicateChunks(ctx, &c); err == nil {
			return nil
		}
	}
	forwarded := u.forwarder.chunks
	u.forwarder.targets, u.forwarder.chunks, u.expectedSize = nil, nil, c.Size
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

// storeWithReclaim stores n bytes, and makes room for them when there is none, unless other houses take them.
func (u *upload) storeWithReclaim(ctx context.Context, n int64, store func() error, elsewhere func() bool) error {
	if err := u.putSlots.Acquire(ctx, 1); err != nil {
		return err
	}
	err := store()
	u.putSlots.Release(1)
	if !errors.Is(err, chunk.ErrDiskFull) {
		return err
	}
	if elsewhere() {
		return nil
	}
	if err := u.putSlots.Acquire(ctx, manifest.MaxChunksInFlight); err != nil {
		return err
	}
	defer u.putSlots.Release(manifest.MaxChunksInFlight)
	for try := 0; u.reclaimErr == nil; try++ { // other uploads may take the room
		if err = store(); !errors.Is(err, chunk.ErrDiskFull) || try == maxReclaimAttempts {
			return err
		}
		purgedTrash, why := u.space.reclaimer.reclaimLocal(ctx, u.author, u.nextReclaimGoal(n))
		if u.purgedTrash = u.purgedTrash || purgedTrash; why != nil {
			u.reclaimErr = u.space.reclaimer.diskFullError(err, why)
		} else if try > 0 {
			sleepCtx(ctx, minRetryDelay)
		}
	}
	return u.reclaimErr
}

// nextReclaimGoal says how much room is asked for when n bytes find none. The steps grow by an eighth: each costs
// a look at all that the box keeps. What went past the box has to fit, too.
func (u *upload) nextReclaimGoal(n int64) reclaimGoal {
	want := reclaimGoal{space: u.space.id, immediate: max(n, u.requestedBytes/8), total: n + u.forwarder.forwardedBytes()}
	if rest := u.expectedSize - u.storedBytes.Load(); rest >= n {
		want = reclaimGoal{space: u.space.id, immediate: min(rest, max(reclaimStepBytes, want.immediate)), total: rest}
	}
	u.requestedBytes += want.immediate
	return want
}

// uploadRegistry is the chunks that nothing but an upload names yet.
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
	up.chunks = append(up.chunks, h)
}

func (u *uploadRegistry) unregister(up *upload) {
	u.mu.Lock()
	defer u.mu.Unlock()
	delete(u.active, up)
}

// holdUntilWritten keeps an upload that is complete until it is named, or nobody will.
func (u *uploadRegistry) holdUntilWritten(ctx context.Context, up *upload, c manifest.Content, maxWait time.Duration) {
	u.mu.Lock()
	defer u.mu.Unlock()
	timer := time.AfterFunc(maxWait, func() { u.unregister(up) })
	stop := context.AfterFunc(ctx, func() { timer.Reset(abandonedUploadTimeout) })
	up.content, up.body, up.stopTimers = &c, nil, func() { stop(); timer.Stop() }
}

// wasForwarded reports whether a content waits of which chunks are at other boxes alone.
func (u *uploadRegistry) wasForwarded(c *manifest.Content) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	for up := range u.active {
		if c != nil && up.content != nil && len(up.forwarder.chunks) > 0 && up.content.Equal(*c) {
			return true
		}
	}
	return false
}

// markWritten ends the waiting of a content: a write has it now.
func (u *uploadRegistry) markWritten(c *manifest.Content) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for up := range u.active {
		if c != nil && up.content != nil && up.content.Equal(*c) {
			up.stopTimers()
			delete(u.active, up)
			return
		}
	}
}

// forEachChunk tells the chunks of uploads that run, and if asked of those that wait for their names.
func (u *uploadRegistry) forEachChunk(includeWaiting bool, visit func(chunk.Hash)) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for up := range u.active {
		if up.content != nil && !includeWaiting {
			continue
		}
		for _, h := range up.chunks {
			visit(h)
		}
	}
}
