package portmap

import (
	"context"
	"errors"
	"net"
	"slices"

	"github.com/huin/goupnp/dcps/internetgateway2"
)

// maxEntries bounds how many mappings of a router are read.
const maxEntries = 1000

// gateway is the part of a UPnP connection service that lists and removes port mappings
// (WANIPConnection:1, sections 2.4.14 and 2.4.17).
type gateway interface {
	GetGenericPortMappingEntryCtx(ctx context.Context, index uint16) (remote string, outside uint16, protocol string, inside uint16, client string, enabled bool, description string, lease uint32, err error)
	DeletePortMappingCtx(ctx context.Context, remote string, outside uint16, protocol string) error
	LocalAddr() net.IP
}

// sweep removes the UPnP mappings to these TCP ports of this machine that an earlier run has made.
// On a router that refuses leases they never expire. NAT-PMP and PCP mappings always do.
func (placed) sweep(ctx context.Context, ports []int) error {
	ctx, cancel := context.WithTimeout(ctx, 3*patience)
	defer cancel()
	var errs []error
	for _, g := range slices.Concat(
		gateways(internetgateway2.NewWANIPConnection2ClientsCtx(ctx)),
		gateways(internetgateway2.NewWANIPConnection1ClientsCtx(ctx)),
		gateways(internetgateway2.NewWANPPPConnection1ClientsCtx(ctx)),
	) {
		errs = append(errs, sweepGateway(ctx, g, ports))
	}
	return errors.Join(errs...)
}

// gateways ignores the errors of a discovery: most routers offer only one of the services.
func gateways[T gateway](found []T, _ []error, _ error) (list []gateway) {
	for _, g := range found {
		list = append(list, g)
	}
	return list
}

// sweepGateway leaves alone what a person or another program has mapped: go-libp2p describes its
// mappings as "libp2p".
func sweepGateway(ctx context.Context, g gateway, ports []int) (errs error) {
	var stale []uint16
	for i := range uint16(maxEntries) {
		_, outside, protocol, inside, client, _, description, _, err := g.GetGenericPortMappingEntryCtx(ctx, i)
		if err != nil {
			break // the end of the list is an error, too
		}
		if protocol == "TCP" && description == "libp2p" && g.LocalAddr().Equal(net.ParseIP(client)) && slices.Contains(ports, int(inside)) {
			stale = append(stale, outside)
		}
	}
	for _, outside := range stale {
		errs = errors.Join(errs, g.DeletePortMappingCtx(ctx, "", outside, "TCP"))
	}
	return errs
}
