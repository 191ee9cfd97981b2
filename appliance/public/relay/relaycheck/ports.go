package relaycheck

import (
	"context"
	"crypto/rand"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/miekg/dns"

	"redhen/appliance/public/dnsquery"
	"redhen/appliance/public/ingress"
	"redhen/appliance/public/relay/relayapi"
)

const (
	probeTimeout      = 5 * time.Second
	quicProbeAttempts = 3
)

var errNotListening = errors.New("the relay does not listen on the port")

// service is a port of a relay and the way to test it.
type service struct {
	check   Check
	network string
	port    uint16
	probe   func(context.Context, netip.AddrPort) error
}

// services returns the ports that must be open. The relay has reported that it listens for HTTPS on
// the ports in listening.
func (c checker) services(relay relayapi.Relay, zone string, listening []uint16) []service {
	list := []service{{CheckPort, "tcp", relay.Port, probeTCP}, {CheckPort, "udp", relay.Port, probeQUIC}, {CheckPort, "tcp", c.httpPort, probeTCP}}
	for _, port := range c.httpsPorts {
		list = append(list, service{CheckPort, "tcp", port, func(ctx context.Context, addr netip.AddrPort) error {
			err := ingress.Probe(ctx, addr, relay.ID)
			if err != nil && !slices.Contains(listening, port) {
				return errNotListening
			}
			return err
		}})
	}
	if zone == "" {
		return list
	}
	return append(list, service{CheckDNSOverUDP, "udp", c.dnsPort, dnsProbe("udp", zone)}, service{CheckDNSOverTCP, "tcp", c.dnsPort, dnsProbe("tcp", zone)})
}

func (c checker) checkPorts(ctx context.Context, ip netip.Addr, services []service) Report {
	if !c.hasRoute(ip) {
		return Report{Finding{Check: CheckPort, Target: ip.String()}.with(NotChecked, "relaycheck.no-route", "family", family(ip))}
	}
	var tasks []task
	for _, s := range services {
		tasks = append(tasks, func(ctx context.Context) Report { return Report{s.checkAt(ctx, ip)} })
	}
	return runAll(ctx, tasks)
}

func (s service) checkAt(ctx context.Context, ip netip.Addr) Finding {
	addr := netip.AddrPortFrom(ip, s.port)
	f := Finding{Check: s.check, Target: addr.String(), Args: []any{"protocol", strings.ToUpper(s.network), "port", s.port, "address", ip, "family", family(ip)}}
	switch err := s.probe(ctx, addr); {
	case err == nil:
		return f.with(Passed, "relaycheck.port-ok")
	case errors.Is(err, errNotListening):
		return f.with(Failed, "relaycheck.not-listening")
	case errors.Is(err, ingress.ErrWrongServer):
		return f.with(Failed, "relaycheck.wrong-server")
	}
	return f.with(Failed, "relaycheck.port-closed")
}

// hasRoute reports whether ip is a remote address to which this machine can send. It sends nothing.
// A unique local IPv6 source does not count, because many routers assign one without IPv6 service.
func hasRoute(ip netip.Addr) bool {
	if !ip.IsGlobalUnicast() {
		return false
	}
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(ip, 53)))
	if err != nil {
		return false
	}
	defer conn.Close()
	source := conn.LocalAddr().(*net.UDPAddr).IP
	return source.IsGlobalUnicast() && (ip.Is4() || ip.IsPrivate() || !source.IsPrivate())
}

func family(ip netip.Addr) string {
	if ip.Is4() {
		return "IPv4"
	}
	return "IPv6"
}

func probeTCP(ctx context.Context, addr netip.AddrPort) error {
	dialer := net.Dialer{Timeout: probeTimeout}
	conn, err := dialer.DialContext(ctx, "tcp", addr.String())
	if err != nil {
		return err
	}
	return conn.Close()
}

// probeQUIC sends a packet with a reserved version, which a QUIC server answers with a Version
// Negotiation packet (RFC 9000 §6 and §15).
func probeQUIC(ctx context.Context, addr netip.AddrPort) error {
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(addr))
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	const connectionIDBytes = 8
	packet := make([]byte, 1200) // servers ignore shorter packets
	n := copy(packet, []byte{0xc0, 0x1a, 0x2a, 0x3a, 0x4a, connectionIDBytes})
	rand.Read(packet[n : n+connectionIDBytes])
	for range quicProbeAttempts {
		conn.SetDeadline(time.Now().Add(probeTimeout / quicProbeAttempts))
		if _, err = conn.Write(packet); err != nil {
			return err
		}
		if _, err = conn.Read(make([]byte, len(packet))); err == nil {
			return nil
		}
	}
	return err
}

// dnsProbe returns a probe that expects an authoritative answer for the zone.
func dnsProbe(network, zone string) func(context.Context, netip.AddrPort) error {
	return func(ctx context.Context, addr netip.AddrPort) error {
		query := dnsquery.New(zone, dns.TypeSOA)
		query.RecursionDesired = false
		reply, err := dnsquery.Exchange(ctx, network, addr.String(), query)
		if err == nil && !reply.Truncated && (!reply.Authoritative || len(reply.Answer) == 0) {
			return ingress.ErrWrongServer
		}
		return err
	}
}
