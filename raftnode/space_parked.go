package raftnode

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/network/chunksync"
	"redhen/raftnode/replica/outbox"
)

const (
	// reclaimAckDelay is how long a caller waits while other boxes make room for its write.
	reclaimAckDelay = 2 * time.Second
	// While writes are parked, the voters are asked for their free space. The pause is shortest
	// after activity on this box, and then doubles.
	minRoomPollPause, maxRoomPollPause = time.Second, 30 * time.Second
	// maxReclaimPause is the longest pause between two requests to make room for parked writes.
	maxReclaimPause = 6 * time.Hour
	// manyParkedWrites is the number of parked writes from which further writes make no requests of
	// their own to free space, and journaled writes park without an attempt.
	manyParkedWrites = 32
	// maxReleasedWrites limits the released writes that are in progress, and maxTrialsPerPoll the
	// writes that one poll releases only to find out what a box lacks.
	maxReleasedWrites, maxTrialsPerPoll = 512, 16
)

// parkedWrites holds the writes of a space whose content no majority has room for. A parked write
// causes no traffic. The zero value is ready to use, and safe for concurrent use.
type parkedWrites struct {
	mu        sync.Mutex // guards the fields below and those of every parkedWrite
	byWrite   map[*outbox.PendingWrite]*parkedWrite
	isWatched bool          // watchParkedWrites is running
	isBlocked bool          // some write fits no majority
	fullBoxes []ident.BoxID // the boxes that lack the room for such a write, sorted
}

// parkedWrite is the state of a write from its first refusal until it is resolved.
type parkedWrite struct {
	needs        map[ident.BoxID]int64 // see refusalError; nil if the write has had no attempt
	isLocal      bool                  // this box has the whole content
	reclaimsLeft int
	wake         chan struct{} // closed to release the write; nil while the write is not waiting
	replacement  *catalog.Op   // proposed instead of the write's own operation; see cancelDeletedFiles
}

// errBehindParkedWrites is the refusal of a write that parks without an attempt.
var errBehindParkedWrites = &refusalError{cause: chunksync.ErrPeerDiskFull}

// skipsFirstAttempt reports whether p should park without asking other boxes. This keeps a long
// journal from causing two requests for each of its writes after a restart.
func (l *parkedWrites) skipsFirstAttempt(p *outbox.PendingWrite) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.byWrite) >= manyParkedWrites && l.byWrite[p] == nil && p.Op.Content != nil && len(p.Op.Content.Chunks) > 0 && p.IsJournaled()
}

// add records a refusal of p, and reports whether the write may ask other boxes to make room.
func (l *parkedWrites) add(p *outbox.PendingWrite, r *refusalError, isLocal bool) (e *parkedWrite, mayReclaim bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.byWrite == nil {
		l.byWrite = map[*outbox.PendingWrite]*parkedWrite{}
	}
	if e = l.byWrite[p]; e == nil {
		e = &parkedWrite{}
		if l.byWrite[p] = e; len(l.byWrite) <= manyParkedWrites && !p.IsTrashOnly() {
			e.reclaimsLeft = maxReclaimAttempts
			time.AfterFunc(reclaimAckDelay, p.MarkParked)
		}
	}
	e.needs, e.isLocal, e.reclaimsLeft = r.needs, isLocal, e.reclaimsLeft-1
	return e, e.reclaimsLeft >= 0 && errors.Is(r, chunksync.ErrPeerDiskFull)
}

func (l *parkedWrites) remove(p *outbox.PendingWrite) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if delete(l.byWrite, p); len(l.byWrite) == 0 {
		l.isBlocked, l.fullBoxes = false, nil
	}
}

// blockage reports whether some write fits no majority, and which boxes lack the room.
func (l *parkedWrites) blockage() (isBlocked bool, fullBoxes []ident.BoxID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.isBlocked, slices.Clone(l.fullBoxes)
}

// release lets the write make another attempt. The caller must hold parkedWrites.mu.
func (e *parkedWrite) release() {
	close(e.wake)
	e.wake = nil
}

// waitForRoom is called after the refusal of p, which was proposed as w. It returns when another
// attempt may succeed. If the result is not nil, that attempt must propose it instead of p.Op.
func (s *Space) waitForRoom(ctx context.Context, p *outbox.PendingWrite, w catalog.Write, r *refusalError) *catalog.Op {
	// mutant: retry a refused write instead of parking it
	l, wake := &s.parked, make(chan struct{})
	e, mayReclaim := l.add(p, r, s.core.contentStore.hasContentWithoutFetching(ctx, *w.Op.Content))
	if mayReclaim && s.reclaimOnVoters(ctx, w) {
		return nil
	}
	l.mu.Lock()
	if e.wake, e.reclaimsLeft = wake, 0; !p.IsForDeletedFile.Load() {
		s.recordBlocked(e, nil)
	}
	if !l.isWatched {
		l.isWatched = true
		s.core.spawn(s.watchParkedWrites)
	}
	l.mu.Unlock()
	p.MarkParked()
	select {
	case <-ctx.Done():
		return nil
	case <-wake:
		return e.replacement
	}
}

// recordBlocked records that e fits no majority, although it fits the boxes in fitting. The caller
// must hold parkedWrites.mu.
func (s *Space) recordBlocked(e *parkedWrite, fitting []ident.BoxID) {
	l := &s.parked
	l.isBlocked = true
	for box, need := range e.needs {
		i, known := slices.BinarySearch(l.fullBoxes, box)
		if !known && need > 0 && !slices.Contains(fitting, box) && !errors.Is(s.peerRooms.get(box).refusal, chunksync.ErrPeerFailed) {
			l.fullBoxes = slices.Insert(l.fullBoxes, i, box)
		}
	}
}

