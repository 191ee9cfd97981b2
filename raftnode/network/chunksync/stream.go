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

// progressBlockSize is how many bytes count as progress: a stream that moves fewer within
// Config.StallTimeout is given up.
const progressBlockSize = 32 << 10

// message is what travels in a frame.
type message interface{ validate() error }

// watchedStream is a stream that breaks when its context ends or it makes no progress. One
// goroutine may read while others write.
type watchedStream struct {
	stream           transport.Stream
	reader           *bufio.Reader
	stallTimeout     time.Duration
	releaseSlot      func() // gives the lane back; nil when there is none
	stopContextWatch func() bool

	writeMu sync.Mutex // held while a record and its bytes are written

	mu         sync.Mutex // guards all below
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

// resetStallTimer grants another patience.
func (f *watchedStream) resetStallTimer() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.closed {
		f.stallTimer.Reset(f.stallTimeout)
	}
}

// pauseStallTimer stops the watch until the next progress, while this side is the one that waits.
func (f *watchedStream) pauseStallTimer() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.stallTimer.Stop()
}

// translateError returns why the stream failed: our own impatience rather than the reset it led to.
func (f *watchedStream) translateError(err error) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err != nil && err != io.EOF && f.stalled {
		return ErrStalled
	}
	return err
}

// close ends the stream: cleanly, or with a reset when err is not nil.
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

// readMessage reads one record; io.EOF when the other side is done.
func (f *watchedStream) readMessage(r message) error {
	if err := wire.Read(f.reader, maxMessageSize, r); err != nil {
		return f.translateError(err)
	}
	f.resetStallTimer()
	return r.validate()
}

// readBytes fills b, and calls between after every piece when it is not nil.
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

// writeMessage writes one record and the bytes that belong to it.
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

// writeFrom writes all that r has.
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

// eofAsUnexpected makes an end within a record an error.
func eofAsUnexpected(err error) error {
	if err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	return err
}
