// Package transport carries data between the boxes of a circle. Frames are unreliable messages,
// such as those of Raft. Streams are reliable and carry larger transfers, called bulk data.
// Package p2ptransport implements the transport over libp2p, and package transporttest implements it
// in memory for tests.
package transport

import (
	"context"
	"errors"
	"io"
	"time"

	"redhen/provision/ident"
)

// MaxFrameSize is the size in bytes of the largest frame that [Network.Send] accepts. It fits the
// largest Raft entry (1 MiB) plus the headers that Raft and raftnode add.
const MaxFrameSize = 1<<20 + 64<<10

// ErrUnreachable means that a box cannot be reached at the moment.
var ErrUnreachable = errors.New("box is unreachable")

// ErrServiceNotOffered means that the box was reached but does not offer the service.
var ErrServiceNotOffered = errors.New("service not offered")

// ErrStreamReset means that a stream ended prematurely, because either side reset it or the
// connection broke.
var ErrStreamReset = errors.New("stream reset")

// Stream is a bidirectional byte stream to another box. The underlying connection is authenticated
// and encrypted. Any error other than io.EOF and os.ErrDeadlineExceeded ends both directions
// permanently.
type Stream interface {
	io.Reader
	io.Writer
	// Close closes both directions. Data that was already written is still delivered, and incoming
	// data is discarded.
	Close() error
	// CloseWrite closes the sending direction. The other side's Read then returns io.EOF.
	CloseWrite() error
	// Reset aborts both directions immediately and causes an error at both ends.
	Reset() error
	SetDeadline(time.Time) error
	SetReadDeadline(time.Time) error
	SetWriteDeadline(time.Time) error
}

// Network is one box's connection to the other boxes. Its methods are safe for concurrent use.
// [Network.Handle] and [Network.Receive] must be called before the first stream or frame arrives.
type Network interface {
	// Send sends a frame of at most [MaxFrameSize] bytes to another box. It never blocks and makes
	// no delivery guarantee: a frame may be lost, duplicated or delayed. The caller may reuse the
	// frame after Send returns.
	Send(to ident.BoxID, frame []byte)
	// Receive sets the single function that receives frames from other boxes. The function is
	// called from at most one goroutine per sending box and may retain the frame. While it runs,
	// later frames from that box wait or are dropped.
	Receive(fn func(from ident.BoxID, frame []byte))
	// Dial opens a stream to a service of another box. The context limits only the opening of the
	// stream. If the box does not offer the service, the error may not appear until the first Read.
	Dial(ctx context.Context, to ident.BoxID, service string) (Stream, error)
	// Handle registers the handler of a service. The handler runs in its own goroutine for every
	// stream, and the stream is closed when the handler returns. The handler's context is canceled
	// when the network shuts down.
	Handle(service string, fn func(ctx context.Context, from ident.BoxID, s Stream))
}
