package upload

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"redhen/appliance/files/space"
	"redhen/raftnode/storage/manifest"
)

// session is one upload. Its store works on it while pieces come; when it was left, what is
// here waits in half.
type session struct {
	file  FileSpec
	id    string
	store Store
	ctx   context.Context // of the box, not of a request
	now   func() time.Time

	pieceMu sync.Mutex // held while a piece arrives, and while it gives way

	mu            sync.Mutex   // guards what follows
	receivedBytes int64        // bytes that the store has taken
	lastActivity  time.Time    // when the last bytes came, or when it was over
	worker        *storeWorker // nil: the store does not work on it
	partial       *manifest.Content
	cancelStaging context.CancelFunc // of the run that left half: the store keeps that while it lasts
	aborted       bool               // no store may work on it any more
	finished      bool               // answer and err are its outcome
	result        space.WriteResult
	err           error
}

// storeWorker is the store at work on one upload.
type storeWorker struct {
	pipe   *io.PipeWriter
	cancel context.CancelFunc
	done   chan struct{} // closed when the store has returned
}

// startWorker has the store work on what comes, behind what is here already.
func (e *session) startWorker() (*storeWorker, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.aborted {
		return nil, ErrUnknownUpload
	}
	r, w := io.Pipe()
	ctx, stop := context.WithCancel(e.ctx)
	e.worker = &storeWorker{pipe: w, cancel: stop, done: make(chan struct{})}
	go e.runWorker(ctx, e.worker, r, e.partial) // ends with the last piece, when it gives way, or with ctx
	return e.worker, nil
}

// runWorker runs the store, once.
func (e *session) runWorker(ctx context.Context, worker *storeWorker, r *io.PipeReader, partial *manifest.Content) {
	defer close(worker.done)
	defer context.AfterFunc(ctx, func() { r.CloseWithError(space.ErrUploadTruncated) })()
	content := io.Reader(r)
	var partialReader *errorRecordingReader
	if partial != nil {
		old := e.store.OpenStaged(ctx, *partial)
		defer old.Close()
		partialReader = &errorRecordingReader{r: old}
		content = io.MultiReader(partialReader, r)
	}
	if e.file.Size != UnknownSize {
		content = space.WithSizeHint(content, e.file.Size)
	}
	c, err := e.store.Stage(ctx, content)
	var result space.WriteResult
	complete := err == nil && c.Size == e.file.Size
	if complete {
		result, err = e.store.CreateFile(ctx, c)
	}
	r.CloseWithError(errors.Join(space.ErrUploadTruncated, err))
	e.mu.Lock()
	defer e.mu.Unlock()
	e.worker, e.lastActivity = nil, e.now()
	e.releasePartial()
	switch {
	case partialReader != nil && partialReader.err != nil: // what was here is gone: it begins anew
		e.partial, e.receivedBytes = nil, 0
	case err == nil && !complete:
		e.partial, e.receivedBytes = &c, c.Size
	default:
		e.partial, e.finished, e.result, e.err = nil, true, result, err
	}
	if e.cancelStaging = worker.cancel; e.partial == nil || e.aborted {
		e.releasePartial()
	}
}

// releasePartial tells the store that nobody waits for what it kept. mu is held.
func (e *session) releasePartial() {
	if e.cancelStaging != nil {
		e.cancelStaging()
	}
}

// errorRecordingReader remembers that what was kept cannot be read any more.
type errorRecordingReader struct {
	r   io.Reader
	err error
}

// Read reads and remembers.
func (l *errorRecordingReader) Read(b []byte) (int, error) {
	n, err := l.r.Read(b)
	if err != nil && !errors.Is(err, io.EOF) {
		l.err = err
	}
	return n, err
}

// trySuspend ends the store's work on an upload that was left; what is here stays. False
// when its next piece has come in this moment.
func (e *session) trySuspend() bool {
	if !e.pieceMu.TryLock() {
		return false
	}
	defer e.pieceMu.Unlock()
	if worker := e.currentWorker(); worker != nil {
		worker.pipe.Close()
		<-worker.done
	}
	return true
}

// partialContent returns what is here of an upload that has given way.
func (e *session) partialContent() (c manifest.Content, err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.partial != nil {
		c = *e.partial
	}
	return c, e.err
}

// abort gives an upload up.
func (e *session) abort() {
	e.mu.Lock()
	worker := e.worker
	e.aborted = true
	e.releasePartial()
	e.mu.Unlock()
	if worker != nil {
		worker.cancel()
		<-worker.done
	}
}

// writePiece hands the bytes on to the store. More than the file was to have are refused.
func (e *session) writePiece(worker *storeWorker, body io.Reader) error {
	remaining := e.file.Size - e.offset()
	buf := make([]byte, 64<<10)
	for {
		n, err := body.Read(buf)
		if int64(n) > remaining {
			e.abort()
			return space.ErrUploadTruncated
		}
		written, writeErr := worker.pipe.Write(buf[:n])
		remaining -= int64(written)
		switch {
		case writeErr != nil: // the store has ended: its error says why
			<-worker.done
			if e.isFinished() {
				_, storeErr := e.state()
				return storeErr
			}
			return ErrWrongOffset // what was here is gone
		case errors.Is(err, io.EOF):
			e.recordProgress(written)
			return nil
		case err != nil:
			e.recordProgress(written)
			return errors.Join(space.ErrUploadTruncated, err)
		}
		e.recordProgress(written)
	}
}

func (e *session) recordProgress(n int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.receivedBytes += int64(n)
	e.lastActivity = e.now()
}

func (e *session) currentWorker() *storeWorker {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.worker
}

func (e *session) isFinished() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.finished
}

func (e *session) offset() int64 {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.receivedBytes
}

// idleTime is for how long nothing has come.
func (e *session) idleTime() time.Duration {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.now().Sub(e.lastActivity)
}

func (e *session) state() (Progress, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	return Progress{Offset: e.receivedBytes, Done: e.finished && e.err == nil, Result: e.result}, e.err
}
