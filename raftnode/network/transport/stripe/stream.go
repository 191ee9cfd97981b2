// Package stripe spreads the data of a stream over several QUIC connections when random packet
// loss or jitter keeps one connection from filling the path. quic-go shrinks its congestion window
// at every loss and offers no way to replace that algorithm, but each connection has a window of
// its own.
//
// The link is the regular connection between two boxes. A [Stream] consists of a main stream on the
// link and of substreams on extra connections. The main stream carries records, each of which has
// a substream number (one byte) and a length (two bytes, big-endian). The number 0 means that the
// data follows on the main stream. Any other number tells the reader to take that many bytes from
// the substream. Data therefore waits in QUIC's receive buffers, under QUIC's flow control, and
// needs no reassembly buffer.
package stripe

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/quic-go/quic-go"

	"redhen/provision/p2p"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/sleep"
)

const (
	recordHeaderSize = 3
	maxRecordSize    = 32 << 10
	minStripedSize   = 1 << 10 // smaller writes stay on the main stream
	mainStreamNumber = 0
)

var errMissingSubstream = errors.New("substream did not arrive")

// Stream is a [p2papi.Stream] whose data may travel over several connections. One goroutine may read
// while another writes. Unlike on other streams, a write that times out resets the stream.
type Stream struct {
	p2papi.Stream // the main stream

	id       [streamIDSize]byte
	link     *quic.Conn // nil if the main stream does not use QUIC
	sender   *Sender
	ctx      context.Context // done when the stream or the link has ended
	cancel   context.CancelFunc
	attached chan struct{} // holds a token when a substream has arrived

	writeBuf []byte // only Write uses this field

	// Only Read uses these fields, which describe the current record.
	header    [recordHeaderSize]byte
	headerLen int
	remaining int

	mu           sync.Mutex // guards the fields below
	incoming     map[byte]*quic.Stream
	outgoing     map[*dataConn]substream
	readDeadline time.Time
}

type substream struct {
	*quic.Stream
	number byte
}

func newStream(main p2papi.Stream, id [streamIDSize]byte, sender *Sender) *Stream {
	s := &Stream{
		Stream: main, id: id, link: p2p.QUICConn(main), sender: sender, attached: make(chan struct{}, 1),
		incoming: map[byte]*quic.Stream{}, outgoing: map[*dataConn]substream{},
	}
	parent := context.Background()
	if s.link != nil {
		parent = s.link.Context()
	}
	s.ctx, s.cancel = context.WithCancel(parent)
	return s
}

// Write implements [io.Writer].
func (s *Stream) Write(b []byte) (written int, err error) {
	for data := range slices.Chunk(b, maxRecordSize) {
		number := s.tryStripe(data)
		s.writeBuf = binary.BigEndian.AppendUint16(append(s.writeBuf[:0], number), uint16(len(data)))
		if number == mainStreamNumber {
			s.writeBuf = append(s.writeBuf, data...)
		}
		if _, err := s.Stream.Write(s.writeBuf); err != nil {
			if isTimeout(err) {
				s.Reset() // a later write could not complete the record
			}
			return written, err
		}
		written += len(data)
	}
	return written, nil
}

// tryStripe queues data on a substream and returns its number. It returns mainStreamNumber if the
// caller must send the data itself. It never waits for flow control credit, so a stream that nobody
// reads cannot block the other streams on the extra connections.
func (s *Stream) tryStripe(data []byte) byte {
	if len(data) < minStripedSize || s.link == nil {
		return mainStreamNumber
	}
	s.sender.usedLink.Store(s.link)
	p := s.sender.activePool.Load()
	if p == nil {
		return mainStreamNumber
	}
	conn, wait := p.schedule(time.Now(), len(data))
	if sleep.For(s.ctx, wait) == nil {
		if sub, ok := s.substreamOn(p, conn); ok && sub.TryWriteAll(data) == nil {
			return sub.number
		}
	}
	p.clearBacklog(conn)
	return mainStreamNumber
}

