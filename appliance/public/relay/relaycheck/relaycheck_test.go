package relaycheck

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"redhen/appliance/i18n"
	"redhen/appliance/public/ingress"
	"redhen/appliance/public/relay/dnszone"
	"redhen/appliance/public/relay/relayapi"
	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/testtier/testkit"
)

func must[T any](value T, err error) T { return testkit.Value(value, err) }

func portOf(addr net.Addr) uint16 { return netip.MustParseAddrPort(addr.String()).Port() }

func runUntilCleanup(t *testing.T, run func(context.Context) error) {
	done := make(chan error)
	go func() { done <- run(t.Context()) }()
	t.Cleanup(func() { <-done })
}

// serveRecords starts a DNS server that acts as a resolver for recursive queries, and otherwise as
// the parent zone. A referral has its NS records in the authority section and is not authoritative
// (RFC 1034 §4.3.2, step 3b).
func serveRecords(t *testing.T, records []string) net.Addr {
	conn := must(net.ListenPacket("udp", "127.0.0.1:0"))
	t.Cleanup(func() { conn.Close() })
	go dns.ActivateAndServe(nil, conn, dns.HandlerFunc(func(w dns.ResponseWriter, query *dns.Msg) {
		reply, q := new(dns.Msg).SetReply(query), query.Question[0]
		for _, text := range records {
			r := must(dns.NewRR(text))
			if h := r.Header(); h.Name == q.Name && (h.Rrtype == q.Qtype || h.Rrtype == dns.TypeCNAME) {
				reply.Answer = append(reply.Answer, r)
			}
		}
		if !query.RecursionDesired {
			reply.Answer, reply.Ns, reply.Authoritative = nil, reply.Answer, len(reply.Answer) == 0
		}
		w.WriteMsg(reply)
	}))
	return conn.LocalAddr()
}

// fixture is a correctly configured relay on loopback, made of the relay's real listeners.
type fixture struct {
	checker
	offer   relayapi.Offer
	records []string
}

func newFixture(t *testing.T) *fixture {
	key, ip := must(ident.NewKey(nil)), netip.MustParseAddr("127.0.0.1")
	host := must(p2p.New(p2p.Config{Key: key, ListenIP: ip}))
	t.Cleanup(func() { host.Close() })
	zone := must(dnszone.Listen(dnszone.Config{Zone: "eggs.farm.test", Addr: "127.0.0.1:0", NameServers: func() []string { return nil }}))
	runUntilCleanup(t, zone.Run)
	web := must(net.Listen("tcp", "127.0.0.1:0"))
	proxy := must(ingress.NewProxy(ingress.Config{BoxKey: key, OpenStream: host.Open, RouteForHost: func(string) ingress.Route { return ingress.Route{} }}))
	runUntilCleanup(t, func(ctx context.Context) error { return proxy.Serve(ctx, web) })
	ports := []uint16{portOf(web.Addr())}
	return &fixture{
		checker{dnsPort: zone.Addrs()[0].Port(), httpPort: ports[0], httpsPorts: ports, hasRoute: netip.Addr.IsLoopback},
		relayapi.Offer{Zone: "eggs.farm.test", Ports: ports, Relays: []relayapi.Relay{{ID: key.BoxID(), Host: "relay.test", Addrs: []netip.Addr{ip}, Port: uint16(host.Port())}}},
		[]string{"test. NS ns.test.", "ns.test. A 127.0.0.1", "relay.test. A 127.0.0.1", "eggs.farm.test. NS Relay.test.", `eggs.farm.test. CAA 0 issue ";"`},
	}
}

func TestCheckOffer_NamesExactlyTheProblem(t *testing.T) {
	const closedPort = 0 // nothing can listen on port 0
	add := func(record string) func(*fixture) {
		return func(f *fixture) { f.records = append(f.records, record) }
	}
	remove := func(prefix string) func(*fixture) {
		return func(f *fixture) {
			f.records = slices.DeleteFunc(f.records, func(r string) bool { return strings.HasPrefix(r, prefix) })
		}
	}
	for name, c := range map[string]struct {
		change         func(*fixture)
		ok             bool
		codes, mention string
	}{
		"correct":        {func(*fixture) {}, true, "", ""},
		"no zone":        {func(f *fixture) { f.offer.Zone, f.dnsPort = "", closedPort }, true, "", ""},
		"DNS64":          {add("relay.test. AAAA 64:ff9b::7f00:1"), true, "", ""},
		"no NS":          {remove("eggs.farm.test. NS"), false, "record-missing caa-skipped", "eggs.farm.test. NS relay.test."},
		"stale NS":       {add("eggs.farm.test. NS old.test."), false, "record-extra caa-skipped", "NS old.test."},
		"no A":           {remove("relay.test."), false, "record-missing caa-skipped", "relay.test. A 127.0.0.1"},
		"alias":          {add("relay.test. CNAME other.test."), false, "host-alias caa-skipped", "CNAME"},
		"DNSSEC":         {add("eggs.farm.test. DS 1 13 2 abcd"), false, "dnssec", "DS"},
		"inherited CAA":  {remove("eggs.farm.test. CAA"), true, "caa-hidden", "CAA"},
		"parent unknown": {remove("ns.test."), true, "lookup-failed", "eggs.farm.test"},
		"DNS closed":     {func(f *fixture) { f.dnsPort = closedPort }, false, "port-closed port-closed caa-skipped", "UDP port 0 for IPv4"},
		"p2p closed":     {func(f *fixture) { f.offer.Relays[0].Port = closedPort }, false, "port-closed port-closed", "UDP port 0"},
		"HTTPS closed":   {func(f *fixture) { f.httpsPorts[0] = closedPort }, false, "port-closed", "TCP port 0"},
		"HTTPS unbound":  {func(f *fixture) { f.httpsPorts = []uint16{closedPort} }, false, "not-listening", "port 0"},
		"another server": {func(f *fixture) { f.offer.Relays[0].ID = must(ident.NewKey(nil)).BoxID() }, false, "wrong-server", "127.0.0.1"},
		"no IPv6 here": {func(f *fixture) {
			add("relay.test. AAAA 2001:db8::1")(f)
			f.offer.Relays[0].Addrs = append(f.offer.Relays[0].Addrs, netip.MustParseAddr("2001:db8::1"))
		}, true, "no-route", "IPv6"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			c.change(f)
			server := serveRecords(t, f.records)
			f.resolvers, f.parentPort = []string{server.String()}, portOf(server)
			report := f.checkOffer(t.Context(), f.offer)
			var codes []string
			var text string
			for _, problem := range report.Problems() {
				codes, text = append(codes, problem.Code()), text+problem.Sentence(i18n.English())+"\n"
			}
			if strings.Join(codes, " ") != c.codes || report.OK() != c.ok || !strings.Contains(text, c.mention) {
				t.Errorf("got %q (OK: %t), want %q with %q:\n%s", codes, report.OK(), c.codes, c.mention, text)
			}
			for _, finding := range report {
				if s := finding.Sentence(i18n.English()); s == finding.Key || strings.Contains(s, "{") {
					t.Errorf("incomplete message %q", s)
				}
			}
		})
	}
}
