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
	// roomStep is how many bytes of room are made ahead for an upload of known length: it may
	// break off, or its next chunks may be here already.
	roomStep = 64 << 20
	// nameWithin is how long a content waits for its Write when its caller has gone.
	nameWithin = time.Minute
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
// the bytes that are expected (zero or less: not known), cannot fit anyway. Then it is chunk.ErrFull,
// with ErrOldBox, ErrRoomLater or ErrTooLittle where they hold. Past the room of the space's owner it is a PastRoomError.
func (s *Space) UploadFor(ctx context.Context, author ident.AccountID, r io.Reader, size int64) (manifest.Content, error) {
	u := &upload{s: s, past: passage{s: s}, author: author, size: size, body: r, ahead: &ahead{s: s}, puts: semaphore.NewWeighted(manifest.InFlight)}
	defer u.ahead.finish()
	s.uploads.begin(u)
	c, err := u.build(ctx)
	passed := len(u.past.hs) > 0
	if err == nil && passed && !u.broke {
		err = u.gather(ctx, c)
	}
	if err != nil || u.broke || len(c.Chunks) == 0 {
		u.ahead.stop()
		s.uploads.end(u)
	} else {
		s.uploads.await(ctx, u, c, cmp.Or(s.cfg.GarbageAfter, gc.DefaultGrace))
	}
	if errors.Is(err, chunk.ErrFull) && u.stored.Load() > 0 || passed && (err != nil || u.broke) { // it has filled disks
		s.room.clearSoon()
		s.clearOthers()
	}
	if u.went && errors.Is(err, chunk.ErrFull) {
		err = fmt.Errorf("%w: %w", ErrTooLittle, err)
	}
	if err != nil {
		return manifest.Content{}, fmt.Errorf("upload: %w", err)
	}
	return c, nil
}

// upload is one that runs, or whose content waits for its name.
type upload struct {
	s      *Space
	author ident.AccountID
	size   int64
	body   io.Reader
	broke  bool // the body did
	ahead  *ahead
	past   passage

	puts    *semaphore.Weighted // one for each chunk that is being stored, all while room is made
	stored  atomic.Int64        // bytes that are here
	came    atomic.Int64        // bytes of the body
	claimed atomic.Int64        // bytes of its owner's allowance
	made    int64               // bytes of room that it has asked for; guarded by puts
	went    bool                // removed files did for it; guarded by puts
	noRoom  error               // why it gets no more; guarded by puts

	// Guarded by uploads.mu.
	hs      []chunk.Hash
	owner   ident.AccountID   // once it has a claim
	content *manifest.Content // nil while it runs
	stop    func()            // of what ends its waiting
}

// build stores the body.
func (u *upload) build(ctx context.Context) (c manifest.Content, err error) {
	if err := u.claim(u.size); err != nil {
		return c, err
	}
	if c, err = manifest.Build(ctx, u, u.put); err != nil || len(c.Chunks) > 0 || u.broke {
		return c, err
	}
	if err := u.claim(c.Size); err != nil {
		return c, err
	}
	u.size = c.Size
	return c, u.withRoom(ctx, c.Size, func() error { return u.s.rations.left(u.s.id).Spare(0) }, func() bool { return u.s.takesSmall(ctx, c.Size) })
}

// Read reads the body.
func (u *upload) Read(b []byte) (int, error) {
	n, err := u.body.Read(b)
	u.came.Add(int64(n))
	u.broke = u.broke || err != nil && err != io.EOF
	return n, err
}

func (u *upload) put(ctx context.Context, b []byte) (h chunk.Hash, err error) {
	if err := u.claim(u.came.Load()); err != nil {
		return h, err
	}
	err = u.withRoom(ctx, int64(len(b)), func() error {
		if h, err = u.s.rations.entrance(u.s.id).Put(b); err != nil {
			return err
		}
		u.s.uploads.add(u, h)
		if !u.s.cfg.Chunks.Has(h) { // cleared away before it was pinned
			if err := u.s.rations.keep(u.s.id, h, b); err != nil {
				return err
			}
		}
		u.stored.Add(int64(len(b)))
		if len(b) == chunk.Size && u.came.Load() != u.size { // else all is here, and goes with its write
			u.ahead.add(h)
		}
		return nil
	}, func() bool {
		h = chunk.Sum(b)
		u.s.uploads.add(u, h) // first: the others keep what this box says that it relies on
		return u.past.pass(ctx, h, b, max(int64(len(b)), u.size-u.stored.Load()))
	})
	return h, err
}

