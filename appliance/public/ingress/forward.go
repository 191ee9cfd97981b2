package ingress

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/stall"
	"redhen/provision/wire"
)

const (
	maxForwardHeaderSize    = 512 // in bytes
	forwardHandshakeTimeout = 3 * time.Second
	copyBufferSize          = 16 << 10
)

// MaxForwardAttempts is the maximum number of boxes in a [Route] that a proxy tries for one
// connection.
const MaxForwardAttempts = 4

// forwardHeader is the message that a proxy sends to the serving box before the client's bytes.
type forwardHeader struct {
	ClientAddr      string `cbor:"1,keyasint"` // IP address and port
	ServerName      string `cbor:"2,keyasint"`
	IsACMEChallenge bool   `cbor:"3,keyasint,omitempty"`
}

// acceptReply is a box's reply to a proxy that forwards a client connection to it, or to a relay
// that sends it a [FloodReport]. It says whether the box accepted the connection or recorded the
// report.
type acceptReply struct {
	OK bool `cbor:"1,keyasint"`
}

// errHostNotServed means that the box does not currently serve the host name.
var errHostNotServed = errors.New("ingress: the box does not serve that name now")

// boxesInAttemptOrder returns the boxes of the route r in the order in which to try them for the
// client at address from. The box that last served this client moves to the front, unless the route
// has preferred boxes and that box is not one of them.
func (p *Proxy) boxesInAttemptOrder(from netip.Addr, r Route) []ident.BoxID {
	boxes := slices.Clone(r.Boxes)
	preferred := boxes
	if r.NumPreferredBoxes > 0 {
		preferred = boxes[:r.NumPreferredBoxes]
	}
	if i := slices.Index(preferred, p.clientAffinity.lookup(from)); i > 0 {
		previous := preferred[i]
		copy(preferred[1:], preferred[:i])
		preferred[0] = previous
	}
	return boxes
}

// forward connects the client c, whose address is from and whose ClientHello is h, to the first box
// of the route r that accepts the connection.
func (p *Proxy) forward(ctx context.Context, c net.Conn, from netip.AddrPort, h clientHello, r Route, site string) {
	boxes := p.boxesInAttemptOrder(from.Addr(), r)
	for _, box := range boxes[:min(len(boxes), MaxForwardAttempts)] {
		if box == p.self {
			if p.cfg.LocalListener != nil && p.cfg.LocalListener.serveLocal(ctx, newReplayConn(c, h.rawBytes), from, h) {
				return
			}
			continue
		}
		if p.cfg.OpenStream == nil {
			continue
		}
		release, ok := p.limiter.acquireBoxConn(box, c, from.Addr(), site)
		if !ok {
			continue
		}
		s, err := p.openForwardStream(ctx, box, from, h)
		if err != nil {
			release()
			p.cfg.Logger.Debug("cannot forward public connection", "box", box.Short(), "err", err)
			continue
		}
		p.clientAffinity.record(from.Addr(), box)
		if p.cfg.Throttle != nil {
			s = throttledStream{s, func(n int) error { return p.cfg.Throttle(ctx, from.Addr(), n, r.IsSite) }}
		}
		copyBothWays(c, s, p.cfg.Limits.IdleTimeout)
		release()
		return
	}
}

// openForwardStream opens a stream to a serving box and sends the header and the bytes that were
// already read from the client.
func (p *Proxy) openForwardStream(ctx context.Context, box ident.BoxID, from netip.AddrPort, h clientHello) (p2papi.Stream, error) {
	ctx, cancel := context.WithTimeout(ctx, forwardHandshakeTimeout)
	defer cancel()
	s, err := p.cfg.OpenStream(ctx, box, ForwardProtocol)
	if err != nil {
		return nil, err
	}
	s.SetDeadline(time.Now().Add(forwardHandshakeTimeout))
	var reply acceptReply
	err = wire.Write(s, forwardHeader{from.String(), h.serverName, h.isACMEChallenge()})
	if err == nil {
		err = wire.Read(s, 16, &reply)
	}
	if err == nil && !reply.OK {
		err = errHostNotServed
	}
	if err == nil {
		_, err = s.Write(h.rawBytes)
	}
	if err != nil {
		s.Reset()
		return nil, fmt.Errorf("forward connection to %s: %w", box.Short(), err)
	}
	s.SetDeadline(time.Time{})
	return s, nil
}

// throttledStream is a stream whose reads are delayed by a throttle function.
type throttledStream struct {
	p2papi.Stream
	throttle func(n int) error
}

func (s throttledStream) Read(b []byte) (int, error) {
	n, err := s.Stream.Read(b)
	if n > 0 {
		err = cmp.Or(s.throttle(n), err)
	}
	return n, err
}

// halfCloser is a connection whose write side can be closed separately.
type halfCloser interface {
	io.ReadWriteCloser
	CloseWrite() error
	SetDeadline(time.Time) error
}

// copyBothWays copies data in both directions until both directions have ended, one of them fails,
// or the connection is idle for too long. The serving box closes idle HTTP connections much earlier,
// and a client that then stays, or that accepts nothing, is disconnected.
func copyBothWays(client net.Conn, s p2papi.Stream, idle time.Duration) {
	c, ok := client.(halfCloser)
	if !ok {
		c = fullCloseConn{client}
	}
	var wg sync.WaitGroup
	abort := func() { s.Reset(); client.Close() }
	wg.Go(func() { copyOneWay(s, s, c, idle, abort) })
	copyOneWay(c, stall.WatchWrites(client), s, idle, abort)
	defer time.AfterFunc(stall.Timeout, abort).Stop()
	wg.Wait()
	s.Close()
}

// fullCloseConn adapts a connection that cannot be half-closed. Its CloseWrite closes the whole
// connection.
type fullCloseConn struct{ net.Conn }

func (c fullCloseConn) CloseWrite() error { return c.Close() }

// copyOneWay copies data in one direction of a forwarded connection. Each transfer extends the
// deadlines of both ends by idle. The function abort closes both directions, and is called if the
// copy fails. The data goes through out, which writes to to.
func copyOneWay(to halfCloser, out io.Writer, from halfCloser, idle time.Duration, abort func()) {
	buf := make([]byte, copyBufferSize)
	for {
		until := time.Now().Add(idle)
		from.SetDeadline(until)
		n, err := from.Read(buf)
		if n > 0 {
			to.SetDeadline(time.Now().Add(idle))
			if _, err := out.Write(buf[:n]); err != nil {
				abort()
				return
			}
		}
		switch {
		case errors.Is(err, io.EOF):
			if to.CloseWrite() != nil {
				abort()
			}
			return
		case err != nil:
			abort()
			return
		}
	}
}
