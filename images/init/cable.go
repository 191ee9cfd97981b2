package main

import (
	"context"
	"log/slog"

	"redhen/board/ethernet"
	"redhen/board/ifaddr"
)

// keepCables has each port with a cable on the network, also while redhen does not run. gokrazy
// must supervise by then: its dhcp tells of an address by a signal that would end this program before.
func (s *system) keepCables() {
	ethernet.Keep(context.Background(), ethernet.Config{
		Root: s.root, SwitchOn: ethernet.SwitchOn, Logger: slog.Default(),
		Lease: func(ctx context.Context, port string, rank ifaddr.Rank) error {
			return ifaddr.Lease(ctx, nil, modules+"dhcp", port, rank)
		},
	})
}
