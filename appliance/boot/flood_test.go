package boot

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"testing"

	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/health/eventlog"
	"redhen/appliance/public/domain"
	"redhen/appliance/public/ingress"
	"redhen/appliance/public/relay"
	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/p2p/addrbook"
)

// floodListener opens enough connections that send invalid data to addr to trigger a flood report.
func floodListener(t *testing.T, addr string) {
	t.Helper()
	for range 300 { // 200 refused connections within a minute count as a flood
		c, err := net.Dial("tcp", addr)
		if err != nil {
			continue // refused at once
		}
		io.WriteString(c, "GET / HTTP/1.1\r\n\r\n")
		io.Copy(io.Discard, c)
		c.Close()
	}
}

// When a relay is flooded with connections, the circle's event log records that once.
func TestEventLog_RecordsRelayFloodOnce(t *testing.T) {
	b := startBox(t, t.TempDir())
	b.createCircle(t)
	if err := b.core.Gateway.SetPublicName(t.Context(), domain.Settings{Domain: "hens.test", DNSProvider: domain.ProviderManual, ACMEDirectoryURL: "https://127.0.0.1:1/dir"}); err != nil {
		t.Fatal(err)
	}
	r, err := relay.Open(relay.Config{
		StateDir: t.TempDir(), ListenIP: netip.MustParseAddr("127.0.0.1"), AllowedCircles: []ident.CircleID{b.Circle().Roster().Circle()},
		HTTPSAddr: "127.0.0.1:0",
	})
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() { done <- r.Run(t.Context()) }()
	t.Cleanup(func() {
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	name, port := r.IDAndPort()
	at := netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), uint16(port))
	b.core.Host.SetRentedRelays([]addrbook.RentedRelay{{Box: name, Addr: at}}, b.core.Circle.EncodedRosterChain)
	waitUntil(t, "the relay knows the name", func() bool { return r.ServesHost("hens.test") })
	relayAddr, _ := r.VisitorAddr()
	floodListener(t, relayAddr)
	want := fmt.Sprintf("The relay server at %s received too many connections from the internet and blocked at least 200 of them.", at)
	b.waitForEvent(t, want)
	openStream := func(ctx context.Context, _ ident.BoxID, _ string) (p2p.Stream, error) { // simulates a relay that has restarted and reports again
		near, far := net.Pipe()
		go b.core.Gateway.HandleRelayFloodReport(ctx, name, pipeStream{far}) // ends when the stream does
		return pipeStream{near}, nil
	}
	if err := ingress.SendFloodReport(t.Context(), openStream, b.core.BoxID, ingress.FloodReport{RefusedCount: 500}); err != nil {
		t.Error(err)
	}
	lines, err := b.core.Status.EventLog(nil, 10)
	events := slices.DeleteFunc(lines, func(l eventlog.Line) bool { return !pagetest.Contains(l.Description, "@eventlog.relay-flood") })
	if err != nil || len(events) != 1 {
		t.Errorf("the diary says so %d times: %+v, %v", len(events), events, err)
	}
}
