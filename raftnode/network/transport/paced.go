package transport

import (
	"errors"
	"net"
	"os"
	"sync"
	"time"

	"redhen/provision/p2p"
)

// Questions and small answers are never held back.
const (
	freeBytes = 64 << 10 // at the start of each stream,
	bulkWrite = 32 << 10 // unless so many are written at once
)

// paced is a Stream whose writes give way: to frames and the household (pacer), to
// streams of a higher rank, and to the keeper's limit (share).
type paced struct {
	p2p.Stream
	pacer  *pacer
	uplink *uplink
	own    bool // it carries what is the keeper's own

	mu      sync.Mutex // guards all below
	rank    Rank
	written int64
	writeBy time.Time
	ended   chan struct{} // closed by Close and Reset
	closed  bool
}

var _ Stream = (*paced)(nil)

func newPaced(s p2p.Stream, p *pacer, u *uplink, own bool) *paced {
	return &paced{Stream: s, pacer: p, uplink: u, own: own, rank: Usual, ended: make(chan struct{})}
}

// Read implements Stream.
func (s *paced) Read(b []byte) (int, error) {
	n, err := s.Stream.Read(b)
	return n, deadline(err)
}

// Write implements Stream. A deadline set while it is held back counts from the next piece on.
func (s *paced) Write(b []byte) (written int, err error) {
	s.mu.Lock()
	s.written += int64(len(b))
	free, rank := len(b) < bulkWrite && s.written <= freeBytes, s.rank
	s.mu.Unlock()
	if free {
		s.uplink.share.book(time.Now(), len(b), s.own) // the keeper's limit holds for these, too: those after them wait
		written, err = s.Stream.Write(b)
		return written, deadline(err)
	}
	defer s.uplink.turns.take(rank)()
	defer s.pacer.turns.take(rank)()
	for written < len(b) && err == nil {
		piece := b[written:min(len(b), written+s.uplink.share.burst(s.pacer.piece()))]
		if err = s.hold(len(piece), rank); err == nil {
			var n int
			n, err = s.Stream.Write(piece)
			written += n
			s.pacer.wrote(n)
		}
	}
	return written, deadline(err)
}

// hold waits until n bytes may go.
func (s *paced) hold(n int, rank Rank) error {
	for began := time.Now(); time.Since(began) < s.givesWay(rank, began); {
		if err := s.wait(turnLasts, nil); err != nil {
			return err
		}
	}
	now := time.Now()
	if err := s.wait(max(s.uplink.share.book(now, n, s.own), s.pacer.book(now, n)), nil); err != nil {
		return err
	}
	for opens := s.pacer.shut(); opens != nil; opens = s.pacer.shut() {
		if err := s.wait(time.Hour, opens); err != nil {
			return err
		}
	}
	queue, _ := s.pacer.queue()
	return s.wait(s.uplink.use(time.Now(), queue), nil)
}

// givesWay returns for how long a piece that waits since began gives way to streams of a higher rank. Within a
// limit, the keeper's own gives way to nobody. Bulk to another box may be held up elsewhere than on our uplink: so
// a piece goes to find that out, ever more seldom while the line stays full.
func (s *paced) givesWay(rank Rank, began time.Time) time.Duration {
	switch limited := s.uplink.share.limited(); {
	case !s.uplink.turns.above(rank), limited && s.own:
		return 0
	case limited, s.pacer.turns.above(rank):
		return rank.patience()
	}
	_, fullFor := s.pacer.queue()
	return min(fullFor-time.Since(began), rank.patience())
}

// wait waits for a while, or until sooner is closed.
func (s *paced) wait(d time.Duration, sooner <-chan struct{}) (err error) {
	if d <= 0 {
		return nil
	}
	s.mu.Lock()
	by := s.writeBy
	s.mu.Unlock()
	if left := time.Until(by); !by.IsZero() && left < d {
		d, err = left, os.ErrDeadlineExceeded
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return err
	case <-sooner:
		return nil
	case <-s.ended:
		return ErrReset
	}
}

// SetDeadline implements Stream.
func (s *paced) SetDeadline(t time.Time) error {
	return errors.Join(s.SetReadDeadline(t), s.SetWriteDeadline(t))
}

// SetWriteDeadline implements Stream.
func (s *paced) SetWriteDeadline(t time.Time) error {
	s.mu.Lock()
	s.writeBy = t
	s.mu.Unlock()
	return s.Stream.SetWriteDeadline(t)
}

// Close implements Stream.
func (s *paced) Close() error {
	s.end()
	return s.Stream.Close()
}

// Reset implements Stream.
func (s *paced) Reset() error {
	s.end()
	return s.Stream.Reset()
}

func (s *paced) end() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.closed {
		s.closed = true
		close(s.ended)
	}
}

// deadline makes the many kinds of timeouts one.
func deadline(err error) error {
	if timeout, ok := errors.AsType[net.Error](err); ok && timeout.Timeout() {
		return os.ErrDeadlineExceeded
	}
	return err
}
