package appliance

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"redhen/appliance/health/status"
	"redhen/appliance/public/domain"
	"redhen/appliance/public/ingress"
	"redhen/appliance/public/relay"
	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/p2p/addrbook"
)

// floodListener has strangers who say nothing sensible come to a door, more than are told of.
func floodListener(t *testing.T, addr string) {
	t.Helper()
	for range 300 { // 200 that are turned away within a minute are a crowd
		c, err := net.Dial("tcp", addr)
		if err != nil {
			continue // turned away at once
		}
		io.WriteString(c, "GET / HTTP/1.1\r\n\r\n")
		io.Copy(io.Discard, c)
		c.Close()
	}
}

// Rule: when strangers crowd the door of a relay, the diary of the circle says so, once.
func TestEventLog_RecordsRelayFloodOnce(t *testing.T) {
	b := startBox(t, t.TempDir())
	b.createCircle(t)
	if err := b.SetPublicName(t.Context(), domain.Settings{Domain: "hens.test", Provider: domain.ProviderManual, ACMEDirectoryURL: "https://127.0.0.1:1/dir"}); err != nil {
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
	b.host.SetRentedRelays([]addrbook.RentedRelay{{Box: name, Addr: at}}, b.circle.EncodedRosterChain)
	waitUntil(t, "the relay knows the name", func() bool { return r.ServesHost("hens.test") })
	relayAddr, _ := r.VisitorAddr()
	floodListener(t, relayAddr)
	want := fmt.Sprintf("Strangers crowded the rented relay at %s: 200 or more were turned away.", at)
	b.waitForEvent(t, want)
	openStream := func(ctx context.Context, _ ident.BoxID, _ string) (p2p.Stream, error) { // as a relay would that began again
		near, far := net.Pipe()
		go b.handleRelayFloodReport(ctx, name, pipeStream{far}) // ends with the stream
		return pipeStream{near}, nil
	}
	if err := ingress.SendFloodReport(t.Context(), openStream, b.id, ingress.FloodReport{Refused: 500}); err != nil {
		t.Error(err)
	}
	lines, err := b.statusMonitor.EventLog(nil, 10)
	events := slices.DeleteFunc(lines, func(l status.EventLine) bool { return !strings.Contains(l.Description, "rented relay") })
	if err != nil || len(events) != 1 {
		t.Errorf("the diary says so %d times: %+v, %v", len(events), events, err)
	}
}
