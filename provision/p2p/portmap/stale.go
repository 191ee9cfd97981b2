package portmap

import (
	"context"
	"errors"
	"net"
	"slices"

	"github.com/huin/goupnp/dcps/internetgateway2"
)

// maxMappingEntries is the maximum number of mappings that are read from a router.
const maxMappingEntries = 1000

// upnpGateway is the part of a UPnP connection service that lists and removes port mappings
// (WANIPConnection:1, sections 2.4.14 and 2.4.17).
type upnpGateway interface {
	GetGenericPortMappingEntryCtx(ctx context.Context, index uint16) (remote string, externalPort uint16, protocol string, internalPort uint16, client string, enabled bool, description string, lease uint32, err error)
	DeletePortMappingCtx(ctx context.Context, remote string, externalPort uint16, protocol string) error
	LocalAddr() net.IP
}

// removeStaleMappings removes the UPnP mappings that an earlier run created for these TCP ports of
// this machine. On a router that does not support leases, such mappings never expire. NAT-PMP and
// PCP mappings always expire.
func (discoveredMapper) removeStaleMappings(ctx context.Context, ports []int) error {
	ctx, cancel := context.WithTimeout(ctx, 3*discoveryTimeout)
	defer cancel()
	var errs []error
	for _, g := range slices.Concat(
		asUPnPGateways(internetgateway2.NewWANIPConnection2ClientsCtx(ctx)),
		asUPnPGateways(internetgateway2.NewWANIPConnection1ClientsCtx(ctx)),
		asUPnPGateways(internetgateway2.NewWANPPPConnection1ClientsCtx(ctx)),
	) {
		errs = append(errs, removeStaleFromGateway(ctx, g, ports))
	}
	return errors.Join(errs...)
}

// asUPnPGateways converts the result of a UPnP discovery to a list of gateways. It ignores the
// errors, because most routers offer only one of the services.
func asUPnPGateways[T upnpGateway](found []T, _ []error, _ error) (list []upnpGateway) {
	for _, g := range found {
		list = append(list, g)
	}
	return list
}

// removeStaleFromGateway removes from one UPnP gateway the mappings that an earlier run left for
// the given TCP ports of this machine. It removes only mappings with the description "libp2p",
// which go-libp2p gives to its own, and so keeps those made by a user or another program.
func removeStaleFromGateway(ctx context.Context, g upnpGateway, ports []int) (errs error) {
	var stale []uint16
	for i := range uint16(maxMappingEntries) {
		_, externalPort, protocol, internalPort, client, _, description, _, err := g.GetGenericPortMappingEntryCtx(ctx, i)
		if err != nil {
			break // the end of the list is also reported as an error
		}
		if protocol == "TCP" && description == "libp2p" && g.LocalAddr().Equal(net.ParseIP(client)) && slices.Contains(ports, int(internalPort)) {
			stale = append(stale, externalPort)
		}
	}
	for _, externalPort := range stale {
		errs = errors.Join(errs, g.DeletePortMappingCtx(ctx, "", externalPort, "TCP"))
	}
	return errs
}
