package ifaddr

import (
	"context"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/dhcpv4/nclient4"
	"github.com/vishvananda/netlink"
)

// requestOffer returns the offer of a DHCP server, or nil if none answers. It does not accept the
// offer. It sends the same client identifier as the dhcp program, so that the server reserves no
// second address.
func requestOffer(ctx context.Context, link netlink.Link) *dhcpv4.DHCPv4 {
	client, err := nclient4.New(link.Attrs().Name)
	if err != nil {
		return nil
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, leaseCheckInterval)
	defer cancel()
	const ethernet = 1
	id := dhcpv4.OptClientIdentifier(append([]byte{ethernet}, link.Attrs().HardwareAddr...))
	offer, _ := client.DiscoverOffer(ctx, dhcpv4.WithOption(id)) // on error there is no offer
	return offer
}