// watchParkedWrites releases parked writes when they fit, until none is left. A request to make
// room costs the other boxes a garbage collection, for which they download the list of this box's
// pending chunks. The pause between such requests therefore grows with time and with the backlog,
// and ends only when a request has let a write through.
func (s *Space) watchParkedWrites(ctx context.Context) {
	pause, reclaimPause, lastReclaim := minRoomPollPause, time.Duration(0), time.Now()
	var hasReclaimed atomic.Bool
	for activity := s.core.activitySignal.nextActivity(); sleepCtx(ctx, minRoomPollPause); {
		select {
		case <-ctx.Done():
			return
		case <-activity:
			pause = minRoomPollPause
		case <-time.After(pause - minRoomPollPause):
			pause = min(2*pause, maxRoomPollPause)
		}
		activity = s.core.activitySignal.nextActivity()
		s.cancelDeletedFiles()
		released, smallest, isEmpty := s.releaseWritesThatFit(s.roomAtVoters(ctx))
		if isEmpty {
			return
		}
		if released > 0 && hasReclaimed.Swap(false) {
			reclaimPause, lastReclaim = 0, time.Time{}
		}
		b := s.outbox.Backlog()
		due := min(max(reclaimPause, reclaimFailureBackoff+time.Duration(b.Bytes>>20+int64(b.WriteCount))*time.Second/4), maxReclaimPause)
		if smallest != nil && released == 0 && !s.isHeldBackFromMajority() && time.Since(lastReclaim) >= due {
			reclaimPause, lastReclaim = 2*due, time.Now()
			s.core.spawn(func(ctx context.Context) { hasReclaimed.Store(s.reclaimOnVoters(ctx, smallest.Write)) })
		}
	}
}

// roomAtVoters returns the free space of this box and of the other voters that answer and
// are not held back by a traffic cap.
func (s *Space) roomAtVoters(ctx context.Context) map[ident.BoxID]int64 {
	room := map[ident.BoxID]int64{s.core.cfg.Box: max(0, s.core.quotaEnforcer.remainingStorageFor(s.id).Bytes)}
	for _, box := range s.otherVoterBoxes(s.membership()) {
		if s.isHeldBack(box) {
			continue
		}
		if free, err := s.roomAt(ctx, box); err == nil && s.peerRooms.get(box).isPaused() {
			room[box] = 0
		} else if err == nil {
			room[box] = free
		}
	}
	return room
}

// releaseWritesThatFit divides room among the parked writes, oldest first and deleted files last,
// and releases those that fit a majority. It returns their number and the smallest write that does
// not fit. If isEmpty is true, the caller must stop watching.
func (s *Space) releaseWritesThatFit(room map[ident.BoxID]int64) (released int, smallest *outbox.PendingWrite, isEmpty bool) {
	l, m, isPurged := &s.parked, s.membership(), s.core.circleReader.isSpacePurged(s.id)
	var live, deleted []*outbox.PendingWrite
	for _, p := range s.outbox.PendingWrites() {
		if p.IsForDeletedFile.Load() {
			deleted = append(deleted, p)
		} else {
			live = append(live, p)
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.isWatched, l.isBlocked, l.fullBoxes = len(l.byWrite) > 0, false, nil
	inProgress, trials := 0, 0
	for i, p := range slices.Concat(live, deleted) {
		e := l.byWrite[p]
		if e == nil {
			continue
		}
		boxes := slices.DeleteFunc(slices.Collect(maps.Keys(room)), func(box ident.BoxID) bool { return s.needAt(box, p, e) > room[box] })
		if e.wake == nil { // the write is in progress, so the room that it needs may already be taken
			s.deductRoom(room, slices.Collect(maps.Keys(room)), p, e)
			inProgress++
		} else if isPurged || m.IsMajority(replicasOnBoxes(m, boxes)) {
			s.deductRoom(room, boxes, p, e)
			// mutant: never release a parked write
			if inProgress++; inProgress <= maxReleasedWrites {
				e.release()
				released++
			}
		} else if i < len(live) {
			s.recordBlocked(e, boxes)
			if smallest == nil || p.Op.Content.Size < smallest.Op.Content.Size {
				smallest = p
			}
			if trials < maxTrialsPerPoll && s.hasUnaskedBox(e, room) { // that box may already have the content
				e.release()
				trials++
			}
		}
	}
	return released, smallest, !l.isWatched
}

// hasUnaskedBox reports whether some other box in room has not said how much of e it lacks.
func (s *Space) hasUnaskedBox(e *parkedWrite, room map[ident.BoxID]int64) bool {
	for box := range room {
		if _, known := e.needs[box]; !known && box != s.core.cfg.Box {
			return true
		}
	}
	return false
}

// needAt returns how many bytes a box must store for the parked write p.
func (s *Space) needAt(box ident.BoxID, p *outbox.PendingWrite, e *parkedWrite) int64 {
	if need, known := e.needs[box]; known || box == s.core.cfg.Box && e.isLocal {
		return need
	}
	return p.Op.Content.Size
}

// deductRoom subtracts the parked write p from the room of the boxes. A box with an unexplained
// refusal gets only one write.
func (s *Space) deductRoom(room map[ident.BoxID]int64, boxes []ident.BoxID, p *outbox.PendingWrite, e *parkedWrite) {
	for _, box := range boxes {
		if room[box] -= s.needAt(box, p, e); room[box] < 0 || s.peerRooms.get(box).refusal != nil {
			room[box] = 0
		}
	}
}
