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
	releaseSlot      func() // releases the outbound stream slot; nil if there is none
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

func (f *watchedStream) abortStalled() {
	f.mu.Lock()
	closed := f.closed
	f.stalled = !closed
	f.mu.Unlock()
	if !closed {
		f.stream.Reset()
	}
}

// resetStallTimer records progress by restarting the stall timer.
func (f *watchedStream) resetStallTimer() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.closed {
		f.stallTimer.Reset(f.stallTimeout)
	}
}

// pauseStallTimer stops the stall timer until the next progress. It is used while this side causes
// the delay.
func (f *watchedStream) pauseStallTimer() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.stallTimer.Stop()
}

// translateError returns the real cause of a stream error. If the stall timer reset the stream, it
// returns [ErrStalled] instead of the resulting reset error.
func (f *watchedStream) translateError(err error) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err != nil && err != io.EOF && f.stalled {
		return ErrStalled
	}
	return err
}

// close closes the stream cleanly if err is nil, and resets it otherwise.
func (f *watchedStream) close(err error) {
	f.mu.Lock()
	closed := f.closed
	f.closed = true
	f.stallTimer.Stop()
	f.mu.Unlock()
	if closed {
		return
	}
	f.stopContextWatch()
	if err != nil {
		f.stream.Reset()
	} else {
		f.stream.Close()
	}
	if f.releaseSlot != nil {
		f.releaseSlot()
	}
}

// readMessage reads and validates one message. It returns io.EOF when the other side has finished
// sending.
func (f *watchedStream) readMessage(r message) error {
	if err := wire.Read(f.reader, maxMessageSize, r); err != nil {
		return f.translateError(err)
	}
	f.resetStallTimer()
	return r.validate()
}

// readBytes fills b. If afterBlock is not nil, it is called after each block of progressBlockSize
// bytes.
func (f *watchedStream) readBytes(b []byte, afterBlock func()) error {
	for len(b) > 0 {
		n, err := io.ReadFull(f.reader, b[:min(progressBlockSize, len(b))])
		if err != nil {
			return f.translateError(eofAsUnexpected(err))
		}
		f.resetStallTimer()
		if b = b[n:]; afterBlock != nil {
			afterBlock()
		}
	}
	return nil
}

// writeMessage writes one message followed by its payload b.
func (f *watchedStream) writeMessage(r message, b ...byte) error {
	f.writeMu.Lock()
	defer f.writeMu.Unlock()
	if err := wire.Write(f.stream, r); err != nil {
		return f.translateError(err)
	}
	f.resetStallTimer()
	for len(b) > 0 {
		n := min(progressBlockSize, len(b))
		if err := f.writeBlock(b[:n]); err != nil {
			return err
		}
		b = b[n:]
	}
	return nil
}

// writeFrom copies all data from r to the stream.
func (f *watchedStream) writeFrom(r io.Reader) error {
	f.writeMu.Lock()
	defer f.writeMu.Unlock()
	b := make([]byte, progressBlockSize)
	for {
		n, err := io.ReadFull(r, b)
		if n > 0 {
			if err := f.writeBlock(b[:n]); err != nil {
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

func (f *watchedStream) writeBlock(b []byte) error {
	if _, err := f.stream.Write(b); err != nil {
		return f.translateError(err)
	}
	f.resetStallTimer()
	return nil
}

// eofAsUnexpected converts io.EOF to io.ErrUnexpectedEOF, for places where the stream must not end.
func eofAsUnexpected(err error) error {
	if err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	return err
}
