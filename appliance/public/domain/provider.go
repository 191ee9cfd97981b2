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
	// ErrTokenRejected says that the provider refuses our token or key.
	ErrTokenRejected = errors.New("domain: the provider refuses the token")
	// ErrDomainUnavailable says that the provider does not give us the name.
	ErrDomainUnavailable = errors.New("domain: the name is not to be had")
	// ErrCreateNotPermitted says that our token may look after names, and take no new one.
	ErrCreateNotPermitted = errors.New("domain: the token may take no name")
)

// RateLimitError says that the provider wants to hear nothing more for a while.
type RateLimitError struct{ RetryAfter time.Duration }

// Error tells how long.
func (e *RateLimitError) Error() string {
	return fmt.Sprintf("domain: the provider wants to be left alone for %v", e.RetryAfter)
}

// HostRecord is a name and all its addresses; without any it has none.
type HostRecord struct {
	Name  string // full, without the dot at the end
	Addrs []netip.Addr
}

// DNSProvider keeps the records of a name.
type DNSProvider interface {
	// Prepare asks whether the provider takes our word for the name, and takes the name
	// where it is given away. It fills in what the provider prescribes.
	Prepare(ctx context.Context, s *Settings) error
	// SetAddresses replaces all addresses of the hosts. The errors wrap ErrTokenRejected, or are of the way there.
	SetAddresses(ctx context.Context, hosts []HostRecord, ttl time.Duration) error
	// ChallengeProvider puts records by which an authority sees that the name is ours; nil: it cannot.
	ChallengeProvider() DNSChallengeProvider
}

// DNSChallengeProvider is what package certs needs of a provider.
type DNSChallengeProvider interface {
	libdns.RecordAppender
	libdns.RecordDeleter
}

// NewProvider returns the provider that settings name.
func NewProvider(s Settings) DNSProvider {
	switch s.Provider {
	case ProviderDeSEC:
		return &desecProvider{zone: s.Zone, token: s.Token, baseURL: desecAPIURL}
	case ProviderRFC2136:
		return &rfc2136Provider{s}
	}
	return manualProvider{}
}

type manualProvider struct{}

func (manualProvider) Prepare(context.Context, *Settings) error                        { return nil }
func (manualProvider) SetAddresses(context.Context, []HostRecord, time.Duration) error { return nil }
func (manualProvider) ChallengeProvider() DNSChallengeProvider                         { return nil }

// rfc2136Provider is a name server that takes signed updates (RFC 2136, RFC 8945).
type rfc2136Provider struct{ settings Settings }

// Prepare removes a record that is not there: it needs the same right as all that follows.
func (u *rfc2136Provider) Prepare(ctx context.Context, _ *Settings) error {
	return u.SetAddresses(ctx, []HostRecord{{Name: "redhen-was-here." + u.settings.Domain}}, time.Minute)
}

func (u *rfc2136Provider) SetAddresses(ctx context.Context, hosts []HostRecord, ttl time.Duration) error {
	msg := new(dns.Msg)
	msg.SetUpdate(dns.Fqdn(u.settings.Zone))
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
	return u.sendUpdate(ctx, msg)
}

func (u *rfc2136Provider) sendUpdate(ctx context.Context, msg *dns.Msg) error {
	key := dns.Fqdn(u.settings.TSIGKeyName)
	msg.SetTsig(key, dns.Fqdn(u.settings.TSIGAlgorithm), 300, time.Now().Unix())
	c := &dns.Client{Net: "tcp", TsigSecret: map[string]string{key: u.settings.TSIGSecret}}
	m, _, err := c.ExchangeContext(ctx, msg, u.settings.NameServer)
	switch {
	case m != nil && (m.Rcode == dns.RcodeNotAuth || m.Rcode == dns.RcodeRefused):
		return fmt.Errorf("%w: %s", ErrTokenRejected, dns.RcodeToString[m.Rcode])
	case err != nil:
		return fmt.Errorf("domain: ask %s: %w", u.settings.NameServer, err)
	case m.Rcode != dns.RcodeSuccess:
		return fmt.Errorf("domain: %s answered %s", u.settings.NameServer, dns.RcodeToString[m.Rcode])
	}
	return nil
}

func (u *rfc2136Provider) ChallengeProvider() DNSChallengeProvider {
	return &rfc2136.Provider{KeyName: u.settings.TSIGKeyName, KeyAlg: u.settings.TSIGAlgorithm, Key: u.settings.TSIGSecret, Server: u.settings.NameServer}
}

func (d *desecProvider) ChallengeProvider() DNSChallengeProvider {
	return &desec.Provider{Token: d.token}
}

// relativeName is the part of a name before its zone, empty for the zone itself.
func relativeName(name, zone string) string {
	return strings.TrimSuffix(strings.TrimSuffix(name, zone), ".")
}