// substreamOn returns the outgoing substream on conn, and opens it if necessary.
func (s *Stream) substreamOn(p *pool, conn *dataConn) (substream, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if sub, ok := s.outgoing[conn]; ok || len(s.outgoing) == math.MaxUint8 || s.ctx.Err() != nil {
		return sub, ok
	}
	opened, err := p.openSubstream(conn)
	if err != nil {
		return substream{}, false
	}
	sub := substream{opened, byte(len(s.outgoing) + 1)}
	if sub.TryWriteAll(append(s.id[:], sub.number)) != nil {
		cancelSubstream(opened)
		return substream{}, false
	}
	s.outgoing[conn] = sub
	return sub, true
}

// Read implements [io.Reader].
func (s *Stream) Read(b []byte) (int, error) {
	for s.remaining == 0 {
		if err := s.readRecordHeader(); err != nil {
			return 0, err
		}
	}
	var n int
	source, err := s.waitForSource(s.header[0])
	if err == nil {
		n, err = source.Read(b[:min(len(b), s.remaining)])
		s.remaining -= n
	}
	switch {
	case err == nil || s.remaining == 0:
		return n, nil
	case isTimeout(err):
		return n, err
	case err == io.EOF:
		err = io.ErrUnexpectedEOF
	}
	s.Reset()
	return n, fmt.Errorf("read striped stream: %w", err)
}

// readRecordHeader reads the next record header, or the rest of it after a timeout.
func (s *Stream) readRecordHeader() error {
	n, err := io.ReadFull(s.Stream, s.header[s.headerLen:])
	s.headerLen += n
	switch {
	case err == nil:
		s.headerLen, s.remaining = 0, int(binary.BigEndian.Uint16(s.header[1:]))
	case err == io.EOF && s.headerLen > 0:
		return io.ErrUnexpectedEOF
	}
	return err
}

// waitForSource returns the main stream or the incoming substream with the given number.
func (s *Stream) waitForSource(number byte) (io.Reader, error) {
	if number == mainStreamNumber {
		return s.Stream, nil
	}
	for began := time.Now(); ; {
		s.mu.Lock()
		sub, deadline := s.incoming[number], s.readDeadline
		s.mu.Unlock()
		if sub != nil {
			return sub, nil
		}
		timeoutErr := os.ErrDeadlineExceeded
		if limit := began.Add(attachTimeout); deadline.IsZero() || deadline.After(limit) {
			deadline, timeoutErr = limit, errMissingSubstream
		}
		select {
		case <-s.attached:
		case <-s.ctx.Done():
			return nil, errMissingSubstream
		case <-time.After(time.Until(deadline)):
			return nil, timeoutErr
		}
	}
}

// attach adds an incoming substream. It returns false if the number is taken.
func (s *Stream) attach(number byte, sub *quic.Stream) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if number == mainStreamNumber || s.incoming[number] != nil {
		return false
	}
	s.incoming[number] = sub
	sub.SetReadDeadline(s.readDeadline)
	context.AfterFunc(s.ctx, func() { cancelSubstream(sub) })
	sleep.Wake(s.attached)
	return true
}

// SetDeadline implements [p2papi.Stream].
func (s *Stream) SetDeadline(t time.Time) error {
	return errors.Join(s.SetReadDeadline(t), s.SetWriteDeadline(t))
}

// SetReadDeadline implements [p2papi.Stream].
func (s *Stream) SetReadDeadline(t time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.readDeadline = t
	for _, sub := range s.incoming {
		sub.SetReadDeadline(t)
	}
	return s.Stream.SetReadDeadline(t)
}

// Close implements [p2papi.Stream]. The outgoing substreams stay open until the other box ends them.
func (s *Stream) Close() error {
	s.cancel()
	return s.Stream.Close()
}

// Reset implements [p2papi.Stream].
func (s *Stream) Reset() error {
	s.cancel()
	s.mu.Lock()
	for _, sub := range s.outgoing {
		cancelSubstream(sub.Stream)
	}
	s.mu.Unlock()
	return s.Stream.Reset()
}

func isTimeout(err error) bool { return errors.Is(err, os.ErrDeadlineExceeded) || os.IsTimeout(err) }
