package p2ptest

import (
	"io"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"time"
)

const (
	tcpWindowSize      = 512 << 10 // bytes under way in one direction
	retransmitDelay    = 200 * time.Millisecond
	maxRetransmitDelay = 5 * time.Second
)

// tcpPath is the way between two boxes that a TCP connection takes. It ends for good
// when a router on it gets another address.
type tcpPath struct {
	net                             *Network
	sameLAN                         bool // within one home
	from, to                        *Machine
	outboundRouters, inboundRouters []*Router
	wanAddrs                        []netip.Addr
}

func (p *tcpPath) routers() []*Router { return slices.Concat(p.outboundRouters, p.inboundRouters) }

// recordWANAddrs remembers the addresses of the routers. Callers hold the net's lock.
func (p *tcpPath) recordWANAddrs() {
	for _, r := range p.routers() {
		p.wanAddrs = append(p.wanAddrs, r.wanAddr)
	}
}

func (p *tcpPath) latency() time.Duration {
	if p.sameLAN {
		return 0
	}
	return p.net.cfg.Latency
}

// isUp reports whether bytes pass now.
func (p *tcpPath) isUp() bool {
	if p.from.unplugged.Load() || p.to.unplugged.Load() {
		return false
	}
	p.net.mu.Lock()
	defer p.net.mu.Unlock()
	for i, r := range p.routers() {
		if p.sameLAN {
			break
		}
		r.mu.Lock()
		broken := r.unplugged || r.wanAddr != p.wanAddrs[i]
		r.mu.Unlock()
		if broken {
			return false
		}
	}
	return true
}

// tcpFlow is one direction of a connection: bytes arrive in order, however often they
// are sent again.
type tcpFlow struct {
	path    *tcpPath
	reverse bool // from the box that was called

	mu            sync.Mutex   // guards all below
	sendQueue     [][]byte     // not yet passed on
	inFlight      []tcpSegment // under way, in the order of arrival
	bufferedBytes int          // of both
	writeClosed   bool         // the sender has closed
	readClosed    bool         // the receiver has closed
	transmitting  bool
	changed       chan struct{} // closed at the next change
}

type tcpSegment struct {
	arrivesAt time.Time
	body      []byte
}

func newTCPFlow(p *tcpPath, reverse bool) *tcpFlow {
	return &tcpFlow{path: p, reverse: reverse, changed: make(chan struct{})}
}

// notifyChanged wakes all who wait. Callers hold f.mu.
func (f *tcpFlow) notifyChanged() {
	close(f.changed)
	f.changed = make(chan struct{})
}

// write takes b as a whole once there is room.
func (f *tcpFlow) write(b []byte, timeout <-chan time.Time) (int, error) {
	for {
		f.mu.Lock()
		changed := f.changed
		switch {
		case f.readClosed || f.writeClosed:
			f.mu.Unlock()
			return 0, net.ErrClosed
		case f.bufferedBytes < tcpWindowSize:
			f.sendQueue = append(f.sendQueue, slices.Clone(b))
			f.bufferedBytes += len(b)
			if !f.transmitting {
				f.transmitting = true
				go f.transmitQueued() // ends when all is passed on, or nobody wants it
			}
			f.mu.Unlock()
			return len(b), nil
		}
		f.mu.Unlock()
		select {
		case <-changed:
		case <-timeout:
			return 0, os.ErrDeadlineExceeded
		}
	}
}

// transmitQueued passes on what was sent, in order.
func (f *tcpFlow) transmitQueued() {
	for {
		f.mu.Lock()
		if len(f.sendQueue) == 0 || f.readClosed {
			f.transmitting = false
			f.mu.Unlock()
			return
		}
		b, changed := f.sendQueue[0], f.changed
		f.mu.Unlock()
		for backoff := retransmitDelay; !f.path.isUp(); backoff = min(2*backoff, maxRetransmitDelay) {
			if !f.sleepUnlessClosed(backoff, changed) {
				break
			}
		}
		delay := f.path.transitDelay(len(b), f.reverse)
		f.mu.Lock()
		if !f.readClosed {
			f.sendQueue = f.sendQueue[1:]
			f.inFlight = append(f.inFlight, tcpSegment{time.Now().Add(delay), b})
			f.notifyChanged()
		}
		f.mu.Unlock()
	}
}

