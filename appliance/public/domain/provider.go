package domain

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"time"

	"github.com/libdns/desec"
	"github.com/libdns/libdns"
	"github.com/libdns/rfc2136"
	"github.com/miekg/dns"
)

var (
	// ErrTokenRejected means that the provider rejects the token or key.
	ErrTokenRejected = errors.New("domain: the provider refuses the token")
	// ErrDomainUnavailable means that the provider does not grant the domain to this account.
	ErrDomainUnavailable = errors.New("domain: the name is not available")
	// ErrCreateNotPermitted means that the token may manage existing domains but may not create a
	// new one.
	ErrCreateNotPermitted = errors.New("domain: the token is not permitted to create domains")
	// errClocksDiffer means that a name server accepts the TSIG key, but not the time of the signature.
	errClocksDiffer = errors.New("domain: the clocks of the box and the name server differ")
)

// RateLimitError means that the provider has asked for a pause before the next request.
type RateLimitError struct{ RetryAfter time.Duration }

// Error returns a message that includes the requested delay.
func (e *RateLimitError) Error() string {
	return fmt.Sprintf("domain: the provider asks to retry after %v", e.RetryAfter)
}

// HostRecord is a host name with all of its addresses. A record with only a name means that the
// name has no address records.
type HostRecord struct {
	Name  string // fully qualified, without the trailing dot
	Addrs []netip.Addr
	// RelayIPv4 and RelayIPv6 add the relay's addresses of that family. Only [ProviderRelay]
	// receives them, because each of its relays answers with its own addresses.
	RelayIPv4, RelayIPv6 bool
}

// DNSProvider manages the DNS records of a domain.
type DNSProvider interface {
	// Prepare checks that the provider accepts the credentials for the domain, and registers the
	// domain if the provider offers it for free. It fills in the settings that the provider
	// dictates.
	Prepare(ctx context.Context, s *Settings) error
	// SetAddresses replaces all address records of the hosts, of which the first matters most.
	// An error either wraps [ErrTokenRejected] or describes why the provider was not updated.
	SetAddresses(ctx context.Context, hosts []HostRecord, ttl time.Duration) error
	// UpdateCAA gives the domain a CAA issue record for each of values, and deletes those for the
	// obsolete values. It keeps the CAA records that others have written.
	UpdateCAA(ctx context.Context, domain string, values, obsolete []string) error
	// ChallengeProvider returns the client that creates the records for ACME DNS-01 challenges. It
	// returns nil if the provider cannot do that.
	ChallengeProvider() DNSChallengeProvider
}

// DNSChallengeProvider is the part of a DNS provider that package certs needs for DNS-01
// challenges.
type DNSChallengeProvider interface {
	libdns.RecordAppender
	libdns.RecordDeleter
}

// ChallengeProvider returns the client that creates the records for the ACME DNS-01 challenges of a
// current or former name. It returns nil if the name's provider cannot do that.
func (m *Manager) ChallengeProvider(s Settings) DNSChallengeProvider {
	return m.cfg.NewProvider(s).ChallengeProvider()
}

// newProvider returns the provider that the settings select.
func (m *Manager) newProvider(s Settings) DNSProvider {
	if p, ok := ProviderByID(s.DNSProvider); ok {
		return p.connect(m, s)
	}
	switch s.DNSProvider {
	case ProviderRelay:
		return relayProvider{m.cfg.RelayClient, s.Domain, m.admissionFor}
	case ProviderRFC2136:
		return &rfc2136Provider{s}
	}
	return manualProvider{}
}

// manualProvider is the provider for records that are managed manually. Its methods do nothing.
type manualProvider struct{}

func (manualProvider) Prepare(context.Context, *Settings) error                        { return nil }
func (manualProvider) SetAddresses(context.Context, []HostRecord, time.Duration) error { return nil }
func (manualProvider) UpdateCAA(context.Context, string, []string, []string) error     { return nil }
func (manualProvider) ChallengeProvider() DNSChallengeProvider                         { return nil }

// rfc2136Provider is a name server that accepts TSIG-signed dynamic updates (RFC 2136, RFC 8945).
type rfc2136Provider struct{ settings Settings }

