package main

import (
	"context"
	"log/slog"

	"redhen/board/ethernet"
	"redhen/board/ifaddr"
)

// manageEthernet has each port with a cable on the network, also while redhen does not run. gokrazy
// must supervise by then: its dhcp tells of an address by a signal that would end this program before.
func (s *bootState) manageEthernet() {
	ethernet.ManagePorts(context.Background(), ethernet.Config{
		Root: s.root, SetUp: ethernet.SetUp, Logger: slog.Default(),
		RunDHCP: func(ctx context.Context, port string, rank ifaddr.RoutePriority) error {
			return ifaddr.RunDHCP(ctx, nil, gokrazyBinDir+"dhcp", port, rank)
		},
	})
}
