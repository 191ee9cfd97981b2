// Package upload implements resumable uploads. A file arrives in pieces. A phone that loses its
// connection or is locked asks how much of the file has been received and continues from there.
//
// The bytes are streamed into one store as they arrive, using a bounded amount of memory. The file
// gets its name only after the last byte has arrived. An idle upload is suspended when another
// upload needs its slot. The bytes received so far stay in the store, and the upload resumes from
// there.
//
// Before a piece is acknowledged, a checkpoint on the box's disk records the bytes received so far.
// After a restart, the upload reads and verifies those bytes and then continues. See [OpenManager].
// Other boxes do not know the upload, so the file starts from the beginning there.
//
// Small files are sent many to a request and are stored concurrently. See [Batch] and
// [Manager.StoreBundle].
package upload

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/provision/sleep"
	"redhen/raftnode/storage/manifest"
)

// Limits on uploads. The number of uploads that are stored concurrently is limited, in total and
// per user, because each holds a few chunks (pieces of content) in memory.
const (
	MaxActiveUploads        = 12
	MaxActiveUploadsPerUser = 6
	// MinIdleBeforeSuspend is how long an upload must have received nothing before it may be
	// suspended in favour of another upload.
	MinIdleBeforeSuspend = 500 * time.Millisecond
	// ResumeTimeout is how long an interrupted upload can be resumed after its last piece arrived.
	// It is shorter than the week for which the store retains content that no file refers to, so
	// the bytes received so far still exist.
	ResumeTimeout = 3 * 24 * time.Hour
	// resultRetention is how long the result of a finished upload remains available.
	resultRetention = time.Hour
	// maxTrackedUploads limits the number of uploads that are remembered. The upload that has been
	// idle longest is evicted first.
	maxTrackedUploads = 4096
)

// Errors that this package returns in addition to those of the store.
var (
	// ErrUnknownUpload indicates that the upload does not exist or was aborted.
	ErrUnknownUpload = errors.New("upload: unknown upload")
	// ErrBusy indicates that too many uploads are in progress.
	ErrBusy = errors.New("upload: too many uploads in progress")
	// ErrWrongOffset indicates that a piece does not start where the previous piece ended.
	ErrWrongOffset = errors.New("upload: piece starts at the wrong offset")
)

// Store is the destination for the content of one file.
type Store interface {
	// Stage stores all bytes of r without giving them a name. The content is retained until ctx is
	// done.
	Stage(ctx context.Context, r io.Reader) (manifest.Content, error)
	// OpenStaged returns a reader for content that Stage has stored.
	OpenStaged(ctx context.Context, c manifest.Content) io.ReadCloser
	// CreateFile creates the file from the content that Stage has stored. It is called once all
	// bytes of the file have arrived.
	CreateFile(ctx context.Context, c manifest.Content) (space.WriteResult, error)
}

// FileSpec identifies the file of an upload and its owner. If the user reloads the page and selects
// the same file again, the upload resumes where it stopped.
type FileSpec struct {
	Owner ident.AccountID
	// Space and Path are the destination of the file. Path must be clean.
	Space, Path string
	// Size is the size in bytes, or [UnknownSize].
	Size int64
	// ModTimeMillis is the file's own modification time, in milliseconds.
	ModTimeMillis int64
	// DisambiguationKey distinguishes files whose other fields are all equal. For example, phones name many
	// photos image.jpg.
	DisambiguationKey string
}

// UnknownSize is the FileSpec.Size of an upload whose length is not declared in advance. The
// Manager cannot tell when such an upload is complete, so it never calls Store.CreateFile for it.
// Use [Manager.StageReceivedBytes] to get its content.
const UnknownSize = math.MaxInt64

// Manager tracks the uploads of a box. It is safe for concurrent use.
type Manager struct {
	now         func() time.Time
	checkpoints *checkpointFiles

	batchMemorySem *semaphore.Weighted // memory budget of all batches, in bytes
	workerSlotMu   sync.Mutex          // held while checking the limit on active uploads and starting one

	mu       sync.Mutex // guards the fields below
	sessions map[string]*session
	bundles  map[bundleKey]*bundleState
	restored []RestoredUpload
	closed   bool
}

