package domain

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p/addrbook"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/sleep"
	"redhen/provision/wire"
)

// ProbeProtocol is the stream protocol by which a box asks a peer to probe a public address from
// the peer's own network.
const ProbeProtocol = "/redhen/knock/1"

const (
	probeRequestTimeout       = 8 * time.Second
	maxConcurrentPeerRequests = 64
	maxMemberWitnesses        = 3                      // boxes that probe one endpoint
	witnessStagger            = 300 * time.Millisecond // head start of each witness over the next
)

// probeRequest asks a peer whether the public listener of Box is reachable at IP.
type probeRequest struct {
	Box ident.BoxID `cbor:"1,keyasint"`
	IP  string      `cbor:"2,keyasint"` // without a port
	// Port is omitted for DefaultPort, because older releases reject the field.
	Port uint16 `cbor:"3,keyasint,omitempty"`
}

type probeResponse struct {
	Reachable bool `cbor:"1,keyasint"`
}

// witness is a box or relay that can probe an endpoint from outside the endpoint's network.
type witness struct {
	name  string                                            // of the house or relay
	probe func(context.Context) (reachable bool, err error) // an error means that there is no result
}

// probeFromOutside asks witnesses to probe an endpoint until one of them reaches it. Their probes
// overlap, so an address that drops packets costs about one timeout.
func (m *Manager) probeFromOutside(ctx context.Context, target endpoint, relays []knownRelay) probeResult {
	ctx, cancel := context.WithTimeout(ctx, probeRequestTimeout)
	defer cancel()
	result := probeResult{endpoint: target, Result: NotChecked}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for i, w := range append(m.memberWitnesses(target), m.relayWitnesses(target, relays)...) {
		wg.Go(func() {
			if sleep.For(ctx, time.Duration(i)*witnessStagger) != nil {
				return
			}
			reachable, err := w.probe(ctx)
			mu.Lock()
			defer mu.Unlock()
			if err == nil && result.Result != Reachable {
				result.Result, result.By, result.At = resultOf(reachable), w.name, m.cfg.Now()
			}
			if reachable {
				cancel()
			}
		})
	}
	wg.Wait()
	return result
}

func resultOf(reachable bool) Result {
	if reachable {
		return Reachable
	}
	return Unreachable
}

func (m *Manager) memberWitnesses(target endpoint) (list []witness) {
	for _, box := range m.connectedBoxes() {
		if len(list) < maxMemberWitnesses && m.canWitness(box, target) {
			list = append(list, witness{m.houseOf(box).Name, func(ctx context.Context) (bool, error) {
				return m.requestProbe(ctx, box, target)
			}})
		}
	}
	return list
}

// relayWitnesses returns the relays that can probe a box. A relay itself declines an address family
// that it lacks.
func (m *Manager) relayWitnesses(target endpoint, relays []knownRelay) (list []witness) {
	if !m.cfg.Roster().IsActive(target.Box) {
		return nil
	}
	for _, r := range relays {
		if r.Connected && !m.isOnNetworkOf(target.Box, r.Addrs...) {
			list = append(list, witness{r.Name, func(ctx context.Context) (bool, error) {
				return m.cfg.RelayClient.Probe(ctx, addrbook.RentedRelay{Box: r.ID, Addr: r.dialAddr}, target.Box, target.Addr)
			}})
		}
	}
	return list
}

// canWitness reports whether a probe from box shows what a visitor would see. The box must have the
// address family, and be in another house and on another network than the target. Every visitor of
// a loopback address is on the same machine, so any box can judge such an address.
func (m *Manager) canWitness(box ident.BoxID, target endpoint) bool {
	ip, own := target.Addr.Addr(), m.candidateAddrs(box)
	switch {
	case ip.IsLoopback():
		return true
	case m.houseOf(box).ID == m.houseOf(target.Box).ID, m.isOnNetworkOf(target.Box, own...), m.isOnNetworkOf(box, ip):
		return false
	case ip.Is6():
		return slices.ContainsFunc(own, func(a netip.Addr) bool { return a.Is6() && !a.IsLoopback() })
	}
	return slices.ContainsFunc(m.cfg.BoxAddrs(box), func(a netip.AddrPort) bool { return a.Addr().Unmap().Is4() })
}

// isOnNetworkOf reports whether one of addrs is the public IPv4 address of a box, or is in its
// public IPv6 /64.
func (m *Manager) isOnNetworkOf(box ident.BoxID, addrs ...netip.Addr) bool {
	for _, own := range m.candidateAddrs(box) {
		network := netip.PrefixFrom(own, min(own.BitLen(), 64))
		if !own.IsLoopback() && slices.ContainsFunc(addrs, network.Contains) {
			return true
		}
	}
	return false
}

// requestProbe asks a box, which may be this one, whether it can reach an endpoint.
func (m *Manager) requestProbe(ctx context.Context, member ident.BoxID, target endpoint) (reachable bool, err error) {
	if member == m.cfg.Self {
		return m.cfg.ProbeListener(ctx, target.Addr, target.Box) == nil, nil
	}
	s, err := m.cfg.OpenStream(ctx, member, ProbeProtocol)
	if err != nil {
		return false, err
	}
	defer s.Reset()
	defer context.AfterFunc(ctx, func() { s.Reset() })()
	var resp probeResponse
	if err = wire.Write(s, probeRequest{target.Box, target.Addr.Addr().String(), omitDefaultPort(target.Addr.Port())}); err == nil {
		err = wire.Read(s, 16, &resp)
	}
	if err != nil {
		return false, fmt.Errorf("request probe from %s: %w", member.Short(), err)
	}
	return resp.Reachable, nil
}

// HandleProbeRequest serves a probe request from another box. It probes only the ports of the
// public listeners, and only at addresses that the target box itself has announced or that belong
// to a known relay.
func (m *Manager) HandleProbeRequest(ctx context.Context, _ ident.BoxID, s p2papi.Stream) {
	s.SetDeadline(time.Now().Add(probeRequestTimeout))
	var q probeRequest
	if err := wire.Read(s, 512, &q); err != nil || !m.peerRequests.TryAcquire(1) {
		s.Reset()
		return
	}
	defer m.peerRequests.Release(1)
	ip, err := netip.ParseAddr(q.IP)
	port := cmp.Or(q.Port, DefaultPort)
	if err != nil || !isWebPort(port) || !m.isProbeAllowed(q.Box, ip) {
		s.Reset()
		return
	}
	wire.Write(s, probeResponse{m.cfg.ProbeListener(ctx, netip.AddrPortFrom(ip, port), q.Box) == nil})
}

func (m *Manager) isProbeAllowed(box ident.BoxID, ip netip.Addr) bool {
	if m.cfg.Roster().IsActive(box) {
		return slices.Contains(m.candidateAddrs(box), ip)
	}
	return slices.ContainsFunc(m.knownRelays(), func(r knownRelay) bool { return r.ID == box && slices.Contains(r.Addrs, ip) })
}
