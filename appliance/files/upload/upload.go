// Package upload lets a file arrive in pieces: a phone that loses its connection, or
// is locked, asks how much of the file is here, and goes on from there.
//
// The bytes go into one store as they arrive, in bounded memory; only when the last
// one is here does the file get its name. An upload that was left gives way when others
// need its place: what is here of it stays in the store, and it goes on from there. A box
// that restarts forgets what was half here, and the file begins anew.
//
// Small files come many in one request, and are stored side by side: see Crowd and Manager.StoreBundle.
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
	"redhen/raftnode/storage/manifest"
)

// What may be stored at once: each such upload holds a few chunks in memory.
const (
	MaxActiveUploads = 12
	MaxActivePerUser = 6
	// MinIdleBeforeSuspend is how long nothing must have come of an upload that gives way to another.
	MinIdleBeforeSuspend = 500 * time.Millisecond
	// ResumeTimeout is how long an upload waits for its next piece: the store keeps what
	// nothing names for a week.
	ResumeTimeout = 3 * 24 * time.Hour
	// resultRetention is how long the outcome of a finished one can be asked for.
	resultRetention = time.Hour
	// maxTrackedUploads bounds those that are remembered: who was quiet for longest is forgotten.
	maxTrackedUploads = 4096
)

// Errors beside those of the store.
var (
	// ErrUnknownUpload: there is no such upload, or it was given up.
	ErrUnknownUpload = errors.New("upload: unknown")
	// ErrBusy: too many are being sent in this moment.
	ErrBusy = errors.New("upload: too many are under way")
	// ErrWrongOffset: the piece does not begin where the last one ended.
	ErrWrongOffset = errors.New("upload: a piece from elsewhere")
)

// Store is where the bytes of one file go.
type Store interface {
	// Stage stores all that r gives, without a name, for as long as ctx lasts.
	Stage(ctx context.Context, r io.Reader) (manifest.Content, error)
	// OpenStaged gives it back.
	OpenStaged(ctx context.Context, c manifest.Content) io.ReadCloser
	// CreateFile gives the file its place when all of it is here.
	CreateFile(ctx context.Context, c manifest.Content) (space.WriteResult, error)
}

// FileSpec says which file of which person it is. The same file, chosen again after the
// page was loaded anew, goes on where it was.
type FileSpec struct {
	Owner ident.AccountID
	// Space and Path are where it goes; Path is clean.
	Space, Path string
	// Size in bytes, or Endless.
	Size int64
	// ModTimeMillis is the file's own time, in milliseconds.
	ModTimeMillis int64
	// Key tells apart what is alike in all that: phones call many photos image.jpg.
	Key string
}

// UnknownSize is the Size of a file whose end only its sender knows: the store never names it. See Rest.
const UnknownSize = math.MaxInt64

// Manager are those of a box. They are safe for concurrent use.
type Manager struct {
	now func() time.Time

	batchMemory *semaphore.Weighted // bytes of crowds
	slotMu      sync.Mutex          // held while an upload looks for a place to be stored

	mu       sync.Mutex // guards what follows
	sessions map[string]*session
	bundles  map[bundleKey]*bundleState
	closed   bool
}

// NewManager returns no uploads. A nil now is time.Now.
func NewManager(now func() time.Time) *Manager {
	if now == nil {
		now = time.Now
	}
	return &Manager{now: now, batchMemory: semaphore.NewWeighted(maxBatchMemoryBytes), sessions: map[string]*session{}, bundles: map[bundleKey]*bundleState{}}
}

// Begin begins an upload, or finds the one of the same file that is under way, and
// returns its ID and how many bytes are here. The store works until the upload is
// over or ctx ends: ctx must not be that of one request.
func (u *Manager) Begin(ctx context.Context, f FileSpec, store Store) (id string, offset int64, err error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.closed {
		return "", 0, ErrBusy
	}
	u.evictSessions()
	for _, e := range u.sessions {
		if e.file == f && !e.isFinished() {
			return e.id, e.offset(), nil
		}
	}
	e := &session{file: f, id: rand.Text(), store: store, ctx: ctx, now: u.now, lastActivity: u.now()}
	u.sessions[e.id] = e
	return e.id, 0, nil
}

