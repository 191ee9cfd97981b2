package chunksync

import (
	"bufio"
	"context"
	"io"
	"sync"
	"time"

	"redhen/provision/wire"
	"redhen/raftnode/network/transport"
)

// progressBlockSize is the number of bytes that counts as progress. A stream that transfers less
// within [Config.StallTimeout] is reset.
const progressBlockSize = 32 << 10

// message is a protocol message. Each message is sent in one frame.
type message interface{ validate() error }

// watchedStream is a stream that is reset when its context is canceled or when it stops making
// progress. One goroutine may read while others write.
type watchedStream struct {
	stream           transport.Stream
	reader           *bufio.Reader
	stallTimeout     time.Duration
	releaseSlot      func()       // releases the outbound stream slot; nil if there is none
	checkHold        func() error // returns an error if a traffic cap stops the transfer; may be nil
	stopContextWatch func() bool

	writeMu sync.Mutex // held while a message and its payload are written

	mu         sync.Mutex // guards the fields below
	stallTimer *time.Timer
	stalled    bool
	closed     bool
}

func newWatchedStream(ctx context.Context, s transport.Stream, stallTimeout time.Duration) *watchedStream {
	f := &watchedStream{stream: s, reader: bufio.NewReaderSize(s, 4<<10), stallTimeout: stallTimeout}
	f.stopContextWatch = context.AfterFunc(ctx, func() { s.Reset() })
	f.mu.Lock()
	defer f.mu.Unlock()
	f.stallTimer = time.AfterFunc(stallTimeout, f.abortStalled)
	return f
}

func (s *watchedStream) abortStalled() {
	s.mu.Lock()
	closed := s.closed
	s.stalled = !closed
	s.mu.Unlock()
	if !closed {
		s.stream.Reset()
	}
}

// resetStallTimer records progress by restarting the stall timer.
func (s *watchedStream) resetStallTimer() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.closed {
		s.stallTimer.Reset(s.stallTimeout)
	}
}

// pauseStallTimer stops the stall timer until the next progress. It is used while this side causes
// the delay.
func (s *watchedStream) pauseStallTimer() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stallTimer.Stop()
}

// translateError returns the real cause of a stream error. If the stall timer reset the stream, it
// returns [ErrStalled] instead of the resulting reset error.
func (s *watchedStream) translateError(err error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil && err != io.EOF && s.stalled {
		return ErrStalled
	}
	return err
}

// close closes the stream cleanly if err is nil, and resets it otherwise.
func (s *watchedStream) close(err error) {
	s.mu.Lock()
	closed := s.closed
	s.closed = true
	s.stallTimer.Stop()
	s.mu.Unlock()
	if closed {
		return
	}
	s.stopContextWatch()
	if err != nil {
		s.stream.Reset()
	} else {
		s.stream.Close()
	}
	if s.releaseSlot != nil {
		s.releaseSlot()
	}
}

// readMessage reads and validates one message. It returns io.EOF when the other side has finished
// sending.
func (s *watchedStream) readMessage(r message) error {
	if err := wire.Read(s.reader, maxMessageSize, r); err != nil {
		return s.translateError(err)
	}
	s.resetStallTimer()
	return r.validate()
}

// readBytes fills b. If afterBlock is not nil, it is called after each block of progressBlockSize
// bytes.
func (s *watchedStream) readBytes(b []byte, afterBlock func()) error {
	for len(b) > 0 {
		n, err := io.ReadFull(s.reader, b[:min(progressBlockSize, len(b))])
		if err != nil {
			return s.translateError(eofAsUnexpected(err))
		}
		s.resetStallTimer()
		if b = b[n:]; afterBlock != nil {
			afterBlock()
		}
	}
	return nil
}

// writeMessage writes one message followed by its payload b.
func (s *watchedStream) writeMessage(r message, b ...byte) error {
	if s.checkHold != nil {
		if err := s.checkHold(); err != nil {
			return err
		}
	}
	s.writeMu.Lock()
	defer s.writeMu.Unlock()
	if err := wire.Write(s.stream, r); err != nil {
		return s.translateError(err)
	}
	s.resetStallTimer()
	for len(b) > 0 {
		n := min(progressBlockSize, len(b))
		if err := s.writeBlock(b[:n]); err != nil {
			return err
		}
		b = b[n:]
	}
	return nil
}

// writeFrom copies all data from r to the stream.
func (s *watchedStream) writeFrom(r io.Reader) error {
	s.writeMu.Lock()
	defer s.writeMu.Unlock()
	b := make([]byte, progressBlockSize)
	for {
		n, err := io.ReadFull(r, b)
		if n > 0 {
			if err := s.writeBlock(b[:n]); err != nil {
				return err
			}
		}
		if err != nil {
			if err == io.EOF || err == io.ErrUnexpectedEOF {
				return nil
			}
			return err
		}
	}
}

func (s *watchedStream) writeBlock(b []byte) error {
	if _, err := s.stream.Write(b); err != nil {
		return s.translateError(err)
	}
	s.resetStallTimer()
	return nil
}

// eofAsUnexpected converts io.EOF to io.ErrUnexpectedEOF, for places where the stream must not end.
func eofAsUnexpected(err error) error {
	if err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	return err
}
