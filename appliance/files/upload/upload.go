// Package upload lets a file arrive in pieces: a phone that loses its connection, or
// is locked, asks how much of the file is here, and goes on from there.
//
// The bytes go into one store as they arrive, in bounded memory; only when the last
// one is here does the file get its name. An upload that was left gives way when others
// need its place: what is here of it stays in the store, and it goes on from there. A box
// that restarts forgets what was half here, and the file begins anew.
//
// Small files come many in one request, and are stored side by side: see Crowd and Uploads.Bundle.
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
	MaxOpen   = 12
	MaxPerson = 6
	// Idle is how long nothing must have come of an upload that gives way to another.
	Idle = 500 * time.Millisecond
	// Patience is how long an upload waits for its next piece: the store keeps what
	// nothing names for a week.
	Patience = 3 * 24 * time.Hour
	// kept is how long the outcome of a finished one can be asked for.
	kept = time.Hour
	// maxKnown bounds those that are remembered: who was quiet for longest is forgotten.
	maxKnown = 4096
)

// Errors beside those of the store.
var (
	// ErrUnknown: there is no such upload, or it was given up.
	ErrUnknown = errors.New("upload: unknown")
	// ErrBusy: too many are being sent in this moment.
	ErrBusy = errors.New("upload: too many are under way")
	// ErrElsewhere: the piece does not begin where the last one ended.
	ErrElsewhere = errors.New("upload: a piece from elsewhere")
)

// Store is where the bytes of one file go.
type Store interface {
	// Keep stores all that r gives, without a name, for as long as ctx lasts.
	Keep(ctx context.Context, r io.Reader) (manifest.Content, error)
	// Kept gives it back.
	Kept(ctx context.Context, c manifest.Content) io.ReadCloser
	// Name gives the file its place when all of it is here.
	Name(ctx context.Context, c manifest.Content) (space.Answer, error)
}

// File says which file of which person it is. The same file, chosen again after the
// page was loaded anew, goes on where it was.
type File struct {
	Owner ident.AccountID
	// Space and Path are where it goes; Path is clean.
	Space, Path string
	// Size in bytes, or Endless.
	Size int64
	// Modified is the file's own time, in milliseconds.
	Modified int64
	// Key tells apart what is alike in all that: phones call many photos image.jpg.
	Key string
}

// Endless is the Size of a file whose end only its sender knows: the store never names it. See Rest.
const Endless = math.MaxInt64

// Uploads are those of a box. They are safe for concurrent use.
type Uploads struct {
	now func() time.Time

	memory *semaphore.Weighted // bytes of crowds
	places sync.Mutex          // held while an upload looks for a place to be stored

	mu      sync.Mutex // guards what follows
	byID    map[string]*entry
	bundles map[bundleKey]*bundle
	closed  bool
}

// New returns no uploads. A nil now is time.Now.
func New(now func() time.Time) *Uploads {
	if now == nil {
		now = time.Now
	}
	return &Uploads{now: now, memory: semaphore.NewWeighted(crowdBytes), byID: map[string]*entry{}, bundles: map[bundleKey]*bundle{}}
}

// Begin begins an upload, or finds the one of the same file that is under way, and
// returns its ID and how many bytes are here. The store works until the upload is
// over or ctx ends: ctx must not be that of one request.
func (u *Uploads) Begin(ctx context.Context, f File, store Store) (id string, at int64, err error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.closed {
		return "", 0, ErrBusy
	}
	u.tidy()
	for _, e := range u.byID {
		if e.file == f && !e.finished() {
			return e.id, e.have(), nil
		}
	}
	e := &entry{file: f, id: rand.Text(), store: store, life: ctx, now: u.now, last: u.now()}
	u.byID[e.id] = e
	return e.id, 0, nil
}

// tidy forgets what nobody asks for any more. mu is held.
func (u *Uploads) tidy() {
	var quietest *entry
	for id, e := range u.byID {
		quiet := e.quiet()
		if quiet > Patience || e.finished() && quiet > kept {
			delete(u.byID, id)
			go e.end() // the store has to notice
			continue
		}
		if quietest == nil || quiet > quietest.quiet() {
			quietest = e
		}
	}
	if len(u.byID) >= maxKnown {
		delete(u.byID, quietest.id)
		go quietest.end()
	}
}

