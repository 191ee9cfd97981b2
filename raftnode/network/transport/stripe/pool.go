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
	// Once minConnCount connections are open, the others have lateDialRounds round trips to follow, and
	// at least minLateDialWait, because on a short path a handshake mostly waits for the processor.
	minConnCount    = 1 + dataConnCount/2
	lateDialRounds  = 2
	minLateDialWait = time.Second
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

// dialPool opens a pool with one user, the caller. On a lossy line, some of the handshakes are likely
// to stall, so the pool does without a few connections instead of waiting for them.
func dialPool(ctx context.Context, dial DialFunc, link *quic.Conn) (*pool, error) {
	p := &pool{users: 1}
	p.ctx, p.close = context.WithCancel(link.Context())
	conns, err := dialMost(ctx, link.ConnectionStats().SmoothedRTT, func(ctx context.Context) (*quic.Conn, error) {
		conn, err := dial(ctx, link)
		if err == nil {
			context.AfterFunc(p.ctx, func() { conn.CloseWithError(0, "") })
			context.AfterFunc(conn.Context(), p.close)
		}
		return conn, err
	})
	if err != nil {
		p.close()
		return nil, err
	}
	p.probeConn = conns[0]
	for _, conn := range conns[1:] {
		p.dataConns = append(p.dataConns, &dataConn{Conn: conn})
	}
	return p, nil
}

// dialMost dials the connections of a pool within one round trip, and returns those that it could
// open. It fails if they are fewer than minConnCount.
func dialMost(ctx context.Context, rtt time.Duration, dial func(context.Context) (*quic.Conn, error)) ([]*quic.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	var (
		wg    sync.WaitGroup
		mu    sync.Mutex // guards conns and errs
		conns []*quic.Conn
		errs  []error
	)
	for range 1 + dataConnCount {
		wg.Go(func() {
			conn, err := dial(ctx)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				errs = append(errs, err)
				return
			}
			conns = append(conns, conn)
			if len(conns) == minConnCount {
				time.AfterFunc(max(lateDialRounds*rtt, minLateDialWait), cancel)
			}
		})
		time.Sleep(rtt / dataConnCount) // a burst could overflow a queue
	}
	wg.Wait()
	if len(conns) < minConnCount {
		return nil, errors.Join(errs...)
	}
	return conns, nil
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