// NewManager returns a Manager that tracks uploads only in memory. If now is nil, time.Now is used.
func NewManager(now func() time.Time) *Manager {
	if now == nil {
		now = time.Now
	}
	return &Manager{
		now: now, checkpoints: &checkpointFiles{now: now, saved: map[string]savedCheckpoint{}},
		batchMemorySem: semaphore.NewWeighted(maxBatchMemoryBytes), sessions: map[string]*session{}, bundles: map[bundleKey]*bundleState{},
	}
}

// Begin starts an upload, or finds the unfinished upload of the same file. It returns the ID of the
// upload and the number of bytes received so far.
//
// The store keeps working until the upload finishes or ctx is done, so ctx must outlive the current
// request.
func (u *Manager) Begin(ctx context.Context, f FileSpec, store Store) (id string, offset int64, err error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.closed {
		return "", 0, ErrBusy
	}
	u.evictSessions()
	for _, e := range u.sessions {
		if e.file == f && !e.isFinished() {
			e.attachStore(ctx, store)
			return e.id, e.offset(), nil
		}
	}
	e := &session{file: f, id: rand.Text(), store: store, ctx: ctx, now: u.now, checkpoints: u.checkpoints, lastActivity: u.now()}
	u.sessions[e.id] = e
	return e.id, 0, nil
}

// evictSessions removes expired uploads. If the limit on tracked uploads is reached, it also
// removes the one that has been idle longest. The caller must hold u.mu.
func (u *Manager) evictSessions() {
	var idlest *session
	for id, e := range u.sessions {
		idle := e.idleTime()
		if idle > ResumeTimeout || e.isFinished() && idle > resultRetention {
			delete(u.sessions, id)
			go e.discard() // in a goroutine, because discard waits for the store to stop
			continue
		}
		if idlest == nil || idle > idlest.idleTime() {
			idlest = e
		}
	}
	if len(u.sessions) >= maxTrackedUploads {
		delete(u.sessions, idlest.id)
		go idlest.discard()
	}
}

func (u *Manager) findSession(owner ident.AccountID, id string) (*session, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	e := u.sessions[id]
	if e == nil || e.file.Owner != owner {
		return nil, ErrUnknownUpload
	}
	return e, nil
}

// Progress describes how far an upload has got.
type Progress struct {
	// Offset is the number of bytes received so far.
	Offset int64
	// Done reports whether the file has been created. If so, Result says where.
	Done   bool
	Result space.WriteResult
}

// Progress returns the progress of an upload. If the store failed, it returns the store's error.
func (u *Manager) Progress(owner ident.AccountID, id string) (Progress, error) {
	e, err := u.findSession(owner, id)
	if err != nil {
		return Progress{}, err
	}
	return e.progress()
}

// WritePiece appends body to the upload. The offset from must be where the previous piece ended. If
// the piece is truncated, the bytes that did arrive still count. After the last byte of the file,
// WritePiece waits until the store has finished or ctx is done. After any other complete piece, it
// saves a checkpoint, unless the size is [UnknownSize].
func (u *Manager) WritePiece(ctx context.Context, owner ident.AccountID, id string, from int64, body io.Reader) (Progress, error) {
	e, err := u.findSession(owner, id)
	if err != nil {
		return Progress{}, err
	}
	if !e.pieceMu.TryLock() { // an earlier request for this upload has not yet noticed its broken connection
		return Progress{Offset: e.offset()}, ErrWrongOffset
	}
	defer e.pieceMu.Unlock()
	if e.isFinished() {
		return e.progress()
	}
	if offset := e.offset(); from != offset {
		return Progress{Offset: offset}, ErrWrongOffset
	}
	worker, err := u.ensureWorker(ctx, e)
	if err != nil {
		return Progress{Offset: e.offset()}, err
	}
	if err := e.writePiece(worker, body); err != nil {
		return Progress{Offset: e.offset()}, err
	}
	if e.offset() < e.file.Size {
		if e.file.Size != UnknownSize {
			err = e.saveCheckpoint(worker, e.offset(), nil)
		}
		return Progress{Offset: e.offset()}, err
	}
	worker.pipe.Close() // signals the end of the file
	select {
	case <-worker.done:
		return e.progress()
	case <-ctx.Done():
		return Progress{Offset: e.offset()}, ctx.Err()
	}
}

