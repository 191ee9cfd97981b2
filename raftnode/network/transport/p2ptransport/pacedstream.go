package p2ptransport

import (
	"errors"
	"net"
	"os"
	"sync"
	"time"

	"redhen/provision/p2p/p2papi"
	"redhen/raftnode/network/transport"
)

// These thresholds exempt requests and small responses from pacing (the delays that keep large
// transfers from congesting the uplink), so that they are never delayed.
const (
	unpacedInitialBytes = 64 << 10 // bytes at the start of each stream that are not paced
	bulkWriteThreshold  = 32 << 10 // a write of at least this size is always paced
)

// minBytesPerYield is how much a write sends before it gives way to other streams again, so that it
// never appears to have stalled.
const minBytesPerYield = 4 << 10

// pacedStream is a [transport.Stream] that delays its writes to leave room on the uplink for other traffic. A
// pacer leaves room for small messages, such as those of Raft, and for the household's own traffic.
// A rateLimiter enforces the keeper's bandwidth limit. Writes also give way to streams of higher
// priority.
type pacedStream struct {
	p2papi.Stream
	pacer           *pacer
	uplink          *sharedUplink
	isKeeperTraffic bool // the stream carries the keeper's own data

	mu            sync.Mutex // guards the fields below
	priority      transport.Priority
	bytesWritten  int64
	writeDeadline time.Time
	closedCh      chan struct{} // closed by Close and Reset
	closed        bool
}

var _ transport.Stream = (*pacedStream)(nil)

func newPacedStream(s p2papi.Stream, p *pacer, u *sharedUplink, isKeeperTraffic bool) *pacedStream {
	return &pacedStream{Stream: s, pacer: p, uplink: u, isKeeperTraffic: isKeeperTraffic, priority: transport.PriorityNormal, closedCh: make(chan struct{})}
}

var _ transport.PrioritySetter = (*pacedStream)(nil)

// SetPriority implements [transport.PrioritySetter].
func (s *pacedStream) SetPriority(p transport.Priority) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.priority = p
}

// Read implements [transport.Stream].
func (s *pacedStream) Read(b []byte) (int, error) {
	n, err := s.Stream.Read(b)
	return n, normalizeTimeout(err)
}

// Write implements [transport.Stream]. A deadline that is set while a write is being delayed takes effect
// from the next segment on.
func (s *pacedStream) Write(b []byte) (written int, err error) {
	s.mu.Lock()
	s.bytesWritten += int64(len(b))
	unpaced, priority := len(b) < bulkWriteThreshold && s.bytesWritten <= unpacedInitialBytes, s.priority
	s.mu.Unlock()
	if unpaced {
		s.uplink.limiter.reserve(time.Now(), len(b), s.isKeeperTraffic) // not delayed, but counts against the upload limit and so delays later writes
		written, err = s.Stream.Write(b)
		return written, normalizeTimeout(err)
	}
	defer s.pacer.writerPriorities.beginWrite(priority)()
	for nextYield := 0; written < len(b) && err == nil; {
		if written >= nextYield {
			if err := s.yield(priority); err != nil {
				return written, err
			}
			nextYield = written + minBytesPerYield
		}
		segment := b[written:min(len(b), written+s.uplink.limiter.capBurst(s.pacer.segmentSize()))]
		if err = s.waitToSend(len(segment), priority); err == nil {
			var n int
			n, err = s.Stream.Write(segment)
			written += n
			s.pacer.recordSent(n)
		}
	}
	return written, normalizeTimeout(err)
}

// yield waits while the stream should give way to streams of higher priority.
func (s *pacedStream) yield(priority transport.Priority) error {
	for began := time.Now(); time.Since(began) < s.yieldDuration(priority, began); {
		if err := s.sleep(priorityHoldTime, nil); err != nil {
			return err
		}
	}
	return nil
}

// waitToSend waits until n bytes may be sent. Only this wait makes streams to other boxes give way,
// because a stream that waits for its receiver has no use for the uplink.
func (s *pacedStream) waitToSend(n int, priority transport.Priority) error {
	defer s.uplink.writerPriorities.beginWrite(priority)()
	now := time.Now()
	if err := s.sleep(max(s.uplink.limiter.reserve(now, n, s.isKeeperTraffic), s.pacer.reserveSendSlot(now, n)), nil); err != nil {
		return err
	}
	for opens := s.pacer.windowWaitChan(); opens != nil; opens = s.pacer.windowWaitChan() {
		if err := s.sleep(time.Hour, opens); err != nil {
			return err
		}
	}
	queueDelay, _ := s.pacer.queueDelay()
	return s.sleep(s.uplink.recordSend(time.Now(), queueDelay), nil)
}

// yieldDuration returns how long the next segment (piece of a write), which has been waiting since
// began, should give way to streams of higher priority. While an upload limit is in effect, the
// keeper's own data never gives way.
//
// Higher-priority data for another box may be held up somewhere other than this box's uplink, in
// which case waiting for it would waste bandwidth. A segment is therefore sent occasionally to test
// whether the uplink has room, less and less often while it stays saturated.
func (s *pacedStream) yieldDuration(priority transport.Priority, began time.Time) time.Duration {
	switch limited := s.uplink.limiter.isLimited(); {
	case limited && s.isKeeperTraffic:
		return 0
	case s.pacer.writerPriorities.isHigherPriorityActive(priority):
		return maxYieldTime(priority)
	case !s.uplink.writerPriorities.isHigherPriorityActive(priority):
		return 0
	case limited:
		return maxYieldTime(priority)
	}
	_, saturatedFor := s.pacer.queueDelay()
	return min(saturatedFor-time.Since(began), maxYieldTime(priority))
}

// sleep waits for d or until wake is closed. It returns an error if the write deadline passes or
// the stream is closed first.
func (s *pacedStream) sleep(d time.Duration, wake <-chan struct{}) (err error) {
	if d <= 0 {
		return nil
	}
	s.mu.Lock()
	deadline := s.writeDeadline
	s.mu.Unlock()
	if left := time.Until(deadline); !deadline.IsZero() && left < d {
		d, err = left, os.ErrDeadlineExceeded
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return err
	case <-wake:
		return nil
	case <-s.closedCh:
		return transport.ErrStreamReset
	}
}

// SetDeadline implements [transport.Stream].
func (s *pacedStream) SetDeadline(t time.Time) error {
	return errors.Join(s.SetReadDeadline(t), s.SetWriteDeadline(t))
}

// SetWriteDeadline implements [transport.Stream].
func (s *pacedStream) SetWriteDeadline(t time.Time) error {
	s.mu.Lock()
	s.writeDeadline = t
	s.mu.Unlock()
	return s.Stream.SetWriteDeadline(t)
}

// Close implements [transport.Stream].
func (s *pacedStream) Close() error {
	s.markClosed()
	return s.Stream.Close()
}

// Reset implements [transport.Stream].
func (s *pacedStream) Reset() error {
	s.markClosed()
	return s.Stream.Reset()
}

func (s *pacedStream) markClosed() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.closed {
		s.closed = true
		close(s.closedCh)
	}
}

// normalizeTimeout converts every kind of timeout error to os.ErrDeadlineExceeded.
func normalizeTimeout(err error) error {
	if timeout, ok := errors.AsType[net.Error](err); ok && timeout.Timeout() {
		return os.ErrDeadlineExceeded
	}
	return err
}
