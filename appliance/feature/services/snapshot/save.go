package snapshot

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"time"

	"redhen/appliance/feature/services/objects"
	"redhen/provision/wire"
)

const (
	// clockTick exceeds the resolution of ctime, which is at most 10 ms. A program that stays frozen
	// for that long cannot change a file without changing its ctime.
	clockTick = 12 * time.Millisecond
	// maxFrozenBytes is how much is read at once in a pause. More is first read while the program runs.
	maxFrozenBytes = 16 << 20
	maxRounds      = 3
	// maxIndexFailures is how often the store may fail to deliver the newest snapshot before the
	// next one starts from an empty directory instead.
	maxIndexFailures = 3
)

// saver is what a replica remembers between calls of Save.
type saver struct {
	head          object  // the last snapshot, which may be among the uploads
	index         listing // of head; nil if it is not loaded
	isUnreadable  bool    // head cannot be restored, so the next snapshot must not build on it
	indexFailures int
	cleanListing  listing   // the directory before the program started, until index is loaded
	uploads       []*upload // not yet known to be stored
	copy          *liveCopy // waits for the next snapshot to turn it into a base
}

type upload struct {
	object
	*capture
}

func (r *Replica) resetSaver() {
	for _, u := range r.saver.uploads {
		u.close()
	}
	r.saver = &saver{}
}

func (l Label) hash() uint64 {
	sum := sha256.Sum256(wire.MustMarshal(l))
	return binary.BigEndian.Uint64(sum[:])
}

// Save stores a snapshot if the directory or the label has changed. store must be fenced by the
// lease. pauser is nil if the program has stopped; after that, MarkDirty must be called again.
//
// Save is safe to repeat after any error. It then finishes the failed upload first, and does not
// pause the program until that has succeeded.
func (r *Replica) Save(ctx context.Context, store Store, pauser *Pauser, label Label) (result Result, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err = r.prepareSave(ctx, store, &result); err == nil {
		err = r.saveChanges(ctx, store, pauser, label, &result)
	}
	if s := r.saver; errors.Is(err, objects.ErrFull) && len(s.uploads) > 0 && time.Since(time.UnixMilli(s.head.Time)).Abs() > maxInterval {
		r.resetSaver() // the program may have deleted the data that does not fit
	}
	result.Seq, result.uploadWait = r.saver.head.seq, r.allowance.spend(time.Now(), float64(result.Bytes))
	return result, err
}

// prepareSave makes the saver agree with the store.
func (r *Replica) prepareSave(ctx context.Context, store Store, result *Result) error {
	head, err := newestObject(ctx, r.store, deltaPrefix, latest)
	if err != nil || !r.state.continues(head) {
		return cmp.Or(err, ErrConflict)
	}
	if err := r.markDirty(); err != nil {
		return err
	}
	s := r.saver
	isPending := len(s.uploads) > 0 && s.uploads[0].prefix == deltaPrefix
	switch {
	case s.index == nil:
		return r.loadIndex(ctx, head)
	case isPending && head.ID == s.head.ID: // the upload has succeeded despite its error
		s.finishUpload(result)
	case head.ID == s.head.ID:
	case !isPending || head.seq+1 != s.head.seq || cmp.Or(s.head.Previous, head.ID) != head.ID:
		r.resetSaver() // the store has lost snapshots, for example in a takeover
		return r.loadIndex(ctx, head)
	}
	return s.upload(ctx, store, result)
}

// loadIndex computes the page hashes of head from the store, so the program need not wait for it.
func (r *Replica) loadIndex(ctx context.Context, head object) error {
	s := r.saver
	index, err := readIndex(ctx, r.store, head.seq, hashPage)
	if err != nil && !errors.Is(err, ErrDamaged) && !errors.Is(err, ErrNotFound) {
		if s.indexFailures++; ctx.Err() != nil || s.indexFailures < maxIndexFailures {
			return err
		}
	}
	if s.isUnreadable = err != nil; s.isUnreadable || index == nil {
		index = listing{}
	}
	for i, e := range index {
		if clean := s.cleanListing.find(e.path); e.file != nil && head.ID == r.state.ID && clean.stamp.size == e.stamp.size {
			index[i].stamp, e.file.stamp = clean.stamp, clean.stamp
		}
	}
	s.head, s.index, s.cleanListing = head, index, nil
	return nil
}

func (r *Replica) saveChanges(ctx context.Context, store Store, pauser *Pauser, label Label, result *Result) error {
	s := r.saver
	isNeeded := s.head.LabelHash != label.hash() || s.isUnreadable
	if pauser != nil && !isNeeded && s.copy == nil && r.isUnchanged(ctx) {
		return nil
	}
	if err := r.takeSnapshot(ctx, pauser, label, isNeeded, result); err != nil {
		return err
	}
	if err := s.upload(ctx, store, result); err != nil || pauser != nil {
		return err
	}
	return r.markClean(s.head.ID)
}

// isUnchanged looks at the directory without a pause. A change that it misses is found next time.
func (r *Replica) isUnchanged(ctx context.Context) bool {
	l, err := r.dir.list(ctx)
	return err == nil && slices.EqualFunc(l, r.saver.index, func(e, old entry) bool {
		e.file = old.file
		return e == old && (old.file == nil || old.file.stamp == e.stamp)
	})
}

