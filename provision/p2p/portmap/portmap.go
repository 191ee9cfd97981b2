// Package portmap asks a home router to forward a port, using UPnP, NAT-PMP or PCP.
package portmap

import (
	"context"
	"log/slog"
	"net/netip"
	"time"

	"github.com/libp2p/go-libp2p/p2p/net/nat"

	"redhen/provision/p2p/netaddr"
	"redhen/provision/p2p/pcp"
	"redhen/provision/sleep"
)

// Mapper is a client for a router that forwards ports on request (UPnP, NAT-PMP or PCP).
type Mapper interface {
	// AddMapping requests a mapping for the port and keeps renewing it. protocol is "tcp" or "udp".
	AddMapping(ctx context.Context, protocol string, port int) error
	// GetMapping returns the external address of the port. It returns false while the router
	// refuses the mapping.
	GetMapping(protocol string, port int) (netip.AddrPort, bool)
	Close() error
}

var (
	_ Mapper = (*nat.NAT)(nil)
	_ Mapper = (*pcp.Client)(nil)
	_ Mapper = multiMapper(nil)
)

// Status is the outcome of asking the router to forward the port.
type Status int

const (
	StatusNotRequested Status = iota // no request has been made, or none has finished
	StatusNoRouter                   // no router answers: UPnP, NAT-PMP and PCP are missing or disabled
	StatusRefused
	StatusMappedToPrivateAddr // mapped to a non-public address: there is another NAT upstream
	StatusMapped
)

// String returns a short description of the status.
func (s Status) String() string {
	return [...]string{"not asked", "silent", "refuses", "private", "passes"}[s]
}

const (
	discoveryTimeout    = 10 * time.Second // for discovering a router
	rediscoveryInterval = 5 * time.Minute  // delay before searching for a router again
	statusPollInterval  = 15 * time.Second // between checks of the mappings
)

// Manager keeps a port forwarded by the router.
type Manager struct {
	FindRouter func(context.Context) (Mapper, error) // discovers the router; usually [Discover]
	Port       int
	OnStatus   func(Status, []netip.AddrPort) // called repeatedly with the status and the mapped addresses
	Log        *slog.Logger
}

// Run maintains the mappings until ctx is done. It repeats discovery as needed, because routers
// appear, disappear and change their answers.
func (m Manager) Run(ctx context.Context) {
	for ctx.Err() == nil {
		discoverCtx, cancel := context.WithTimeout(ctx, discoveryTimeout)
		r, err := m.FindRouter(discoverCtx)
		cancel()
		if err != nil {
			m.OnStatus(StatusNoRouter, nil)
			_ = sleep.For(ctx, rediscoveryInterval)
			continue
		}
		m.maintainMappings(ctx, r)
		r.Close()
	}
}

// maintainMappings requests the port mappings from r and reports their status periodically. It
// returns when ctx is done or the machine's routes change. It also returns when the router has
// refused the mappings for rediscoveryInterval, so that the caller searches again in case the
// router has been replaced.
func (m Manager) maintainMappings(ctx context.Context, r Mapper) {
	for _, protocol := range []string{"udp", "tcp"} {
		if err := r.AddMapping(ctx, protocol, m.Port); err != nil {
			m.Log.Debug("port not mapped", "protocol", protocol, "err", err)
		}
	}
	for refusedFor := time.Duration(0); refusedFor < rediscoveryInterval; refusedFor += statusPollInterval {
		status, mapped := m.mappingStatus(r)
		m.OnStatus(status, mapped)
		if status != StatusRefused {
			refusedFor = 0
		}
		if sleep.For(ctx, statusPollInterval) != nil {
			return
		}
		if p, ok := r.(discoveredMapper); ok && p.hasRouteChanged() {
			return // the caller closes r, which releases all mappings
		}
	}
}

func (m Manager) mappingStatus(r Mapper) (status Status, mapped []netip.AddrPort) {
	status = StatusRefused
	for _, protocol := range []string{"udp", "tcp"} {
		a, ok := r.GetMapping(protocol, m.Port)
		a = netip.AddrPortFrom(a.Addr().Unmap(), a.Port())
		switch {
		case !ok || a.Port() == 0:
		case !netaddr.IsPublic(a.Addr()): // the mapping is unreachable from the internet
			status = max(status, StatusMappedToPrivateAddr)
		default:
			status = StatusMapped
			mapped = append(mapped, a)
		}
	}
	return status, mapped
}
