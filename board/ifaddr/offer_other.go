//go:build !linux

package ifaddr

import (
	"context"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/vishvananda/netlink"
)

func requestOffer(context.Context, netlink.Link) *dhcpv4.DHCPv4 { return nil }
