package quota

import (
	"context"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/semaphore"

	"redhen/provision/ident"
	"redhen/raftnode/storage/chunk"
)

// writers is more than the chunks that are ever written side by side.
const writers = 1 << 20

// Ledger knows whose the bytes of one chunk store are. Nothing of it is stored: it is counted after each start.
// Its methods are safe for concurrent use.
type Ledger struct {
	chunks *chunk.Store

	writing *semaphore.Weighted // see Admit
	booked  atomic.Int64        // bytes of others that are being written

	mu      sync.Mutex // guards what follows
	named   map[ident.AccountID]held
	loose   map[chunk.Hash]piece // stored since, and not found in a space yet
	looseOf map[ident.AccountID]int64
	exact   bool  // named was counted, not guessed
	keptTo  int64 // the last figure of Given that others were found within
}

// held is what the spaces of one person have here.
type held struct{ chunks, inline int64 }

type piece struct {
	who  ident.AccountID
	size int64
}

// New returns a Ledger that knows of nobody's bytes.
func New(chunks *chunk.Store) *Ledger {
	l := &Ledger{chunks: chunks, writing: semaphore.NewWeighted(writers)}
	l.Forget()
	return l
}

// Disk returns the bytes that chunks have and may have, and the keeper's part of them; zeros where that is not known.
// What other programs have of the disk is no part of it.
func (l *Ledger) Disk(t Terms) (all, reserved int64) { return l.disk(t, l.free()) }

func (l *Ledger) free() int64 { return plenty - l.chunks.Lacks(plenty) }

func (l *Ledger) disk(t Terms, free int64) (all, reserved int64) {
	if free == plenty {
		return 0, 0
	}
	_, used := l.chunks.Counted()
	if all = max(1, used+free); t.Part > 0 {
		reserved = all / t.Part
	}
	return all, reserved
}

// Left returns a person's room. Who is not known, "", has that of others without a bound of their own.
func (l *Ledger) Left(t Terms, who ident.AccountID) Left {
	free := l.free()
	left := Left{free, Disk, free}
	if t.own(who) {
		return left
	}
	if _, reserved := l.disk(t, left.Bytes); left.Bytes >= chunk.Size {
		// mutant: others fill the keeper's part
		left = left.within(left.Bytes-reserved, KeepersPart)
	} else { // the keeper has none either
		left.Bytes -= reserved
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.holds(t) {
		left = left.within(t.Given-l.others(t), Given)
	}
	if room, ok := t.Room[who]; ok {
		left = left.within(room-l.has(who), Personal)
	}
	return left
}

// Tight reports whether anybody lacks room for n bytes.
func (l *Ledger) Tight(t Terms, n int64) bool {
	for who := range t.Room {
		if l.Left(t, who).Lacks(n) > 0 {
			return true
		}
	}
	return l.Left(t, "").Lacks(n) > 0
}

// holds reports whether Given is a bound; until it is counted, it may be one. The caller holds mu.
func (l *Ledger) holds(t Terms) bool {
	// mutant: a figure from before holds unconfirmed
	if t.Confirmed || !l.exact || l.keptTo == t.Given {
		return t.Given > 0
	}
	return false
}

func (l *Ledger) has(who ident.AccountID) int64 {
	return l.named[who].chunks + l.named[who].inline + l.looseOf[who]
}

// others is all that is not known to be the keeper's, garbage too. The caller holds mu.
func (l *Ledger) others(t Terms) int64 {
	chunks, inline := l.ofOthers(t)
	if !l.exact {
		return chunks + inline + l.looseOfOthers(t)
	}
	return l.notTheKeepers(t) + inline
}

func (l *Ledger) notTheKeepers(t Terms) int64 {
	_, all := l.chunks.Counted()
	if t.Keeper == "" {
		return all
	}
	return max(0, all-l.named[t.Keeper].chunks-l.looseOf[t.Keeper])
}

func (l *Ledger) ofOthers(t Terms) (chunks, inline int64) {
	for who, h := range l.named {
		if !t.own(who) {
			chunks, inline = chunks+h.chunks, inline+h.inline
		}
	}
	return chunks, inline
}

func (l *Ledger) looseOfOthers(t Terms) (bytes int64) {
	for who, n := range l.looseOf {
		if !t.own(who) {
			bytes += n
		}
	}
	return bytes
}

// Use is how the room that a keeper gives is used.
type Use struct {
	// Others is the bytes that count against it; Loose of them are on their way into a space, or were.
	Others, Loose int64
	// Unconfirmed says that the figure is exceeded and bounds nothing.
	Unconfirmed bool
}

// Use returns that; false while it is not counted.
func (l *Ledger) Use(t Terms) (Use, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.exact {
		return Use{}, false
	}
	return Use{l.others(t), l.looseOfOthers(t), t.Given > 0 && !l.holds(t)}, true
}

// Admit is a chunk.Gate for a person's chunk. Near the end of the room one is written at a time: else each would
// count on the same bytes, or count another's twice.
func (l *Ledger) Admit(ctx context.Context, t Terms, who ident.AccountID, h chunk.Hash, n int64) (done func(stored bool), err error) {
	release := func() {}
	if !t.own(who) && (t.Counts() || t.Part > 0) {
		if release, err = l.book(ctx, t, who, n); err != nil {
			return nil, err
		}
	}
	return func(stored bool) {
		if stored && t.Counts() {
			l.note(h, piece{who, n})
		}
		release()
	}, nil
}

func (l *Ledger) book(ctx context.Context, t Terms, who ident.AccountID, n int64) (release func(), err error) {
	if err := l.writing.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	release = func() { l.booked.Add(-n); l.writing.Release(1) }
	if booked := l.booked.Add(n); l.Left(t, who).Lacks(booked) == 0 {
		return release, nil
	}
	release()
	if err := l.writing.Acquire(ctx, writers); err != nil {
		return nil, err
	}
	release = func() { l.writing.Release(writers) }
	if err := l.Left(t, who).Spare(n); err != nil {
		release()
		return nil, err
	}
	return release, nil
}

func (l *Ledger) note(h chunk.Hash, p piece) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.drop(h)
	l.loose[h] = p
	l.looseOf[p.who] += p.size
}

// drop ends a chunk's being loose. The caller holds mu.
func (l *Ledger) drop(h chunk.Hash) {
	if p, ok := l.loose[h]; ok {
		l.looseOf[p.who] -= p.size
		delete(l.loose, h)
	}
}
