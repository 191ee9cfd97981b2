package domain

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/wire"
)

// ProbeProtocol is that by which boxes ask others to knock from where they are.
const ProbeProtocol = "/redhen/knock/1"

const (
	probeRequestTimeout = 8 * time.Second
	maxConcurrentProbes = 8 // knocks for others at a time
)

type probeRequest struct {
	Box ident.BoxID `cbor:"1,keyasint"`
	IP  string      `cbor:"2,keyasint"` // an address, without port
}

type probeResponse struct {
	Reachable bool `cbor:"1,keyasint"`
}

// probeLimiter bounds what others can make us do at a time.
type probeLimiter struct {
	mu     sync.Mutex
	active int
}

func (s *probeLimiter) tryAdd(n int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.active+n > maxConcurrentProbes {
		return false
	}
	s.active += n
	return true
}

// requestProbe has another box knock.
func (d *Manager) requestProbe(ctx context.Context, member ident.BoxID, target endpoint) (reachable bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, probeRequestTimeout)
	defer cancel()
	s, err := d.cfg.OpenStream(ctx, member, ProbeProtocol)
	if err != nil {
		return false, err
	}
	defer s.Reset()
	s.SetDeadline(time.Now().Add(probeRequestTimeout))
	var resp probeResponse
	if err = wire.Write(s, probeRequest{target.box, target.ip.String()}); err == nil {
		err = wire.Read(s, 16, &resp)
	}
	if err != nil {
		return false, fmt.Errorf("ask %s to knock: %w", member.Short(), err)
	}
	return resp.Reachable, nil
}

// HandleProbeRequest knocks for another box: only at addresses that the box in question itself has
// told, or at a relay that we know, and only at the port of public doors.
func (d *Manager) HandleProbeRequest(ctx context.Context, _ ident.BoxID, s p2p.Stream) {
	s.SetDeadline(time.Now().Add(probeRequestTimeout))
	var q probeRequest
	if err := wire.Read(s, 512, &q); err != nil || !d.peerProbes.tryAdd(1) {
		s.Reset()
		return
	}
	defer d.peerProbes.tryAdd(-1)
	ip, err := netip.ParseAddr(q.IP)
	if err != nil || !d.isProbeAllowed(q.Box, ip) {
		s.Reset()
		return
	}
	wire.Write(s, probeResponse{d.cfg.Probe(ctx, netip.AddrPortFrom(ip, d.cfg.HTTPSPort), q.Box) == nil})
}

func (d *Manager) isProbeAllowed(box ident.BoxID, ip netip.Addr) bool {
	for _, r := range d.cfg.Relays() {
		if r.Box == box && r.Addr.Addr().Unmap() == ip {
			return true
		}
	}
	return d.cfg.Roster().IsActive(box) && slices.Contains(d.candidateAddrs(box), ip)
}
