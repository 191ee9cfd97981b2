package wifi

import (
	"context"
	"io/fs"
	"log/slog"
	"slices"

	"redhen/board/ethernet"
	"redhen/board/ifaddr"
)

// NewDHCPRunner returns an Address of Config, by gokrazy's dhcp program. Routes by any cable come first.
func NewDHCPRunner(program, iface string, log *slog.Logger) func(context.Context) error {
	return func(ctx context.Context) error {
		return ifaddr.RunDHCP(ctx, log, program, iface, ifaddr.LowestPriority)
	}
}

// HasEthernetLink reports whether a network cable is in any port and leads somewhere; root is
// rooted at /.
func HasEthernetLink(root fs.FS) bool {
	return slices.ContainsFunc(ethernet.ListPorts(root), func(p ethernet.Port) bool { return p.HasCarrier })
}
