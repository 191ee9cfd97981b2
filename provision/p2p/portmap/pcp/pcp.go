// Package pcp implements a client for the Port Control Protocol (RFC 6887). For IPv4 it asks the
// router to forward a port of its external address. For IPv6 it asks the router to open a pinhole
// in its firewall.
package pcp

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"
)

// ServerPort is the UDP port on which routers listen for PCP requests.
const ServerPort = 5351

const (
	// The timeout doubles with every attempt. It allows for a slow router, which would take a
	// repeated request for a renewal.
	initialResponseTimeout = time.Second
	maxRequestAttempts     = 2
)

// ErrNoResponse indicates that the router does not answer PCP requests.
var ErrNoResponse = errors.New("router does not speak PCP")

// Request identifies a mapping of a port on this machine.
type Request struct {
	Nonce        [12]byte // only a request with the same nonce can renew or delete the mapping
	Protocol     uint8    // [ProtocolTCP] or [ProtocolUDP]
	Port         uint16
	ExternalPort uint16 // a suggestion, which the router may ignore
}

// Map asks the router of a route once to map a port. It returns the external address and the
// lifetime that the router has granted. A lifetime of zero deletes the mapping (RFC 6887, 15.1). If
// the router refuses, the error is a [ResultCode].
func Map(ctx context.Context, route Route, req Request, lifetime time.Duration) (netip.AddrPort, time.Duration, error) {
	return mapAt(ctx, netip.AddrPortFrom(route.Gateway, ServerPort), route.LocalAddr, req, lifetime)
}

func mapAt(ctx context.Context, gateway netip.AddrPort, local netip.Addr, req Request, lifetime time.Duration) (netip.AddrPort, time.Duration, error) {
	if lifetime == 0 {
		req.ExternalPort = 0
	}
	got, err := roundTrip(ctx, gateway, mapMessage{
		lifetime: lifetime, clientAddr: local, nonce: req.Nonce, protocol: req.Protocol, internalPort: req.Port,
		externalAddr: netip.AddrPortFrom(unspecifiedAddr(local), req.ExternalPort),
	})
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

// roundTrip sends a request, with retries, and returns the router's response. If the router
// refuses, the error is a [ResultCode].
func roundTrip(ctx context.Context, gateway netip.AddrPort, want mapMessage) (mapMessage, error) {
	conn, err := net.DialUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(want.clientAddr, 0)), net.UDPAddrFromAddrPort(gateway))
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
		if got, ok := readMatchingResponse(conn, want); ok {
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
func readMatchingResponse(conn *net.UDPConn, want mapMessage) (mapMessage, bool) {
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