// takeSnapshot adds the next delta, and a base if a copy is waiting, to the uploads. If it fails,
// the saver is unchanged.
func (r *Replica) takeSnapshot(ctx context.Context, pauser *Pauser, label Label, isNeeded bool, result *Result) error {
	s := r.saver
	captures := []*capture{newCapture(s.index, r.dir.SpoolDir)}
	if s.copy != nil {
		captures = append(captures, newCapture(s.copy.index, r.dir.SpoolDir))
	}
	defer func() {
		for _, c := range captures {
			if !slices.ContainsFunc(s.uploads, func(u *upload) bool { return u.capture == c }) {
				c.close()
			}
		}
	}()
	l, err := r.readDirectory(ctx, pauser, captures, result)
	if err != nil {
		return err
	}
	next := object{prefix: deltaPrefix, seq: s.head.seq + 1, metadata: metadata{
		ID: newID(), Previous: s.head.ID, Run: r.state.Run, Time: time.Now().UnixMilli(), LabelHash: label.hash(),
	}}
	if s.isUnreadable {
		next.Previous = 0
	}
	u := &upload{next, captures[0]}
	index, err := u.finish(label, l)
	if err != nil {
		return err
	}
	if s.index, s.isUnreadable = index, false; isNeeded || captures[0].changes > 0 {
		s.head, s.uploads = next, append(s.uploads, u)
	}
	if s.copy != nil {
		base := &upload{s.head, captures[1]}
		base.prefix, base.Previous, base.ParentSeq = basePrefix, s.copy.ID, s.copy.seq
		if _, err := base.finish(label, l); err == nil { // or else with the next snapshot
			s.copy, s.uploads = nil, append(s.uploads, base)
		}
	}
	return nil
}

// finish completes the delta for the listing l, and returns the new index.
func (u *upload) finish(label Label, l listing) (listing, error) {
	index := u.writeBack(l, u.writeFront(header{u.ID, u.Previous, label}, l))
	err := cmp.Or(u.front.finish(), u.body.finish())
	u.size = u.front.size + u.body.size + int64(len(u.front.frame)+len(u.body.frame))
	u.previous, u.slots, u.isClaimed = nil, nil, nil // an upload can wait for days
	return index, err
}

// readDirectory brings the captures to one consistent state, and returns the listing of that state.
// If much has changed, it reads while the program runs and tries again. The next round skips the
// files that have stayed the same, and finds the others in the page cache.
func (r *Replica) readDirectory(ctx context.Context, pauser *Pauser, captures []*capture, result *Result) (l listing, err error) {
	read := func(isRunning bool) (err error) {
		for _, c := range captures {
			if err == nil {
				err = c.readChanged(ctx, r.dir.Path, l, isRunning)
			}
		}
		return err
	}
	for round, before, isDone := 1, int64(math.MaxInt64), false; !isDone && err == nil; round++ {
		err = r.whileFrozen(ctx, pauser, result, func() (err error) {
			if l, err = r.dir.list(ctx); err != nil {
				return err
			}
			var unread int64
			for _, c := range captures {
				c.assignSlots(l)
				unread += c.unreadBytes(l)
			}
			if isDone = pauser == nil || unread <= maxFrozenBytes || unread > before/2 || round == maxRounds; isDone {
				return read(false)
			}
			before = unread
			return nil
		})
		if err == nil && !isDone {
			err = read(true)
		}
	}
	return l, err
}

// whileFrozen calls do while nothing changes the directory. The first sync shortens the second,
// which write-protects mapped pages: only then does the next write through mmap change the ctime.
func (r *Replica) whileFrozen(ctx context.Context, pauser *Pauser, result *Result, do func() error) (err error) {
	if err := cmp.Or(r.dir.Sync(), ctx.Err()); err != nil {
		return err
	}
	if pauser == nil {
		defer time.Sleep(clockTick) // the program may start again before the snapshot is stored
		return do()
	}
	defer func(start time.Time) {
		err = errors.Join(err, pauser.Thaw())
		result.Pause += time.Since(start)
	}(time.Now())
	if err := pauser.Freeze(ctx); err != nil {
		return fmt.Errorf("freeze program: %w", err)
	}
	defer func(frozen time.Time) { time.Sleep(clockTick - time.Since(frozen)) }(time.Now())
	if err := r.dir.Sync(); err != nil {
		return err
	}
	return do()
}

func (s *saver) upload(ctx context.Context, store Store, result *Result) error {
	for len(s.uploads) > 0 {
		u, write := s.uploads[0], store.Put
		if u.prefix == deltaPrefix {
			write = store.Create
		}
		body := io.MultiReader(u.front.reader(), u.body.reader())
		if err := write(ctx, u.name(), body, wire.MustMarshal(u.metadata)); err != nil {
			return fmt.Errorf("store snapshot %d: %w", u.seq, err)
		}
		s.finishUpload(result)
	}
	return nil
}

func (s *saver) finishUpload(result *Result) {
	if u := s.uploads[0]; u.prefix == deltaPrefix {
		result.Saved, result.Bytes = true, result.Bytes+u.size
	}
	s.uploads[0].close()
	s.uploads = slices.Delete(s.uploads, 0, 1)
}