// evictSessions forgets what nobody asks for any more. mu is held.
func (u *Manager) evictSessions() {
	var idlest *session
	for id, e := range u.sessions {
		idle := e.idleTime()
		if idle > ResumeTimeout || e.isFinished() && idle > resultRetention {
			delete(u.sessions, id)
			go e.abort() // the store has to notice
			continue
		}
		if idlest == nil || idle > idlest.idleTime() {
			idlest = e
		}
	}
	if len(u.sessions) >= maxTrackedUploads {
		delete(u.sessions, idlest.id)
		go idlest.abort()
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

// Progress is how far an upload is.
type Progress struct {
	// Offset is how many bytes are here.
	Offset int64
	// Done is true when the file is where it belongs, as Answer says.
	Done   bool
	Result space.WriteResult
}

// Progress returns how far an upload is; the error is the store's.
func (u *Manager) Progress(owner ident.AccountID, id string) (Progress, error) {
	e, err := u.findSession(owner, id)
	if err != nil {
		return Progress{}, err
	}
	return e.state()
}

// WritePiece takes the bytes of the file from an offset on, which must be where the last
// piece ended. A piece that breaks off counts as far as it came. With the last byte
// it waits for the store, or for ctx.
func (u *Manager) WritePiece(ctx context.Context, owner ident.AccountID, id string, from int64, body io.Reader) (Progress, error) {
	e, err := u.findSession(owner, id)
	if err != nil {
		return Progress{}, err
	}
	if !e.pieceMu.TryLock() { // the one before has not noticed yet that it is cut
		return Progress{Offset: e.offset()}, ErrWrongOffset
	}
	defer e.pieceMu.Unlock()
	if e.isFinished() {
		return e.state()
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
		return Progress{Offset: e.offset()}, nil
	}
	worker.pipe.Close() // the end of the file
	select {
	case <-worker.done:
		return e.state()
	case <-ctx.Done():
		return Progress{Offset: e.offset()}, ctx.Err()
	}
}

// ensureWorker has the store work on an upload. When too many are being stored, the one that was
// left for longest gives way; ErrBusy when all are being sent.
func (u *Manager) ensureWorker(ctx context.Context, e *session) (*storeWorker, error) {
	if worker := e.currentWorker(); worker != nil {
		return worker, nil
	}
	u.slotMu.Lock()
	defer u.slotMu.Unlock()
	for range 8 {
		candidate, full := u.findSuspendCandidate(e.file.Owner)
		if !full {
			return e.startWorker()
		}
		if candidate != nil && candidate.trySuspend() {
			continue
		}
		select {
		case <-time.After(MinIdleBeforeSuspend / 4):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return nil, ErrBusy
}

// findSuspendCandidate reports whether there is no place for one more upload of a person, and who of
// those that have one was left for longest: of the person's own if they have too many.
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
	if len(ofOwner) >= MaxActivePerUser {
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

// Flush has the store finish what is here of an upload, and returns it. It is kept until Stop;
// more pieces may follow. ErrWrongOffset while one arrives.
func (u *Manager) Flush(owner ident.AccountID, id string) (manifest.Content, error) {
	e, err := u.findSession(owner, id)
	if err != nil {
		return manifest.Content{}, err
	}
	if !e.trySuspend() {
		return manifest.Content{}, ErrWrongOffset
	}
	return e.partialContent()
}

// Abort gives an upload up; nothing of it is seen.
func (u *Manager) Abort(owner ident.AccountID, id string) error {
	e, err := u.findSession(owner, id)
	if err != nil {
		return err
	}
	u.mu.Lock()
	delete(u.sessions, id)
	u.mu.Unlock()
	e.abort()
	return nil
}

// Close gives all uploads up that are under way, and waits for their stores.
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
