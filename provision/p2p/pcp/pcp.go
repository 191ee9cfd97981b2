// Package pcp implements a client for the Port Control Protocol (RFC 6887). For IPv4 it asks the
// router to forward a port of its external address. For IPv6 it asks the router to open a pinhole
// in its firewall.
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

	"redhen/provision/sleep"
)

// ServerPort is the UDP port on which routers listen for PCP requests.
const ServerPort = 5351

const (
	requestedMappingLifetime = 2 * time.Hour
	minMappingLifetime       = 2 * time.Minute        // shorter granted lifetimes are rounded up, to avoid constant renewals
	maxMappingLifetime       = 24 * time.Hour         // RFC 6887, 15
	failureRetryDelay        = 5 * time.Minute        // after the router refused or did not answer
	initialResponseTimeout   = 250 * time.Millisecond // doubles with every attempt
	maxRequestAttempts       = 4
	closeTimeout             = time.Second // for deleting all mappings in Close
)

// ErrNoResponse indicates that the router does not answer PCP requests.
var ErrNoResponse = errors.New("router does not speak PCP")

// Client requests port mappings from one router for one address of this machine.
type Client struct {
	gateway   netip.AddrPort
	localAddr netip.Addr
	nonce     [12]byte // proves that later requests come from the mapping's creator

	cancelRenewals   context.CancelFunc
	renewalCtx       context.Context // used for renewals; cancelled by Close
	renewalWaitGroup sync.WaitGroup

	mu       sync.Mutex
	mappings map[internalPort]netip.AddrPort // the external address of each mapped port
}

// internalPort identifies a TCP or UDP port on this machine.
type internalPort struct {
	protocol uint8
	port     uint16
}

// newInternalPort returns the internal port for protocol, which is "tcp" or "udp".
func newInternalPort(protocol string, port int) internalPort {
	if protocol == "tcp" {
		return internalPort{ProtocolTCP, uint16(port)}
	}
	return internalPort{ProtocolUDP, uint16(port)}
}

// New creates a client that sends requests from the address local to the router at gateway.
func New(gateway netip.AddrPort, local netip.Addr) *Client {
	c := &Client{gateway: gateway, localAddr: local, mappings: map[internalPort]netip.AddrPort{}}
	rand.Read(c.nonce[:]) // never fails
	c.renewalCtx, c.cancelRenewals = context.WithCancel(context.Background())
	return c
}

// AddMapping requests a mapping for the port and keeps renewing it until [Client.Close]. protocol
// is "tcp" or "udp". The returned error is the result of the first request.
func (c *Client) AddMapping(ctx context.Context, protocol string, port int) error {
	in := newInternalPort(protocol, port)
	want := mapMessage{lifetime: requestedMappingLifetime, protocol: in.protocol, internalPort: in.port, externalAddr: netip.AddrPortFrom(unspecifiedAddr(c.localAddr), in.port)}
	renewDelay, err := c.renewMapping(ctx, want)
	c.renewalWaitGroup.Go(func() { // exits on Close
		for {
			if sleep.For(c.renewalCtx, renewDelay) != nil {
				return
			}
			renewDelay, _ = c.renewMapping(c.renewalCtx, want)
		}
	})
	return err
}

// MapTCP asks the router of a route once to map a TCP port, preferably to the same external port.
// It returns the external address and the lifetime that the router has granted. A lifetime of zero
// deletes the mapping. Only a request with the same nonce can renew or delete a mapping. If the
// router refuses, the error is a [ResultCode].
func MapTCP(ctx context.Context, route Route, nonce [12]byte, port uint16, lifetime time.Duration) (netip.AddrPort, time.Duration, error) {
	c := Client{gateway: netip.AddrPortFrom(route.Gateway, ServerPort), localAddr: route.LocalAddr, nonce: nonce}
	if lifetime == 0 {
		return netip.AddrPort{}, 0, c.deleteMapping(ctx, internalPort{ProtocolTCP, port})
	}
	suggested := netip.AddrPortFrom(unspecifiedAddr(c.localAddr), port)
	got, err := c.roundTrip(ctx, mapMessage{lifetime: lifetime, protocol: ProtocolTCP, internalPort: port, externalAddr: suggested})
	return got.externalAddr, got.lifetime, err
}

// unspecifiedAddr returns the unspecified address of the same family as like. In a request, it lets
// the router choose the external address.
func unspecifiedAddr(like netip.Addr) netip.Addr {
	if like.Is4() {
		return netip.IPv4Unspecified()
	}
	return netip.IPv6Unspecified()
}

// renewMapping sends the port mapping request want to the router once, and returns the delay until
// it should be sent again.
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
	return min(max(got.lifetime, minMappingLifetime), maxMappingLifetime) / 2, nil
}

// GetMapping returns the external address of the port. It returns false while the router has not
// granted the mapping.
func (c *Client) GetMapping(protocol string, port int) (netip.AddrPort, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	a, ok := c.mappings[newInternalPort(protocol, port)]
	return a, ok
}

// Close stops renewals and deletes the port mappings. Deleting them matters because, while a
// mapping exists, the router refuses the port to any later Client, which has a different nonce (RFC
// 6887, 11.3). If the router misses the deletion, the mappings expire within two hours.
func (c *Client) Close() error {
	c.cancelRenewals()
	c.renewalWaitGroup.Wait()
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

// deleteMapping deletes a mapping (RFC 6887, 15.1). It fails only if no response arrives; a refusal
// counts as success.
func (c *Client) deleteMapping(ctx context.Context, in internalPort) error {
	_, err := c.roundTrip(ctx, mapMessage{protocol: in.protocol, internalPort: in.port, externalAddr: netip.AddrPortFrom(unspecifiedAddr(c.localAddr), 0)})
	if _, answered := errors.AsType[ResultCode](err); answered {
		return nil
	}
	return err
}

// roundTrip sends a request, with retries, and returns the router's response. If the router
// refuses, the error is a [ResultCode].
func (c *Client) roundTrip(ctx context.Context, want mapMessage) (mapMessage, error) {
	want.clientAddr, want.nonce = c.localAddr, c.nonce
	conn, err := net.DialUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(c.localAddr, 0)), net.UDPAddrFromAddrPort(c.gateway))
	if err != nil {
		return mapMessage{}, fmt.Errorf("%w: %w", ErrNoResponse, err)
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.SetDeadline(time.Now()) })()
	for try := range maxRequestAttempts {
		if _, err := conn.Write(want.encodeRequest()); err != nil {
			return mapMessage{}, fmt.Errorf("%w: %w", ErrNoResponse, err)
		}
		conn.SetReadDeadline(time.Now().Add(initialResponseTimeout << try))
		if got, ok := c.readMatchingResponse(conn, want); ok {
			if got.resultCode != 0 {
				return got, got.resultCode
			}
			return got, nil
		}
		if ctx.Err() != nil {
			return mapMessage{}, ctx.Err()
		}
	}
	return mapMessage{}, ErrNoResponse
}

// readMatchingResponse reads until the response that matches want arrives or the read deadline
// passes.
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
