package upload

import (
	"cmp"
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"redhen/appliance/files/integrity"
	"redhen/appliance/files/space"
	"redhen/raftnode/storage/manifest"
)

// session is the state of one resumable upload. While pieces of the file arrive, a worker goroutine
// streams them into the store. When an idle upload is suspended, its worker exits, and
// stagedPartial refers to the bytes received so far, which stay in the store without a file name.
type session struct {
	file  FileSpec
	id    string
	store Store           // nil for a restored upload until attachStore sets it and ctx
	ctx   context.Context // lifetime of the box, not of a request
	now   func() time.Time

	checkpoints *checkpointFiles
	discarded   atomic.Bool // the upload must not be resumed after a restart

	pieceMu sync.Mutex // held while receiving a piece or suspending

	mu                   sync.Mutex   // guards the fields below
	receivedBytes        int64        // bytes that the store has accepted
	lastActivity         time.Time    // when bytes last arrived or the worker ended
	worker               *storeWorker // nil while no worker is running
	stagedPartial        *manifest.Content
	releaseStagedPartial context.CancelFunc // lets the store discard the bytes of stagedPartial
	onlyInCheckpoint     bool               // the received bytes date from before a restart
	aborted              bool               // no worker may start any more
	finished             bool               // result and err are final
	result               space.WriteResult
	err                  error
}

// storeWorker is a goroutine that streams one upload into the store.
type storeWorker struct {
	pipe    *io.PipeWriter
	tracker *chunkTracker
	cancel  context.CancelFunc
	done    chan struct{} // closed when the goroutine exits
}

// startWorker starts a worker that stores the bytes received so far, followed by the pieces that
// arrive next.
func (s *session) startWorker() (*storeWorker, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.aborted, s.finished:
		return nil, cmp.Or(s.err, ErrUnknownUpload)
	case s.store == nil: // this error makes a browser begin the upload again, which attaches the store
		return nil, ErrWrongOffset
	}
	r, w := io.Pipe()
	ctx, stop := context.WithCancel(s.ctx)
	s.worker = &storeWorker{pipe: w, tracker: &chunkTracker{changed: make(chan struct{}, 1)}, cancel: stop, done: make(chan struct{})}
	go s.runWorker(ctx, s.worker, r) // exits after the last piece, on suspension, or when ctx is done
	return s.worker, nil
}

// runWorker stages the bytes of an upload, which stores them without a file name, and creates the
// file if all bytes have arrived. It first reads the bytes that were received earlier, and then the
// new bytes from r.
func (s *session) runWorker(ctx context.Context, worker *storeWorker, r *io.PipeReader) {
	defer close(worker.done)
	defer context.AfterFunc(ctx, func() { r.CloseWithError(space.ErrUploadTruncated) })()
	content := io.Reader(r)
	var partialReader *errorRecordingReader
	if old := s.openReceivedBytes(ctx); old != nil {
		defer old.Close()
		partialReader = &errorRecordingReader{r: old}
		content = io.MultiReader(partialReader, r)
	}
	content = io.TeeReader(content, worker.tracker)
	if s.file.Size != UnknownSize {
		content = space.WithSizeHint(content, s.file.Size)
	}
	c, err := s.store.Stage(manifest.WithChunkObserver(ctx, worker.tracker.observeChunk), content)
	var result space.WriteResult
	complete := err == nil && c.Size == s.file.Size
	if complete {
		result, err = s.store.CreateFile(ctx, c)
	}
	r.CloseWithError(errors.Join(space.ErrUploadTruncated, err))
	s.mu.Lock()
	defer s.mu.Unlock()
	s.worker, s.lastActivity, s.onlyInCheckpoint = nil, s.now(), false
	s.releasePartial()
	switch {
	case partialReader != nil && partialReader.err != nil: // the bytes stored earlier are unreadable, so restart at offset 0
		s.stagedPartial, s.receivedBytes = nil, 0
	case err == nil && !complete:
		s.stagedPartial, s.receivedBytes = &c, c.Size
	default:
		s.stagedPartial, s.finished, s.result, s.err = nil, true, result, err
	}
	if s.stagedPartial == nil && (!s.aborted || err == nil) { // a failure that the shutdown caused keeps the checkpoint
		s.checkpoints.remove(s.id)
	}
	if s.releaseStagedPartial = worker.cancel; s.stagedPartial == nil || s.aborted {
		s.releasePartial()
	}
}

