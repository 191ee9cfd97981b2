package stall

import (
	"context"
	"io"
	"net"
	"sync/atomic"
	"time"
)

const (
	// maxBulkTransfers is the number of responses of one [Handler] that can be bulk transfers at a
	// time. It limits the kernel's memory for their queues. Other responses continue in small writes.
	maxBulkTransfers = 4
	// bulkThresholdBytes is how much of a response must have been sent before it becomes a bulk
	// transfer, so that clients that never read cannot take the slots.
	bulkThresholdBytes = 2 << 20
	// bulkUnsentBytes is how much the kernel may queue for a bulk transfer.
	bulkUnsentBytes = 1 << 20
	// progressInterval is the time between two checks of a bulk transfer's progress.
	progressInterval = Timeout / 12
)

// socket is the kernel's side of a TCP connection.
type socket interface {
	// ackedBytes returns how many bytes the other side has acknowledged, or zero if that is unknown.
	ackedBytes() uint64
	// limitUnsentBytes sets how many bytes the kernel may queue before a write blocks.
	limitUnsentBytes(n int)
}

type socketKey struct{}

// ConnContext calls [LimitUnsentBytes] for a new connection of an HTTP server. The returned context
// lets [Handler] send large responses on that connection with less processor time.
func ConnContext(ctx context.Context, c net.Conn) context.Context {
	s, ok := socketOf(c)
	if !ok {
		return ctx
	}
	s.limitUnsentBytes(maxWriteBytes)
	return context.WithValue(ctx, socketKey{}, s)
}

// bulkTransfer is the rest of a large response. Its writes are not split and the kernel queues more
// of it, which saves most of the system calls and wakeups. The duration of such a write does not
// show whether the client has stalled, so the transfer watches the acknowledged bytes instead.
type bulkTransfer struct {
	socket    socket
	slots     chan struct{}
	isWriting atomic.Bool
	done      chan struct{}
}

// startBulkTransfer takes one of the slots until finish is called, and calls interrupt if the
// transfer stalls. It returns nil if no slot is free or the socket does not report its progress.
func startBulkTransfer(s socket, slots chan struct{}, interrupt func()) *bulkTransfer {
	select {
	case slots <- struct{}{}:
	default:
		return nil
	}
	acked := s.ackedBytes()
	if acked == 0 {
		<-slots
		return nil
	}
	s.limitUnsentBytes(bulkUnsentBytes)
	t := &bulkTransfer{socket: s, slots: slots, done: make(chan struct{})}
	go t.watchProgress(acked, interrupt)
	return t
}

// watchProgress calls interrupt once writes have been blocked for [Timeout], during which the client
// has acknowledged less than maxWriteBytes.
func (t *bulkTransfer) watchProgress(ackedAtMark uint64, interrupt func()) {
	tick := time.NewTicker(progressInterval)
	defer tick.Stop()
	for mark := time.Now(); time.Since(mark) <= Timeout; {
		select {
		case <-t.done:
			return
		case <-tick.C:
		}
		acked := t.socket.ackedBytes()
		if !t.isWriting.Load() || acked >= ackedAtMark+maxWriteBytes {
			mark = time.Now()
			ackedAtMark = acked
		}
	}
	interrupt()
}

func (t *bulkTransfer) write(w io.Writer, b []byte) (int, error) {
	t.isWriting.Store(true)
	defer t.isWriting.Store(false)
	return w.Write(b)
}

func (t *bulkTransfer) flush(flush func() error) error {
	t.isWriting.Store(true)
	defer t.isWriting.Store(false)
	return flush()
}

// finish frees the slot, and restores the short queue for the connection's next response.
func (t *bulkTransfer) finish() {
	close(t.done)
	t.socket.limitUnsentBytes(maxWriteBytes)
	<-t.slots
}
