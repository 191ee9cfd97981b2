// Package dnsquery sends the DNS queries that package net cannot: those for CAA and SOA records, and
// those whose response code or referral matters.
package dnsquery

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/miekg/dns"
)

const (
	attempts       = 2
	attemptTimeout = 2 * time.Second
	maxUDPBytes    = 1232
)

// New returns a recursive query for the records of one type.
func New(name string, recordType uint16) *dns.Msg {
	return new(dns.Msg).SetQuestion(dns.Fqdn(name), recordType).SetEdns0(maxUDPBytes, false)
}

// Exchange sends a query to one server (host:port) over "udp" or "tcp". It repeats the query once if
// there is no response.
func Exchange(ctx context.Context, network, server string, query *dns.Msg) (reply *dns.Msg, err error) {
	client := dns.Client{Net: network, Timeout: attemptTimeout}
	for range attempts {
		if reply, _, err = client.ExchangeContext(ctx, query, server); err == nil {
			return reply, nil
		}
	}
	return nil, fmt.Errorf("query %s: %w", server, err)
}

// Servers lists DNS servers as host or host:port. An empty list means the system's resolvers.
type Servers []string

// Ask returns the response of the first server that responds, whatever its response code. It uses
// TCP if the UDP response is truncated.
func (s Servers) Ask(ctx context.Context, query *dns.Msg) (reply *dns.Msg, err error) {
	if len(s) == 0 {
		system, err := dns.ClientConfigFromFile("/etc/resolv.conf")
		if err != nil {
			return nil, fmt.Errorf("find DNS resolvers: %w", err)
		}
		s = system.Servers
	}
	err = errors.New("no DNS resolver is configured")
	for _, server := range s {
		if _, _, err := net.SplitHostPort(server); err != nil {
			server = net.JoinHostPort(server, "53")
		}
		if reply, err = Exchange(ctx, "udp", server, query); err == nil && reply.Truncated {
			reply, err = Exchange(ctx, "tcp", server, query)
		}
		if err == nil {
			return reply, nil
		}
	}
	return nil, err
}

// Filter returns the records of type T.
func Filter[T dns.RR](records []dns.RR) []T {
	var matches []T
	for _, record := range records {
		if match, ok := record.(T); ok {
			matches = append(matches, match)
		}
	}
	return matches
}
