package pcp

import (
	"context"
	"fmt"
	"net/netip"
	"strconv"

	"github.com/libp2p/go-netroute"
)

// Route is how this machine reaches the internet. The zero Way is none.
type Route struct {
	Gateway   netip.Addr // with its zone if it is link-local, as those of IPv6 are
	LocalAddr netip.Addr // of this machine
}

// RouteTo asks the kernel for the way to an address; nothing is sent. The error is ErrNoResponse
// when no router is on it.
func RouteTo(dst netip.Addr) (Route, error) {
	routes, err := netroute.New()
	if err != nil {
		return Route{}, fmt.Errorf("find router: %w", err)
	}
	iface, gw, src, err := routes.Route(dst.AsSlice())
	if err != nil {
		return Route{}, fmt.Errorf("find router: %w", err)
	}
	router, ok := netip.AddrFromSlice(gw)
	local, ok2 := netip.AddrFromSlice(src)
	if !ok || !ok2 || router.IsUnspecified() {
		return Route{}, ErrNoResponse
	}
	if router = router.Unmap(); router.IsLinkLocalUnicast() {
		// By number: Go remembers that of a name, and an adapter that is plugged in again has another.
		router = router.WithZone(strconv.Itoa(iface.Index))
	}
	return Route{router, local.Unmap()}, nil
}

// Discover looks for the router that leads to an address of the internet, any will do, and
// returns a client of it if it answers.
func Discover(ctx context.Context, towards netip.Addr) (*Client, error) {
	w, err := RouteTo(towards)
	if err != nil {
		return nil, err
	}
	c := New(netip.AddrPortFrom(w.Gateway, ServerPort), w.LocalAddr)
	if err := c.deleteMapping(ctx, internalPort{ProtocolUDP, 9}); err != nil { // a mapping that is not there
		c.Close()
		return nil, err
	}
	return c, nil
}
