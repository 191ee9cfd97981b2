package main

import (
	"context"
	"log/slog"

	"redhen/board/ethernet"
	"redhen/board/ifaddr"
)

// manageEthernet keeps every Ethernet port that has a cable connected to the network, even while
// redhen is not running.
//
// It must be called after gokrazy has started supervising. gokrazy's dhcp program announces a new
// address with a signal, which would terminate this process before that point.
func (s *bootState) manageEthernet() {
	ethernet.ManagePorts(context.Background(), ethernet.Config{
		Root: s.root, BringPortUp: ethernet.BringPortUp, Logger: slog.Default(),
		RunDHCP: func(ctx context.Context, port string, rank ifaddr.RoutePriority) error {
			return ifaddr.RunDHCP(ctx, nil, gokrazyBinDir+"dhcp", port, rank)
		},
	})
}
