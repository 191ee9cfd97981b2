package relayapi

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"net"
	"net/netip"
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p/addrbook"
	"redhen/provision/wire"
)

const (
	connectTimeout = 4 * time.Second  // for each address of a relay
	callTimeout    = 25 * time.Second // for a request, including all attempts to connect
)

// Transport connects a [Client] to relays. The box's p2p.Host implements it.
type Transport interface {
	CallRelay(ctx context.Context, relay addrbook.RentedRelay, protocol string, exchange func(io.ReadWriter) error) error
	RemoteAddrs(peer ident.BoxID) []netip.AddrPort
	RefreshRentedRelays()
}

// call sends a request to a relay, and returns the response and the address that gave it.
func (c Client) call(ctx context.Context, relay Relay, q Request) (Response, netip.AddrPort, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	cause := fmt.Errorf("no address for %q", relay.Host)
	for addr := range c.candidateAddrs(ctx, relay) {
		resp, err := c.callAt(ctx, addrbook.RentedRelay{Box: relay.ID, Addr: addr}, q)
		switch {
		case errors.Is(err, errors.ErrUnsupported):
			return Response{}, netip.AddrPort{}, ErrRelayTooOld
		case err != nil:
			cause = err
		case resp.Refusal != "":
			return Response{}, netip.AddrPort{}, sanitizeRefusal(resp.Refusal)
		default:
			// A concurrent call may have connected through another address.
			return resp, append(c.Transport.RemoteAddrs(relay.ID), addr)[0], nil
		}
		if ctx.Err() != nil {
			break
		}
	}
	return Response{}, netip.AddrPort{}, fmt.Errorf("%w: %w", ErrUnreachable, cause)
}

// sanitizeRefusal keeps a relay from putting arbitrary text into logs and terminals.
func sanitizeRefusal(r Refusal) Refusal {
	if !isValidValue(string(r)) {
		return ErrRelayFailure
	}
	return r
}

// candidateAddrs yields the address of an open connection, then the listed addresses, and finally
// the other addresses of the host name. The host name finds a relay that has moved.
func (c Client) candidateAddrs(ctx context.Context, relay Relay) iter.Seq[netip.AddrPort] {
	return func(yield func(netip.AddrPort) bool) {
		if open := c.Transport.RemoteAddrs(relay.ID); len(open) > 0 && !yield(open[0]) {
			return
		}
		for _, ip := range relay.Addrs {
			if !yield(netip.AddrPortFrom(ip, relay.Port)) {
				return
			}
		}
		for _, ip := range c.resolve(ctx, relay.Host) {
			if !slices.Contains(relay.Addrs, ip) && !yield(netip.AddrPortFrom(ip, relay.Port)) {
				return
			}
		}
	}
}

// resolve returns the addresses of host, or nothing if the lookup fails.
func (c Client) resolve(ctx context.Context, host string) (addrs []netip.Addr) {
	switch {
	case host == "":
	case c.LookupHost != nil:
		addrs, _ = c.LookupHost(ctx, host)
	default:
		addrs, _ = net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	}
	return NormalizeAddrs(addrs)
}

// NormalizeAddrs returns addrs in the form that [Relay] needs: sorted with IPv4 first, without
// duplicates, and with at most half of [MaxRelayAddrs] for each family.
func NormalizeAddrs(addrs []netip.Addr) (out []netip.Addr) {
	countByFamily := map[int]int{}
	for _, a := range slices.SortedFunc(slices.Values(addrs), func(a, b netip.Addr) int { return a.Unmap().Compare(b.Unmap()) }) {
		if a = a.Unmap(); !isUnusableAddr(a) && !slices.Contains(out, a) && countByFamily[a.BitLen()] < MaxRelayAddrs/2 {
			countByFamily[a.BitLen()]++
			out = append(out, a)
		}
	}
	return out
}

func (c Client) callAt(ctx context.Context, relay addrbook.RentedRelay, q Request) (resp Response, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	connectTimer := time.AfterFunc(connectTimeout, cancel)
	defer connectTimer.Stop()
	err = c.Transport.CallRelay(ctx, relay, Protocol, func(stream io.ReadWriter) (err error) {
		connectTimer.Stop()
		resp, err = c.exchange(stream, q)
		return err
	})
	return resp, err
}

func (c Client) exchange(stream io.ReadWriter, q Request) (Response, error) {
	if err := WriteMessage(stream, q); err != nil {
		return Response{}, err
	}
	resp, err := ReadMessage[Response](stream)
	if err != nil || !resp.SendChain {
		return resp, err
	}
	if c.RosterChain == nil || q.Op == OpDescribe { // looking at an invitation must not reveal the circle
		return Response{Refusal: ErrNotAdmitted}, nil
	}
	if err := wire.Write(stream, c.RosterChain()); err != nil {
		return Response{}, err
	}
	return ReadMessage[Response](stream)
}
