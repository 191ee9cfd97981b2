package stripe

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/quic-go/quic-go"
)

const (
	// dataConnCount is the number of connections that carry data. At 1 % loss, each of them keeps
	// about 20 kB in flight, so together they fill 40 Mbit/s at a round-trip time of 60 ms.
	dataConnCount = 16
	dialTimeout   = 10 * time.Second
	// minPacketOverhead is a lower bound on the bytes of a QUIC packet that are not stream data.
	minPacketOverhead = 26
)

// DialFunc opens another connection to the box at the other end of link.
type DialFunc func(ctx context.Context, link *quic.Conn) (*quic.Conn, error)

// pool is a set of extra connections to one box. All of them are closed when one of them or the
// link ends, or when the last user releases the pool.
type pool struct {
	ctx       context.Context // done when the pool is closed
	close     context.CancelFunc
	probeConn *quic.Conn // carries no data, so that probes never wait for a congestion window
	dataConns []*dataConn

	mu    sync.Mutex // guards users and the scheduling state of dataConns
	users int
}

// dataConn is a connection of a pool with its scheduling state.
type dataConn struct {
	*quic.Conn
	readyAt     time.Time // when the connection is expected to have room for more data
	backlog     int64     // estimate of the bytes that have been queued but not sent
	payloadSent int64     // estimate of the bytes that had been sent when backlog was computed
}

// dialPool opens a pool with one user, the caller.
func dialPool(ctx context.Context, dial DialFunc, link *quic.Conn) (*pool, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	p := &pool{users: 1}
	p.ctx, p.close = context.WithCancel(link.Context())
	conns := make([]*quic.Conn, 1+dataConnCount)
	errs := make([]error, len(conns))
	var wg sync.WaitGroup
	for i := range conns {
		wg.Go(func() {
			if conns[i], errs[i] = dial(ctx, link); errs[i] == nil {
				context.AfterFunc(p.ctx, func() { conns[i].CloseWithError(0, "") })
				context.AfterFunc(conns[i].Context(), p.close)
			}
		})
		time.Sleep(link.ConnectionStats().SmoothedRTT / dataConnCount) // a burst could overflow a queue
	}
	wg.Wait()
	if err := errors.Join(errs...); err != nil {
		p.close()
		return nil, err
	}
	p.probeConn = conns[0]
	for _, conn := range conns[1:] {
		p.dataConns = append(p.dataConns, &dataConn{Conn: conn})
	}
	return p, nil
}

// release removes a user, and closes the pool if it was the last one.
func (p *pool) release() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.users--; p.users == 0 {
		p.close()
	}
}

// openSubstream opens a stream on c. Closing a QUIC connection discards unread data, so the stream
// counts as a user of the pool until the receiver has ended it.
func (p *pool) openSubstream(c *dataConn) (*quic.Stream, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.ctx.Err(); err != nil {
		return nil, err
	}
	sub, err := c.OpenStream()
	if err != nil {
		return nil, err
	}
	p.users++
	go func() {
		defer p.release()
		sub.Read(make([]byte, 1)) // the receiver sends nothing, so this waits for the end
		cancelSubstream(sub)
		p.clearBacklog(c)
	}()
	return sub, nil
}

// schedule selects the connection for the next n bytes, and returns how long the caller must wait
// before it queues them. Each connection gets data at the rate that its congestion window allows.
func (p *pool) schedule(now time.Time, n int) (*dataConn, time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := slices.MinFunc(p.dataConns, func(a, b *dataConn) int { return a.readyAt.Compare(b.readyAt) })
	stats := c.ConnectionStats()
	timeToSend := func(bytes int64) time.Duration {
		return stats.SmoothedRTT * time.Duration(bytes) / time.Duration(stats.CongestionWindow)
	}
	sent := int64(stats.BytesSent - stats.BytesLost - minPacketOverhead*stats.PacketsSent)
	c.backlog, c.payloadSent = max(0, c.backlog-(sent-c.payloadSent))+int64(n), sent
	wait := max(0, c.readyAt.Sub(now))
	c.readyAt = now.Add(max(wait+timeToSend(int64(n)), timeToSend(c.backlog)))
	return c, wait
}

// clearBacklog resets the backlog estimate of c, which may include bytes that will never be sent.
func (p *pool) clearBacklog(c *dataConn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	c.backlog = 0
}

func cancelSubstream(sub *quic.Stream) {
	sub.CancelRead(0)
	sub.CancelWrite(0)
}
