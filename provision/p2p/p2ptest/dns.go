package p2ptest

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"time"
)

// SetHostAddrs sets the addresses to which a host name resolves. Without addresses, the name does
// not exist.
func (n *Network) SetHostAddrs(host string, addrs ...netip.Addr) { n.hostAddrs.Store(host, addrs) }

// lookupHost resolves a name that was passed to SetHostAddrs, after one round trip.
func (n *Network) lookupHost(_ context.Context, host string) ([]netip.Addr, error) {
	if ip, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{ip}, nil
	}
	time.Sleep(2 * n.cfg.OneWayLatency)
	stored, _ := n.hostAddrs.Load(host)
	if addrs, _ := stored.([]netip.Addr); len(addrs) > 0 {
		return slices.Clone(addrs), nil
	}
	return nil, &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
}
