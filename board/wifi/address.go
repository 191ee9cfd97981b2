package wifi

import (
	"context"
	"io/fs"
	"log/slog"
	"slices"

	"redhen/board/ethernet"
	"redhen/board/ifaddr"
)

// Lease returns an Address of Config, by gokrazy's dhcp program. Routes by any cable come first.
func Lease(program, iface string, log *slog.Logger) func(context.Context) error {
	return func(ctx context.Context) error { return ifaddr.Lease(ctx, log, program, iface, ifaddr.Last) }
}

// Cabled reports whether a network cable is in any port and leads somewhere; root is
// rooted at /.
func Cabled(root fs.FS) bool {
	return slices.ContainsFunc(ethernet.Ports(root), func(p ethernet.Port) bool { return p.Plugged })
}
