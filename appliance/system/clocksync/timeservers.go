package clocksync

import (
	"context"
	"net"
	"time"
)

// lookUpTimeout limits the name lookup.
const lookUpTimeout = 5 * time.Second

// LookUpTimeServers resolves the name of the NTP pool from which a box that boots from a card sets
// its clock.
func LookUpTimeServers(ctx context.Context) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, lookUpTimeout)
	defer cancel()
	return net.DefaultResolver.LookupHost(ctx, "0.gokrazy.pool.ntp.org")
}