// sleepUnlessClosed waits; it reports false when the receiver closed.
func (f *tcpFlow) sleepUnlessClosed(d time.Duration, changed <-chan struct{}) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	for {
		select {
		case <-t.C:
			return true
		case <-changed:
			f.mu.Lock()
			closed := f.readClosed
			changed = f.changed
			f.mu.Unlock()
			if closed {
				return false
			}
		}
	}
}

// transitDelay is how long some bytes take, with what is lost sent again.
func (p *tcpPath) transitDelay(size int, reverse bool) time.Duration {
	if p.sameLAN {
		return 0
	}
	d := p.net.cfg.Latency
	for p.net.shouldDropPacket() {
		d += retransmitDelay
	}
	queue := func(r *Router, up bool) {
		r.mu.Lock()
		shaper := r.downloadShaper
		if up {
			shaper = r.uploadShaper
		}
		queued, ok := shaper.enqueue(size)
		r.mu.Unlock()
		if !ok {
			queued = retransmitDelay // the queue is full: what was lost is sent again
		}
		d += queued
	}
	for _, r := range p.outboundRouters {
		queue(r, !reverse)
	}
	for _, r := range p.inboundRouters {
		queue(r, reverse)
	}
	return d
}

// read gives out what has arrived.
func (f *tcpFlow) read(b []byte, timeout <-chan time.Time) (int, error) {
	for {
		f.mu.Lock()
		changed := f.changed
		var arrives <-chan time.Time
		var t *time.Timer
		switch {
		case f.readClosed:
			f.mu.Unlock()
			return 0, net.ErrClosed
		case len(f.inFlight) > 0:
			s := &f.inFlight[0]
			wait := time.Until(s.arrivesAt)
			if wait <= 0 {
				n := copy(b, s.body)
				if s.body = s.body[n:]; len(s.body) == 0 {
					f.inFlight = f.inFlight[1:]
				}
				f.bufferedBytes -= n
				f.notifyChanged()
				f.mu.Unlock()
				return n, nil
			}
			t = time.NewTimer(wait)
			arrives = t.C
		case f.writeClosed && len(f.sendQueue) == 0:
			f.mu.Unlock()
			return 0, io.EOF
		}
		f.mu.Unlock()
		select {
		case <-changed:
		case <-arrives:
		case <-timeout:
			return 0, os.ErrDeadlineExceeded
		}
		if t != nil {
			t.Stop()
		}
	}
}

func (f *tcpFlow) markClosed(receiver bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.writeClosed = true
	f.readClosed = f.readClosed || receiver
	f.notifyChanged()
}

// tcpConn is one end of a connection.
type tcpConn struct {
	local, remote netip.AddrPort
	in, out       *tcpFlow

	mu            sync.Mutex
	readDeadline  time.Time
	writeDeadline time.Time
}

var _ net.Conn = (*tcpConn)(nil)

// Read reads what has arrived.
func (c *tcpConn) Read(b []byte) (int, error) {
	timeout, stop := c.deadlineTimer(&c.readDeadline)
	defer stop()
	return c.in.read(b, timeout)
}

// Write sends.
func (c *tcpConn) Write(b []byte) (int, error) {
	timeout, stop := c.deadlineTimer(&c.writeDeadline)
	defer stop()
	return c.out.write(b, timeout)
}

func (c *tcpConn) deadlineTimer(deadline *time.Time) (<-chan time.Time, func() bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if deadline.IsZero() {
		return nil, func() bool { return true }
	}
	t := time.NewTimer(time.Until(*deadline))
	return t.C, t.Stop
}

// Close ends both directions; the other end reads what is under way first.
func (c *tcpConn) Close() error {
	c.out.markClosed(false)
	c.in.markClosed(true)
	return nil
}

// LocalAddr returns the address on the spot.
func (c *tcpConn) LocalAddr() net.Addr { return net.TCPAddrFromAddrPort(c.local) }

// RemoteAddr returns the address of the other end, as seen from here.
func (c *tcpConn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(c.remote) }

// SetDeadline bounds the reads and writes that follow.
func (c *tcpConn) SetDeadline(t time.Time) error {
	c.SetReadDeadline(t)
	return c.SetWriteDeadline(t)
}

// SetReadDeadline bounds the reads that follow.
func (c *tcpConn) SetReadDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.readDeadline = t
	return nil
}

// SetWriteDeadline bounds the writes that follow.
func (c *tcpConn) SetWriteDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.writeDeadline = t
	return nil
}
