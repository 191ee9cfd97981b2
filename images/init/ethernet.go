package main

import (
	"context"
	"log/slog"

	"redhen/board/ethernet"
	"redhen/board/ifaddr"
)

// manageEthernet brings up every Ethernet port that has a cable plugged in and runs DHCP on it,
// even while redhen is not running.
//
// It must be called after gokrazy.SuperviseServices. gokrazy's dhcp program announces a new address
// to this process with a signal, which would terminate the process if it arrived before that call.
func (s *bootState) manageEthernet() {
	ethernet.ManagePorts(context.Background(), ethernet.Config{
		RootFS: s.rootFS, BringPortUp: ethernet.BringPortUp, Logger: slog.Default(),
		RunDHCP: func(ctx context.Context, port string, rank ifaddr.RoutePriority) error {
			return ifaddr.RunDHCP(ctx, nil, gokrazyBinDir+"dhcp", port, rank)
		},
	})
}
