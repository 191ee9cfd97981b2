package domain

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/libdns/libdns"

	"redhen/appliance/public/relay/relayapi"
)

var errNoAdmission = errors.New("domain: no relay has granted this name to the circle")

// relayProvider publishes records at the relays that serve the zone of a domain. It looks up the
// admission for each request, so it follows changes of the relay list.
type relayProvider struct {
	client       RelayClient
	domain       string
	admissionFor func(domain string) (relayapi.Admission, bool)
}

// Prepare checks that the circle holds a grant for the name.
func (p relayProvider) Prepare(_ context.Context, s *Settings) error {
	a, ok := p.admissionFor(p.domain)
	if !ok {
		return errNoAdmission
	}
	s.Zone = a.Grant.Zone
	return nil
}

// SetAddresses replaces all address records of the domain. The relays choose the TTL.
func (p relayProvider) SetAddresses(ctx context.Context, hosts []HostRecord, _ time.Duration) error {
	a, ok := p.admissionFor(p.domain)
	if !ok {
		return errNoAdmission
	}
	var records []relayapi.HostRecord
	for _, h := range hosts {
		if !h.isEmpty() {
			records = append(records, relayapi.HostRecord{Name: h.Name, Addrs: h.Addrs, RelayIPv4: h.RelayIPv4, RelayIPv6: h.RelayIPv6})
		}
	}
	return p.client.SetAddresses(ctx, a, records)
}

// UpdateCAA replaces all CAA records, because only the circle writes records at its label.
func (p relayProvider) UpdateCAA(ctx context.Context, _ string, values, _ []string) error {
	a, ok := p.admissionFor(p.domain)
	if !ok {
		return errNoAdmission
	}
	var records []relayapi.CAA
	for _, v := range values {
		records = append(records, relayapi.CAA{Tag: "issue", Value: v})
	}
	return p.client.SetCAA(ctx, a, records)
}

func (p relayProvider) ChallengeProvider() DNSChallengeProvider { return p }

// AppendRecords adds the TXT records of ACME challenges. A relay serves them when it returns.
func (p relayProvider) AppendRecords(ctx context.Context, zone string, records []libdns.Record) ([]libdns.Record, error) {
	return p.sendChallenges(ctx, zone, records, p.client.AddChallenge)
}

// DeleteRecords removes the TXT records of ACME challenges.
func (p relayProvider) DeleteRecords(ctx context.Context, zone string, records []libdns.Record) ([]libdns.Record, error) {
	return p.sendChallenges(ctx, zone, records, p.client.RemoveChallenge)
}

func (p relayProvider) sendChallenges(ctx context.Context, zone string, records []libdns.Record, send func(context.Context, relayapi.Admission, string, string) error) ([]libdns.Record, error) {
	a, ok := p.admissionFor(p.domain)
	if !ok {
		return nil, errNoAdmission
	}
	for i, record := range records {
		rr := record.RR()
		if err := send(ctx, a, strings.TrimSuffix(libdns.AbsoluteName(rr.Name, zone), "."), rr.Data); err != nil {
			return records[:i], err
		}
	}
	return records, nil
}
