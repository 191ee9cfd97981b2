// Package localname derives DNS labels from the names of boxes and houses, and answers and sends
// mDNS queries for those labels on the local network.
package localname

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/pion/logging"
	"github.com/pion/mdns/v2"
	"golang.org/x/net/dns/dnsmessage"
	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"

	"redhen/provision/sleep"
)

// AnyBoxLabel is the mDNS label that every box answers to, whatever its name.
const AnyBoxLabel = "redhen"

// Responder answers mDNS queries for NAME.local on the local network (RFC 6762). If the network has
// no multicast, it does nothing and retries later.
type Responder struct {
	log *slog.Logger

	mu      sync.Mutex
	labels  []string
	changed chan struct{} // capacity 1
}

// NewResponder creates a responder for the given names. A nil logger disables logging.
func NewResponder(log *slog.Logger, names ...string) *Responder {
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	n := &Responder{log: log, changed: make(chan struct{}, 1)}
	n.SetNames(names...)
	return n
}

// SetNames replaces the host names for which the responder answers mDNS queries. Each name is
// converted with [DNSLabel].
func (r *Responder) SetNames(names ...string) {
	var labels []string
	for _, name := range names {
		if l := DNSLabel(name); l != "" {
			labels = append(labels, l)
		}
	}
	slices.Sort(labels)
	r.mu.Lock()
	r.labels = slices.Compact(labels)
	r.mu.Unlock()
	sleep.Wake(r.changed)
}

// Labels returns the labels that the responder answers for, without the ".local" suffix.
func (r *Responder) Labels() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.labels)
}

// Run answers queries until ctx is done, and then returns nil. It restarts the mDNS server when the
// names or the machine's addresses change.
func (r *Responder) Run(ctx context.Context) error {
	errorLogged := false
	for ctx.Err() == nil {
		network := AddrFingerprint()
		server, err := r.startServer()
		if err != nil && !errorLogged {
			r.log.Info("cannot serve local host names on this network", "err", err)
		}
		errorLogged = err != nil
		r.waitForChange(ctx, network, err != nil)
		if server != nil {
			server.Close()
		}
	}
	return nil
}

// waitForChange blocks until the responder's names change, the machine's addresses change, or ctx
// is done. network is the earlier result of [AddrFingerprint] to compare with. If retry is set, it
// also returns after multicastRetryDelay.
func (r *Responder) waitForChange(ctx context.Context, network string, retry bool) {
	for i := 0; AddrFingerprint() == network && !(retry && i*int(AddrPollInterval) >= int(multicastRetryDelay)); i++ {
		t := time.NewTimer(AddrPollInterval)
		select {
		case <-ctx.Done():
			t.Stop()
			return
		case <-r.changed:
			t.Stop()
			return
		case <-t.C:
		}
	}
}

// startServer starts an mDNS server for the current names on the current interfaces. Either IPv4 or
// IPv6 may be unavailable.
func (r *Responder) startServer() (*mdns.Conn, error) {
	labels := r.Labels()
	if len(labels) == 0 {
		return nil, nil
	}
	for i := range labels {
		labels[i] += ".local"
	}
	v4, err4 := listenMulticast("udp4", mdns.DefaultAddressIPv4)
	v6, err6 := listenMulticast("udp6", mdns.DefaultAddressIPv6)
	if v4 == nil && v6 == nil {
		return nil, errors.Join(err4, err6)
	}
	var p4 *ipv4.PacketConn
	var p6 *ipv6.PacketConn
	if v4 != nil {
		p4 = ipv4.NewPacketConn(v4)
	}
	if v6 != nil {
		p6 = ipv6.NewPacketConn(v6)
	}
	c, err := mdns.NewServer(p4, p6, mdns.WithName("redhen"), mdns.WithLocalNames(labels...),
		mdns.WithRecordTypes(dnsmessage.TypeA, dnsmessage.TypeAAAA),
		mdns.WithLoggerFactory(discardLoggerFactory{}))
	if err != nil {
		for _, l := range []*net.UDPConn{v4, v6} {
			if l != nil {
				l.Close()
			}
		}
		return nil, fmt.Errorf("serve local host names: %w", err)
	}
	return c, nil
}

func listenMulticast(network, addr string) (*net.UDPConn, error) {
	a, err := net.ResolveUDPAddr(network, addr)
	if err != nil {
		return nil, err
	}
	return net.ListenUDP(network, a)
}

// AddrPollInterval is how often the machine's addresses are checked for changes.
const AddrPollInterval = 10 * time.Second

const multicastRetryDelay = time.Minute // applies if the network has no multicast

// AddrFingerprint returns a string that lists the machine's addresses and the indexes of their
// interfaces, which change when a driver is reloaded. Callers compare results to detect changes.
func AddrFingerprint() string {
	interfaces, _ := net.Interfaces() // an error leaves the list empty
	var out []string
	for _, i := range interfaces {
		addrs, _ := i.Addrs() // an interface that has just disappeared has no addresses
		for _, a := range addrs {
			out = append(out, fmt.Sprint(a, "%", i.Index))
		}
	}
	slices.Sort(out)
	return strings.Join(out, " ")
}

// discardLoggerFactory suppresses the log output of the pion mDNS library. [Responder.Run] logs the
// errors that matter.
type discardLoggerFactory struct{}

// NewLogger returns a logger that discards its output.
func (discardLoggerFactory) NewLogger(string) logging.LeveledLogger {
	return &logging.DefaultLeveledLogger{}
}
