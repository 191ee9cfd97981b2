// Package portmap asks the router of a home to pass a port through.
package portmap

import (
	"context"
	"log/slog"
	"net/netip"
	"time"

	"github.com/libp2p/go-libp2p/p2p/net/nat"

	"redhen/provision/p2p/netaddr"
	"redhen/provision/p2p/pcp"
)

// Mapper is a router that passes ports through when a box asks it to (UPnP, NAT-PMP, PCP).
type Mapper interface {
	// AddMapping asks for the port of the protocol, "tcp" or "udp", and keeps asking.
	AddMapping(ctx context.Context, protocol string, port int) error
	// GetMapping returns where the port is on the outside; false while the router refuses.
	GetMapping(protocol string, port int) (netip.AddrPort, bool)
	Close() error
}

var (
	_ Mapper = (*nat.NAT)(nil)
	_ Mapper = (*pcp.Client)(nil)
	_ Mapper = multiMapper(nil)
)

// Status is what the router answered when it was asked to pass our port through.
type Status int

const (
	StatusNotRequested Status = iota // or not yet
	StatusNoRouter                   // no router answers: it has no UPnP, NAT-PMP or PCP, or it is switched off
	StatusRefused
	StatusPrivateAddr // it passes the port, at an address that nobody outside can reach: another NAT is behind it
	StatusMapped
)

// String returns one word.
func (r Status) String() string {
	return [...]string{"not asked", "silent", "refuses", "private", "passes"}[r]
}

const (
	discoveryTimeout    = 10 * time.Second // to find a router
	rediscoveryInterval = 5 * time.Minute  // to look for one again
	statusPollInterval  = 15 * time.Second // at what it says
)

// Manager keeps a port passed through.
type Manager struct {
	FindRouter      func(context.Context) (Mapper, error) // nil = Find
	Port            int
	ExtraTCPPorts   []int                          // ports of other doors, TCP alone; what becomes of them is not told
	WantsExtraPorts func() bool                    // whether More are to be mapped at this moment; nil: never
	OnStatus        func(Status, []netip.AddrPort) // hears what the router says, again and again
	Log             *slog.Logger
}

// Run asks until ctx ends. Routers come, go, and change their mind.
func (k Manager) Run(ctx context.Context) {
	for ctx.Err() == nil {
		discoverCtx, cancel := context.WithTimeout(ctx, discoveryTimeout)
		r, err := k.FindRouter(discoverCtx)
		cancel()
		if err != nil {
			k.OnStatus(StatusNoRouter, nil)
			sleepCtx(ctx, rediscoveryInterval)
			continue
		}
		k.maintainMappings(ctx, r)
		r.Close()
	}
}

// staleMappingRemover is a Mapper that can remove mappings which an earlier run has left behind.
type staleMappingRemover interface {
	removeStaleMappings(ctx context.Context, ports []int) error
}

func (k Manager) wantsExtraPorts() bool { return k.WantsExtraPorts != nil && k.WantsExtraPorts() }

// maintainMappings returns when ctx ends, the box has moved, WantsExtraPorts has changed, or the router has refused for a while: there
// may be another one by then.
func (k Manager) maintainMappings(ctx context.Context, r Mapper) {
	for _, protocol := range []string{"udp", "tcp"} {
		if err := r.AddMapping(ctx, protocol, k.Port); err != nil {
			k.Log.Debug("port not mapped", "protocol", protocol, "err", err)
		}
	}
	if s, ok := r.(staleMappingRemover); ok && len(k.ExtraTCPPorts) > 0 {
		if err := s.removeStaleMappings(ctx, k.ExtraTCPPorts); err != nil {
			k.Log.Debug("old mappings not removed", "err", err)
		}
	}
	wantExtra := k.wantsExtraPorts()
	for i := 0; wantExtra && i < len(k.ExtraTCPPorts); i++ {
		if err := r.AddMapping(ctx, "tcp", k.ExtraTCPPorts[i]); err != nil {
			k.Log.Debug("port not mapped", "port", k.ExtraTCPPorts[i], "err", err)
		}
	}
	for refusedFor := time.Duration(0); refusedFor < rediscoveryInterval; refusedFor += statusPollInterval {
		status, mapped := k.mappingStatus(r)
		k.OnStatus(status, mapped)
		if status != StatusRefused {
			refusedFor = 0
		}
		if !sleepCtx(ctx, statusPollInterval) {
			return
		}
		if p, ok := r.(discoveredMapper); ok && p.routeChanged() || k.wantsExtraPorts() != wantExtra {
			return // closing r gives all ports back
		}
	}
}

func (k Manager) mappingStatus(r Mapper) (status Status, mapped []netip.AddrPort) {
	status = StatusRefused
	for _, protocol := range []string{"udp", "tcp"} {
		a, ok := r.GetMapping(protocol, k.Port)
		a = netip.AddrPortFrom(a.Addr().Unmap(), a.Port())
		switch {
		case !ok || a.Port() == 0:
		case !netaddr.IsPublic(a.Addr()): // it promises what it cannot keep
			status = max(status, StatusPrivateAddr)
		default:
			status = StatusMapped
			mapped = append(mapped, a)
		}
	}
	return status, mapped
}

// sleepCtx waits; it reports false when ctx ended first.
func sleepCtx(ctx context.Context, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-ctx.Done():
		return false
	}
}