// Prepare tests the TSIG key by deleting a DNS record that does not exist. That changes nothing,
// but needs the same permission as all later updates.
func (p *rfc2136Provider) Prepare(ctx context.Context, _ *Settings) error {
	return p.SetAddresses(ctx, []HostRecord{{Name: "redhen-was-here." + p.settings.Domain}}, time.Minute)
}

func (p *rfc2136Provider) SetAddresses(ctx context.Context, hosts []HostRecord, ttl time.Duration) error {
	msg := new(dns.Msg)
	msg.SetUpdate(dns.Fqdn(p.settings.Zone))
	for _, h := range hosts {
		name := dns.Fqdn(h.Name)
		msg.RemoveRRset([]dns.RR{
			&dns.A{Hdr: dns.RR_Header{Name: name, Rrtype: dns.TypeA}},
			&dns.AAAA{Hdr: dns.RR_Header{Name: name, Rrtype: dns.TypeAAAA}},
		})
		var rrs []dns.RR
		for _, a := range h.Addrs {
			hdr := dns.RR_Header{Name: name, Class: dns.ClassINET, Ttl: uint32(ttl / time.Second)}
			if a.Is4() {
				hdr.Rrtype = dns.TypeA
				rrs = append(rrs, &dns.A{Hdr: hdr, A: net.IP(a.AsSlice())})
			} else {
				hdr.Rrtype = dns.TypeAAAA
				rrs = append(rrs, &dns.AAAA{Hdr: hdr, AAAA: net.IP(a.AsSlice())})
			}
		}
		if len(rrs) > 0 {
			msg.Insert(rrs)
		}
	}
	return p.sendUpdate(ctx, msg)
}

func (p *rfc2136Provider) UpdateCAA(ctx context.Context, domain string, values, obsolete []string) error {
	header := dns.RR_Header{Name: dns.Fqdn(domain), Rrtype: dns.TypeCAA, Ttl: uint32(p.settings.recordTTL() / time.Second)}
	msg := new(dns.Msg)
	msg.SetUpdate(dns.Fqdn(p.settings.Zone))
	for _, v := range obsolete {
		msg.Remove([]dns.RR{&dns.CAA{Hdr: header, Tag: "issue", Value: v}})
	}
	for _, v := range values {
		msg.Insert([]dns.RR{&dns.CAA{Hdr: header, Tag: "issue", Value: v}})
	}
	return p.sendUpdate(ctx, msg)
}

func (p *rfc2136Provider) sendUpdate(ctx context.Context, msg *dns.Msg) error {
	key := dns.Fqdn(p.settings.TSIGKeyName)
	msg.SetTsig(key, dns.Fqdn(p.settings.TSIGAlgorithm), 300, time.Now().Unix())
	c := &dns.Client{Net: "tcp", TsigSecret: map[string]string{key: p.settings.TSIGSecret}}
	m, _, err := c.ExchangeContext(ctx, msg, p.settings.NameServer)
	switch {
	case m != nil && m.IsTsig() != nil && m.IsTsig().Error == dns.RcodeBadTime: // RFC 8945, section 5.2.3
		return errClocksDiffer
	case m != nil && (m.Rcode == dns.RcodeNotAuth || m.Rcode == dns.RcodeRefused):
		return fmt.Errorf("%w: %s", ErrTokenRejected, dns.RcodeToString[m.Rcode])
	case err != nil:
		return fmt.Errorf("domain: query %s: %w", p.settings.NameServer, err)
	case m.Rcode != dns.RcodeSuccess:
		return fmt.Errorf("domain: %s answered %s", p.settings.NameServer, dns.RcodeToString[m.Rcode])
	}
	return nil
}

func (p *rfc2136Provider) ChallengeProvider() DNSChallengeProvider {
	return &rfc2136.Provider{KeyName: p.settings.TSIGKeyName, KeyAlg: p.settings.TSIGAlgorithm, Key: p.settings.TSIGSecret, Server: p.settings.NameServer}
}

func (d *desecProvider) ChallengeProvider() DNSChallengeProvider {
	return &desec.Provider{Token: d.token}
}

// relativeName returns the part of a host name that precedes its zone. The result is empty for the
// zone itself.
func relativeName(name, zone string) string {
	return strings.TrimSuffix(strings.TrimSuffix(name, zone), ".")
}
