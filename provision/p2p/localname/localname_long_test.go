//go:build long

package localname

import (
	"context"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/pion/mdns/v2"
	"golang.org/x/net/ipv4"
)

func TestResponder_AnswersOverMulticast(t *testing.T) {
	if !runInNetworkNamespace(t) {
		return
	}
	ctx, cancel := context.WithCancel(t.Context())
	n := NewResponder(nil, "Oak Street")
	done := make(chan error, 1)
	go func() { done <- n.Run(ctx) }()
	defer func() {
		cancel()
		if err := <-done; err != nil {
			t.Errorf("run: %v", err)
		}
	}()
	l, err := listenMulticast("udp4", mdns.DefaultAddressIPv4)
	if err != nil {
		t.Fatal(err)
	}
	c, err := mdns.NewServer(ipv4.NewPacketConn(l), nil, mdns.WithLoggerFactory(discardLoggerFactory{}), mdns.WithQueryInterval(200*time.Millisecond))
	if err != nil {
		l.Close()
		t.Fatal(err)
	}
	defer c.Close()
	queryCtx, stop := context.WithTimeout(ctx, 30*time.Second)
	defer stop()
	_, addr, err := c.QueryAddr(queryCtx, "oak-street.local")
	if err != nil {
		t.Fatal("no answer: ", err)
	}
	own, _ := net.InterfaceAddrs()
	if !slices.ContainsFunc(own, func(a net.Addr) bool { return strings.HasPrefix(a.String(), addr.WithZone("").String()+"/") }) {
		t.Errorf("oak-street.local is %v, not an address of this machine", addr)
	}
}