func (u *Uploads) find(owner ident.AccountID, id string) (*entry, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	e := u.byID[id]
	if e == nil || e.file.Owner != owner {
		return nil, ErrUnknown
	}
	return e, nil
}

// State is how far an upload is.
type State struct {
	// At is how many bytes are here.
	At int64
	// Done is true when the file is where it belongs, as Answer says.
	Done   bool
	Answer space.Answer
}

// Look returns how far an upload is; the error is the store's.
func (u *Uploads) Look(owner ident.AccountID, id string) (State, error) {
	e, err := u.find(owner, id)
	if err != nil {
		return State{}, err
	}
	return e.state()
}

// Piece takes the bytes of the file from an offset on, which must be where the last
// piece ended. A piece that breaks off counts as far as it came. With the last byte
// it waits for the store, or for ctx.
func (u *Uploads) Piece(ctx context.Context, owner ident.AccountID, id string, from int64, body io.Reader) (State, error) {
	e, err := u.find(owner, id)
	if err != nil {
		return State{}, err
	}
	if !e.piece.TryLock() { // the one before has not noticed yet that it is cut
		return State{At: e.have()}, ErrElsewhere
	}
	defer e.piece.Unlock()
	if e.finished() {
		return e.state()
	}
	if at := e.have(); from != at {
		return State{At: at}, ErrElsewhere
	}
	run, err := u.running(ctx, e)
	if err != nil {
		return State{At: e.have()}, err
	}
	if err := e.take(run, body); err != nil {
		return State{At: e.have()}, err
	}
	if e.have() < e.file.Size {
		return State{At: e.have()}, nil
	}
	run.pipe.Close() // the end of the file
	select {
	case <-run.over:
		return e.state()
	case <-ctx.Done():
		return State{At: e.have()}, ctx.Err()
	}
}

// running has the store work on an upload. When too many are being stored, the one that was
// left for longest gives way; ErrBusy when all are being sent.
func (u *Uploads) running(ctx context.Context, e *entry) (*run, error) {
	if run := e.atWork(); run != nil {
		return run, nil
	}
	u.places.Lock()
	defer u.places.Unlock()
	for range 8 {
		rival, full := u.crowded(e.file.Owner)
		if !full {
			return e.start()
		}
		if rival != nil && rival.giveWay() {
			continue
		}
		select {
		case <-time.After(Idle / 4):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return nil, ErrBusy
}

// crowded reports whether there is no place for one more upload of a person, and who of
// those that have one was left for longest: of the person's own if they have too many.
func (u *Uploads) crowded(owner ident.AccountID) (rival *entry, full bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	var all, own []*entry
	for _, e := range u.byID {
		if e.atWork() == nil {
			continue
		}
		all = append(all, e)
		if e.file.Owner == owner {
			own = append(own, e)
		}
	}
	among := all
	if len(own) >= MaxPerson {
		among = own
	} else if len(all) < MaxOpen {
		return nil, false
	}
	rival = slices.MaxFunc(among, func(a, b *entry) int { return int(a.quiet() - b.quiet()) })
	if rival.quiet() < Idle {
		return nil, true
	}
	return rival, true
}

// Rest has the store finish what is here of an upload, and returns it. It is kept until Stop;
// more pieces may follow. ErrElsewhere while one arrives.
func (u *Uploads) Rest(owner ident.AccountID, id string) (manifest.Content, error) {
	e, err := u.find(owner, id)
	if err != nil {
		return manifest.Content{}, err
	}
	if !e.giveWay() {
		return manifest.Content{}, ErrElsewhere
	}
	return e.kept()
}

// Stop gives an upload up; nothing of it is seen.
func (u *Uploads) Stop(owner ident.AccountID, id string) error {
	e, err := u.find(owner, id)
	if err != nil {
		return err
	}
	u.mu.Lock()
	delete(u.byID, id)
	u.mu.Unlock()
	e.end()
	return nil
}

// Close gives all uploads up that are under way, and waits for their stores.
func (u *Uploads) Close() {
	u.mu.Lock()
	open := slices.Collect(maps.Values(u.byID))
	clear(u.byID)
	u.closed = true
	bundles := slices.Collect(maps.Values(u.bundles))
	for _, b := range bundles {
		b.stop()
	}
	u.mu.Unlock()
	for _, e := range open {
		e.end()
	}
	for _, b := range bundles {
		b.turn <- struct{}{}
		<-b.turn
	}
}