// gather ends an upload of which chunks went past this box: a majority gets the others, too.
// Where that cannot be any more, all must find room here.
func (u *upload) gather(ctx context.Context, c manifest.Content) error {
	s := u.s
	u.ahead.stop()
	if u.past.to != nil {
		if _, err := s.spread(ctx, &c); err == nil {
			return nil
		}
	}
	passed := u.past.hs
	u.past.to, u.past.hs, u.size = nil, nil, c.Size
	for _, h := range passed {
		b, err := s.get(ctx, h)
		if err != nil {
			return u.s.room.noRoom(chunk.ErrFull, err)
		}
		if _, err := u.put(ctx, b); err != nil {
			return err
		}
	}
	return nil
}

// withRoom stores n bytes, and makes room for them when there is none, unless other houses take them.
func (u *upload) withRoom(ctx context.Context, n int64, store func() error, elsewhere func() bool) error {
	if err := u.puts.Acquire(ctx, 1); err != nil {
		return err
	}
	err := store()
	u.puts.Release(1)
	if !errors.Is(err, chunk.ErrFull) {
		return err
	}
	if elsewhere() {
		return nil
	}
	if err := u.puts.Acquire(ctx, manifest.InFlight); err != nil {
		return err
	}
	defer u.puts.Release(manifest.InFlight)
	for try := 0; u.noRoom == nil; try++ { // other uploads may take the room
		if err = store(); !errors.Is(err, chunk.ErrFull) || try == roomTries {
			return err
		}
		went, why := u.s.room.make(ctx, u.author, u.needs(n))
		if u.went = u.went || went; why != nil {
			u.noRoom = u.s.room.noRoom(err, why)
		} else if try > 0 {
			pause(ctx, retryMin)
		}
	}
	return u.noRoom
}

// needs says how much room is asked for when n bytes find none. The steps grow by an eighth: each costs
// a look at all that the box keeps. What went past the box has to fit, too.
func (u *upload) needs(n int64) need {
	want := need{space: u.s.id, step: max(n, u.made/8), all: n + u.past.bytes()}
	if rest := u.size - u.stored.Load(); rest >= n {
		want = need{space: u.s.id, step: min(rest, max(roomStep, want.step)), all: rest}
	}
	u.made += want.step
	return want
}

// uploads is the chunks that nothing but an upload names yet.
type uploads struct {
	mu   sync.Mutex
	held map[*upload]bool
}

func (u *uploads) begin(one *upload) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.held[one] = true
}

func (u *uploads) add(one *upload, h chunk.Hash) {
	u.mu.Lock()
	defer u.mu.Unlock()
	one.hs = append(one.hs, h)
}

func (u *uploads) end(one *upload) {
	u.mu.Lock()
	defer u.mu.Unlock()
	delete(u.held, one)
}

// await keeps an upload that is complete until it is named, or nobody will.
func (u *uploads) await(ctx context.Context, one *upload, c manifest.Content, atMost time.Duration) {
	u.mu.Lock()
	defer u.mu.Unlock()
	over := time.AfterFunc(atMost, func() { u.end(one) })
	stop := context.AfterFunc(ctx, func() { over.Reset(nameWithin) })
	one.content, one.body, one.stop = &c, nil, func() { stop(); over.Stop() }
}

// passed reports whether a content waits of which chunks are at other boxes alone.
func (u *uploads) passed(c *manifest.Content) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	for one := range u.held {
		if c != nil && one.content != nil && len(one.past.hs) > 0 && one.content.Equal(*c) {
			return true
		}
	}
	return false
}

// named ends the waiting of a content: a write has it now.
func (u *uploads) named(c *manifest.Content) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for one := range u.held {
		if c != nil && one.content != nil && one.content.Equal(*c) {
			one.stop()
			delete(u.held, one)
			return
		}
	}
}

// each tells the chunks of uploads that run, and if asked of those that wait for their names.
func (u *uploads) each(waiting bool, tell func(chunk.Hash)) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for one := range u.held {
		if one.content != nil && !waiting {
			continue
		}
		for _, h := range one.hs {
			tell(h)
		}
	}
}