// releasePartial tells the store that it may discard the bytes that it kept for resuming this
// upload. The caller must hold s.mu.
func (s *session) releasePartial() {
	if s.releaseStagedPartial != nil {
		s.releaseStagedPartial()
	}
}

// errorRecordingReader wraps a reader and records its read error. An upload uses it to detect that
// the bytes that it stored earlier have become unreadable.
type errorRecordingReader struct {
	r   io.Reader
	err error
}

// Read implements io.Reader and records any error other than io.EOF.
func (r *errorRecordingReader) Read(b []byte) (int, error) {
	n, err := r.r.Read(b)
	if err != nil && !errors.Is(err, io.EOF) {
		r.err = err
	}
	return n, err
}

// trySuspend stops the goroutine that streams an idle upload into the store. The bytes received so
// far stay in the store, so that the upload can resume. It returns false if a piece of the file is
// arriving at this moment.
func (s *session) trySuspend() bool {
	if !s.pieceMu.TryLock() {
		return false
	}
	defer s.pieceMu.Unlock()
	s.suspend()
	return true
}

// suspend ends the input of the worker and waits for it to exit. The caller must hold s.pieceMu.
func (s *session) suspend() {
	if worker := s.currentWorker(); worker != nil {
		worker.pipe.Close()
		<-worker.done
	}
}

// partialContent returns a reference to the bytes that a suspended upload has stored so far, and
// the upload's error if it has failed.
func (s *session) partialContent() (c manifest.Content, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stagedPartial != nil {
		c = *s.stagedPartial
	}
	return c, s.err
}

// abort stops the upload and waits for its worker to exit. It keeps the checkpoint.
func (s *session) abort() {
	s.mu.Lock()
	worker := s.worker
	s.aborted = true
	s.releasePartial()
	s.mu.Unlock()
	if worker != nil {
		worker.cancel()
		<-worker.done
	}
}

// writePiece copies body to the worker. If body exceeds the declared file size or contradicts its
// checksum, it aborts the upload.
func (s *session) writePiece(worker *storeWorker, body io.Reader) error {
	remaining := s.file.Size - s.offset()
	buf := make([]byte, 64<<10)
	for {
		n, err := body.Read(buf)
		if errors.Is(err, integrity.ErrMismatch) { // the store cannot give back the start of the piece
			s.discard()
			return err
		}
		if int64(n) > remaining {
			s.discard()
			return space.ErrUploadTruncated
		}
		written, writeErr := worker.pipe.Write(buf[:n])
		remaining -= int64(written)
		switch {
		case writeErr != nil: // the worker has exited; its error gives the reason
			<-worker.done
			if s.isFinished() {
				_, storeErr := s.progress()
				return storeErr
			}
			return ErrWrongOffset // the bytes stored earlier were lost, so the client must restart
		case errors.Is(err, io.EOF):
			s.recordProgress(written)
			return nil
		case err != nil:
			s.recordProgress(written)
			return errors.Join(space.ErrUploadTruncated, err)
		}
		s.recordProgress(written)
	}
}

func (s *session) recordProgress(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.receivedBytes += int64(n)
	s.lastActivity = s.now()
}

func (s *session) currentWorker() *storeWorker {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.worker
}

func (s *session) isFinished() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.finished
}

func (s *session) offset() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.receivedBytes
}

// idleTime returns the time since the upload's last activity.
func (s *session) idleTime() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.now().Sub(s.lastActivity)
}

func (s *session) progress() (Progress, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return Progress{Offset: s.receivedBytes, Done: s.finished && s.err == nil, Result: s.result}, s.err
}
