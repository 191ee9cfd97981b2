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

// crowd has strangers who say nothing sensible come to a door, more than are told of.
func crowd(t *testing.T, at string) {
	t.Helper()
	for range 300 { // 200 that are turned away within a minute are a crowd
		c, err := net.Dial("tcp", at)
		if err != nil {
			continue // turned away at once
		}
		io.WriteString(c, "GET / HTTP/1.1\r\n\r\n")
		io.Copy(io.Discard, c)
		c.Close()
	}
}

// Rule: when strangers crowd the door of a relay, the diary of the circle says so, once.
func TestACrowdAtARelayIsInTheDiary(t *testing.T) {
	b := runBox(t, t.TempDir())
	b.found(t)
	if err := b.SetName(t.Context(), domain.Settings{Domain: "hens.test", Provider: domain.ByHand, Authority: "https://127.0.0.1:1/dir"}); err != nil {
		t.Fatal(err)
	}
	r, err := relay.Open(relay.Config{
		Dir: t.TempDir(), Listen: netip.MustParseAddr("127.0.0.1"), Circles: []ident.CircleID{b.Circle().Roster().Circle()},
		HTTPS: "127.0.0.1:0",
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
	name, port := r.Name()
	at := netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), uint16(port))
	b.host.UseRelays([]addrbook.Rented{{Box: name, At: at}}, b.circle.Chain)
	awaits(t, "the relay knows the name", func() bool { return r.Knows("hens.test") })
	door, _ := r.Visitors()
	crowd(t, door)
	want := fmt.Sprintf("Strangers crowded the rented relay at %s: 200 or more were turned away.", at)
	b.says(t, want)
	again := func(ctx context.Context, _ ident.BoxID, _ string) (p2p.Stream, error) { // as a relay would that began again
		near, far := net.Pipe()
		go b.hearFlood(ctx, name, pipe{far}) // ends with the stream
		return pipe{near}, nil
	}
	if err := ingress.Tell(t.Context(), again, b.id, ingress.Flood{Refused: 500}); err != nil {
		t.Error(err)
	}
	lines, err := b.watch.Diary(nil, 10)
	said := slices.DeleteFunc(lines, func(l status.Line) bool { return !strings.Contains(l.What, "rented relay") })
	if err != nil || len(said) != 1 {
		t.Errorf("the diary says so %d times: %+v, %v", len(said), said, err)
	}
}
