// Package pcp asks a router to pass a port through by the Port Control Protocol
// (RFC 6887): for IPv4 a port of the router's own address, for IPv6 a hole in its
// firewall.
package pcp

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"sync"
	"time"
)

// ServerPort is where routers listen.
const ServerPort = 5351

const (
	requestedLifetime      = 2 * time.Hour          // asked for
	minLifetime            = 2 * time.Minute        // less is not believed: we would ask all the time
	maxLifetime            = 24 * time.Hour         // RFC 6887, 15
	failureRetryDelay      = 5 * time.Minute        // until a router that refused is asked again
	initialResponseTimeout = 250 * time.Millisecond // for an answer; twice as long at every try
	maxAttempts            = 4
	closeTimeout           = time.Second // for giving all ports back
)

// ErrNoResponse says that the router does not answer.
var ErrNoResponse = errors.New("router does not speak PCP")

// Client asks one router on behalf of one address of this machine.
type Client struct {
	gateway   netip.AddrPort
	localAddr netip.Addr
	nonce     [12]byte // proves that a later request is by who made the mapping

	cancelRenewals context.CancelFunc
	ctx            context.Context // of the renewals; ends with Close
	renewals       sync.WaitGroup

	mu       sync.Mutex
	mappings map[internalPort]netip.AddrPort // where a port is on the outside
}

// internalPort is a port of this machine.
type internalPort struct {
	protocol uint8
	port     uint16
}

// newInternalPort takes the protocol as "tcp" or "udp".
func newInternalPort(protocol string, port int) internalPort {
	if protocol == "tcp" {
		return internalPort{ProtocolTCP, uint16(port)}
	}
	return internalPort{ProtocolUDP, uint16(port)}
}

// New makes a client of the router at gateway for this machine's address.
func New(gateway netip.AddrPort, local netip.Addr) *Client {
	c := &Client{gateway: gateway, localAddr: local, mappings: map[internalPort]netip.AddrPort{}}
	rand.Read(c.nonce[:]) // never fails
	c.ctx, c.cancelRenewals = context.WithCancel(context.Background())
	return c
}

// AddMapping asks for the port of the protocol, "tcp" or "udp", and keeps asking until
// Close. It returns what the router says at first.
func (c *Client) AddMapping(ctx context.Context, protocol string, port int) error {
	in := newInternalPort(protocol, port)
	want := mapMessage{lifetime: requestedLifetime, protocol: in.protocol, internalPort: in.port, externalAddr: netip.AddrPortFrom(unspecifiedAddr(c.localAddr), in.port)}
	renewDelay, err := c.renewMapping(ctx, want)
	c.renewals.Go(func() { // ends with Close
		for {
			t := time.NewTimer(renewDelay)
			select {
			case <-c.ctx.Done():
				t.Stop()
				return
			case <-t.C:
			}
			renewDelay, _ = c.renewMapping(c.ctx, want)
		}
	})
	return err
}

// unspecifiedAddr is the address by which a client leaves the choice to the router.
func unspecifiedAddr(like netip.Addr) netip.Addr {
	if like.Is4() {
		return netip.IPv4Unspecified()
	}
	return netip.IPv6Unspecified()
}

// renewMapping asks once and returns when to ask again.
func (c *Client) renewMapping(ctx context.Context, want mapMessage) (time.Duration, error) {
	in := internalPort{want.protocol, want.internalPort}
	got, err := c.roundTrip(ctx, want)
	c.mu.Lock()
	defer c.mu.Unlock()
	if err != nil {
		delete(c.mappings, in)
		return failureRetryDelay, err
	}
	c.mappings[in] = got.externalAddr
	return min(max(got.lifetime, minLifetime), maxLifetime) / 2, nil
}

// GetMapping returns where the port is on the outside; false while the router refuses.
func (c *Client) GetMapping(protocol string, port int) (netip.AddrPort, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	a, ok := c.mappings[newInternalPort(protocol, port)]
	return a, ok
}

// Close ends asking, and gives the ports back: while they last, a router refuses them to
// the next client, which has another nonce (RFC 6887, 11.3). Where it does not hear that,
// they end by themselves within two hours.
func (c *Client) Close() error {
	c.cancelRenewals()
	c.renewals.Wait()
	c.mu.Lock()
	ports := maps.Clone(c.mappings)
	clear(c.mappings)
	c.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	for in := range ports {
		if c.deleteMapping(ctx, in) != nil {
			break
		}
	}
	return nil
}

// deleteMapping ends a mapping (RFC 6887, 15.1). It fails when no answer comes, of whatever kind.
func (c *Client) deleteMapping(ctx context.Context, in internalPort) error {
	_, err := c.roundTrip(ctx, mapMessage{protocol: in.protocol, internalPort: in.port, externalAddr: netip.AddrPortFrom(unspecifiedAddr(c.localAddr), 0)})
	if _, answered := errors.AsType[ResultCode](err); answered {
		return nil
	}
	return err
}

// roundTrip sends a request until it is answered, and returns the answer to it. A refusal is
// a Result.
func (c *Client) roundTrip(ctx context.Context, want mapMessage) (mapMessage, error) {
	want.clientAddr, want.nonce = c.localAddr, c.nonce
	conn, err := net.DialUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(c.localAddr, 0)), net.UDPAddrFromAddrPort(c.gateway))
	if err != nil {
		return mapMessage{}, fmt.Errorf("%w: %w", ErrNoResponse, err)
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.SetDeadline(time.Now()) })()
	for try := range maxAttempts {
		if _, err := conn.Write(want.encodeRequest()); err != nil {
			return mapMessage{}, fmt.Errorf("%w: %w", ErrNoResponse, err)
		}
		conn.SetReadDeadline(time.Now().Add(initialResponseTimeout << try))
		if got, ok := c.readMatchingResponse(conn, want); ok {
			if got.result != 0 {
				return got, got.result
			}
			return got, nil
		}
		if ctx.Err() != nil {
			return mapMessage{}, ctx.Err()
		}
	}
	return mapMessage{}, ErrNoResponse
}

// readMatchingResponse reads until the answer to want has come, or the deadline.
func (c *Client) readMatchingResponse(conn *net.UDPConn, want mapMessage) (mapMessage, bool) {
	buf := make([]byte, maxMessageSize+1)
	for {
		n, err := conn.Read(buf)
		if err != nil {
			return mapMessage{}, false
		}
		got, err := decodeResponse(buf[:n])
		if err == nil && got.nonce == want.nonce && got.protocol == want.protocol && got.internalPort == want.internalPort {
			return got, true
		}
	}
}
