package upload

import (
	"cmp"
	"context"
	"io"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/storage/chunk"
)

// OpenManager returns a Manager whose uploads survive a restart or a power cut. It keeps their
// checkpoints in the directory dir, in files whose names begin with prefix. A restored upload
// accepts pieces once [Manager.Begin] has given it a store. If now is nil, time.Now is used.
func OpenManager(dir, prefix string, now func() time.Time) *Manager {
	u := NewManager(now)
	u.checkpoints.dir, u.checkpoints.prefix = dir, prefix
	u.checkpoints.loadAll(func(id string, c checkpoint, savedAt time.Time) {
		u.sessions[id] = &session{
			file: c.File, id: id, now: u.now, checkpoints: u.checkpoints,
			receivedBytes: c.size(), lastActivity: savedAt, onlyInCheckpoint: true,
		}
		u.restored = append(u.restored, RestoredUpload{id, c.File, savedAt, c.Metadata})
	})
	return u
}

// RestoredUpload is an unfinished upload that [OpenManager] found on the disk.
type RestoredUpload struct {
	ID      string
	File    FileSpec
	SavedAt time.Time
	// Metadata is the value that was last passed to [Manager.Checkpoint].
	Metadata []byte
}

// TakeRestored returns the uploads that [OpenManager] restored. Later calls return nil.
func (u *Manager) TakeRestored() []RestoredUpload {
	u.mu.Lock()
	defer u.mu.Unlock()
	restored := u.restored
	u.restored = nil
	return restored
}

// VisitChunks calls visit for the chunks that garbage collection must keep for the checkpoints. It
// removes expired checkpoints first.
func (u *Manager) VisitChunks(visit func(chunk.Hash)) { u.checkpoints.visitChunks(visit) }

// Checkpoint makes the received bytes of an upload of [UnknownSize] durable, together with the
// caller's metadata. It returns [ErrWrongOffset] if bytes have been lost.
func (u *Manager) Checkpoint(ctx context.Context, owner ident.AccountID, id string, metadata []byte) error {
	s, err := u.findSession(owner, id)
	if err != nil {
		return err
	}
	s.pieceMu.Lock()
	defer s.pieceMu.Unlock()
	size := s.offset()
	if size == 0 { // there is nothing to wait for, so the upload needs no worker
		return s.writeCheckpoint(checkpoint{Metadata: metadata})
	}
	worker, err := u.ensureWorker(ctx, s)
	if err != nil {
		return err
	}
	return s.saveCheckpoint(worker, size, metadata)
}

// saveCheckpoint makes the size bytes that the upload has received durable. The caller must hold
// s.pieceMu.
func (s *session) saveCheckpoint(worker *storeWorker, size int64, metadata []byte) error {
	c, ok := worker.tracker.awaitDurable(size, worker.done)
	if !ok {
		s.suspend() // the store returns its error only when it has stopped waiting for input
		_, err := s.progress()
		return cmp.Or(err, ErrWrongOffset)
	}
	c.Metadata = metadata
	return s.writeCheckpoint(c)
}

func (s *session) writeCheckpoint(c checkpoint) error {
	if s.checkpoints.dir == "" {
		return nil
	}
	c.File = s.file
	err := s.checkpoints.save(s.id, c)
	if s.discarded.Load() { // the upload was canceled during the write
		s.checkpoints.remove(s.id)
	}
	return err
}

// openReceivedBytes returns the bytes that the upload received before it was suspended or before
// the box restarted. It returns nil if there are none.
func (s *session) openReceivedBytes(ctx context.Context) io.ReadCloser {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stagedPartial != nil {
		return s.store.OpenStaged(ctx, *s.stagedPartial)
	}
	if !s.onlyInCheckpoint {
		return nil
	}
	r, w := io.Pipe()
	go func() { // exits after the last byte, or when r is closed
		c, _, err := s.checkpoints.load(s.id)
		if err == nil {
			err = c.writeContent(ctx, s.store, w)
		}
		w.CloseWithError(err)
	}()
	return r
}

// attachStore gives the upload its store, unless it has one.
func (s *session) attachStore(ctx context.Context, store Store) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.store == nil {
		s.ctx, s.store = ctx, store
	}
}

// discard aborts the upload and removes its checkpoint.
func (s *session) discard() {
	s.discarded.Store(true)
	s.checkpoints.remove(s.id)
	s.abort()
}