// ensureWorker returns the worker that streams the upload e into the store, and starts one if
// necessary. The number of workers is limited. At the limit, ensureWorker suspends the upload that
// has been idle longest, or returns [ErrBusy] if all uploads with a worker are receiving data.
func (u *Manager) ensureWorker(ctx context.Context, e *session) (*storeWorker, error) {
	if worker := e.currentWorker(); worker != nil {
		return worker, nil
	}
	u.workerSlotMu.Lock()
	defer u.workerSlotMu.Unlock()
	for range 8 {
		candidate, full := u.findSuspendCandidate(e.file.Owner)
		if !full {
			return e.startWorker()
		}
		if candidate != nil && candidate.trySuspend() {
			continue
		}
		if err := sleep.For(ctx, MinIdleBeforeSuspend/4); err != nil {
			return nil, err
		}
	}
	return nil, ErrBusy
}

// findSuspendCandidate looks for an upload to suspend so that owner can start another. full reports
// that the limit on active uploads is reached. In that case candidate is the active upload that has
// been idle longest, or nil if none has been idle long enough. If owner has reached the per-user
// limit, only that user's uploads are considered.
func (u *Manager) findSuspendCandidate(owner ident.AccountID) (candidate *session, full bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	var all, ofOwner []*session
	for _, e := range u.sessions {
		if e.currentWorker() == nil {
			continue
		}
		all = append(all, e)
		if e.file.Owner == owner {
			ofOwner = append(ofOwner, e)
		}
	}
	candidates := all
	if len(ofOwner) >= MaxActiveUploadsPerUser {
		candidates = ofOwner
	} else if len(all) < MaxActiveUploads {
		return nil, false
	}
	candidate = slices.MaxFunc(candidates, func(a, b *session) int { return int(a.idleTime() - b.idleTime()) })
	if candidate.idleTime() < MinIdleBeforeSuspend {
		return nil, true
	}
	return candidate, true
}

// StageReceivedBytes finishes storing the bytes that an upload has received so far, without
// creating a file, and returns a reference to them. They are retained until [Manager.Abort] is
// called, and more pieces may follow. It first waits for a piece that is arriving.
func (u *Manager) StageReceivedBytes(ctx context.Context, owner ident.AccountID, id string) (manifest.Content, error) {
	e, err := u.findSession(owner, id)
	if err != nil {
		return manifest.Content{}, err
	}
	e.pieceMu.Lock()
	defer e.pieceMu.Unlock()
	if c, _ := e.partialContent(); c.Size < e.offset() { // a restored upload has not staged its bytes yet
		if _, err := u.ensureWorker(ctx, e); err != nil {
			return manifest.Content{}, err
		}
	}
	e.suspend()
	return e.partialContent()
}

// Abort cancels an upload. No part of the file becomes visible.
func (u *Manager) Abort(owner ident.AccountID, id string) error {
	e, err := u.findSession(owner, id)
	if err != nil {
		return err
	}
	u.mu.Lock()
	delete(u.sessions, id)
	u.mu.Unlock()
	e.discard()
	return nil
}

// Close stops all uploads in progress and waits for their stores to return. Their checkpoints stay.
func (u *Manager) Close() {
	u.mu.Lock()
	open := slices.Collect(maps.Values(u.sessions))
	clear(u.sessions)
	u.closed = true
	bundles := slices.Collect(maps.Values(u.bundles))
	for _, b := range bundles {
		b.cancelWrites()
	}
	u.mu.Unlock()
	for _, e := range open {
		e.abort()
	}
	for _, b := range bundles {
		b.lock <- struct{}{}
		<-b.lock
	}
}
