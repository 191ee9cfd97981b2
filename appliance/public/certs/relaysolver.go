package certs

import (
	"context"
	"sync"
	"time"

	"github.com/libdns/libdns"
	"github.com/mholt/acmez/v3/acme"

	"redhen/appliance/account/vault"
	"redhen/provision/sleep"
)

const (
	relayRetryTimeout  = 30 * time.Second
	relayRetryInterval = time.Second
	// resolverCacheTime is how long a resolver that counts in whole seconds may reuse an answer
	// whose TTL is zero.
	resolverCacheTime = time.Second
)

// relaySolver solves DNS-01 challenges for a name in a relay's zone. Unlike certmagic's solver, it
// sends no DNS queries. They are unnecessary, because a relay serves a record once it has accepted
// it, and they would make resolvers cache that a new name does not exist.
//
// The name and its wildcard share one TXT record name, and different boxes may order them. A lease
// lets only one of the challenges run at a time, so that the CA's resolver cannot answer the second
// with the result of its query for the first.
type relaySolver struct {
	order  Order
	vault  Vault
	leases sync.Map // challenge URL → *vault.Lease
}

func challengeRecords(c acme.Challenge) []libdns.Record {
	return []libdns.Record{libdns.RR{Type: "TXT", Name: "_acme-challenge", Data: c.DNS01KeyAuthorization()}}
}

// Present implements acmez.Solver.
func (s *relaySolver) Present(ctx context.Context, c acme.Challenge) error {
	lease, err := s.vault.AcquireLease(ctx, domainEntryName("certs/challenge", s.order.Domain))
	if err != nil {
		return err
	}
	err = retryRelayRequest(ctx, func(ctx context.Context) error {
		_, err := s.order.DNSProvider.AppendRecords(ctx, s.order.Domain+".", challengeRecords(c))
		return err
	})
	if err == nil {
		err = sleep.For(ctx, resolverCacheTime)
	}
	if err != nil {
		releaseLease(ctx, lease)
		return err
	}
	s.leases.Store(c.URL, lease)
	return nil
}

// CleanUp implements acmez.Solver.
func (s *relaySolver) CleanUp(ctx context.Context, c acme.Challenge) error {
	lease, ok := s.leases.LoadAndDelete(c.URL)
	if !ok {
		return nil
	}
	releaseLease(ctx, lease.(*vault.Lease))
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), relayRetryTimeout)
	defer cancel()
	_, err := s.order.DNSProvider.DeleteRecords(ctx, s.order.Domain+".", challengeRecords(c))
	return err
}

// retryRelayRequest repeats a request until it succeeds or relayRetryTimeout has passed. A box may
// start an order before it has connected to a new relay, and certmagic would wait a minute before
// its next attempt.
func retryRelayRequest(ctx context.Context, request func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, relayRetryTimeout)
	defer cancel()
	for {
		if err := request(ctx); err == nil || sleep.For(ctx, relayRetryInterval) != nil {
			return err
		}
	}
}
